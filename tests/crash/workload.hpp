// The workloads that a member runs while its writes are recorded.
#pragma once

#include <array>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/error.hpp"
#include "member.hpp"
#include "model.hpp"

namespace crash {

enum class Step : std::uint8_t {
  work,
  commit,
  term,
  supersede,
  trim,
  install,
  copy,
  protect,
  restart,
  full,
  checkpoint,
  compact
};
inline constexpr std::size_t steps = 12;

struct Workload {
  std::string_view name;
  unsigned length = 0;                    ///< number of steps
  std::array<unsigned, steps> weights{};  ///< relative frequencies, in the order of Step
  std::size_t filler_bytes_max = 0;       ///< largest second argument of a command
};
/// All workloads except "db" and "indexes", which run a real database with its threads.
const std::vector<Workload>& workloads();
const Workload* find_workload(std::string_view name);

/// Takes the place of the consensus core and of the other members for one member.
class Driver {
 public:
  Driver(CrashMember& member, Truth& truth, std::uint64_t seed) : member_(member), truth_(truth), random_(seed) {}

  /// Starts the member, runs the steps of the workload and stops the member. Returns the first error that a full disk
  /// does not explain.
  flotilla::Result<void> run(const Workload& workload);
  /// Brings everything that was committed to the member, as entries or as a snapshot. Requires: the member runs.
  flotilla::Result<void> catch_up();
  flotilla::Result<void> step(const Workload& workload);
  /// Makes the member the only voter, so that exactly the entries in its log are committed.
  void set_sole() { sole_ = true; }

 private:
  flotilla::Result<void> work(unsigned entries, std::uint64_t after);
  flotilla::Result<void> commit_some();
  flotilla::Result<void> new_term();
  flotilla::Result<void> install();
  flotilla::Result<void> restart();
  flotilla::Result<void> fill_disk(const Workload& workload);
  flotilla::Result<void> go_on();
  flotilla::Result<void> compact();
  flotilla::raft::Entry some_entry(std::uint64_t after);
  std::string configuration(std::uint64_t moves) const;

  CrashMember& member_;
  Truth& truth_;
  Random random_;
  std::size_t filler_bytes_max_ = 300;
  bool sole_ = false;
};

/// Opens and closes a one-member database three times. Several threads use it at once. Returns the first error.
/// With `has_items`, they also write a declared table, whose indexes are built during the second time.
flotilla::Result<void> run_db(const std::filesystem::path& data_dir, std::uint64_t seed, bool has_items);

}  // namespace crash
