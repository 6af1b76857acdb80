#include "sql/review.hpp"

#include <algorithm>
#include <array>
#include <map>

#include <fmt/format.h>

#include "encoding/json_view.hpp"
#include "sql/notation.hpp"
#include "sql/operand.hpp"
#include "sql/tokens.hpp"

namespace flotilla::sql {
namespace {

using Meanings = std::map<std::string, Operand, std::less<>>;

void add_meaning(Meanings& all, const std::string& name, const Operand& meaning) {
  const auto [known, is_new] = all.emplace(name, meaning);
  if (!is_new) known->second = Operand::of_both(known->second, meaning);
}

struct Surroundings {
  std::string_view wording;
  std::vector<Token> tokens;
  std::span<const Value> parameters;
  Meanings names = {};
  Meanings fields = {};    ///< of JSON, by their paths in quotes
  bool has_union = false;  ///< its parts may give one column different types
};

/// One pass over a statement.
class Review {
  using Type = Operand::Type;
  /// The binary operators, from the weakest on. NOT before an operand is between the second and the third.
  static constexpr std::array<std::string_view, 10> levels{
      "or",        "and",    "= == <> != is not in between like glob isnull notnull",
      "< <= > >=", "escape", "& | << >>",
      "+ -",       "* / %",  "|| -> ->>",
      "collate"};
  static constexpr std::size_t equality = 2;
  static constexpr std::string_view keywords =
      "all as by distinct else except from group having intersect join limit materialized offset on order recursive "
      "select then union "
      "using values when where with";
  static constexpr unsigned depth_max = 200;

 public:
  struct Lost {};

  explicit Review(const Surroundings& around) : around_(around) {
    list();
    if (token().kind != Token::Kind::end) throw Lost();
  }

  Meanings aliases;
  std::string mistake;
  std::map<std::size_t, std::string> insertions;  ///< by their place in the statement

 private:
  const Token& token(std::size_t ahead = 0) const {
    return around_.tokens[std::min(at_ + ahead, around_.tokens.size() - 1)];
  }
  const Token& next() {
    if (token().kind == Token::Kind::end) throw Lost();
    return around_.tokens[at_++];
  }
  bool take(std::string_view words) { return token().is(words) && (++at_, true); }
  void expect(std::string_view words) {
    if (!take(words)) throw Lost();
  }
  bool is_at_name() const {
    return token().kind == Token::Kind::quoted_name || (token().kind == Token::Kind::word && !token().is(keywords));
  }
  void note(std::string found) {
    if (mistake.empty()) mistake = std::move(found);
  }

  /// Reads clauses up to a closing parenthesis. The names of tables pass as expressions.
  std::vector<Operand> list() {
    std::vector<Operand> all;
    for (bool is_result = true; token().kind != Token::Kind::end && !token().is(")");) {
      is_result = is_result && !token().is("from where order");
      if (token().is("*")) all.emplace_back();
      if (take(keywords) || take(", * ;")) continue;
      const Operand operand = expression();
      if (is_result) all.push_back(operand);
      if (take("as") && take("not")) continue;
      if (is_at_name() || token().kind == Token::Kind::text)
        add_meaning(aliases, folded_name(next().text), around_.has_union ? Operand() : operand);
    }
    return all;
  }
  std::vector<Operand> list_in_parentheses() {
    expect("(");
    std::vector<Operand> all = list();
    expect(")");
    return all;
  }

  Operand expression(std::size_t weakest = 0) {
    if (++depth_ > depth_max) throw Lost();
    const std::size_t begin = token().begin;
    for (Operand left = primary();;) {
      left.source = around_.wording.substr(begin, around_.tokens[at_ - 1].end - begin);
      const std::size_t level =
          std::ranges::find_if(levels, [this](std::string_view signs) { return token().is(signs); }) - levels.begin();
      if (level < weakest || level == levels.size()) return --depth_, left;
      take("not");
      left = operation(left, level);
    }
  }

