// CAST, and the conversions that SQLite makes for operators and functions. Each keeps the value, or is refused.
#include <algorithm>

#include <fmt/format.h>

#include "flotilla/detail/value_text.hpp"
#include "sql/typing/typer.hpp"

namespace flotilla::sql {
namespace {

/// These read all their arguments as texts.
constexpr std::string_view text_readers =
    "concat concat_ws glob group_concat instr like lower ltrim replace rtrim soundex string_agg trim unhex unicode "
    "unistr "
    "upper";
/// These read their first argument as a text, unless it is a blob.
constexpr std::string_view byte_readers = "hex length octet_length substr substring";

/// Whether the function puts this argument into JSON as a value.
bool is_json_value(std::string_view function, std::size_t position) {
  if (!function.starts_with("json")) return false;
  const std::string_view verb = function.substr(function.find('_') + 1);
  return is_among(verb, "array group_array quote") || (is_among(verb, "object group_object") && position % 2 == 1) ||
         (is_among(verb, "array_insert insert replace set") && position > 0 && position % 2 == 0);
}

}  // namespace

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

void Typer::spell(Operand& operand, std::string_view function) {
  const Type type = operand.type;
  if (type.is_quoted && !type.spelling.empty()) return finish(operand);
  if (type.is_exact_decimal()) {
    pass_exactly(operand);
    return wrap(operand, fmt::format("{}(", function), fmt::format(", {})", type.scale));
  }
  finish(operand);
  const bool may_be_double =
      type.kind == Kind::unknown || type.kind == Kind::opaque || (type.is_number() && type.kind >= Kind::number);
  if (may_be_double) wrap(operand, fmt::format("{}(", function));
}

void Typer::convert_to_text(Operand& operand) {
  // A literal such as x'0a' is a usual way to write a character.
  if (operand.type.kind == Kind::blob && !operand.type.literal)
    note(fmt::format("{0} is a blob, and not a text. Write hex({0}) or CAST({0} AS TEXT)", source_of(operand)));
  spell(operand);
}

void Typer::convert_arguments(const Expression& call, std::span<Operand> arguments) {
  const std::string& name = call.name;
  if (arguments.empty()) return;
  if (is_among(name, "format printf")) return convert_for_format(call.operands[0].bare(), arguments);
  if (name == "quote" && arguments[0].type.is_exact_decimal() && !arguments[0].type.is_quoted) {
    rewrite_.replace(call.token, "ifnull");  // a number needs no quotes
    return spell(arguments[0]), wrap(arguments[0], "", ", 'NULL'");
  }
  const auto is_blob = [](const Operand& one) { return one.type.kind == Kind::blob; };
  if (name == "instr" && std::ranges::all_of(arguments, is_blob)) return;
  if (is_among(name, "substr substring") && is_blob(arguments[0]))
    rewrite_.replace(call.token, "flotilla_part_of_blob");
  for (std::size_t at = 0; at < arguments.size(); ++at) {
    Operand& argument = arguments[at];
    if (is_json_value(name, at)) {
      is_blob(argument) ? wrap(argument, "json(flotilla_base64(", "))") : spell(argument, "flotilla_json");
    } else if (is_among(name, text_readers) || (name.starts_with("json") && name.ends_with("object"))) {
      convert_to_text(argument);
    } else if ((at == 0 && is_among(name, byte_readers)) || (name.starts_with("json") && argument.type.is_number())) {
      spell(argument);
    }
  }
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
  type.is_number() ? convert_to_number(from, wanted) : spell(from);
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

/// Converts each argument of printf() for its place in the format. That is known only if the format is a literal.
void Typer::convert_for_format(const Expression& format, std::span<Operand> arguments) {
  const bool is_known = format.kind == Expression::Kind::literal && tokens_[format.token].kind == Token::Kind::text;
  std::string text = is_known ? tokens_[format.token].text : "";
  std::size_t next = 1;
  for (std::size_t at = 0; (at = text.find('%', at)) != std::string::npos && next < arguments.size(); ++at) {
    const std::size_t begin = at + 1;
    at = text.find_first_not_of("-+ #!,.0123456789l*", begin);
    if (at == std::string::npos) break;
    const std::string options = text.substr(begin, at - begin);
    const std::string conversion(1, text[at]);
    const auto stars = static_cast<std::size_t>(std::ranges::count(options, '*'));  // each takes an argument
    next += stars;
    if (is_among(conversion, "% n") || next >= arguments.size()) continue;
    Operand& argument = arguments[next++];
    if (is_among(conversion, "d i u x X o")) {
      convert_to_number(argument, Kind::integer);
    } else if (conversion == "f" && stars == 0 && argument.type.kind != Kind::real) {
      require_number(argument), pass_exactly(argument);
      wrap(argument, "flotilla_fixed(", fmt::format(", '{}')", options));
      text.replace(begin, at + 1 - begin, "s");
      at = begin;
      rewrite_.replace(format.token, in_sql_quotes(text, '\''));
    } else if (is_among(conversion, "f e E g G")) {
      convert_to_number(argument, Kind::real);
    } else {
      convert_to_text(argument);
    }
  }
  // The digits of a decimal suit every conversion, and a blob suits none.
  for (Operand& argument : is_known ? std::span<Operand>() : arguments) {
    if (argument.type.is_exact_decimal() || argument.type.kind == Kind::blob) convert_to_text(argument);
  }
}

}  // namespace flotilla::sql
