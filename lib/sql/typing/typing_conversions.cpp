// CAST, and the conversions that SQLite makes for operators and functions. Each keeps the value, or is refused.
#include <algorithm>

#include <fmt/format.h>

#include "flotilla/detail/value_text.hpp"
#include "sql/typing/typer.hpp"

namespace flotilla::sql {

void Typer::require_number(Operand& operand) {
  decode_json(operand);
  const Type& type = operand.type;
  if (type.tick != 0) unquote(operand, operand);
  if (type.is_time()) {
    note(
        fmt::format("cannot calculate with {0}, which is a text. Use unixepoch({0}) for seconds, julianday() for days, "
                    "or date(..., '+7 days')",
                    source_of(operand)));
  } else if (type.kind == Kind::notated && type.column->has_rank()) {
    note(fmt::format("cannot calculate with {}, which is a text. Use the column {}_number", source_of(operand),
                     type.column->name));
  } else if (type.kind == Kind::blob) {
    note(fmt::format("cannot calculate with {}, which is a blob", source_of(operand)));
  }
}

void Typer::pass_exactly(Operand& operand) {
  // The formula tells the string of a decimal from a text.
  if (operand.type.is_quoted) begin_formula(operand);
  read_decimals_.erase(operand.name);
  finish(operand, formula::fraction);
}

void Typer::convert_to_number(Operand& operand, Kind wanted) {
  decode_json(operand);
  const Type& type = operand.type;
  if (type.tick != 0) unquote(operand, operand);
  if (type.kind == Kind::blob) require_number(operand);
  if (wanted == Kind::integer && type.kind != Kind::null && (type.kind != Kind::integer || type.is_quoted))
    return pass_exactly(operand), wrap(operand, "flotilla_integer(");
  if (wanted == Kind::real && type.is_column && type.is_stored_decimal()) begin_formula(operand);
  finish(operand, wanted == Kind::real ? formula::nearest : formula::exact);
  if (type.kind == Kind::null || (type.is_number() && type.kind != Kind::u64 && !type.is_quoted)) return;
  if (type.is_quoted && type.kind != Kind::u64 && wanted == Kind::number) return unquote(operand, operand);
  wrap(operand, wanted == Kind::real ? "flotilla_real(" : "flotilla_numeric(");
}

Type Typer::cast(const Expression& expression, Scope& scope) {
  const auto has = [&](auto... words) { return ((expression.name.find(words) != std::string::npos) || ...); };
  // These are SQLite's rules for the affinity of a type's name.
  const Kind wanted = has("int")                    ? Kind::integer
                      : has("char", "clob", "text") ? Kind::text
                      : has("blob")                 ? Kind::blob
                      : has("real", "floa", "doub") ? Kind::real
                                                    : Kind::number;
  Operand from = open(expression.operands[0], scope);
  Type type{.kind = wanted, .scale = wanted == Kind::integer ? 0 : -1};
  if (type.is_number()) decode_json(from);
  const Collation collation = from.type.collation;
  if (wanted == Kind::number && has("date", "time") && !from.type.is_number()) {
    const std::string mistake = fmt::format(
        "CAST({0} AS {1}) would give only the first number of the text. Write date({0}), datetime({0}) or time({0})",
        source_of(from), expression.name);
    if (from.type.kind == Kind::null) type.kind = Kind::null;
    // Any other operand may be a number, such as a year or a Unix time, which the cast leaves whole.
    from.type.is_time() ? note(mistake)
                        : wrap(from, fmt::format("flotilla_only_number({}, ", in_sql_quotes(mistake, '\'')));
  }
  const bool is_ours = from.type.kind == Kind::notated || from.type.kind == Kind::json;
  if (wanted == Kind::number && is_ours && has("uuid", "json"))
    note(fmt::format("SQLite has no type {1}, so CAST({0} AS {1}) would give a number. Write {0} without the CAST",
                     source_of(from), expression.name));
  type.is_number() ? convert_to_number(from, wanted) : finish(from);
  if (wanted == Kind::number && from.type.kind == Kind::decimal) type = from.type.computed();
  // The type's last tokens may be such as `(10, 2)`. With only one number, it has no places.
  if (const std::size_t close = expression.span.last - 1;
      wanted == Kind::number && has("numeric", "dec") && tokens_[close].is(")")) {
    std::uint8_t places = 0;
    if (!tokens_[close - 2].is(",") || detail::integer_of(tokens_[close - 1].text, places)) {
      wrap(from, fmt::format("flotilla_within_places({}, ", places));
      type = {.kind = Kind::decimal, .scale = places, .is_stored = type.is_stored};
    }
  }
  if (wanted == Kind::text && from.type.is_text() && (collation == Collation::own || from.type.kind == Kind::json))
    type = from.type.computed();
  type.has_affinity = wanted != Kind::blob;
  type.collation = collation == Collation::own && type.kind != Kind::notated ? Collation::other : collation;
  return type;
}

/// SQLite's versions differ in how %.2f rounds a half, so a decimal is rounded before. %d would clamp a large integer.
void Typer::convert_for_format(std::span<Operand> arguments) {
  if (!arguments[0].type.literal) return;
  const std::string_view format = *arguments[0].type.literal;
  std::size_t next = 1;
  for (std::size_t at = 0; (at = format.find('%', at)) != std::string_view::npos && next < arguments.size(); ++at) {
    const std::size_t begin = at + 1;
    at = format.find_first_not_of("-+ #!,.0123456789l", begin);
    if (at == std::string_view::npos || format[at] == '*') return;
    if (format[at] == '%') continue;
    Operand& argument = arguments[next++];
    const std::string_view conversion = format.substr(at, 1);
    if (is_among(conversion, "d i u x X o")) convert_to_number(argument, Kind::integer);
    if (is_among(conversion, "f e E g G")) decode_json(argument);
    if (is_among(conversion, "f e E g G") && !argument.type.is_number()) convert_to_number(argument, Kind::real);
    const std::string_view options = format.substr(begin, at - begin);
    unsigned places = 6;
    if (const std::size_t point = options.find('.');
        format[at] != 'f' ||
        (point != std::string_view::npos && !detail::integer_of(options.substr(point + 1), places)))
      continue;
    if (argument.type.kind != Kind::decimal && argument.type.kind != Kind::quotient) continue;
    rewrite_.wrap(argument.span, "", fmt::format(", {}", places));
    begin_formula(argument);
    argument.steps += {formula::operand, formula::round};
  }
}

}  // namespace flotilla::sql
