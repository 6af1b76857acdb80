// Plays the clients and the operator of declared tables: upgrades the members one by one, rolls some back, and begins
// the steps of each generation. It has its own random numbers.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "generations.hpp"
#include "ledger.hpp"
#include "member.hpp"

namespace flotilla::sim {

/// Statistics of one seed. Those of steps end with its faults.
struct StepCounts {
  std::uint64_t edits = 0;
  std::uint64_t edits_in_steps = 0;  ///< called while a step ran
  std::uint64_t duplicates = 0;
  std::uint64_t second_versions = 0;
  std::uint64_t demanded = 0;  ///< edits for which version 1 would have been wrong
  std::uint64_t records = 0;
  std::uint64_t layouts = 0;
  std::uint64_t indexes = 0;
  std::uint64_t index_drops = 0;
  std::uint64_t table_drops = 0;
  std::uint64_t retries = 0;  ///< failed steps that were begun again
  std::uint64_t early = 0;    ///< steps that were refused, because the voters had different programs
  std::uint64_t faults = 0;   ///< while a step ran, as the next two
  std::uint64_t elections = 0;
  std::uint64_t installs = 0;
  std::uint64_t upgrades = 0;
  std::uint64_t rollbacks = 0;
  std::uint64_t refused_starts = 0;
  std::uint64_t stops = 0;
  std::uint64_t comparisons = 0;
};

class Rollout {
 public:
  using Members = std::vector<std::unique_ptr<SimMember>>;
  Rollout(std::uint64_t seed, const testing::SimScheduler& clock, const Members& members, History& history);

  /// Gives a new member its program.
  void adopt(SimMember& member);
  /// Whether the next call of a client goes to the declared tables.
  bool takes_turn() { return chance_.chance(0.4); }
  void client(SimMember& member);
  /// Looks at the status of a running member.
  void look(SimMember& member, const Status& status);
  void fault_struck() { counts_.faults += is_stepping_ ? 1 : 0; }

  /// Takes a turn as the operator. Returns a member that should be restarted, if any.
  SimMember* operate();
  Duration pause() { return chance_.between(std::chrono::milliseconds(50), std::chrono::milliseconds(500)); }
  /// Whether a member may refuse to start, or stop, with this error, because it was rolled back too late. Then its next
  /// start has a newer program.
  bool excuses(const SimMember& member, const Error& error);

  /// Gives the member the last generation. Returns whether it must be restarted for that.
  bool finish(const SimMember& member);
  /// Begins the next step, unless one runs. Removes duplicates first, if they have made it fail.
  void migrate(SimMember& member);
  bool is_filled() const { return ledger_.is_filled(); }
  void compare(SimMember& member);
  void check_end(SimMember& member);
  StepCounts counts() const;

 private:
  struct Program {
    unsigned next = 0;
    unsigned started = 0;
    Duration kept_until{};  ///< after a rollback
    bool is_excused = false;
    std::uint64_t installs = 0;
  };

  Commands start(const SimMember& member);
  SimMember& any() { return *members_[chance_.below(members_.size())]; }
  SimMember* change_a_program();
  /// The newest generation of which a step may have begun.
  unsigned needed() const;
  bool all_have_version_2() const;
  Edit draw_edit();
  void call(SimMember& member, Edit edit);
  bool remove_duplicates(SimMember& member);
  void begin(SimMember& member, const Status::Step& step);
  void count_begun(const Status::Step& step);

  testing::SimScheduler chance_;
  const testing::SimScheduler& clock_;
  const Members& members_;
  History& history_;
  Ledger ledger_;
  std::vector<Commands> generations_;
  std::map<const SimMember*, Program> programs_;
  unsigned target_;
  const bool repeats_steps_;  ///< begins steps that run. Other seeds must not, because that replaces a lost timer
  std::array<std::uint64_t, last_generation + 1> attempts_{};  ///< steps of each generation that were not refused
  bool has_failed_ = false;
  bool is_reported_ = false;  ///< a member has reported the steps that version 2 needs as done
  bool is_common_ = false;    ///< all members know that all have version 2
  bool is_stepping_ = false;
  bool is_finishing_ = false;
  Index newest_applied_;
  Term newest_term_;
  StepCounts counts_;
};

}  // namespace flotilla::sim
