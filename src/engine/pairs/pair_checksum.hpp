// The checksum that ends each stored value of a plain table (state/FORMAT.md#checksums).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "engine/lmdb/read_ahead.hpp"

namespace flotilla::state {

inline constexpr std::size_t pair_checksum_bytes = sizeof(std::uint32_t);

/// The checksum of a pair that is about to be stored.
class PairChecksum {
 public:
  PairChecksum(std::string_view key, std::string_view value) noexcept {
    put_fixed(bytes_.data(), crc32c_of_both(key, value));
  }
  std::uint32_t number() const noexcept { return get_fixed<std::uint32_t>(bytes_.data()); }
  std::string_view bytes() const noexcept { return {bytes_.data(), bytes_.size()}; }

 private:
  std::array<char, pair_checksum_bytes> bytes_{};
};

/// Returns the value in these stored bytes, without checking it.
inline std::string_view without_checksum(std::string_view stored) noexcept {
  return {stored.data(), stored.size() < pair_checksum_bytes ? 0 : stored.size() - pair_checksum_bytes};
}

/// Returns the checksum with which these bytes end, or 0 if they are too few.
inline std::uint32_t stored_checksum(std::string_view stored) noexcept {
  if (stored.size() < pair_checksum_bytes) return 0;
  return get_fixed<std::uint32_t>(stored.data() + stored.size() - pair_checksum_bytes);
}

/// Whether these bytes are neither large, nor too few for a checksum. Those wrap around, so one comparison finds both rare cases.
inline bool has_usual_size(std::string_view stored) noexcept {
  return stored.size() - pair_checksum_bytes < read_ahead_bytes_min;
}

/// Whether the stored bytes end with the checksum of their pair.
[[gnu::always_inline]] inline bool has_right_checksum(std::string_view key, std::string_view stored) noexcept {
  const std::size_t value_bytes = stored.size() - pair_checksum_bytes;
  if (!has_usual_size(stored)) [[unlikely]] {
    if (stored.size() < pair_checksum_bytes) return false;
    read_ahead(stored);
  }
  return crc32c_of_both(key, {stored.data(), value_bytes}) == get_fixed<std::uint32_t>(stored.data() + value_bytes);
}

}  // namespace flotilla::state