  Operand operation(Operand left, std::size_t level) {
    const Token& sign = next();
    if (sign.is("isnull notnull null")) return {Type::number};
    if (sign.is("collate")) return next(), left.has_collation = true, left.notated = nullptr, left;
    if (sign.is("in")) {
      const bool has_select = token(1).is("select with values (");
      if (token(2).is(")")) check_only_item(token(1));
      const std::vector<Operand> items = list_in_parentheses();
      if (!has_select) compare(left, items, false);
      if (has_select && items.size() == 1 && !around_.has_union) note(mistake_in_comparison(left, items[0], false));
      return {Type::number};
    }
    if (sign.is("is") && (take("not"), take("distinct"))) expect("from");
    std::vector<Operand> right{expression(level + 1)};
    if (sign.is("between")) expect("and"), right.push_back(expression(level + 1));
    if (sign.is("= == <> != is between < <= > >=")) compare(left, right, sign.is("between < <= > >="));
    if (sign.is("+ - * / % & | << >>")) note(mistake_in_arithmetic(left)), note(mistake_in_arithmetic(right[0]));
    return sign.is("->>") ? field_of(left, right[0]) : Operand{sign.is("|| ->") ? Type::text : Type::number};
  }

  /// An array arrives as a text. Anywhere else, that text may be what the caller looks for.
  void check_only_item(const Token& item) {
    if (item.parameter == 0 || item.parameter > around_.parameters.size()) return;
    if (!is_json_array(around_.parameters[item.parameter - 1])) return;
    note(
        fmt::format("IN ({0}) would take the array as one text. Write IN (SELECT value FROM json_each({0})) for its "
                    "elements, or = {0} for that text",
                    around_.wording.substr(item.begin, item.end - item.begin)));
  }

  void compare(const Operand& left, const std::vector<Operand>& others, bool is_about_order) {
    const Column* column = nullptr;
    for (const Operand& other : others) {
      note(mistake_in_comparison(left, other, is_about_order));
      if (column == nullptr && other.type != Type::null) column = lost_notation(left, other, is_about_order);
    }
    if (column == nullptr) return;
    const auto wrap = [&](const Operand& operand) {
      const std::size_t begin = operand.source.data() - around_.wording.data();
      insertions[begin].insert(0, fmt::format(" {}('{}', ", sort_key_function, column->notation->name()));
      insertions[begin + operand.source.size()] += ')';
    };
    wrap(left);
    std::ranges::for_each(others, wrap);
  }

  Operand field_of(const Operand& json, const Operand& path) const {
    const auto field = around_.fields.find(path.source);
    const bool is_plain = json.type == Type::text && folded_name(std::string(json.source)).ends_with("value");
    return is_plain && field != around_.fields.end() ? field->second : Operand();
  }

  Operand primary() {
    if (take("not")) return expression(equality), Operand{Type::number};
    if (take("- ~")) return note(mistake_in_arithmetic(expression(levels.size()))), Operand{Type::number};
    if (take("+")) {
      Operand same = expression(levels.size());
      return same.has_affinity = false, same;
    }
    if (take("exists")) return list_in_parentheses(), Operand{Type::number};
    if (take("null true false")) return {around_.tokens[at_ - 1].is("null") ? Type::null : Type::unknown};
    if (take("case")) return choice();
    if (token().is("(")) return nested();
    if (is_at_name()) return token(1).is("(") ? call() : name();
    const Token& literal = next();
    if (literal.kind < Token::Kind::text) throw Lost();
    Type type = literal.kind == Token::Kind::text     ? Type::text
                : literal.kind == Token::Kind::number ? Type::number
                                                      : Type::unknown;
    constexpr std::array types_of_values{Type::null, Type::number, Type::number, Type::text, Type::unknown};
    if (literal.parameter > 0 && literal.parameter <= around_.parameters.size())
      type = types_of_values.at(around_.parameters[literal.parameter - 1].index());
    return {.type = type, .is_constant = true};
  }

  Operand nested() {
    const bool has_select = token(1).is("select with values");
    std::vector<Operand> items = list_in_parentheses();
    if (items.size() != 1 || (has_select && around_.has_union)) return {.has_collation = items.size() > 1};
    items[0].has_collation = items[0].has_collation && !has_select;
    return items[0];
  }

  Operand name() {
    while (token(1).is(".")) at_ += 2;
    const auto known = around_.names.find(next().text);
    // Any column may have a collation, and an index that a function around it would hide.
    return known == around_.names.end() ? Operand{.has_collation = true} : known->second;
  }

