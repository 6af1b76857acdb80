// The functions of SQL that calculate exactly. They also replace SQLite's round(), sum(), avg() and total(), whose
// results depend on its version and on the order of the rows.
#include <array>
#include <cmath>
#include <cstring>

#include <fmt/format.h>

#include "sql/sqlite/callbacks.hpp"
#include "sql/typing/functions.hpp"
#include "sql/values/exact_result.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {
namespace {

using MaybeNumber = std::optional<Number>;  // nullopt is NULL

[[noreturn]] void refuse_overflow() {
  refuse(
      "integer overflow: a result does not fit into 64 bits. To calculate approximately, write CAST(... AS REAL) "
      "around "
      "an operand");
}

void give_number(sqlite3_context* to, const Number& number, formula::Outcome outcome) {
  if (outcome == formula::fraction) return sqlite3_result_blob(to, &number, sizeof number, SQLITE_TRANSIENT);
  if (outcome == formula::packed && number.form == Number::Form::rounded) refuse_long_result(number.real);
  if (outcome == formula::packed) return give_text(to, packed(number));
  if (number.is_int64()) return sqlite3_result_int64(to, static_cast<std::int64_t>(number.numerator));
  if (outcome == formula::large && (number.form == Number::Form::integer || number.form == Number::Form::rounded)) {
    if (number.numerator <= 0 || number.numerator > UINT64_MAX) refuse_overflow();
    return give_text(to, fmt::format("{:020}", static_cast<std::uint64_t>(number.numerator)));
  }
  if (outcome == formula::nearest && number.form == Number::Form::integer) refuse_overflow();
  double real = number.to_double();
  const bool must_be_exact = outcome == formula::exact || outcome == formula::compared;
  if (must_be_exact && number.form != Number::Form::floating && !number.is_short()) {
    const Number error = number - Number::of_double(real);
    if (outcome != formula::compared || error.form == Number::Form::rounded) refuse_long_result(real);
    // The double must not stand for a decimal, which would then seem equal.
    if (error.is_exact()) real = std::nextafter(real, error.sign() * HUGE_VAL);
  }
  sqlite3_result_double(to, real);
}

MaybeNumber apply_step(formula::Step step, const Number& left, const Number& right) {
  const bool has_integers = left.form == Number::Form::integer && right.form == Number::Form::integer;
  if (step == formula::add || step == formula::subtract || step == formula::multiply) {
    const Number result = step == formula::add ? left + right : step == formula::subtract ? left - right : left * right;
    if (has_integers && !result.is_exact()) refuse_overflow();
    return result;
  }
  if (step == formula::round) return left.rounded(static_cast<std::int64_t>(std::clamp(right.to_double(), -1.0, 99.0)));
  if (step == formula::compare) {
    const Number difference = left - right;
    return difference.form == Number::Form::rounded ? difference : Number::of_integer(difference.sign());
  }
  if (right.sign() == 0) return std::nullopt;
  if (has_integers && step != formula::divide)
    return Number::of_integer(step == formula::remainder ? left.numerator % right.numerator
                                                         : left.numerator / right.numerator);
  const Number quotient = left / right;
  if (step == formula::remainder)
    return quotient.is_exact() ? left - quotient.truncated() * right
                               : Number::of_floating(std::fmod(left.to_double(), right.to_double()), quotient.form);
  const bool is_whole = quotient.is_exact() && quotient.numerator % quotient.denominator == 0;
  return has_integers && is_whole ? quotient.truncated() : quotient;
}

void calculate(sqlite3_context* to, Arguments arguments) {
  const std::string_view steps = datum_of(arguments[0]).bytes;
  std::vector<Number>& stack = session_of(to).formula_stack;
  stack.clear();
  std::size_t next = 1;
  for (const char step : steps.substr(1)) {
    if (step == formula::negate || step == formula::absolute) {
      if (step == formula::negate || stack.back().sign() < 0) stack.back() = -stack.back();
      continue;
    }
    MaybeNumber result = Number();
    if (step == formula::operand) {
      result = number_of(arguments[next++]);
    } else if (step != formula::zero) {
      result = apply_step(static_cast<formula::Step>(step), stack[stack.size() - 2], stack.back());
      stack.resize(stack.size() - 2);
    }
    if (!result || std::isnan(result->real)) return;  // every step passes NULL on
    stack.push_back(*result);
  }
  give_number(to, stack.back(), static_cast<formula::Outcome>(steps[0]));
}

void round_number(sqlite3_context* to, Arguments arguments) {
  const MaybeNumber number = number_of(arguments[0]);
  if (!number || sqlite3_value_type(arguments.back()) == SQLITE_NULL) return;
  give_number(to, number->rounded(arguments.size() == 1 ? 0 : sqlite3_value_int64(arguments[1])), formula::nearest);
}

/// Makes an operand of a column of the result, which may be a packed text.
void give_unpacked(sqlite3_context* to, Arguments arguments) {
  const Datum value = datum_of(arguments[0]);
  const MaybeNumber number = value.type == Datum::Type::text ? unpacked(value.bytes) : std::nullopt;
  number ? give_number(to, *number, formula::fraction) : sqlite3_result_value(to, arguments[0]);
}

/// SQLite's round() takes negative places as 0.
void require_places(sqlite3_context* to, Arguments arguments) {
  if (sqlite3_value_int64(arguments[0]) >= 0) return sqlite3_result_value(to, arguments[0]);
  refuse("round() takes no negative places. For hundreds, write round(... / 100) * 100");
}

/// Takes the places that a CAST names, and its operand. SQLite would ignore the places.
void require_within_places(sqlite3_context* to, Arguments arguments) {
  const std::int64_t places = sqlite3_value_int64(arguments[0]);
  if (const MaybeNumber number = number_of(arguments[1]); number && (*number - number->rounded(places)).sign() != 0)
    refuse(
        fmt::format("CAST would not round {} to {} places. Write round(..., {})", number->to_double(), places, places));
  sqlite3_result_value(to, arguments[1]);
}

/// Converts a value that is compared with a number. The first argument is an Outcome, and the second is for messages.
void convert_for_comparison(sqlite3_context* to, Arguments arguments) {
  const auto outcome = static_cast<formula::Outcome>(datum_of(arguments[0]).bytes[0]);
  const Datum value = datum_of(arguments[2]);
  const bool is_rounded = outcome == formula::large && value.type == Datum::Type::real && value.real >= 0x1p63;
  if (value.type < Datum::Type::text && !is_rounded) return sqlite3_result_value(to, arguments[2]);
  const MaybeNumber number = value.type == Datum::Type::text ? Number::of_text(value.bytes) : std::nullopt;
  if (number) return give_number(to, *number, outcome);
  refuse(fmt::format("cannot compare {} with {}: it takes {}", datum_of(arguments[1]).bytes, value.quoted(),
                     outcome == formula::large ? large_integer_form : "a number"));
}

int compare_number_texts(std::string_view left, std::string_view right) {
  const auto read = [](std::string_view text) {  // the result of -> has quotes
    return Number::of_text(text.size() > 1 && text[0] == '"' ? text.substr(1, text.size() - 2) : text);
  };
  const MaybeNumber first = read(left);
  const MaybeNumber second = read(right);
  return first && second ? (*first - *second).sign() : first ? -1 : second ? 1 : left.compare(right);
}

/// The state of one sum. SQLite allocates it, fills it with zeros, and aligns it only to 8 bytes.
struct Sum {
  struct [[gnu::packed]] {
    Int128 value;
  } integers;
  std::int64_t count;
  std::int64_t fraction_count;
  std::int64_t floating_count;
  std::array<char, sizeof(Number)> fractions;  ///< a Number, unless `fraction_count` is 0
  FloatingSum floating;

