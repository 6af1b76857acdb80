#include "base/histogram.hpp"

#include <algorithm>
#include <numeric>

namespace flotilla {

void Histogram::Period::begin(std::uint64_t period) noexcept {
  for (Counter& bucket : buckets) bucket.store(0, std::memory_order_relaxed);
  number.store(period, std::memory_order_release);
}

Histogram::Counts Histogram::counts() const {
  Counts counts;
  for (std::size_t i = 0; i < bucket_count; ++i) counts[i] = buckets_[i].load(std::memory_order_relaxed);
  return counts;
}

Duration Histogram::percentile(const Counts& counts, double part) {
  const std::uint64_t count = std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
  const auto wanted = static_cast<std::uint64_t>(static_cast<double>(count) * part);
  std::uint64_t seen = 0;
  for (std::size_t i = 0; i < bucket_count; ++i) {
    seen += counts[i];
    if (seen > wanted) return Duration(static_cast<std::int64_t>(top_of(i)));
  }
  return {};
}

Distribution Histogram::distribution(std::uint64_t period) const {
  Counts counts{};
  for (const Period& one : periods_) {
    const std::uint64_t number = one.number.load(std::memory_order_acquire);
    if (number != period && number + 1 != period) continue;
    for (std::size_t i = 0; i < bucket_count; ++i) counts[i] += one.buckets[i].load(std::memory_order_relaxed);
  }
  const Counts all = this->counts();
  Distribution known;
  known.count = std::accumulate(all.begin(), all.end(), std::uint64_t{0});
  known.recent_count = std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
  known.sum = Duration(static_cast<std::int64_t>(sum_.load(std::memory_order_relaxed)));
  known.longest = Duration(static_cast<std::int64_t>(longest_.load(std::memory_order_relaxed)));
  known.p50 = std::min(percentile(counts, 0.5), known.longest);
  known.p99 = std::min(percentile(counts, 0.99), known.longest);
  known.p999 = std::min(percentile(counts, 0.999), known.longest);
  return known;
}

}  // namespace flotilla
