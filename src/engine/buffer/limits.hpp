// The limits that the options set for the write buffer, and its current usage.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

namespace flotilla::state::buffer {

/// What a member needs to know of its machine, if it chooses the size of its buffer.
struct Automatic {
  /// Returns how much more memory the process may use. If it is empty, there is no automatic buffer.
  std::function<std::uint64_t()> spare_memory = {};
  /// The sizes and rates that decide are multiples of this. A simulation makes it small, so that its small loads use the buffer.
  std::size_t unit_bytes = std::size_t{1} << 20;
};

struct Limits {
  std::size_t bytes = 0;                             ///< of one layer; 0 means that there is no buffer
  std::uint64_t file_bytes_max = ~std::uint64_t{0};  ///< no flush makes the data file larger than this
  std::uint64_t disk_reserve_bytes = 0;              ///< see Options
  std::optional<Automatic> automatic = {};           ///< with this, `bytes` is only an upper bound
};

/// The state of the buffer at one moment.
struct Usage {
  std::uint64_t bytes = 0;        ///< of the layers that have writes which LMDB lacks
  double load = 0;                ///< how full the active layer is; 1 or more means full
  bool has_sealed = false;        ///< another layer waits for its flush
  double flush_progress = 0;      ///< from 0, when a layer is sealed, to 1
  std::uint64_t layer_bytes = 0;  ///< the size of the active layer
  bool is_automatic = false;
  bool is_retiring = false;  ///< batches will go to LMDB directly, once flushes have nearly emptied the buffer
};

}  // namespace flotilla::state::buffer
