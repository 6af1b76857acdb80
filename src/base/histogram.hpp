// Counts how often an operation took how long. A power of two of nanoseconds is divided into eight ranges.
#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <ctime>

#include "base/executor.hpp"
#include "flotilla/metrics.hpp"

namespace flotilla {

class Histogram {
  static constexpr unsigned parts_bits = 3;
  static constexpr std::size_t parts = 1u << parts_bits;
  static constexpr unsigned bits_max = 40;  ///< 18 minutes; longer times count as this
  static constexpr std::size_t bucket_count = (bits_max - parts_bits + 1) * parts;

 public:
  /// How many values each range has.
  using Counts = std::array<std::uint64_t, bucket_count>;

  /// Percentiles cover the present period and the one before it. If the clock jumps, they merely begin anew.
  static constexpr std::time_t period_seconds = 30;
  /// std::time() is by far the cheapest clock, and each command needs it several times.
  static std::uint64_t present_period() noexcept { return std::time(nullptr) / period_seconds; }

  /// Thread: any, but only one at a time.
  void add(Duration time, std::uint64_t period = present_period()) noexcept {
    const std::uint64_t nanoseconds = time.count() < 0 ? 0 : static_cast<std::uint64_t>(time.count());
    const std::size_t bucket = bucket_of(nanoseconds);
    Period& present = periods_[period % periods_.size()];
    if (present.number.load(std::memory_order_relaxed) != period) present.begin(period);
    increase(present.buckets[bucket], 1);
    increase(buckets_[bucket], 1);
    increase(sum_, nanoseconds);
    if (nanoseconds > longest_.load(std::memory_order_relaxed)) longest_.store(nanoseconds, std::memory_order_relaxed);
  }
  /// Thread: any. A value that is being added at the same time may be counted only in part.
  Distribution distribution(std::uint64_t period = present_period()) const;
  /// Since the start. Thread: any.
  Counts counts() const;
  /// Returns the upper end of the range in which this part of the values lies; 0 if there are no values.
  static Duration percentile(const Counts& counts, double part);

 private:
  using Counter = std::atomic<std::uint64_t>;

  struct Period {
    void begin(std::uint64_t period) noexcept;

    Counter number{0};
    std::array<Counter, bucket_count> buckets{};
  };

  static void increase(Counter& counter, std::uint64_t by) noexcept {
    counter.store(counter.load(std::memory_order_relaxed) + by, std::memory_order_relaxed);
  }
  /// Values below 8 ns have a range each. Otherwise the range follows from the highest bit and the three bits after it.
  static std::size_t bucket_of(std::uint64_t value) noexcept {
    if (value < parts) return value;
    const unsigned highest = static_cast<unsigned>(std::bit_width(value)) - 1;
    if (highest >= bits_max) return bucket_count - 1;
    return (highest - parts_bits + 1) * parts + ((value >> (highest - parts_bits)) & (parts - 1));
  }
  /// The largest value of a range.
  static std::uint64_t top_of(std::size_t bucket) noexcept {
    if (bucket < parts) return bucket;
    const std::size_t shift = bucket / parts - 1;
    return ((parts + bucket % parts + 1) << shift) - 1;
  }

  std::array<Counter, bucket_count> buckets_{};
  std::array<Period, 2> periods_{};
  Counter sum_{0};
  Counter longest_{0};
};

}  // namespace flotilla
