// The texts of HTTP and JSON.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/unicode.hpp"
#include "standard/etag.hpp"

namespace flotilla::http {

using detail::is_utf8;

/// Replaces %41 by A. Returns nullopt if a % is not followed by two hexadecimal digits.
std::optional<std::string> percent_decode(std::string_view text);

/// Returns nullopt if the text is no decimal number, or one that is too large.
std::optional<std::uint64_t> parse_number(std::string_view text);

/// A target such as "/tables/t/a%20key?limit=3", decoded.
struct Target {
  std::string first;   ///< "tables"
  std::string second;  ///< "t"
  std::string rest;    ///< "a key"; all that follows the third slash
  bool has_rest = false;
  std::map<std::string, std::string, std::less<>> query;

  bool has(std::string_view name) const { return query.find(name) != query.end(); }
  /// For parameters without a value, such as ?watch. Generated clients write ?watch=true or ?watch=false.
  bool flag(std::string_view name) const { return has(name) && value(name) != "false" && value(name) != "0"; }
  std::optional<std::string> value(std::string_view name) const {
    const auto found = query.find(name);
    return found == query.end() ? std::nullopt : std::optional(found->second);
  }
};
/// Returns nullopt if it is malformed.
std::optional<Target> parse_target(std::string_view target);

std::string base64(std::string_view bytes);
std::optional<std::string> base64_decode(std::string_view text);
/// A JSON string. Bytes that are no text in UTF-8 become {"base64": "..."}.
std::string json(std::string_view bytes);
/// Makes the same text as json() in pieces, because the whole can be six times as large as the bytes.
class JsonPieces {
 public:
  explicit JsonPieces(std::string_view bytes);
  bool done() const { return begun_ && rest_.empty(); }
  /// An upper bound for the text that is left, at most a few bytes too large.
  std::size_t size_max() const;
  /// Appends the text for up to `count` more bytes. Requires: `count` is at least 3.
  void append_to(std::string& text, std::size_t count);

 private:
  std::string_view rest_;
  const bool is_text_;
  bool begun_ = false;
};
/// Returns where the keys that begin with `prefix` end: the first key after them. nullopt: at the end of the table.
std::optional<std::string> end_of_prefix(std::string prefix);

}  // namespace flotilla::http