  Number fractions_so_far() const { return fraction_count == 0 ? Number() : std::bit_cast<Number>(fractions); }
};

enum class Aggregate : std::uint8_t { sum, avg, total };

/// `Sign` is -1 when a row leaves the frame of a window function.
template <bool HasDecimals, int Sign>
void add_to_sum(sqlite3_context* context, int, sqlite3_value** values) {
  auto* const sum = static_cast<Sum*>(sqlite3_aggregate_context(context, sizeof(Sum)));
  const int type = HasDecimals ? sqlite3_value_type(values[0]) : sqlite3_value_numeric_type(values[0]);
  if (sum == nullptr || type == SQLITE_NULL) return;
  sum->count += Sign;
  if (type == SQLITE_INTEGER) return void(sum->integers.value += Int128{Sign} * sqlite3_value_int64(values[0]));
  session_of(context).run->budget.guard([&] {
    const Number number =
        HasDecimals ? number_of(values[0]).value() : Number::of_floating(sqlite3_value_double(values[0]));
    if (number.form == Number::Form::floating) return sum->floating_count += Sign, sum->floating.add(number.real, Sign);
    if (number.form == Number::Form::integer && number.numerator >= INT64_MIN && number.numerator <= UINT64_MAX)
      return void(sum->integers.value += Sign * number.numerator);
    const Number fractions = sum->fractions_so_far() + (Sign < 0 ? -number : number);
    std::memcpy(sum->fractions.data(), &fractions, sizeof fractions);
    sum->fraction_count += Sign;
  });
}

template <bool HasDecimals, Aggregate Kind>
void give_sum(sqlite3_context* to) {
  const auto* const sum = static_cast<Sum*>(sqlite3_aggregate_context(to, 0));
  if (sum == nullptr || sum->count == 0) return Kind == Aggregate::total ? sqlite3_result_double(to, 0) : void();
  Number result = Number::of_integer(sum->integers.value) + sum->fractions_so_far();
  if (sum->floating_count != 0) {
    FloatingSum all = sum->floating;
    all.add(result.to_double(), 1);
    result = Number::of_floating(all.value());
  }
  if (Kind == Aggregate::avg) result = result / Number::of_integer(sum->count);
  if (Kind == Aggregate::total) result.form = std::max(result.form, Number::Form::fraction);
  if (!HasDecimals && result.form == Number::Form::integer && !result.is_int64())
    return sqlite3_result_error(to, "integer overflow", -1);
  give_number(to, result, HasDecimals ? formula::fraction : formula::nearest);  // neither outcome throws
}

template <bool HasDecimals, Aggregate Kind>
void add_aggregate(sqlite3* connection, Session& session, const char* name) {
  require_ok(sqlite3_create_window_function(connection, name, 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, &session,
                                            add_to_sum<HasDecimals, 1>, give_sum<HasDecimals, Kind>,
                                            give_sum<HasDecimals, Kind>, add_to_sum<HasDecimals, -1>, nullptr));
}

}  // namespace

void add_number_functions(sqlite3* connection, Session& session) {
  add_function<calculate>(connection, session, "flotilla_calculate", -1);
  add_function<convert_for_comparison>(connection, session, "flotilla_number", 3);
  add_function<give_unpacked>(connection, session, "flotilla_unpacked", 1);
  add_function<require_places>(connection, session, "flotilla_places", 1);
  add_function<require_within_places>(connection, session, "flotilla_within_places", 2);
  add_plain_collation<compare_packed>(connection, session, "flotilla_packed");
  for (const int count : {1, 2}) add_function<round_number>(connection, session, "round", count);
  add_plain_collation<compare_number_texts>(connection, session, "flotilla_number");
  add_aggregate<false, Aggregate::sum>(connection, session, "sum");
  add_aggregate<false, Aggregate::avg>(connection, session, "avg");
  add_aggregate<false, Aggregate::total>(connection, session, "total");
  add_aggregate<true, Aggregate::sum>(connection, session, "flotilla_sum");
  add_aggregate<true, Aggregate::avg>(connection, session, "flotilla_avg");
  add_aggregate<true, Aggregate::total>(connection, session, "flotilla_total");
}

}  // namespace flotilla::sql
