// The functions of SQL that turn a number into a text. SQLite knows nothing of a decimal's places, and its versions spell
// a double with too few digits or with false ones.
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "encoding/text.hpp"
#include "sql/sqlite/callbacks.hpp"
#include "sql/values/exact_result.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {
namespace {

/// SQLite's JSON functions embed a text of this subtype without quotes.
constexpr unsigned json_subtype = 'J';
/// SQLITE_RESULT_SUBTYPE, which older headers lack, and older libraries ignore.
constexpr int gives_subtype = 0x1000000;

/// Returns the fewest digits that identify the double, with a point as in SQLite.
std::optional<std::string> spelling_of_double(double real) {
  if (!std::isfinite(real)) return std::nullopt;
  std::string text = fmt::to_string(real == 0 ? 0 : real);
  if (text.find('.') == std::string::npos) text.insert(std::min(text.find('e'), text.size()), ".0");
  return text;
}

/// The arguments are any value, or a decimal and its places. Returns nullopt if SQLite's own spelling is right.
std::optional<std::string> spelling_of(Arguments arguments) {
  const int type = sqlite3_value_type(arguments[0]);
  if (arguments.size() == 1)
    return type == SQLITE_FLOAT ? spelling_of_double(sqlite3_value_double(arguments[0])) : std::nullopt;
  if (type == SQLITE_NULL || type == SQLITE_TEXT) return std::nullopt;  // coalesce() may have mixed in any text
  const Number number = number_of(arguments[0]).value();
  if (number.form == Number::Form::floating) return spelling_of_double(number.real);
  auto text = number.text(sqlite3_value_int(arguments[1]));
  if (!text) refuse_long_result(number.to_double());
  return text;
}

void spell_as_text(sqlite3_context* to, Arguments arguments) {
  const auto text = spelling_of(arguments);
  text ? give_text(to, *text) : sqlite3_result_value(to, arguments[0]);
}

void spell_as_json(sqlite3_context* to, Arguments arguments) {
  const auto text = spelling_of(arguments);
  text ? give_text(to, *text) : sqlite3_result_value(to, arguments[0]);
  if (text || sqlite3_value_subtype(arguments[0]) == json_subtype) sqlite3_result_subtype(to, json_subtype);
}

/// Takes the next number of a conversion such as %8.2f. A larger one than the limit would fail in the same way.
int take_count(std::string_view& options) {
  int count = 0;
  for (const char digit : encoding::take_digits(options))
    count = std::min(10 * count + digit - '0', value_bytes_limit + 1);
  return count;
}

/// Does what printf() does for %f, but with the digits of the decimal. It takes a number, and what stands between % and f.
void spell_with_places(sqlite3_context* to, Arguments arguments) {
  std::string_view options = datum_of(arguments[1]).bytes;
  const std::string_view flags = options.substr(0, options.find_first_not_of("-+ #!,0"));
  const auto has = [flags](char flag) { return flags.find(flag) != std::string_view::npos; };
  options.remove_prefix(flags.size());
  const int width = take_count(options);
  const int places = encoding::take_prefix(options, ".") ? take_count(options) : 6;

  const Number number = number_of(arguments[0]).value_or(Number()).rounded(places);  // printf() takes NULL as 0
  const Number size = number.sign() < 0 ? -number : number;
  if (number.form == Number::Form::rounded && size.real * std::pow(10.0, places) >= exact_units_end)
    refuse_long_result(number.real);
  std::string text = size.is_exact() ? size.text(places).value() : fmt::format("{:.{}f}", size.real, places);
  for (std::size_t at = std::min(text.find('.'), text.size()); has(',') && at > 3;) text.insert(at -= 3, ",");
  const std::string sign = number.sign() < 0 ? "-" : has('+') ? "+" : has(' ') ? " " : "";
  const auto gap = static_cast<std::size_t>(std::max<std::ptrdiff_t>(0, width - std::ssize(sign) - std::ssize(text)));
  give_text(to, has('-')   ? sign + text + std::string(gap, ' ')
                : has('0') ? sign + std::string(gap, '0') + text
                           : std::string(gap, ' ') + sign + text);
}

}  // namespace

void add_spelling_functions(sqlite3* connection, Session& session) {
  for (const int count : {1, 2}) {
    add_function<spell_as_text>(connection, session, "flotilla_text", count);
    add_function<spell_as_json>(connection, session, "flotilla_json", count, SQLITE_SUBTYPE | gives_subtype);
  }
  add_function<spell_with_places>(connection, session, "flotilla_fixed", 2);
}

}  // namespace flotilla::sql
