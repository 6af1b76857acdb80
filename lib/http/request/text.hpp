// The texts of HTTP.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "encoding/text.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/detail/unicode.hpp"
#include "standard/etag.hpp"

namespace flotilla::http {

using detail::is_utf8;
using detail::percent_decode;
using encoding::json;
using encoding::json_text;

/// Returns nullopt if the text is no decimal number, or one that is too large.
std::optional<std::uint64_t> parse_number(std::string_view text);

/// A target such as "/tables/t/a%20key?limit=3", decoded.
struct Target {
  std::string first;   ///< "tables"
  std::string second;  ///< "t"
  std::string rest;    ///< "a key"; all that follows the third slash
  bool has_rest = false;
  std::map<std::string, std::string, std::less<>> query;
  /// All values of the names that are given more than once. `query` has only the last one.
  std::map<std::string, std::vector<std::string>, std::less<>> repeated;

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

}  // namespace flotilla::http
