#include "flotilla/detail/hex.hpp"

#include <cstddef>

#include <boost/algorithm/hex.hpp>

namespace flotilla::detail {

std::string hex_of(std::string_view bytes) {
  std::string digits(2 * bytes.size(), '\0');
  boost::algorithm::hex_lower(bytes.begin(), bytes.end(), digits.begin());
  return digits;
}

std::optional<std::string> bytes_of_hex(std::string_view digits) {
  std::string bytes(digits.size() / 2, '\0');
  try {
    boost::algorithm::unhex(digits.begin(), digits.end(), bytes.begin());
  } catch (const boost::algorithm::hex_decode_error&) {
    return std::nullopt;
  }
  return bytes;
}

std::optional<std::string> percent_decode(std::string_view text, bool keeps_stray) {
  std::string decoded;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto byte = text[at] == '%' && at + 2 < text.size() ? bytes_of_hex(text.substr(at + 1, 2)) : std::nullopt;
    if (byte) {
      decoded += *byte;
      at += 2;
    } else if (text[at] != '%' || keeps_stray) {
      decoded += text[at];
    } else {
      return std::nullopt;
    }
  }
  return decoded;
}

}  // namespace flotilla::detail
