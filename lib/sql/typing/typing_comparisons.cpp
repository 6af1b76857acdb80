// Makes comparisons, sorts and groups go by values, and finds the comparisons that can only be mistakes.
//
// A column of a table is left as it is wherever SQLite would compare it correctly, so that its index can be used.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "sql/typing/typer.hpp"
#include "sql/values/notation.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {
namespace {

bool is_row_value(const syntax::Expression& expression) {
  const syntax::Expression& bare = expression.bare();
  return bare.kind == syntax::Expression::Kind::group;
}

std::string selected_name(std::size_t position) {
  return fmt::format("{}{}", internal_prefix, position);
}

/// Whether a literal or a typed constant can equal no value of the column or the notation.
bool is_unfit(const Type& typed, const Type& other, bool is_order) {
  using enum Type::Kind;
  if (typed.kind == notated && other.is_number()) return typed.column->kind != Column::Kind::enumeration;
  if (!other.literal || (typed.kind != notated && !typed.is_column)) return false;
  if (typed.kind == blob || other.kind == blob) return typed.kind != other.kind && (typed.kind != json || !is_order);
  if (typed.kind == notated) return !typed.column->notation->sort_key(*other.literal);
  if (typed.kind == json) return !is_order && !other.literal->starts_with('[') && !other.literal->starts_with('{');
  return typed.is_number() && other.kind == text && other.constant != Type::Constant::short_number &&
         other.constant != Type::Constant::long_number;
}

}  // namespace

std::string Typer::source_of(const Operand& operand) const {
  constexpr std::size_t shown_max = 120;
  const std::string_view source = rewrite_.source(operand.span);
  return source.size() <= shown_max ? std::string(source) : std::string(source.substr(0, shown_max)) + "...";
}

void Typer::require(const Expression& condition, Scope& scope) {
  for (std::vector<const Expression*> left{&condition}; !left.empty();) {
    const Expression& one = left.back()->bare();
    left.pop_back();
    if (one.kind != Expression::Kind::binary) continue;
    if (is_among(one.name, "= ==")) required_.insert(&one);
    if (one.name == "and") left.insert(left.end(), {&one.operands.front(), &one.operands.back()});
  }
  value(condition, scope);
}

Typer::Operand Typer::comparison(const Expression& expression, Scope& scope) {
  Operand result{{.kind = Kind::integer, .scale = 0, .is_boolean = true}};
  const bool is_in = expression.kind == Expression::Kind::in;
  const Comparison how = is_in && !expression.select                      ? Comparison::list
                         : is_among(expression.name, "between < <= > >=") ? Comparison::order
                                                                          : Comparison::equality;
  const auto is_subquery = [](const Expression& operand) { return operand.bare().kind == Expression::Kind::subquery; };
  if (expression.select || std::ranges::any_of(expression.operands, is_row_value) ||
      std::ranges::all_of(expression.operands, is_subquery))
    return compare_rows(expression, how, scope), result;

  std::vector<Operand> operands;
  for (const Expression& operand : expression.operands) operands.push_back(open(operand, scope));
  const bool has_two_formulas =
      !operands[0].steps.empty() && std::ranges::count(operands, "", &Operand::steps) + 1 < std::ssize(operands);
  if (has_two_formulas && expression.kind == Expression::Kind::binary && expression.name != "is") {
    Operand difference = continued(operands[0], operands[1], expression.token, formula::compare);
    difference.type = {.kind = Kind::decimal, .is_stored = operands[0].type.is_stored || operands[1].type.is_stored};
    finish(difference);
    rewrite_.wrap(expression.span, "(", fmt::format(" {} 0)", expression.name));
    return result;
  }
  for (Operand& operand : operands) finish(operand, has_two_formulas ? formula::exact : formula::compared);
  // An array arrives as a text. Anywhere else, that text may be what the caller looks for.
  if (is_in && operands.size() == 2 && operands[1].type.constant == Type::Constant::json_array &&
      !operands[1].type.literal) {
    note(
        fmt::format("IN ({0}) would take the array as one text. Write IN (SELECT value FROM json_each({0})) for its "
                    "elements, or = {0} for that text",
                    source_of(operands[1])));
  }
  compare(operands, required_.contains(&expression) ? Comparison::join : how);
  return result;
}

