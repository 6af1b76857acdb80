// The limit on the error texts of commands, and how to show a text that it has cut.
#pragma once

#include <cstddef>
#include <string_view>

#include "flotilla/detail/unicode.hpp"

namespace flotilla::encoding {

/// Error texts of commands are cut to this length, for the caller and in the session.
inline constexpr std::size_t error_text_bytes_max = 4096;

/// Leaves out the first bytes of a character whose rest was cut off, so that a text stays valid UTF-8. Members store the
/// text with those bytes, as all releases do.
inline std::string_view without_cut_character(std::string_view message) {
  constexpr std::size_t cut_bytes_max = 3;
  if (message.size() < error_text_bytes_max || detail::is_utf8(message)) return message;
  for (std::size_t cut = 1; cut <= cut_bytes_max; ++cut) {
    const std::string_view whole = message.substr(0, message.size() - cut);
    if (detail::is_utf8(whole)) return whole;
  }
  return message;
}

}  // namespace flotilla::encoding