  Operand choice() {
    const std::optional<Operand> subject = token().is("when") ? std::nullopt : std::optional(expression());
    std::vector<Operand> conditions, results;
    while (take("when")) {
      conditions.push_back(expression());
      expect("then");
      results.push_back(expression());
    }
    if (take("else")) results.push_back(expression());
    expect("end");
    if (subject) compare(*subject, conditions, false);
    return Operand::of_any(results);
  }

  Operand call() {
    const std::size_t first = at_;
    const Token& function = next();
    if (function.is("cast")) return conversion();
    const std::vector<Operand> arguments = list_in_parentheses();
    // The columns of WITH name(...) AS may be anything.
    for (std::size_t at = first; token().is("as") && token(1).is("( not materialized") && at < at_; ++at)
      add_meaning(aliases, around_.tokens[at].text, {});
    if (token(1).is("(") && take("filter")) list_in_parentheses();
    if (take("over")) skip_nested();
    if (function.is("sum avg total") && !arguments.empty()) note(mistake_in_arithmetic(arguments[0]));
    return function.is("json_extract") && arguments.size() == 2 ? field_of(arguments[0], arguments[1])
                                                                : Operand::of_call(function.text, arguments);
  }

  Operand conversion() {
    expect("(");
    const Operand from = expression();
    expect("as");
    const Type type = token().is("int integer numeric real float double decimal") ? Type::number : Type::unknown;
    while (!take(")")) skip_nested();
    return {.type = type, .has_affinity = true, .has_collation = from.has_collation};
  }

  /// Skips one token, or all within its parentheses.
  void skip_nested() {
    int open = 0;
    do {
      const Token& one = next();
      open += one.is("(") ? 1 : one.is(")") ? -1 : 0;
    } while (open > 0);
  }

  const Surroundings& around_;
  std::size_t at_ = 0;
  unsigned depth_ = 0;
};

void add_fields(std::string_view sample, Meanings& fields) {
  const auto json = encoding::JsonView::parse(sample);
  if (!json || !json->is_object()) return;
  constexpr std::size_t paths_max = 6000;
  encoding::JsonView name, value;
  for (encoding::JsonView::Items items(*json); fields.size() < paths_max && items.next(name) && items.next(value);) {
    for (const std::string& path : {name.string(), "$." + name.string(), "$.\"" + name.string() + '"'})
      add_meaning(fields, "'" + path + "'", {value.is_string() ? Operand::Type::text : Operand::Type::unknown});
  }
}

}  // namespace

bool is_json_array(const Value& parameter) {
  const auto* const text = std::get_if<std::string>(&parameter);
  return text != nullptr && text->starts_with('[') && encoding::JsonView::parse(*text);
}

std::string reviewed(std::string_view wording, std::span<const Relation* const> relations,
                     std::span<const Value> parameters, std::span<const std::string_view> samples) try {
  Surroundings around{wording, tokens_of(wording), parameters};
  Meanings columns;
  for (const Relation* relation : relations) {
    for (const Column& column : relation->columns)
      add_meaning(columns, folded_name(column.name), Operand::of_column(column));
  }
  for (const Token& token : around.tokens) {
    around.has_union = around.has_union || token.is("union");
    if (!is_among(token.text, "json_each json_tree")) continue;
    for (const char* name : {"key", "value", "type", "atom", "id", "parent", "fullkey", "path"})
      add_meaning(columns, name, {});
  }
  for (const std::string_view sample : samples) add_fields(sample, around.fields);

  // An alias may be used before its definition, and may rest on others.
  constexpr int passes_max = 4;
  around.names = columns;
  for (int pass = 1;; ++pass) {
    const Review review(around);
    if (pass < passes_max && !review.aliases.empty()) {
      around.names = columns;
      for (const auto& [name, meaning] : review.aliases) add_meaning(around.names, name, meaning);
      continue;
    }
    if (!review.mistake.empty()) refuse(review.mistake);
    std::string text;
    std::size_t copied = 0;
    for (const auto& [at, more] : review.insertions) {
      text.append(wording.substr(copied, at - copied)).append(more);
      copied = at;
    }
    return text.append(wording.substr(copied));
  }
} catch (const Review::Lost&) {
  return std::string(wording);
}

}  // namespace flotilla::sql