void Typer::compare_rows(const Expression& expression, Comparison how, Scope& scope) {
  std::vector<const Expression*> sides;
  for (const Expression& operand : expression.operands) sides.push_back(&operand.bare());
  if (expression.select) sides.push_back(&expression);
  std::vector<std::vector<std::string>> selected(sides.size());
  std::vector<std::vector<Operand>> rows;
  for (std::size_t side = 0; side < sides.size(); ++side) {
    const bool is_list = sides[side] == &expression;
    rows.push_back(row(*sides[side], is_list, scope, selected[side]));
  }
  for (std::size_t at = 0; at < rows[0].size(); ++at) {
    std::vector<Operand> operands;
    for (const std::vector<Operand>& one : rows) {
      if (at < one.size()) operands.push_back(one[at]);
    }
    compare(operands, how);
  }
  for (std::size_t side = 0; side < sides.size(); ++side) select_again(*sides[side], selected[side]);
}

/// Returns the parts of a row value or the columns of a subquery. Any other expression is a row of one.
std::vector<Typer::Operand> Typer::row(const Expression& expression, bool is_list, Scope& scope,
                                       std::vector<std::string>& selected) {
  std::vector<Operand> parts;
  if (!is_list && expression.kind != Expression::Kind::subquery) {
    for (const Expression& part :
         expression.kind == Expression::Kind::group ? std::span(expression.operands) : std::span(&expression, 1))
      parts.push_back(value(part, scope));
    return parts;
  }
  const Fields results = select(*expression.select, &scope);
  const syntax::Span span{is_list ? expression.token + 1 : expression.span.first, expression.span.last};
  selected.reserve(results.size());
  for (const Field& result : results) {
    Operand& part =
        parts.emplace_back(Operand{result.type, span, {}, &selected.emplace_back(selected_name(parts.size()))});
    if (!is_list && results.size() == 1) part.type.collation = Collation::none;
    read_from_json(part);
  }
  return parts;
}

/// If the comparison has wrapped a column of the subquery, this selects the wrapped columns from it.
void Typer::select_again(const Expression& subquery, const std::vector<std::string>& selected) {
  std::vector<std::string> names;
  for (std::size_t at = 0; at < selected.size(); ++at) names.push_back(selected_name(at));
  if (names == selected) return;
  const std::size_t first = subquery.kind == Expression::Kind::in ? subquery.token + 1 : subquery.span.first;
  const bool is_table = !tokens_[first].is("(") || tokens_[first + 1].is("(");
  rewrite_.wrap({first, subquery.span.last},
                fmt::format("(WITH flotilla_rows({}) AS {}", fmt::join(names, ", "), is_table ? "(SELECT * FROM " : ""),
                fmt::format("{} SELECT {} FROM flotilla_rows)", is_table ? ")" : "", fmt::join(selected, ", ")));
}

void Typer::compare(std::span<Operand> operands, Comparison how) {
  const auto has = [&](auto wanted, auto member) {
    return std::ranges::any_of(operands, [&](const Operand& one) { return one.type.*member == wanted; });
  };
  const bool has_collation = has(Collation::chosen, &Type::collation);
  // The result of -> stays a text only if it is compared with other JSON, in a way that suits its spelling.
  const auto needs_value = [how](const Operand& one) {
    const Type& type = one.type;
    if (type.encoded) return how == Comparison::order && type.encoded->is_quoted;
    if (type.literal && type.kind == Kind::text) return !type.literal->starts_with('"') && type.literal != "null";
    return type.is_number() || type.is_time() || (how == Comparison::order && type.constant != Type::Constant::no);
  };
  for (Operand& operand : std::ranges::any_of(operands, needs_value) ? operands : std::span<Operand>()) {
    if (operand.type.encoded && !operand.type.encoded->is_unread) decode_json(operand);
  }
  const auto quoted = std::ranges::find_if(operands, [](const Operand& one) { return one.type.is_quoted; });
  if (quoted != operands.end()) {
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): the loop changes the original
    const Operand like = *quoted;
    for (Operand& operand : operands) unquote(operand, like);
  }
  // A blob in JSON, as in an array that is a parameter, is an object with base64.
  for (Operand& operand : has(Kind::blob, &Type::kind) ? operands : std::span<Operand>()) {
    if (operand.type.kind == Kind::unknown) wrap(operand, "flotilla_blob(");
  }
  for (const Operand& other : operands.subspan(1)) {
    if (has_collation && (operands[0].type.is_text() && other.type.is_text())) continue;
    check_pair(operands[0], other, how), check_pair(other, operands[0], how);
  }
  if (has(Kind::notated, &Type::kind)) return has_collation ? void() : compare_notated(operands, how);
  if (has(Kind::moment, &Type::kind)) return has_collation ? void() : compare_moments(operands, how);
  compare_numbers(operands, how);
}

