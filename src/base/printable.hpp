// Makes bytes safe to print.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "flotilla/detail/unicode.hpp"

namespace flotilla {

/// Returns the size of the control character with which `text` begins, or 0. Those from U+0080 to U+009F have two bytes.
/// Requires: it is not empty.
inline std::size_t control_bytes(std::string_view text) {
  if (static_cast<unsigned char>(text[0]) < ' ' || text[0] == '\x7f') return 1;
  return text[0] == '\xc2' && text.size() > 1 && (text[1] & 0xe0) == 0x80 ? 2 : 0;
}

/// Returns `text` with control characters as \x0a, so that none of them can forge a line or change a terminal.
inline std::string printable(std::string_view text) {
  std::string printed;
  printed.reserve(text.size());
  while (!text.empty()) {
    const std::string_view control = text.substr(0, control_bytes(text));
    for (const char byte : control) printed += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
    if (control.empty()) printed += text[0];
    text.remove_prefix(control.empty() ? 1 : control.size());
  }
  return printed;
}

/// Returns a key, value or argument in quotes. Of more than `shown_max` bytes, only the first ones are shown, and then how
/// many there are. Letters beyond ASCII stay readable if all the bytes are UTF-8, and `keeps_letters` is set.
inline std::string in_quotes(std::string_view bytes, std::size_t shown_max = 60, bool keeps_letters = true) {
  keeps_letters = keeps_letters && detail::is_utf8(bytes);
  while (keeps_letters && shown_max < bytes.size() && (bytes[shown_max] & 0xc0) == 0x80) --shown_max;
  std::string quoted = "\"";
  for (const char byte : bytes.substr(0, shown_max)) {
    if (byte == '"' || byte == '\\') {
      quoted += fmt::format("\\{}", byte);
    } else if (keeps_letters || (byte >= ' ' && byte <= '~')) {
      quoted += byte;
    } else {
      quoted += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
    }
  }
  quoted += '"';
  if (bytes.size() > shown_max) quoted += fmt::format("... ({} bytes)", bytes.size());
  return printable(quoted);
}

}  // namespace flotilla
