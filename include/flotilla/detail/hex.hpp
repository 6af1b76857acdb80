// Internal: bytes as hexadecimal digits, also in the escapes of a URL. Applications must not use this header.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace flotilla::detail {

/// Returns two lowercase digits for each byte.
std::string hex_of(std::string_view bytes);
/// Returns nullopt unless the text consists of pairs of digits, in either case.
std::optional<std::string> bytes_of_hex(std::string_view digits);

/// Replaces %41 by A. A stray %, which two digits do not follow, yields nullopt unless `keeps_stray` is set.
std::optional<std::string> percent_decode(std::string_view text, bool keeps_stray = false);

}  // namespace flotilla::detail
