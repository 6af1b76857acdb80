// Notices when puts of large values spend their time on LMDB's search for adjacent free pages, and decides when a
// compaction is worth its cost.
//
// Random writes leave free pages all over the file. Each transaction with a large value then merges their lists again,
// in a time that grows with the square of their number. LMDB cannot skip that work, but a compacted file has no free
// pages.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "base/executor.hpp"

namespace flotilla::member {

/// Thread: loop.
class Fragmentation {
 public:
  struct Sizes {
    std::uint64_t file_bytes = 0;
    std::uint64_t contents_bytes = 0;
    std::uint64_t spare_disk_bytes = 0;  ///< the free disk space beyond the reserve
  };

  /// Call this at every tick, with Disk::page_search_time() as `searched`. `sizes` is a function that returns Sizes,
  /// and is only called during a slowdown.
  void observe(Duration now, Duration searched, const auto& sizes) {
    if (searched < searched_) lost_ = searched_ = Duration::zero();  // the file was replaced
    const Duration tolerated = (now - std::exchange(observed_, now)) / tolerated_divisor;
    lost_ = std::max(Duration::zero(), lost_ + (searched - searched_) - tolerated);
    searched_ = searched;
    if (lost_ < noticeable_loss) return;
    if (now >= next_measurement_) {
      sizes_ = sizes();
      next_measurement_ = now + std::chrono::seconds(1);
    }
    const bool is_the_cause = sizes_.file_bytes >= sizes_.contents_bytes + free_bytes_min;
    lost_ = is_the_cause ? std::min(lost_, compaction_cost() + std::chrono::seconds(1)) : Duration::zero();
  }
  /// See Status::fragmented.
  bool slows_puts() const { return lost_ >= noticeable_loss; }
  /// Returns whether a compaction should begin now.
  bool take_compaction() {
    if (lost_ < compaction_cost() || observed_ < next_compaction_ || sizes_.spare_disk_bytes < sizes_.file_bytes)
      return false;
    next_compaction_ = observed_ + std::max<Duration>(std::chrono::minutes(1), pause_factor * compaction_cost());
    return true;
  }

 private:
  static constexpr int tolerated_divisor = 10;  ///< searches may take a tenth of all time
  static constexpr Duration noticeable_loss = std::chrono::milliseconds(250);
  /// With less free space in the file, the lists of free pages are too short to slow a put down.
  static constexpr std::uint64_t free_bytes_min = 32U << 20;
  /// The pause between compactions, as a multiple of their cost. Further random writes scatter the free pages again,
  /// and the member must not lose its time to compactions instead of searches.
  static constexpr int pause_factor = 100;

  /// Estimates the shortest duration of a compaction, at a gigabyte per second. A burst of puts that loses less time
  /// than this is not worth one.
  Duration compaction_cost() const {
    return std::max<Duration>(noticeable_loss, std::chrono::milliseconds(sizes_.contents_bytes / 1'000'000));
  }

  Duration observed_{};  ///< the time of the last observe()
  Duration searched_{};  ///< the total search time at that call
  Duration lost_{};      ///< the recent search time beyond the tolerated share
  Duration next_measurement_{};
  Duration next_compaction_{};
  Sizes sizes_;
};

}  // namespace flotilla::member
