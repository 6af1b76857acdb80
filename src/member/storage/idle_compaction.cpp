#include "member/storage/idle_compaction.hpp"

#include <chrono>
#include <utility>

#include "member/storage/checkpoints.hpp"

namespace flotilla::member {
namespace {

constexpr Duration look_interval = std::chrono::seconds(10);
/// Shortest time between two compactions, even if the first one failed.
constexpr Duration compaction_pause = std::chrono::minutes(10);
constexpr Duration short_pause = std::chrono::minutes(1);
/// A member is idle if it has applied at most this many entries since the last look.
constexpr std::uint64_t quiet_entries = 1000;
/// Smaller files are not worth the work.
constexpr std::uint64_t file_bytes_min = 24u << 20;
/// Within this time, a checkpoint usually makes room in a full map.
constexpr Duration compaction_patience = std::chrono::seconds(2);

}  // namespace

/// A large value needs adjacent pages, so a map can be full although many pages are free.
bool IdleCompaction::is_stuck(bool map_is_full) {
  const Index applied = store_.applied_index();
  if (std::exchange(stuck_after_, applied) != applied || !map_is_full) stuck_at_ = loop_.now() + compaction_patience;
  if (loop_.now() < stuck_at_) return false;
  stuck_at_ = loop_.now() + short_pause;
  const std::uint64_t file = store_.file_bytes();
  return file > store_.contents_bytes() + file / 32;  // half of the smallest share that the reserve has
}

bool IdleCompaction::due(Space::Shortage shortage) {
  FLOTILLA_ASSERT_ON(loop_);
  if (is_stuck(shortage.map)) return true;
  if (loop_.now() < next_look_) return false;
  next_look_ = loop_.now() + look_interval;
  const Index applied = store_.applied_index();
  const bool quiet = applied - std::exchange(last_seen_, applied) <= quiet_entries;
  const std::uint64_t file = store_.file_bytes();
  // The next copy gets a whole map, because that fitted beside this one before.
  if (const std::uint64_t map = store_.map_bytes(); map < options_.map_size && file > map / 2) {
    next_look_ = loop_.now() + short_pause;
    return true;
  }
  if (!quiet || file < file_bytes_min) return false;
  // In normal use, the file may grow to `usual` bytes (checkpoints.hpp). It must be twice as large, or it would be
  // compacted again and again.
  // On a disk without space, every unused page counts.
  const std::uint64_t contents = store_.contents_bytes();
  const std::uint64_t growth = shortage.disk ? 0 : 3 * Checkpoints::growth_allowed(store_, options_);
  if (file < 2 * (contents + growth)) return false;
  next_look_ = loop_.now() + (shortage.disk ? short_pause : compaction_pause);
  return true;
}

}  // namespace flotilla::member
