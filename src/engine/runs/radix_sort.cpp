#include "engine/runs/radix_sort.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <vector>

namespace flotilla::state::runs {
namespace {

/// The part of radix_sort() that uses no comparisons. It distributes the entries by the highest bits in which their keys
/// differ, and repeats that for each large bucket. Afterwards, only the entries within small buckets are out of order.
void sort_into_buckets(std::span<Entry> entries, std::vector<Entry>& scratch) {
  constexpr std::size_t small_bucket_max = 16;
  constexpr int digit_bits_max = 14;  // with more, the counters do not stay in the cache
  if (entries.size() <= small_bucket_max) return;
  std::uint64_t high = 0, low = 0;
  for (const Entry& entry : entries) {
    high |= entry.high() ^ entries.front().high();
    low |= entry.low() ^ entries.front().low();
  }
  if (high == 0 && low == 0) return std::sort(entries.begin(), entries.end());
  const int bits = std::min(static_cast<int>(std::bit_width(entries.size())), digit_bits_max);
  const int shift = std::max(static_cast<int>(std::bit_width(high != 0 ? high : low)) - bits, 0);
  const std::size_t mask = (std::size_t{1} << bits) - 1;
  const auto digit_of = [&](const Entry& entry) { return (high != 0 ? entry.high() : entry.low()) >> shift & mask; };

  std::vector<std::size_t> places(mask + 1);
  for (const Entry& entry : entries) ++places[digit_of(entry)];
  std::exclusive_scan(places.begin(), places.end(), places.begin(), std::size_t{0});
  scratch.assign(entries.begin(), entries.end());
  for (const Entry& entry : scratch) entries[places[digit_of(entry)]++] = entry;
  std::size_t begin = 0;
  for (const std::size_t end : places) {
    if (end - begin > small_bucket_max) sort_into_buckets(entries.subspan(begin, end - begin), scratch);
    begin = end;
  }
}

}  // namespace

void radix_sort(std::span<Entry> entries) {
  std::vector<Entry> scratch;
  sort_into_buckets(entries, scratch);
  for (std::size_t next = 1; next < entries.size(); ++next) {
    if (!(entries[next] < entries[next - 1])) continue;
    const Entry entry = entries[next];
    std::size_t at = next;
    for (; at > 0 && entry < entries[at - 1]; --at) entries[at] = entries[at - 1];
    entries[at] = entry;
  }
}

}  // namespace flotilla::state::runs
