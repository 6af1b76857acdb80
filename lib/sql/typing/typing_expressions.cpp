// The types of literals, names and operators. Arithmetic on decimals becomes a formula of functions.hpp.
#include <algorithm>

#include <fmt/format.h>

#include "encoding/json_view.hpp"
#include "sql/typing/typer.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {
namespace {

Type boolean_type() {
  return {.kind = Type::Kind::integer, .scale = 0, .is_boolean = true};
}

/// Returns the type of a field of the JSON in a plain table, as far as a sample tells it.
Type type_in_sample(std::string_view sample, std::string_view path) {
  const auto json = encoding::JsonView::parse(sample);
  if (!json || !json->is_object()) return {};
  encoding::JsonView name;
  encoding::JsonView field;
  for (encoding::JsonView::Items items(*json); items.next(name) && items.next(field);) {
    const std::string own = name.string();
    if (field.is_string() && (path == own || path == "$." + own || path == "$.\"" + own + '"'))
      return {Type::Kind::text};
  }
  return {};
}

}  // namespace

Type type_of_parameter(const Value& parameter) {
  using enum Type::Kind;
  constexpr std::array kinds{null, integer, decimal, text, blob};
  const auto* const given = std::get_if<std::string>(&parameter);
  return {.kind = kinds.at(parameter.index()),
          .scale = std::holds_alternative<std::int64_t>(parameter) ? 0 : -1,
          .constant = given != nullptr ? Type::constant_of(*given) : Type::Constant::other};
}

std::uint64_t class_of_parameter(const Value& parameter) {
  const auto* const text = std::get_if<std::string>(&parameter);
  return text == nullptr ? parameter.index()
                         : std::variant_size_v<Value> + static_cast<std::uint64_t>(Type::constant_of(*text));
}

void Typer::wrap(Operand& operand, const std::string& before, std::string_view after) {
  if (operand.selected == nullptr) rewrite_.wrap(operand.span, before, after);
  if (operand.selected != nullptr) operand.selected->insert(0, before).append(after);
  const bool has_added = operand.type.collation == Collation::added;
  operand.type = operand.type.computed();
  operand.name = nullptr;
  if (has_added) operand.type.collation = Collation::added;
}

Typer::Operand Typer::open(const Expression& expression, Scope& scope) {
  if (++expressions_ % 256 == 0) context_.check();
  if (++depth_ > syntax::height_max + syntax::nesting_max) refuse("the statement has too many levels of nesting");
  const std::size_t collations_before = added_collations_;
  Operand operand = open_by_kind(expression, scope);
  operand.span = expression.span;
  read_from_json(operand);
  if (added_collations_ != collations_before && operand.type.collation != Collation::chosen)
    operand.type.collation = Collation::added;
  --depth_;
  return operand;
}

Typer::Operand Typer::value(const Expression& expression, Scope& scope) {
  Operand operand = open(expression, scope);
  finish(operand);
  return operand;
}

void Typer::finish(Operand& operand, formula::Outcome wanted) {
  if (operand.steps.empty()) return;
  const bool is_exact = operand.type.is_exact_decimal();
  const formula::Outcome outcome = wanted == formula::fraction || is_exact ? wanted
                                   : operand.type.kind == Kind::u64        ? formula::large
                                                                           : formula::nearest;
  wrap(operand,
       fmt::format("flotilla_calculate('{}{}', ", static_cast<char>(outcome), std::exchange(operand.steps, {})));
}

void Typer::begin_formula(Operand& operand) {
  if (!operand.steps.empty()) return;
  operand.steps.assign(1, formula::operand);
  read_decimals_.erase(operand.name);
}

void Typer::read_from_json(Operand& operand) {
  if (!std::exchange(operand.type.is_unread, false)) return;
  wrap(operand, operand.type.kind == Kind::blob
                    ? "flotilla_blob("
                    : fmt::format("flotilla_number('{}', 'an integer', ", static_cast<char>(formula::large)));
}

void Typer::decode_json(Operand& operand) {
  const std::shared_ptr<const Type> encoded = operand.type.encoded;
  if (!encoded) return;
  wrap(operand, "((", ") ->> '$')");
  const Collation collation = operand.type.collation;
  operand.type = *encoded;
  operand.type.collation = collation;
  read_from_json(operand);
}

