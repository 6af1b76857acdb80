// Foretells when the disk will be full, from its free space in the last ten minutes.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/executor.hpp"

namespace flotilla::member {

/// Thread: loop.
class DiskForecast {
 public:
  void add(Duration now, std::uint64_t free_bytes) {
    if (!samples_.empty() && now - samples_.back().at < std::chrono::minutes(1)) return;
    samples_.push_back({now, free_bytes});
    if (samples_.size() > samples_max) samples_.pop_front();
  }
  /// Returns how long the free space lasts if it goes on to shrink as it did. 0: it does not shrink, or this member has
  /// run for less than ten minutes.
  Duration full_in() const {
    if (samples_.size() < samples_max) return Duration(0);
    // One large file says nothing about the future. So the disk must have filled in both halves, and the slower one counts.
    const std::size_t middle = samples_max / 2;
    const std::uint64_t lost = 2 * std::min(lost_between(0, middle), lost_between(middle, samples_max - 1));
    if (lost == 0) return Duration(0);
    const std::chrono::duration<double> measured = samples_.back().at - samples_.front().at;
    const double left = static_cast<double>(samples_.back().free_bytes) / static_cast<double>(lost);
    return std::chrono::duration_cast<Duration>(std::min(left * measured, longest));
  }

 private:
  struct Sample {
    Duration at{};
    std::uint64_t free_bytes = 0;
  };
  static constexpr std::size_t samples_max = 11;                                          ///< one for each minute
  static constexpr std::chrono::duration<double> longest = std::chrono::hours(24 * 365);  ///< fits into Duration

  std::uint64_t lost_between(std::size_t older, std::size_t newer) const {
    return samples_[older].free_bytes - std::min(samples_[older].free_bytes, samples_[newer].free_bytes);
  }

  std::deque<Sample> samples_;  ///< the oldest first
};

}  // namespace flotilla::member
