// Notices when puts of large values spend their time on LMDB's search for adjacent free pages, and decides when a compaction pays.
//
// Random writes leave free pages all over the file. Each transaction with a large value then merges their lists again, in a time that
// grows with the square of their number. LMDB has no way to leave that out, but a compacted file has no free pages.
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
    std::uint64_t spare_disk_bytes = 0;  ///< beyond the reserve
  };

  /// To be called at every tick, with Store::page_search_time(). `sizes` returns Sizes, and is called only during a slowdown.
  void observe(Duration now, Duration searched, const auto& sizes) {
    if (searched < searched_) lost_ = searched_ = Duration::zero();  // the file was replaced
    const Duration tolerated = (now - std::exchange(observed_, now)) / tolerated_part;
    lost_ = std::max(Duration::zero(), lost_ + (searched - searched_) - tolerated);
    searched_ = searched;
    if (lost_ < noticed) return;
    if (now >= next_look_) {
      sizes_ = sizes();
      next_look_ = now + std::chrono::seconds(1);
    }
    const bool is_the_cause = sizes_.file_bytes >= sizes_.contents_bytes + free_bytes_min;
    lost_ = is_the_cause ? std::min(lost_, price() + std::chrono::seconds(1)) : Duration::zero();
  }
  /// See Status::fragmented.
  bool slows_puts() const { return lost_ >= noticed; }
  /// Returns whether a compaction should begin now.
  bool take_compaction() {
    if (lost_ < price() || observed_ < next_compaction_ || sizes_.spare_disk_bytes < sizes_.file_bytes) return false;
    next_compaction_ = observed_ + std::max<Duration>(std::chrono::minutes(1), pause_in_prices * price());
    return true;
  }

 private:
  static constexpr int tolerated_part = 10;  ///< searches may take a tenth of all time
  static constexpr Duration noticed = std::chrono::milliseconds(250);
  static constexpr std::uint64_t free_bytes_min = 32U << 20;  ///< shorter lists cannot be the reason for a slow put
  /// Further random writes scatter the pages again, and the member must not spend its time on compactions instead.
  static constexpr int pause_in_prices = 100;

  /// The least that a compaction costs, at a gigabyte per second. A burst of puts that loses less is not worth one.
  Duration price() const {
    return std::max<Duration>(noticed, std::chrono::milliseconds(sizes_.contents_bytes / 1'000'000));
  }

  Duration observed_{};
  Duration searched_{};
  Duration lost_{};  ///< lately, beyond what is tolerated
  Duration next_look_{};
  Duration next_compaction_{};
  Sizes sizes_;
};

}  // namespace flotilla::member
