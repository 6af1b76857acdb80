// Text and JSON that several verbs print. In JSON, ids and hashes are strings of lower-case hexadecimal digits, and
// text is UTF-8. Keys and values that are no text are written as over HTTP; see flotilla/call_json.hpp.
#pragma once

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "encoding/text.hpp"
#include "flotilla/detail/unicode.hpp"
#include "flotilla/status.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "state/copies/content.hpp"

namespace flotilla::cli {

std::string size_of(std::uint64_t bytes);
/// Returns a duration with its unit, such as "1.9 ms", "41 s" or "6 d 2 h".
std::string duration_text(std::chrono::nanoseconds duration);
/// Breaks a text into lines of at most 100 columns. All lines but the first begin with `indent`.
std::string wrapped(std::string_view text, std::string_view indent);
/// `microseconds` since the epoch, as a date and time in UTC.
std::string time_text(std::uint64_t microseconds);
/// Returns a date and time in UTC, with microseconds.
std::string exact_time_text(LogTime time);

// --- JSON

using encoding::json_text;
/// Returns a string, or {"base64": "..."} if the bytes are not UTF-8.
std::string json_bytes(std::string_view bytes);
using detail::is_utf8;
inline std::string json(bool value) {
  return value ? "true" : "false";
}
inline std::string json(std::uint64_t value) {
  return fmt::to_string(value);
}
std::string json(const state::Content& content);
/// Makes an object of names and values; the values are JSON already.
std::string object(std::initializer_list<std::pair<std::string_view, std::string>> fields);
template <class Values, class Print>
std::string list(const Values& values, Print print) {
  std::string out;
  for (const auto& value : values) out += (out.empty() ? "" : ", ") + print(value);
  return "[" + out + "]";
}
template <class Value, class Print>
std::string or_null(const std::optional<Value>& value, Print print) {
  return value ? print(*value) : "null";
}

// --- Text

/// Lines of text with a name at the beginning of each.
class Lines {
 public:
  template <class... Values>
  void add(std::string_view name, fmt::format_string<Values...> text, Values&&... values) {
    out_ += fmt::format("{:<12}{}\n", name, fmt::format(text, std::forward<Values>(values)...));
  }
  std::string take() { return std::move(out_); }

 private:
  std::string out_;
};

/// Such as "build the index users.by_city: 1200 of 5000 rows".
std::string step_text(const Status::Step& step);
void add_member(Lines& lines, const MemberInfo& member);
void add_content(Lines& lines, const state::Content& content);

}  // namespace flotilla::cli
