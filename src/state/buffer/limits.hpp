// What the options allow the write buffer.
#pragma once

#include <cstddef>
#include <cstdint>

namespace flotilla::state::buffer {

struct Limits {
  std::size_t bytes = 0;                             ///< of one layer; 0 means that there is no buffer
  std::uint64_t file_bytes_max = ~std::uint64_t{0};  ///< no flush makes the data file larger than this
  std::uint64_t disk_reserve_bytes = 0;              ///< see Options
};

/// How the buffer stands at one moment.
struct Usage {
  std::uint64_t bytes = 0;    ///< of the layers that have writes which LMDB lacks
  double load = 0;            ///< of the layer that takes the writes, which is full from 1 on
  bool has_sealed = false;    ///< another layer waits for its flush
  double flush_progress = 0;  ///< from 0, when a layer is sealed, to 1
};

}  // namespace flotilla::state::buffer
