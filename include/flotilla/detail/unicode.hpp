// Internal: UTF-8, and the conversion from an encoding that a user names. Applications must not use this header.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"

namespace flotilla::detail {

inline constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";

/// Returns the size of the first character; 0 if the text does not begin with valid UTF-8. Requires: it is not empty.
std::size_t character_bytes(std::string_view text);
bool is_utf8(std::string_view bytes);

/// Returns the text of a small file, without a byte order mark. Lines end in "\n" or "\r\n".
/// Error: invalid_argument, if it is not UTF-8 or has a zero byte. The message begins with the line, and quotes nothing,
/// because the file may hold a secret.
Result<std::string> utf8_text(std::string_view bytes, std::uint64_t first_line = 1);

/// Converts a text to UTF-8, in chunks that may end within a character.
class Recoder {
 public:
  /// `encoding` is a name that `iconv -l` lists. Error: invalid_argument.
  static Result<Recoder> from(const std::string& encoding);

  /// Appends the converted chunk to `text`. An empty chunk ends the input. Returns false at the first invalid bytes, after appending
  /// all that precedes them.
  bool append(std::string_view bytes, std::string& text);
  bool is_within_character() const { return !rest_.empty(); }

 private:
  std::shared_ptr<void> converter_;
  std::string rest_;  ///< input that is not converted yet, such as the first bytes of a character
};

}  // namespace flotilla::detail
