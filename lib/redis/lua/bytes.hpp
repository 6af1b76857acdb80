// Integers of 1 to 8 bytes, for the libraries that pack values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace flotilla::redis::lua {

inline std::string big_endian(std::uint64_t value, std::size_t size) {
  std::string bytes(size, '\0');
  for (; size > 0; value >>= 8) bytes[--size] = static_cast<char>(value);
  return bytes;
}

/// Returns the value of a signed integer of `size` bytes.
inline double with_sign(std::uint64_t bits, std::size_t size) {
  const std::size_t unused = 64 - 8 * size;
  return static_cast<double>(static_cast<std::int64_t>(bits << unused) >> unused);
}

}  // namespace flotilla::redis::lua
