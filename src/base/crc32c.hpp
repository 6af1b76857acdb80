// CRC-32C (Castagnoli), as in iSCSI and ext4. Uses the instructions of x86-64 or aarch64, or else Boost.CRC.
#pragma once

#include <cstdint>
#include <string_view>

namespace flotilla {

/// Returns the checksum of `bytes`. To continue a checksum, pass the one of the bytes before as `before`.
std::uint32_t crc32c(std::string_view bytes, std::uint32_t before = 0) noexcept;
/// Computes the same without those instructions. The tests compare the two.
std::uint32_t crc32c_portable(std::string_view bytes, std::uint32_t before = 0) noexcept;

}  // namespace flotilla