Typer::Operand Typer::open_by_kind(const Expression& expression, Scope& scope) {
  switch (expression.kind) {
    case Expression::Kind::literal: return {literal(expression)};
    case Expression::Kind::column: return column(expression, scope);
    case Expression::Kind::unary: return unary(expression, scope);
    case Expression::Kind::binary: return binary(expression, scope);
    case Expression::Kind::cast: return {cast(expression, scope)};
    case Expression::Kind::choice: return {choice(expression, scope)};
    case Expression::Kind::call: return call(expression, scope);
    case Expression::Kind::between:
    case Expression::Kind::in: return comparison(expression, scope);
    default: break;
  }
  if (expression.kind == Expression::Kind::group && expression.operands.size() == 1) {
    Operand inner = open(expression.operands[0], scope);
    if (!inner.steps.empty()) rewrite_.replace(expression.span.first, ""), rewrite_.replace(expression.span.last, "");
    return inner;
  }
  Operand last;
  for (const Expression& operand : expression.operands) {
    last = open(operand, scope);
    is_among(expression.name, "like glob") ? convert_to_text(last) : finish(last);
  }
  if (expression.select) {
    const std::size_t collations_before = added_collations_;
    const Fields results = select(*expression.select, &scope);
    added_collations_ = collations_before;  // no collation leaves a subquery
    last.type = results.empty() ? Type() : results[0].type;
  }
  if (expression.kind == Expression::Kind::test) return {boolean_type()};
  if (expression.kind == Expression::Kind::group) return {};
  last.type.collation = expression.select ? Collation::none : Collation::chosen;
  if (!expression.select && last.type.is_text() && last.type.kind != Kind::json) last.type.kind = Kind::text;
  return last;
}

Type Typer::literal(const Expression& expression) {
  const Token& token = tokens_[expression.token];
  if (token.kind == Token::Kind::parameter) {
    return token.parameter - 1 < context_.parameters.size()
               ? type_of_parameter(context_.parameters[token.parameter - 1])
               : Type{.constant = Type::Constant::other};
  }
  if (token.kind == Token::Kind::word) return {Kind::null};
  Type type{.kind = token.kind == Token::Kind::blob ? Kind::blob : Kind::text,
            .constant = Type::Constant::other,
            .literal = token.text};
  if (token.kind == Token::Kind::text) type.constant = Type::constant_of(token.text);
  if (token.kind != Token::Kind::number) return type;
  std::erase(*type.literal, '_');
  const auto number = Number::of_text(*type.literal);
  const bool is_integer = number ? number->form == Number::Form::integer && number->numerator <= INT64_MAX
                                 : token.text.find_first_of("xX") != std::string::npos;
  type.kind = is_integer ? Kind::integer : number && number->is_short() ? Kind::decimal : Kind::real;
  if (type.kind == Kind::real) return type;
  type.scale = 0;
  for (Int128 one = number ? number->denominator : 1; one > 1; one /= 10) ++type.scale;
  // No version of SQLite reads all such literals as the nearest double, but a division is always rounded to it.
  if (type.scale > 2 && type.scale <= 18 && number->numerator < exact_units_end)
    rewrite_.replace(expression.token,
                     fmt::format("({} / 1e{})", static_cast<std::int64_t>(number->numerator), type.scale));
  return type;
}

Typer::Operand Typer::column(const Expression& expression, const Scope& scope) {
  const auto found = [&](const Type& type) {
    if (type.is_column && type.is_stored_decimal()) read_decimals_[&expression] = {type.relation, type.column->cell};
    return Operand{.type = type, .name = &expression};
  };
  for (const Scope* level = &scope; level != nullptr; level = level->outer) {
    if (const Field* const field = find_column(expression, *level))
      return found(expression.table.empty() ? field->joined.value_or(field->type) : field->type);
    for (const Field& result : level->results) {
      if (!expression.table.empty() || !result.has_alias || result.name != expression.name) continue;
      if (result.type.collation == Collation::added) ++added_collations_;
      if (result.steps.empty()) return found(result.type);
      // SQLite replaces the alias by the result, which may be packed.
      rewrite_.wrap(expression.span, "flotilla_unpacked(", ")");
      return {result.type, {}, std::string(1, formula::operand)};
    }
  }
  if (is_among(expression.name, "true false")) return {boolean_type()};
  if (expression.name == "current_date") return {{.kind = Kind::moment, .spelling = "date"}};
  if (expression.name == "current_timestamp") return {{.kind = Kind::moment, .spelling = "datetime"}};
  return {{.collation = Collation::other}};
}

Typer::Operand Typer::unary(const Expression& expression, Scope& scope) {
  Operand operand = open(expression.operands[0], scope);
  if (expression.name == "+") {
    finish(operand);
    operand.type.has_affinity = operand.type.is_column = false;
    return operand;
  }
  if (expression.name == "not") return finish(operand), Operand{boolean_type()};
  require_number(operand);
  if (expression.name == "~")
    return convert_to_number(operand, Kind::integer), Operand{{.kind = Kind::integer, .scale = 0}};
  const bool is_literal = expression.operands[0].bare().kind == Expression::Kind::literal && operand.type.literal;
  if (is_literal && operand.type.kind == Kind::real && operand.type.literal == "9223372036854775808") {
    operand.type.kind = Kind::integer;  // SQLite reads it with its sign as the least integer
    operand.type.scale = 0;
  }
  const bool is_safe = operand.type.is_number() && (is_literal || operand.type.kind >= Kind::decimal);
  if (!is_safe || operand.type.is_quoted) begin_formula(operand);
  if (!operand.steps.empty()) rewrite_.replace(expression.token, ""), operand.steps.push_back(formula::negate);
  Type type{.kind = operand.type.is_number() ? operand.type.kind : Kind::number,
            .scale = operand.type.scale,
            .is_stored = operand.type.is_stored};
  if (operand.type.is_number()) type.constant = operand.type.constant;
  if (operand.type.is_number() && operand.type.literal) type.literal = '-' + *operand.type.literal;
  return {type, {}, operand.steps};
}

