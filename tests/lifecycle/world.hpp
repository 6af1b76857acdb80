// The simulated cluster of one story, as its operator and its clients use it.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "base/random.hpp"
#include "flotilla/testing.hpp"
#include "lifecycle/feature.hpp"
#include "state/values/client_call.hpp"

namespace flotilla::lifecycle {

/// Ends a story. Shrinking keeps the `rule` that was broken.
struct Violation : std::runtime_error {
  Violation(std::string broken, const std::string& how) : std::runtime_error(how), rule(std::move(broken)) {}
  std::string rule;
};

using Counts = std::map<std::string, std::uint64_t>;

struct Record {
  bool is_verbose = false;  ///< prints the lines at once, with the logs of the members
  std::vector<std::string> lines = {};
  Counts counts = {};
};

enum class Stop { close, kill, power_loss };

/// One version for each of World::features().
using Program = std::vector<std::size_t>;

bool says(std::string_view text, const std::vector<std::string>& words);
bool is_not_ready(const Error& error);
bool awaits_constraint(const Error& error);
/// Whether a write to this part is refused because only some members have an edit that widens a number, and that is true.
bool awaits_width(const Feature& part, const Error& error);
/// Whether a member says that its program cannot repeat what an earlier entry did, so that it waits for a snapshot.
bool is_changed_replay(std::string_view line);

class World {
 public:
  World(std::uint64_t seed, Features features, Record& record);
  ~World();

  testing::Cluster& cluster() { return *cluster_; }
  const Features& features() const { return features_; }

  /// Makes the following draws depend only on `number`, so that an action stays the same if others are left out. The
  /// first draw is `number` modulo its bound.
  void begin_action(std::uint64_t number);
  std::size_t draw(std::size_t bound);
  std::string one_of(const std::vector<std::string>& choices) { return choices[draw(choices.size())]; }
  std::size_t any_running();

  void say(const std::string& line);
  void count(const std::string& what) { ++record_.counts[what]; }

  /// Whether steps start by themselves, as they do by default.
  bool is_automatic() const { return is_automatic_; }
  /// Notes that the steps of each edit that all members have may begin.
  void allow_steps();

  Program program_of(std::size_t member) const;
  Commands commands_of(const Program& program) const;
  void stop(std::size_t member, Stop how);
  /// Starts a member, and waits until it serves. After an error, it is down and keeps its former program.
  Result<void> start(std::size_t member, const Program& program);
  /// Starts the members that are down with the programs that they had, which must work.
  void revive();
  std::uint64_t starts_of(std::size_t member) const { return starts_[member]; }
  /// The warnings of all members since the last start().
  const std::vector<std::string>& warnings() const { return warnings_; }

  /// Returns how the majority has outvoted a member during `work`, or an empty text. Only that is no violation.
  std::string outvoting_in(const std::function<void()>& work);

  /// Lets a member crash during the next call or migration.
  void plan_crash() { is_crash_planned_ = true; }
  /// Repeats a call under one request id until its outcome is known.
  Result<Bytes> call(std::size_t member, std::string_view command, const std::vector<Bytes>& args,
                     CallOptions options = {});
  /// Migrates again if the member crashes.
  Result<void> migrate(std::size_t member, model::MigrateOptions options = {});

  void wait_until(const std::string& what, const std::function<bool()>& is_done);
  /// Waits until the member has applied all that any member has acknowledged or shown.
  ReadTxn read(std::size_t member);
  void check(std::size_t member);

 private:
  testing::ClusterOptions draw_options(std::uint64_t seed);
  Result<void> open(std::size_t member, const Program& program);
  Result<void> await_service(std::size_t member);
  void with_planned_crash(std::chrono::microseconds within, const std::function<void()>& work);

  Record& record_;
  Features features_;
  Random random_;
  std::optional<std::uint64_t> first_draw_;
  std::array<std::uint64_t, member_count> starts_ = {};
  std::array<bool, member_count> has_lost_power_{};  ///< at its last stop
  std::vector<std::string> warnings_;
  std::string divergence_;
  bool may_be_outvoted_ = false;  ///< outvoting_in() runs
  std::string outvoting_;
  std::map<Index, std::uint64_t> digests_;
  Index newest_;
  std::uint64_t requests_ = 0;
  flotilla::state::ClientSessionId session_;  ///< the first one has long expired
  bool is_crash_planned_ = false;
  bool is_automatic_ = true;
  std::unique_ptr<testing::Cluster> cluster_;
};

/// After a power loss, a member may have to run an entry again that needs an index which an earlier edit has suspended.
bool lacks_suspended_index(const World& world, std::size_t member, const std::string& line);

}  // namespace flotilla::lifecycle
