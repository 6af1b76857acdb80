// Measures how long LMDB searches for the adjacent free pages that large values need.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ctime>

namespace flotilla::state::buffer {

/// Thread: any.
class PageSearches {
 public:
  static constexpr std::size_t large_value_bytes_min = 8U << 10U;

  /// The processor time of all searches in this file.
  std::chrono::nanoseconds time() const noexcept { return std::chrono::nanoseconds(nanoseconds_.load()); }
  void add(std::chrono::nanoseconds time) noexcept { nanoseconds_ += time.count(); }
  /// Makes the put of a large value. What it takes beyond a generous time for its bytes counts as a search.
  int measure(std::size_t bytes, const auto& put) {
    const auto expected = processor_time() + std::chrono::microseconds(200 + (bytes / 256));
    const int code = put();
    if (const auto now = processor_time(); now > expected) add(now - expected);
    return code;
  }

 private:
  static std::chrono::nanoseconds processor_time() noexcept {
    timespec now{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
  }

  std::atomic<std::int64_t> nanoseconds_ = 0;
};

}  // namespace flotilla::state::buffer
