// The functions of SQL that convert a value to another type. SQLite's own conversions never fail: they take the leading
// digits of a text, and clamp what is too large. These give the same value in the other type, or refuse.
#include <algorithm>
#include <cmath>
#include <cstring>

#include <fmt/format.h>

#include "encoding/scalar.hpp"
#include "flotilla/detail/value_text.hpp"
#include "sql/sqlite/callbacks.hpp"
#include "sql/values/exact_result.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {
namespace {

Number number_in_text(const Datum& given) {
  std::string_view text = detail::trimmed(given.bytes);
  if (const auto exact = Number::of_text(text)) return *exact;
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  if (const auto real = encoding::floating_of_text(text); real && std::isfinite(*real))
    return Number::of_floating(
        *real, text.find_first_of("eE") == std::string_view::npos ? Number::Form::rounded : Number::Form::floating);
  refuse(fmt::format("{} is not a number. {}", given.quoted(),
                     text.empty() ? "To leave out empty texts, write nullif(..., '')"
                                  : "Write one such as '-1250.00', or remove other characters with replace()"));
}

[[noreturn]] void refuse_large_integer(const Datum& given, const Number& number) {
  refuse(fmt::format(
      "{} is too large for SQLite's integers. Use CAST(... AS REAL), / and % instead of bitwise operators, and %s in "
      "printf()",
      given.type == Datum::Type::text ? given.quoted() : fmt::to_string(number.to_double())));
}

/// A number loses its fraction, which is what such a conversion is for. A text must spell a whole number.
void convert_to_integer(sqlite3_context* to, Arguments arguments) {
  const auto number = number_of(arguments[0]);
  if (!number) return;
  const Datum given = datum_of(arguments[0]);
  Number whole = number->truncated();
  if (given.type == Datum::Type::text && (*number - whole).sign() != 0)
    refuse(fmt::format("{} is not an integer. Write CAST(... AS NUMERIC), which keeps its fraction", given.quoted()));
  if (whole.form == Number::Form::floating && std::abs(whole.real) <= 0x1p63)
    whole = Number::of_integer(static_cast<Int128>(whole.real));
  if (whole.form == Number::Form::rounded && std::abs(whole.real) < 0x1p63) refuse_long_result(whole.real);
  if (!whole.is_int64()) refuse_large_integer(given, *number);
  sqlite3_result_int64(to, static_cast<std::int64_t>(whole.numerator));
}

/// A text becomes an integer, or a double that has the same digits.
void convert_to_numeric(sqlite3_context* to, Arguments arguments) {
  const Datum given = datum_of(arguments[0]);
  if (given.type < Datum::Type::text) return sqlite3_result_value(to, arguments[0]);
  const Number number = number_of(arguments[0]).value();
  if (number.is_int64()) return sqlite3_result_int64(to, static_cast<std::int64_t>(number.numerator));
  if (number.form == Number::Form::integer) refuse_large_integer(given, number);
  const double real = number.to_double();
  if (number.form != Number::Form::floating && !number.is_short()) {
    const Number error = number - Number::of_digits(real).value_or(Number::of_floating(real));
    if (!error.is_exact() || error.sign() != 0)
      refuse(
          fmt::format("{} has more digits than SQLite can hold. To round it, write CAST(... AS REAL)", given.quoted()));
  }
  sqlite3_result_double(to, real);
}

void convert_to_real(sqlite3_context* to, Arguments arguments) {
  if (sqlite3_value_type(arguments[0]) == SQLITE_FLOAT) return sqlite3_result_value(to, arguments[0]);
  if (const auto number = number_of(arguments[0])) sqlite3_result_double(to, number->to_double());
}

}  // namespace

std::optional<Number> number_of(sqlite3_value* value) {
  const Datum given = datum_of(value);
  switch (given.type) {
    case Datum::Type::null: return std::nullopt;
    case Datum::Type::integer: return Number::of_integer(given.integer);
    case Datum::Type::real: return Number::of_double(given.real);
    case Datum::Type::text: return number_in_text(given);
    case Datum::Type::blob: break;
  }
  if (Number passed; given.bytes.size() == sizeof passed) {
    std::memcpy(&passed, given.bytes.data(), sizeof passed);
    if (passed.is_valid()) return passed;
  }
  if (auto stored = unpacked(given.bytes)) return stored;
  refuse("a blob is not a number");
}

void add_conversion_functions(sqlite3* connection, Session& session) {
  add_function<convert_to_integer>(connection, session, "flotilla_integer", 1);
  add_function<convert_to_numeric>(connection, session, "flotilla_numeric", 1);
  add_function<convert_to_real>(connection, session, "flotilla_real", 1);
}

}  // namespace flotilla::sql
