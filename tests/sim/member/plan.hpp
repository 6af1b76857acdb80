// The choices that a seed makes before its run begins. A failing run is shrunk by changing them.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/executor.hpp"

namespace flotilla::sim {

/// Kinds of faults. Each is off in about a third of the seeds, so that they do not mask one another.
enum class Family : std::uint8_t {
  crash,          ///< power loss of one member
  crash_many,     ///< power loss of a majority or of all members at once
  kill,           ///< only the process dies; what it wrote but did not sync survives for now
  torn,           ///< power loss in the middle of a file call
  torn_start,     ///< power loss in the middle of a file call during a start
  close,          ///< a member is closed and started again
  partition,      ///< the network splits into two parts
  one_way,        ///< one member cannot send to another one
  reset,          ///< all connections between two members break
  slow_network,   ///< latency, tiny chunks and random resets, for the whole run
  slow_disk,      ///< log writes begin late, for the whole run
  disk_hang,      ///< the log thread of a member pauses
  io_error,       ///< one file call fails, or all from it on; unsynced writes may be lost
  disk_full,      ///< one file call finds no space, or all from it on; later there is space again
  slow_apply,     ///< the apply thread of a member pauses
  pause,          ///< all threads of a member pause
  drift,          ///< clocks run at different rates, for the whole run
  bit_rot,        ///< durable data is damaged; the member refuses to start and is replaced
  set_back,       ///< a disk returns to an older state; then the member is replaced
  wipe,           ///< a member loses its disk, and a new member takes its place
  removal,        ///< a member is removed and returns as a new one
  demotion,       ///< one or two members change between voter and learner for a while
  growth,         ///< a new member joins
  transfer,       ///< any member is asked to transfer the leadership
  torn_install,   ///< power loss around the installation of a snapshot
  compaction,     ///< a database is compacted, and power may be lost during that
  stall,          ///< one thread of a member pauses while the others continue; threads are also slower
  misapply,       ///< a member applies one command wrongly; the others must find that, and it must heal
  program,        ///< a member changes between two programs, of which only one has the newest version of a command
  stray,          ///< another cluster runs at an address in the members' options, for the whole run
  wrong_clocks,   ///< all members start once with clocks that are hours ahead
  lame_disk,      ///< each write of one member takes long, for a while
  large_packets,  ///< the network of one member drops large packets, for a while
  placement,      ///< members have priorities, and learners replace dead voters, for the whole run
  count_,
};
inline constexpr std::size_t families = static_cast<std::size_t>(Family::count_);
constexpr std::size_t position(Family family) {
  return static_cast<std::size_t>(family);
}
std::string_view to_string(Family family);
std::optional<Family> family_of(std::string_view name);
using FamilySet = std::bitset<families>;

struct Plan {
  std::uint64_t seed = 0;
  std::size_t members = 3;
  FamilySet families;
  Duration until = std::chrono::seconds(60);  ///< clients and faults end this long after the cluster was formed
  /// Tests the shrinking of failures: the run fails when this family strikes for the second time.
  std::optional<Family> planted;
  bool steps = false;  ///< the members have declared tables, and migrate them; see Rollout

  friend bool operator==(const Plan&, const Plan&) = default;
};

Plan draw_plan(std::uint64_t seed);
/// Returns the command that repeats exactly this run.
std::string command_of(const Plan& plan);

}  // namespace flotilla::sim