void Typer::check_pair(const Operand& one, const Operand& other, Comparison how) {
  const Type& type = one.type;
  const bool is_order = how == Comparison::order;
  if (type.kind == Kind::opaque && (is_order || other.type.is_number() || other.type.kind == Kind::moment))
    note(
        fmt::format("cannot compare {0}, because this part of the JSON may be a number or a time in a string. Name it "
                    "with a literal path, or write CAST({0} AS NUMERIC)",
                    source_of(one)));
  if (is_unfit(type, other.type, is_order)) {
    const auto number =
        other.type.is_number() && type.column->name != json_part_name ? type.column->stored_number() : std::nullopt;
    note(fmt::format("cannot compare {} with {}: it takes {}{}", source_of(one), source_of(other), type.column->form(),
                     number ? ". The stored number is in the column " + number->name : ""));
  }
  if (type.is_stored && other.type.kind == Kind::real && other.type.literal) {
    const auto rounded = encoding::floating_of_text(*other.type.literal);
    if (rounded && Number::of_text(*other.type.literal) && Number::of_double(*rounded).is_exact())
      note(fmt::format("cannot compare {} with {}: a number needs quotes if it has more than 15 digits", source_of(one),
                       source_of(other)));
  }
  if (type.kind == Kind::notated && other.type.kind == Kind::notated && is_order &&
      !(type.is_time() && other.type.is_time()) && type.column->notation->name() != other.type.column->notation->name())
    note(fmt::format("cannot compare {} with {}, which has another type", source_of(one), source_of(other)));
  const bool are_constants = type.constant != Type::Constant::no && other.type.constant != Type::Constant::no;
  if (type.kind == Kind::blob && (other.type.is_text() || other.type.is_number()) && !are_constants)
    note(fmt::format("cannot compare the blob {} with {}, which is none. Give both the same type with CAST",
                     source_of(one), source_of(other)));
  if (!type.is_text() || !other.type.is_number() || (other.type.kind == Kind::u64 && type.kind == Kind::text)) return;
  if (type.kind == Kind::notated) {
    // If the number has no affinity, SQLite converts it to a text, which the collation then checks.
    if (other.type.has_affinity)
      note(fmt::format("cannot compare {} with the number {}. Use the column {}_number", source_of(one),
                       source_of(other), type.column->name));
    return;
  }
  if (!other.type.has_affinity && (!type.has_affinity || is_order) && !are_constants)
    note(fmt::format(
        "cannot compare the text {0} with the number {1}. Give both the same type, as with CAST({0} AS NUMERIC)",
        source_of(one), source_of(other)));
}

/// Turns a string of JSON into a number. `like` says whether that is a decimal, an integer or a duration.
void Typer::unquote(Operand& operand, const Operand& like) {
  if (operand.type.kind == Kind::null || (operand.type.is_number() && !operand.type.is_quoted)) return;
  Type number = operand.type.is_quoted ? operand.type : like.type;
  const formula::Outcome outcome = number.kind <= Kind::u64 ? formula::large : formula::exact;
  wrap(operand, number.tick != 0
                    ? fmt::format("flotilla_duration({}, ", number.tick)
                    : fmt::format("flotilla_number('{}', 'a number in JSON', ", static_cast<char>(outcome)));
  operand.type = {
      .kind = number.kind, .collation = operand.type.collation, .scale = number.scale, .is_stored = number.is_stored};
}

void Typer::compare_numbers(std::span<Operand> operands, Comparison how) {
  for (Operand& operand : operands) {
    const Type& type = operand.type;
    const auto others = &operand == operands.data() ? operands.subspan(1) : operands.first(1);
    const auto convert = [&](const Operand& typed, formula::Outcome outcome) {
      wrap(operand, fmt::format("flotilla_number('{}', {}, ", static_cast<char>(outcome),
                                in_sql_quotes(source_of(typed), '\'')));
    };
    for (const Operand& other : others) {
      const bool is_constant_text = type.kind == Kind::text && type.constant != Type::Constant::no;
      if (other.type.kind == Kind::u64) {
        const bool may_be_rounded = type.kind == Kind::number || (type.kind > Kind::number && type.is_number() &&
                                                                  type.constant != Type::Constant::no);
        if (type.kind != Kind::unknown && type.kind != Kind::text && !may_be_rounded) continue;
        convert(other, formula::large);
      } else if (is_constant_text && other.type.is_stored && type.constant == Type::Constant::short_number) {
        convert(other, formula::exact);
      } else if (is_constant_text && type.constant == Type::Constant::other && other.type.is_number() &&
                 other.type.is_column && (how == Comparison::order || other.type.is_boolean)) {
        convert(other, formula::nearest);  // which refuses the parameter, if the comparison is reached
      } else {
        continue;
      }
      break;
    }
  }
}

