// Splits a statement as SQLite does, without its comments.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace flotilla::sql {

struct Token {
  enum class Kind : std::uint8_t { end, sign, word, quoted_name, text, number, blob, parameter };

  /// Whether it is one of the keywords or signs in a list.
  bool is(std::string_view list) const;

  Kind kind = Kind::end;
  std::string text = {};  ///< without quotes; a word or a name is in lowercase
  std::size_t begin = 0;
  std::size_t end = 0;
  std::size_t parameter = 0;   ///< the number of a parameter, starting at 1
  bool is_unfinished = false;  ///< its closing quote is missing
};

/// The last token has the kind `end`.
std::vector<Token> tokens_of(std::string_view wording);

/// Whether `word` is in a space-separated list.
bool is_among(std::string_view word, std::string_view list);

}  // namespace flotilla::sql
