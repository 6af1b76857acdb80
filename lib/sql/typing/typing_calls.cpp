// The types of function calls.
#include <algorithm>

#include <fmt/format.h>

#include "flotilla/detail/value_text.hpp"
#include "sql/typing/typer.hpp"

namespace flotilla::sql {
namespace {

constexpr std::string_view integer_functions =
    "count dense_rank instr json_array_length length ntile octet_length random rank row_number sign unicode";
constexpr std::string_view real_functions =
    "acos acosh asin asinh atan atan2 atanh cos cosh cume_dist degrees exp ln log log10 log2 median mod percent_rank "
    "percentile percentile_cont pi pow power radians sin sinh sqrt tan tanh";
constexpr std::string_view text_functions =
    "caller char concat concat_ws format group_concat hex json_array json_group_array json_group_object json_object "
    "json_quote json_type lower ltrim printf quote replace rtrim soundex sqlite_version string_agg substr substring "
    "trim "
    "typeof upper";

}  // namespace

Typer::Operand Typer::call(const Expression& expression, Scope& scope) {
  const std::string& name = expression.name;
  const syntax::CallClauses& clauses = *expression.clauses;
  std::vector<Operand> arguments;
  // The probability of likelihood() must stay the literal that it is.
  for (const Expression& argument : expression.operands)
    arguments.push_back(name == "likelihood" && !arguments.empty() ? Operand() : open(argument, scope));
  for (const syntax::OrderTerm& term : clauses.order) sort_term(term.expression, scope, true, false);
  if (clauses.filter) value(*clauses.filter, scope);
  if (clauses.window) window(*clauses.window, scope);
  const std::size_t count = arguments.size();

  if (count == 1 && is_among(name, "sum avg total")) return sum(expression, std::move(arguments[0]));
  if ((count == 1 && is_among(name, "abs round")) || (count == 2 && is_among(name, "round mod")))
    return rounding(expression, arguments);
  convert_arguments(expression, arguments);
  const bool is_real = is_among(name, real_functions);
  const bool is_whole = count == 1 && is_among(name, "ceil ceiling floor trunc");
  for (Operand& argument : arguments) {
    if (is_whole) decode_json(argument), finish(argument, formula::compared), convert_to_number(argument, Kind::number);
    is_real || name == "sign" ? convert_to_number(argument, Kind::real) : finish(argument);
  }
  if (count > 0 && is_among(name, "min max")) return {extreme(expression, arguments)};
  if (count == 1 && clauses.is_distinct && name == "count") collate(arguments[0], false);
  if (is_among(name, "date datetime julianday strftime time timediff unixepoch"))
    return {time_function(name, arguments)};
  if (is_among(name, integer_functions)) return {{.kind = Kind::integer, .scale = 0}};
  if (is_among(name, "randomblob unhex zeroblob") ||
      (count > 0 && is_among(name, "substr substring") && arguments[0].type.kind == Kind::blob))
    return {{Kind::blob}};
  if (is_real || is_among(name, text_functions)) return {{is_real ? Kind::real : Kind::text}};
  if (count == 0) return {};
  if (is_whole) {
    const Type& from = arguments[0].type;
    return {{.kind = from.is_number() ? from.kind : Kind::number, .scale = 0, .is_stored = from.is_stored}};
  }
  if (name == "json_extract")
    return {count == 2 ? json_part(arguments[0], arguments[1]) : arguments[0].type.any_part()};
  if (is_among(name, "jsonb jsonb_extract")) {
    const Type part = count == 2 ? json_part(arguments[0], arguments[1]) : arguments[0].type.any_part();
    return {part.kind == Kind::json ? part.any_part() : part};  // an array or an object is no text there
  }
  if (const Type& from = arguments[0].type; name == "json")
    return {from.is_number() || from.kind == Kind::blob ? Type{Kind::text} : from.computed()};
  if (name.starts_with("json")) return {};

  // The others return one of their arguments.
  std::vector<Type> choices;
  for (std::size_t at = 0; at < count; ++at) {
    const bool may_return =
        is_among(name, "coalesce ifnull") || (is_among(name, "if iif") && (at % 2 == 1 || at + 1 == count)) ||
        (is_among(name, "lag lead") && at != 1) ||
        (is_among(name, "first_value last_value likelihood likely nth_value nullif unlikely") && at == 0);
    if (may_return) choices.push_back(arguments[at].type);
  }
  if (name == "nullif" && count == 2) {
    // It takes a collation as a comparison does, but converts nothing.
    if (choices[0].is_quoted)
      unquote(arguments[0], arguments[0]), unquote(arguments[1], {choices[0]}), choices[0] = arguments[0].type;
    Operand first{Type::of_any(std::array{arguments[0].type, arguments[1].type}), arguments[0].span};
    if (choices[0].collation != Collation::own && choices[0].collation != Collation::chosen) collate(first, false);
    if (first.type.collation == Collation::added) rewrite_.wrap(expression.span, "(", " COLLATE BINARY)");
  }
  return {choices.empty() ? Type() : Type::of_any(choices)};
}

Typer::Operand Typer::sum(const Expression& expression, Operand argument) {
  require_number(argument);
  const Type from = argument.type;
  const bool is_sum = expression.name == "sum";
  if (from.kind == Kind::real) return {{Kind::real}};
  if (from.kind == Kind::integer && !from.is_quoted)
    return finish(argument), Operand{{.kind = is_sum ? Kind::integer : Kind::quotient, .scale = is_sum ? 0 : -1}};
  // Fractions with many different denominators have no sum that fits, and DISTINCT compares what it gets.
  const bool divides =
      argument.steps.find_first_of({formula::divide, formula::divide_as_sqlite, '\0'}) != std::string::npos;
  if (!expression.clauses->is_distinct) read_decimals_.erase(argument.name);
  finish(argument, divides || expression.clauses->is_distinct ? formula::exact : formula::fraction);
  if (expression.clauses->is_distinct && from.is_quoted) unquote(argument, argument);
  rewrite_.replace(expression.token, std::string(internal_prefix) + expression.name);
  const Kind kind = !is_sum ? Kind::quotient : from.is_number() ? from.kind : Kind::number;
  return {{.kind = kind, .scale = is_sum ? from.scale : -1, .is_stored = from.is_stored},
          {},
          std::string(1, formula::operand)};
}

/// These functions continue the calculation in their argument, so that they get its exact value.
Typer::Operand Typer::rounding(const Expression& expression, std::vector<Operand>& arguments) {
  Operand& first = arguments[0];
  require_number(first);
  const bool is_round = expression.name == "round";
  Type type{.kind = first.type.is_number() ? first.type.kind : Kind::number,
            .scale = first.type.scale,
            .is_stored = first.type.is_stored};
  if (is_round) {
    const auto& places = arguments.size() == 1 ? std::optional<std::string>("0") : arguments[1].type.literal;
    if (!places || !detail::integer_of(*places, type.scale) || type.scale > 30) type.scale = -1;
    if (type.scale < 0 && arguments.size() == 2) finish(arguments[1]), wrap(arguments[1], "flotilla_places(");
    type.scale = std::max(type.scale, -1);
    type.kind = type.is_stored || first.type.kind == Kind::decimal ? Kind::decimal
                : type.kind == Kind::real                          ? Kind::real
                                                                   : Kind::quotient;
  }
  Operand result;
  if (expression.name == "mod") {
    result = arithmetic(first, arguments[1], first.span.last + 1, formula::remainder);
    type = result.type;
  } else if (first.steps.empty() && !first.type.is_quoted && type.kind != Kind::u64 &&
             !(is_round && first.type.is_column && first.type.is_stored)) {
    if (arguments.size() == 2) finish(arguments[1]);
    if (!is_round) convert_to_number(first, Kind::number);
    return {type};
  } else if (arguments.size() == 2) {
    result = continued(first, arguments[1], first.span.last + 1, formula::round);
  } else {
    begin_formula(first);
    result.steps = first.steps;
    result.steps += is_round ? std::string{formula::zero, formula::round} : std::string{formula::absolute};
  }
  for (std::size_t token = expression.token; token < first.span.first; ++token) rewrite_.replace(token, "");
  rewrite_.replace(expression.clauses->close, "");
  result.type = type;
  return result;
}

Type Typer::extreme(const Expression& expression, std::vector<Operand>& arguments) {
  std::vector<Type> choices;
  for (const Operand& argument : arguments) choices.push_back(argument.type);
  Operand all{Type::of_any(choices), arguments[0].span};
  if (all.type.is_quoted && all.type.spelling.empty()) {
    for (Operand& argument : arguments) unquote(argument, all);
    all.type.is_quoted = false;
    all.type.tick = 0;
  }
  if (choices[0].collation == Collation::own || std::ranges::count(choices, Collation::chosen, &Type::collation) > 0)
    return all.type;
  collate(all, true);
  // SQLite would also apply the collation to any text that is computed from the result.
  if (all.type.collation == Collation::added) rewrite_.wrap(expression.span, "(", " COLLATE BINARY)");
  return all.type;
}

Type Typer::time_function(const std::string& name, std::span<Operand> arguments) {
  if (name == "strftime" && !arguments.empty()) {
    const std::string format = arguments[0].type.literal.value_or("");
    for (std::size_t at = 0; (at = format.find('%', at)) != std::string::npos; at += 2) {
      if (context_.formats_time(format.substr(at, 2), "+0 days")) continue;
      note(
          fmt::format("strftime() has no {} in this SQLite, so it would give NULL. All versions have %Y, %m, %d, %H, "
                      "%M, %S, %f, %j, %w, %W and %s",
                      format.substr(at, 2)));
    }
    if (arguments[0].type.is_time() && arguments.size() > 1)
      note(fmt::format("strftime() takes its format first. Write strftime({}, {})", source_of(arguments[1]),
                       source_of(arguments[0])));
    arguments = arguments.subspan(1);
  }
  bool has_fraction = false;
  for (std::size_t at = 0; at < arguments.size(); ++at) {
    const Type& type = arguments[at].type;
    if (at == 0 || name == "timediff") {
      decode_json(arguments[at]);
      const bool is_constant = type.kind == Kind::text && type.constant != Type::Constant::no;
      if (is_constant) wrap(arguments[at], "flotilla_time_for_sqlite(");
      const bool has_seconds = type.kind == Kind::notated ? type.column->kind == Column::Kind::time
                                                          : type.kind == Kind::moment && type.spelling.empty();
      if (has_seconds || is_constant) wrap(arguments[at], "flotilla_within_second(");
    } else if (type.literal) {
      if (!context_.formats_time("%J", *type.literal)) note(modifier_mistake(*type.literal));
      has_fraction = has_fraction || detail::in_lowercase(*type.literal).starts_with("subsec");
    } else {
      wrap(arguments[at], "flotilla_modifier(");
    }
  }
  if (name == "date" || name == "datetime")
    return {.kind = Kind::moment, .spelling = has_fraction && name != "date" ? "subsecond" : name};
  if (name == "unixepoch") return {.kind = has_fraction ? Kind::decimal : Kind::integer, .scale = has_fraction ? 3 : 0};
  return {name == "julianday" ? Kind::real : Kind::text};
}

}  // namespace flotilla::sql
