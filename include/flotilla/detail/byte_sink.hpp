// Internal: where ValueWriter and KeyWriter put their bytes. Applications must not use this header.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>

#include "flotilla/types.hpp"

namespace flotilla::detail {

/// Builds a string from many small pieces. Most keys and rows then need at most one allocation.
class ByteSink {
 public:
  ByteSink() noexcept {}  // with `= default`, `ByteSink()` would fill the buffer with zeros
  // These copy only the used part of the buffer, because the rest is not initialized.
  ByteSink(const ByteSink& other) : spilled_(other.spilled_) { copy_buffer(other); }
  ByteSink(ByteSink&& other) noexcept : spilled_(std::move(other.spilled_)) { copy_buffer(other); }
  ByteSink& operator=(ByteSink other) noexcept {
    spilled_.swap(other.spilled_);
    copy_buffer(other);
    return *this;
  }

  void write(const char* from, std::size_t count) {
    if (count > buffer_bytes - used_) return spill({from, count});
    if (count > 0) std::memcpy(buffer_ + used_, from, count);
    used_ += count;
  }
  /// Writes the lowest `bytes` bytes of a number, the highest one first.
  void number(std::uint64_t value, std::size_t bytes) {
    if (sizeof value > buffer_bytes - used_) spill({});
    const std::uint64_t ordered = __builtin_bswap64(value << (64 - 8 * bytes) % 64);
    const std::size_t at = std::exchange(used_, used_ + (bytes < sizeof value ? bytes : sizeof value));
    std::memcpy(buffer_ + at, &ordered, sizeof ordered);
  }
  /// Returns all bytes, and leaves the sink empty.
  Bytes take() {
    if (!spilled_.empty()) return take_spilled();
    if (used_ == 0) return {};  // otherwise GCC warns that the buffer is not initialized
    return {reinterpret_cast<const char*>(buffer_), std::exchange(used_, 0)};
  }
  /// Returns all bytes without an allocation, if they fit into the buffer. The view is valid until the next change.
  std::string_view view() {
    if (spilled_.empty()) return {reinterpret_cast<const char*>(buffer_), used_};
    spill({});
    return spilled_;
  }

 private:
  static constexpr std::size_t buffer_bytes = 1024;
  void spill(std::string_view more);
  Bytes take_spilled();
  void copy_buffer(const ByteSink& other) noexcept;

  Bytes spilled_;  ///< the earlier bytes, which were moved out of the buffer to make room
  std::size_t used_ = 0;
  unsigned char buffer_[buffer_bytes];
};

}  // namespace flotilla::detail
