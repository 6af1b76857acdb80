#include "engine/buffer/policy.hpp"

#include <algorithm>
#include <utility>

#include <xxhash.h>

namespace flotilla::state::buffer {
namespace {

constexpr std::uint64_t millisecond = 1000;
constexpr std::uint64_t second = 1000 * millisecond;
constexpr double page_bytes = 4096;
/// A batch also rewrites the paths from the roots, and the list of free pages.
constexpr std::uint64_t pages_per_batch = 4;
constexpr std::uint64_t ascents_min = 4;
/// A page costs a writer about 5 microseconds, and a merged step costs a reader about 0.1. Readers may lose a quarter of what
/// writers gain.
constexpr std::uint64_t merged_steps_per_page = 12;

}  // namespace

// Keys probably share a page if they keep ascending, or if they differ only in their last byte.
void Policy::wrote(MDB_dbi dbi, std::string_view key, std::size_t value_bytes) noexcept {
  bytes_ += key.size() + value_bytes;
  LastKey& last = last_keys_[dbi % last_keys_.size()];
  last.ascents = key > std::string_view(last.bytes.data(), last.size) ? last.ascents + 1 : 0;
  last.size = key.copy(last.bytes.data(), last.bytes.size());
  if (last.ascents >= ascents_min || key.empty()) return;
  const std::uint64_t page = XXH3_64bits_withSeed(key.data(), key.size() - 1, batches_ << 16 | dbi);
  if (std::exchange(seen_pages_[page % seen_pages_.size()], page) != page) ++pages_;
}

bool Policy::begin_batch(std::uint64_t time) noexcept {
  ++batches_;
  pages_ += pages_per_batch;
  now_ = std::max(now_, time);
  // Turning the buffer on is cheap, so a burst gets it soon. Turning it off takes a flush.
  return now_ - since_ >= (is_on_ ? 100 : 20) * millisecond;
}

bool Policy::decide(std::uint64_t merged_steps, std::chrono::nanoseconds searched) noexcept {
  const double seconds = static_cast<double>(now_ - std::exchange(since_, now_)) / second;
  const std::uint64_t pages = std::exchange(pages_, 0);
  if (is_on_ && merged_steps > pages * merged_steps_per_page) {
    // Only an attempt shows whether the scans go on. So the pauses between attempts grow for as long as they do.
    pause_ = now_ < off_until_ + pause_ ? std::min(2 * pause_, 64 * second) : 4 * second;
    off_until_ = now_ + pause_;
  }
  const double rewritten = static_cast<double>(pages) * page_bytes;
  const double amplification = rewritten / static_cast<double>(std::exchange(bytes_, 0) + 1);
  const double units_per_second = rewritten / static_cast<double>(unit_bytes_) / seconds;
  // LMDB begins its search for free pages again in each transaction, and a flush is only one.
  const std::chrono::duration<double> searching = searched - std::exchange(searched_, searched);
  if (searching.count() > seconds / 4) on_until_ = now_ + 10 * second;
  const bool saves_pages = amplification >= (is_on_ ? 3 : 5) && units_per_second >= (is_on_ ? 8 : 32);
  is_on_ = now_ >= off_until_ && (saves_pages || now_ < on_until_);
  return is_on_;
}

void Policy::wait_for_room() noexcept {
  is_on_ = false;
  off_until_ = now_ + second;
}

}  // namespace flotilla::state::buffer
