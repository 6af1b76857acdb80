#include "member/storage/retention.hpp"

#include <algorithm>

namespace flotilla::member {
namespace {

constexpr std::uint64_t bytes_per_trailing_entry = 16u << 10;  ///< see Options::trailing_entries

std::uint64_t bytes_of(std::uint64_t trailing_entries) {
  return std::min(trailing_entries, UINT64_MAX / bytes_per_trailing_entry) * bytes_per_trailing_entry;
}

}  // namespace

void Retention::tick(bool is_disk_full) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  // The trailing entries stay anyway, so no abort could make the log smaller than they are.
  const std::uint64_t log_bytes = parts_.driver.log_writer().log_bytes();
  if (log_bytes - std::min(log_bytes, bytes_of(options_.trailing_entries)) > options_.log_bytes_max) {
    parts_.snapshots.stop_sending("the log, kept for the snapshot, exceeds Options::log_bytes_max");
    parts_.compaction.abort(Error(
        Errc::stopped, "the log, kept for the compaction, exceeds Options::log_bytes_max; the database is unchanged"));
  }
  // A new copy costs less than keeping a log that is larger than it.
  parts_.snapshots.drop_refused_copy(is_disk_full ? UINT64_MAX : log_bytes);
  const Index checkpoint = checkpointed();
  const Index first = first_needed(checkpoint);  // keeps the checkpoint's own entry, whose term is needed
  if (const std::pair now(first, checkpoint); std::exchange(trimmed_, now) == now) return;
  const std::uint64_t entries = options_.trailing_entries - std::min(options_.trailing_entries, checkpoint - first);
  parts_.driver.trim_log(first, {.entries = entries, .bytes = bytes_of(entries)});
}

/// The log may then begin right after the checkpoint, as it does after a snapshot. An idle cluster would never get further.
void Retention::drop_before(Index first) {
  parts_.driver.trim_log(first_needed(std::min(first, checkpointed().next())), {});
}

/// After a snapshot is installed, its checkpoint may be valid before the core knows of it.
Index Retention::checkpointed() const {
  return std::min(parts_.checkpoints.index(), parts_.driver.core().facts().applied_index);
}

Index Retention::first_needed(Index first) const {
  for (const auto& needed : {parts_.snapshots.first_needed(), parts_.compaction.first_needed()}) {
    if (needed) first = std::min(first, *needed);
  }
  return first;
}

}  // namespace flotilla::member
