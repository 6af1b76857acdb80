// What the status of a member says about the disk and the clock of its machine.
#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "health/symptoms.hpp"

namespace flotilla::symptoms {
namespace {

using std::chrono::seconds;

constexpr seconds time_ahead_max{1};
/// Members compare their clocks every ten seconds, so a paused process can cause smaller differences.
constexpr seconds clock_error_max{60};
/// With less free space, a member will soon refuse commands.
constexpr std::uint64_t free_disk_min = std::uint64_t{512} << 20;
/// The operator should have time to react. With a later end, the measured rate says too little.
constexpr std::chrono::hours disk_full_soon{12};

}  // namespace

std::vector<Problem> problems_of_machine(std::string_view name, const Status& status) {
  std::vector<Problem> problems;
  const auto report = [&](std::string what, std::string advice) {
    problems.push_back({std::move(what), std::move(advice)});
  };
  if (status.cannot_checkpoint && !has_full_disk(status)) {
    report(fmt::format("{} cannot take a checkpoint: {}", name, sentence(*status.cannot_checkpoint)),
           "End the shortage, or the member will refuse commands later. If it lacks disk space or inodes, do not "
           "restart it until then.");
  }
  // Right after its start, a member reports 0 because it has not looked yet. On a disk that is really full, it refuses
  // commands, which is reported elsewhere. A copy of the database has at most its size.
  if (status.free_disk_bytes > 0 && status.free_disk_bytes < std::max(free_disk_min, status.state_bytes)) {
    report(fmt::format("The disk of {} has {} MiB left, and its database has {} MiB.", name,
                       status.free_disk_bytes >> 20, status.state_bytes >> 20),
           fmt::format("Keep at least {} MiB free, for the log and for a copy of the database.",
                       std::max(free_disk_min, status.state_bytes) >> 20));
  } else if (status.disk_full_in.count() > 0 && status.disk_full_in < disk_full_soon) {
    report(fmt::format("The disk of {} is full in about {} at this rate.", name, about(status.disk_full_in)),
           "Find out what fills it, or make room. A member whose disk is full refuses commands.");
  }
  if (std::chrono::abs(status.clock_ahead) > clock_error_max) {
    report(fmt::format("The clock of {} is {} {} the clocks of the other members.", name,
                       about(std::chrono::abs(status.clock_ahead)),
                       status.clock_ahead.count() > 0 ? "ahead of" : "behind"),
           "Correct the clock that is wrong. Reads of Redis clients use it to decide which keys have expired.");
  }
  if (leads(status) && status.time_ahead > time_ahead_max) {
    report(fmt::format("The time that commands see is {} s ahead, because a clock is or was wrong.",
                       std::chrono::duration_cast<seconds>(status.time_ahead).count()),
           "Check the clocks of all members. The time is right again when the clocks have caught up.");
  }
  return problems;
}

}  // namespace flotilla::symptoms