Typer::Operand Typer::binary(const Expression& expression, Scope& scope) {
  const std::string& sign = expression.name;
  if (is_among(sign, "= == <> != is < <= > >=")) return comparison(expression, scope);
  Operand left = open(expression.operands[0], scope);
  Operand right = open(expression.operands[1], scope);
  if (is_among(sign, "+ - * / %")) return arithmetic(std::move(left), std::move(right), expression.token, sign[0]);
  if (sign == "||" && left.type.kind == Kind::blob && right.type.kind == Kind::blob)
    return rewrite_.wrap(expression.span, "CAST(", " AS BLOB)"), Operand{{Kind::blob}};  // SQLite would give a text
  if (sign == "||") return convert_to_text(left), convert_to_text(right), Operand{{Kind::text}};
  finish(left), finish(right);
  if (sign == "->>") return {json_part(left, right)};
  if (sign == "->") {
    const Type part = json_part(left, right);
    if (part.kind == Kind::json || part.kind == Kind::opaque) return {part};
    const bool may_have_quotes = part.is_quoted || part.is_unread || part.is_time();
    return {{.kind = Kind::text, .encoded = may_have_quotes ? std::make_shared<const Type>(part) : nullptr}};
  }
  if (is_among(sign, "and or")) return {boolean_type()};
  for (Operand* operand : {&left, &right}) require_number(*operand), convert_to_number(*operand, Kind::integer);
  return {{.kind = Kind::integer, .scale = 0}};
}

Typer::Operand Typer::arithmetic(Operand left, Operand right, std::size_t sign, char step) {
  require_number(left), require_number(right);
  const auto kind_of = [](const Type& type) {
    return type.is_number() ? type.kind : type.kind == Kind::null ? Kind::integer : Kind::number;
  };
  Type type{.kind = std::max(kind_of(left.type), kind_of(right.type)),
            .is_stored = left.type.is_stored || right.type.is_stored};
  if (type.kind == Kind::number && (left.type.kind == Kind::u64 || right.type.kind == Kind::u64)) type.kind = Kind::u64;
  if (std::min(left.type.scale, right.type.scale) >= 0 && (step != formula::divide || type.kind < Kind::decimal))
    type.scale = step == formula::multiply ? std::min(left.type.scale + right.type.scale, 99)
                                           : std::max(left.type.scale, right.type.scale);
  // All else is a formula, because SQLite turns an integer that overflows into a double, and its % drops fractions.
  if (type.kind == Kind::real) type.is_stored = false;
  if (type.kind == Kind::real && step != formula::remainder)
    return convert_to_number(left, Kind::real), convert_to_number(right, Kind::real), Operand{type};
  if (step == formula::divide && type.kind < Kind::decimal)
    step = type.kind == Kind::integer ? formula::divide_integers : formula::divide_as_sqlite;
  if (step == formula::divide) type.kind = Kind::quotient;
  Operand result = continued(std::move(left), std::move(right), sign, step);
  result.type = type;
  if (type.kind == Kind::real) finish(result);
  return result;
}

/// Joins two operands into one formula. The token of their operator becomes the comma between them.
Typer::Operand Typer::continued(Operand left, Operand right, std::size_t sign, char step) {
  const auto count = [](const Operand& one) {
    return std::max<std::size_t>(1, std::ranges::count(one.steps, formula::operand));
  };
  while (count(left) + count(right) > formula::operands_max)
    finish(count(left) > count(right) ? left : right, formula::fraction);
  begin_formula(left), begin_formula(right);
  rewrite_.replace(sign, ",");
  return {{}, {left.span.first, right.span.last}, left.steps + right.steps + step};
}

Type Typer::json_part(const Operand& json, const Operand& path) {
  const auto sample = context_.samples.find(json.type.relation);
  if (sample != context_.samples.end() && json.type.column->name == "value" && path.type.literal)
    return type_in_sample(sample->second, *path.type.literal);
  return json.type.part(path.type.literal);
}

Type Typer::choice(const Expression& expression, Scope& scope) {
  std::vector<Operand> compared;
  std::vector<Type> results;
  const std::size_t first = expression.has_subject ? 1 : 0;
  for (std::size_t at = 0; at < expression.operands.size(); ++at) {
    const bool is_result = at >= first && ((at - first) % 2 == 1 || at + 1 == expression.operands.size());
    Operand operand = value(expression.operands[at], scope);
    is_result ? results.push_back(std::move(operand.type)) : compared.push_back(std::move(operand));
  }
  if (expression.has_subject) compare(compared, Comparison::equality);
  return Type::of_any(results);
}

}  // namespace flotilla::sql
