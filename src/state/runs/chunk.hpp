// The stored pairs of a table that consists of sorted runs (FORMAT.md#sorted-runs).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "state/runs/entries.hpp"

namespace flotilla::state::runs {

// The fields of the next two structures are stored in this order.

struct Run {
  std::uint64_t id = 0;
  std::uint64_t entries = 0;
  std::uint64_t merges_into = 0;  ///< the id of another run, or 0
  std::uint64_t credit = 0;       ///< how many entries the merge into this run may move next
};

struct Manifest {
  std::uint64_t last_number = 0;  ///< of a run, or of a chunk with a long key
  std::vector<Run> runs = {};
};
inline constexpr std::string_view manifest_key("\0", 1);

inline constexpr std::size_t number_bytes = 8;
inline constexpr std::size_t bound_bytes_max = key_bytes_max - 2 * number_bytes - 1;

inline Bytes ordered_number(std::uint64_t number) {
  Bytes bytes;
  Encoder(bytes).u64(__builtin_bswap64(number));
  return bytes;
}

/// No chunk of the run with a lower key than this has `key` or a later one.
inline Bytes chunk_bound(std::uint64_t run, std::string_view key) {
  return ordered_number(run).append(key.substr(0, bound_bytes_max));
}

/// A view of some neighbouring entries of a run. It reads nothing outside of its bytes, even if they are damaged.
class Chunk {
 public:
  Chunk() = default;
  explicit Chunk(std::string_view bytes) noexcept : bytes_(bytes) {
    const std::size_t first = bytes.size() < 2 ? 0 : offset(0);
    if (first % 4 == 2 && get_fixed<std::uint16_t>(bytes.data() + first - 2) == bytes.size()) size_ = first / 4;
  }

  static Bytes encode(std::span<const Entry> entries) {
    std::size_t end = 4 * entries.size() + 2, total = end;
    for (const Entry& entry : entries) total += entry.bytes().size();
    Bytes bytes(total, '\0');
    char* offsets = bytes.data();
    for (const Entry& entry : entries) {
      put_fixed(offsets, static_cast<std::uint16_t>(end));
      put_fixed(offsets + 2, static_cast<std::uint16_t>(end + entry.key().size()));
      offsets += 4;
      end += entry.bytes().copy(bytes.data() + end, total - end);
    }
    put_fixed(offsets, static_cast<std::uint16_t>(end));
    return bytes;
  }

  /// 0 if the chunk is malformed.
  std::size_t size() const noexcept { return size_; }
  Entry operator[](std::size_t at) const noexcept {
    const std::size_t end = offset(2 * at + 2), middle = std::min(offset(2 * at + 1), end);
    const std::size_t begin = std::min(offset(2 * at), middle);
    return {{bytes_.data() + begin, middle - begin}, end - middle};
  }
  std::size_t count_below(std::string_view key) const noexcept {
    const Entry wanted(key, 0);
    std::size_t low = 0;
    for (std::size_t high = size_; low < high;) {
      const std::size_t middle = (low + high) / 2;
      (*this)[middle] < wanted ? low = middle + 1 : high = middle;
    }
    return low;
  }

 private:
  std::size_t offset(std::size_t at) const noexcept {
    return std::min<std::size_t>(get_fixed<std::uint16_t>(bytes_.data() + 2 * at), bytes_.size());
  }

  std::string_view bytes_;
  std::size_t size_ = 0;
};

}  // namespace flotilla::state::runs
