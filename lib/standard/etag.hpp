// Names a value in the headers ETag, If-Match and If-None-Match. The command `batch` uses this on all members, so the
// results must never change.
#pragma once

#include <string>
#include <string_view>

namespace flotilla::http {

/// Equal values have equal names: 32 hexadecimal digits in quotes. Nobody can find two values with the same name.
std::string etag(std::string_view value);

/// Whether `list` can match anything. An ETag without quotes never does.
inline bool is_tag_list(std::string_view list) {
  if (list == "*") return true;
  bool quoted = false;
  for (const char letter : list) {
    if (letter == '"') quoted = !quoted;
    if (letter == '*' && !quoted) return false;
  }
  return !quoted && list.find('"') != std::string_view::npos;
}

/// How the names in a list are compared. A weak one, W/"...", stands for values that are similar (RFC 9110, 8.8.3.2).
enum class Compare { strong, weak };

/// Returns whether `list`, such as `"one", W/"two"`, has this name. `*` stands for any.
inline bool has_tag(std::string_view list, std::string_view name, Compare compare) {
  if (list == "*") return true;
  for (std::size_t at = list.find(name); at != std::string_view::npos; at = list.find(name, at + 1)) {
    if (compare == Compare::weak || !list.substr(0, at).ends_with("W/")) return true;
  }
  return false;
}
inline bool matches(std::string_view value, std::string_view list, Compare compare) {
  return has_tag(list, etag(value), compare);
}

}  // namespace flotilla::http