void Typer::compare_notated(std::span<Operand> operands, Comparison how) {
  const Type notated =
      std::ranges::find(operands, Kind::notated, [](const Operand& one) { return one.type.kind; })->type;
  Operand& left = operands[0];
  const auto has_added = [](const Operand& one) { return one.type.collation == Collation::added; };
  for (Operand& operand : operands) {
    // A stored text may be anything, so one that is no such value is merely unequal.
    if (how == Comparison::order || operand.type.kind != Kind::text || !operand.type.is_column) continue;
    const std::string name = collation_of(notated);
    // A function would hide the column from the plan, which could then build no hash table.
    if (how == Comparison::join && std::ranges::none_of(operands, has_added))
      return wrap(operand, "(", ") COLLATE " + notated.column->notation->lenient_name());
    wrap(operand, fmt::format("flotilla_value_or_other('{}', ", name));
  }
  const auto is_correct = [&](const Operand& right) {
    const Type& type = right.type;
    if (type.kind == Kind::null || left.type.kind == Kind::null) return true;
    if (how != Comparison::order && !type.spelling.empty() && type.spelling == left.type.spelling) return true;
    if (left.type.collation == Collation::own) return type.collation != Collation::added;
    return how != Comparison::list && left.type.collation == Collation::none && type.collation == Collation::own;
  };
  if (std::ranges::all_of(operands.subspan(1), is_correct)) return;
  // SQLite prefers the collation of a column on the left. A function around that column has none.
  const auto has_own = [](const Operand& right) { return right.type.collation == Collation::own; };
  if (how != Comparison::list && left.type.collation == Collation::other && left.selected == nullptr &&
      std::ranges::all_of(operands.subspan(1), has_own))
    return wrap(left, "ifnull(", ", NULL)");
  const std::string name = collation_of(notated);
  for (Operand& operand : operands) wrap(operand, fmt::format("flotilla_sort_key('{}', ", name));
}

void Typer::compare_moments(std::span<Operand> operands, Comparison how) {
  const std::string spelling =
      std::ranges::find(operands, Kind::moment, [](const Operand& one) { return one.type.kind; })->type.spelling;
  const auto is_spelled_alike = [&](const Operand& operand) {
    const Type& type = operand.type;
    if (type.kind == Kind::null || type.kind == Kind::moment)
      return type.kind == Kind::null || type.spelling == spelling;
    if (type.literal) return spelling == "date" && type.literal->size() <= std::string_view("2026-12-18").size();
    // A function around a stored text would hide its index from a join.
    return how != Comparison::order && type.is_column;
  };
  if (!spelling.empty() && std::ranges::all_of(operands, is_spelled_alike)) return;
  for (Operand& operand : operands) wrap(operand, "flotilla_time(");
}

std::string Typer::collation_of(const Type& type) {
  if (type.kind != Kind::notated) return type.is_quoted || type.encoded ? "flotilla_number" : "flotilla_time";
  return notations_.emplace(type.column->notation->name(), type.column->notation).first->first;
}

void Typer::collate(Operand& operand, bool is_order, Field* named) {
  const Type type = operand.type;
  if (type.collation == Collation::own || type.collation == Collation::chosen) return;
  if (type.kind == Kind::opaque && is_order)
    note(
        fmt::format("cannot sort by {0}, because this part of the JSON may be a number or a time in a string. Name it "
                    "with a literal path, or write CAST({0} AS NUMERIC)",
                    source_of(operand)));
  if (type.is_quoted && type.spelling.empty()) {
    // Numbers are mixed with strings, and a collation applies only to the strings.
    if (named == nullptr) return unquote(operand, operand);
    if (named->expression == nullptr)
      return note(fmt::format("cannot sort by the column {} of a star. Name it in the result", named->name));
    Operand result{type, named->expression->span};
    unquote(result, result);
    named->type = result.type;
    return;
  }
  const bool sorts_as_text = type.kind == Kind::moment || !is_order;
  const bool has_decimals = type.is_quoted || (is_order && type.encoded && type.encoded->kind == Kind::decimal);
  if ((type.kind != Kind::notated && type.kind != Kind::moment && !has_decimals) ||
      (sorts_as_text && !type.spelling.empty()))
    return;
  wrap(operand, "(", ") COLLATE " + collation_of(type));
  operand.type.collation = Collation::added;
  ++added_collations_;
}

}  // namespace flotilla::sql
