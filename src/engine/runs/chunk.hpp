// The manifest and the chunks of a table that consists of sorted runs. run_set.hpp explains the algorithm, and
// FORMAT.md#sorted-runs describes the bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "engine/runs/entries.hpp"

namespace flotilla::state::runs {

// The fields of the next two structures are stored in this order.

struct Run {
  std::uint64_t id = 0;
  std::uint64_t entries = 0;
  std::uint64_t merges_into = 0;  ///< the id of the output run while this one is the input of a merge, and otherwise 0
  std::uint64_t credit = 0;       ///< how many entries the merge into this run may move next
};

struct Manifest {
  std::uint64_t last_number = 0;  ///< the last number given to a run as its id, or to a chunk with a long key
  std::vector<Run> runs = {};
};
inline constexpr std::string_view manifest_key("\0", 1);

inline constexpr std::size_t number_bytes = 8;
/// How much of an entry's key fits into the key of a chunk, beside the run's id and the number of the chunk.
inline constexpr std::size_t bound_bytes_max = key_bytes_max - 2 * number_bytes - 1;

/// Encodes the number in big-endian order, so that the bytes sort as the numbers do.
inline Bytes ordered_number(std::uint64_t number) {
  Bytes bytes;
  Encoder(bytes).u64(__builtin_bswap64(number));
  return bytes;
}

/// Returns where a search for `key` in a run begins. A chunk is stored under the last key that it had when it was
/// created, so the run's chunks before this bound hold only lower keys.
inline Bytes chunk_bound(std::uint64_t run, std::string_view key) {
  return ordered_number(run).append(key.substr(0, bound_bytes_max));
}

/// A view of one encoded chunk. It reads nothing outside of its bytes, even if they are damaged.
class Chunk {
 public:
  Chunk() = default;
  explicit Chunk(std::string_view bytes) noexcept : bytes_(bytes) {
    // A chunk of n entries begins with 2n + 1 offsets of two bytes. So the first offset is 4n + 2, and the last one is
    // the size of the chunk.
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

  /// The number of entries, or 0 if the chunk is malformed.
  std::size_t size() const noexcept { return size_; }
  Entry operator[](std::size_t at) const noexcept {
    const std::size_t end = offset(2 * at + 2), middle = std::min(offset(2 * at + 1), end);
    const std::size_t begin = std::min(offset(2 * at), middle);
    return {{bytes_.data() + begin, middle - begin}, end - middle};
  }
  /// Returns the number of entries with a lower key, which is the position of the first one at or after `key`.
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
