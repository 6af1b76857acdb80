// A recursive descent parser for SQLite's SELECT. SQLite has accepted the statement before, so this parser explains
// no syntax errors, and may accept more than SQLite does.
#include "sql/typing/syntax.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "flotilla/detail/value_text.hpp"
#include "sql/scans/relation.hpp"

namespace flotilla::sql::syntax {
namespace {

/// SQLite takes its other keywords as names wherever they have no other meaning.
constexpr std::string_view reserved_words =
    "all and as between case collate distinct else escape except exists from group having in intersect is isnull join "
    "limit not notnull null on or order select then union using values when where";
constexpr std::string_view join_words = "cross full inner left natural outer right";

/// The binary operators, from the weakest on. NOT before an operand is between the second and the third.
constexpr std::array<std::string_view, 9> precedence{
    "or",        "and",       "= == <> != is not in between like glob regexp match isnull notnull",
    "< <= > >=", "& | << >>", "+ -",
    "* / %",     "|| -> ->>", "collate"};
constexpr std::size_t equality_level = 2;

class Parser {
  using Kind = Expression::Kind;

 public:
  explicit Parser(std::span<const Token> tokens) : tokens_(tokens) {}

  std::shared_ptr<const Select> statement() {
    while (take(";")) continue;
    if (take("explain")) expect("query"), expect("plan");
    auto whole = select();
    while (take(";")) continue;
    if (token().kind != Token::Kind::end) refuse_token();
    return whole;
  }

 private:
  /// Counts one level of recursion while it lives.
  class Level {
   public:
    explicit Level(unsigned& depth) : depth_(depth) {
      if (++depth_ > nesting_max) refuse(fmt::format("a statement has at most {} levels of nesting", nesting_max));
    }
    Level(const Level&) = delete;
    Level& operator=(const Level&) = delete;
    ~Level() { --depth_; }

   private:
    unsigned& depth_;
  };

  const Token& token(std::size_t ahead = 0) const { return tokens_[std::min(at_ + ahead, tokens_.size() - 1)]; }
  [[noreturn]] void refuse_token() const {
    refuse(fmt::format("the syntax near \"{:.40}\" is not supported", token().text));
  }
  const Token& next() {
    if (token().kind == Token::Kind::end) refuse_token();
    return tokens_[at_++];
  }
  bool take(std::string_view words) { return token().is(words) && (++at_, true); }
  void expect(std::string_view words) {
    if (!take(words)) refuse_token();
  }
  bool is_at_name() const {
    return token().kind == Token::Kind::quoted_name || token().kind == Token::Kind::text ||
           (token().kind == Token::Kind::word && !token().is(reserved_words));
  }
  bool is_at_select() const { return token().is("select values with"); }
  bool is_at_windows() const { return token().is("window") && token(2).is("as"); }
  std::string name() {
    if (!is_at_name()) refuse_token();
    return detail::in_lowercase(next().text);
  }
  std::vector<std::string> names() {
    std::vector<std::string> all;
    do all.push_back(name());
    while (take(","));
    return expect(")"), all;
  }
  /// Skips to the parenthesis that closes the present one.
  void skip_to_close() {
    for (int open = 0; open > 0 || !token().is(")");) {
      const Token& one = next();
      open += one.is("(") ? 1 : one.is(")") ? -1 : 0;
    }
  }

  std::shared_ptr<const Select> select() {
    const Level level(depth_);
    const unsigned outer_height = std::exchange(height_, 0);
    const auto made = std::make_shared<Select>();
    if (take("with")) {
      take("recursive");
      do made->with.push_back(common_table());
      while (take(","));
    }
    for (bool removes_duplicates = false;; removes_duplicates = !take("all")) {
      const std::size_t first = made->cores.size();
      take("values") ? values(made->cores) : made->cores.push_back(core());
      made->cores[first].removes_duplicates = removes_duplicates;
      if (!take("union intersect except")) break;
    }
    made->order = order();
    for (bool has_more = take("limit"); has_more; has_more = take(", offset")) made->limits.push_back(expression());
    made->height = height_ + 1;
    height_ = std::max(outer_height, made->height);
    return made;
  }

  CommonTable common_table() {
    CommonTable table{name()};
    if (take("(")) table.columns = names();
    expect("as"), take("not"), take("materialized"), expect("(");
    table.select = select();
    return expect(")"), table;
  }

  void values(std::vector<Core>& cores) {
    do {
      Core& row = cores.emplace_back(Core{.is_values = true});
      expect("(");
      for (Expression& value : expressions()) row.columns.push_back({std::move(value)});
      expect(")");
    } while (take(","));
  }

  Core core() {
    Core made{{at_}};
    expect("select");
    made.is_distinct = !take("all") && take("distinct");
    do made.columns.push_back(result_column());
    while (take(","));
    if (take("from")) made.from = tables();
    if (take("where")) made.where = expression();
    if (take("group")) expect("by"), made.group = expressions();
    if (take("having")) made.having = expression();
    for (bool has_more = take("window"); has_more; has_more = take(",")) {
      std::string own = name();
      expect("as");
      made.windows.emplace_back(window()).name = std::move(own);
    }
    made.span.last = at_ - 1;
    return made;
  }

  ResultColumn result_column() {
    if (take("*")) return {};
    if (token(1).is(".") && token(2).is("*")) {
      ResultColumn star{.name = name()};
      return at_ += 2, star;
    }
    ResultColumn column{expression()};
    if (take("as") || (is_at_name() && !is_at_windows())) column.name = name();
    return column;
  }

  std::vector<TableReference> tables() {
    const Level level(depth_);
    std::vector<TableReference> all;
    for (TableReference table;; table = {}) {
      if (!all.empty() && !take(",")) {
        if (!token().is(join_words) && !token().is("join")) return all;
        for (; token().is(join_words); ++at_) {
          table.is_natural = table.is_natural || token().is("natural");
          table.keeps_right = table.keeps_right || token().is("right full");
        }
        expect("join");
      }
      table_name(table);
      if (take("as") || (is_at_name() && !token().is(join_words) && !token().is("indexed") && !is_at_windows()))
        table.alias = at_, name();
      if (take("indexed")) expect("by"), name();
      if (take("not")) expect("indexed");
      table.span.last = at_ - 1;
      if (take("on")) table.condition = expression();
      if (take("using")) expect("("), table.shared_columns = names();
      all.push_back(std::move(table));
    }
  }

  void table_name(TableReference& table) {
    table.span.first = at_;
    if (take("(")) {
      is_at_select() ? void(table.select = select()) : void(table.nested = tables());
      return expect(")");
    }
    do table.name = name();
    while (take("."));
    if (take("(")) table.arguments = expressions(), expect(")");
  }

  std::vector<OrderTerm> order() {
    std::vector<OrderTerm> terms;
    for (bool has_more = take("order") && take("by"); has_more; has_more = take(",")) {
      OrderTerm& term = terms.emplace_back(OrderTerm{expression()});
      term.is_descending = !take("asc") && take("desc");
      if (take("nulls") && next().is("first") == term.is_descending) term.moved_nulls = {at_ - 2, at_ - 1};
    }
    return terms;
  }

  Window window() {
    if (!take("(")) return {.base = name()};
    Window made;
    if (is_at_name() && !token().is("partition range rows groups")) made.base = name();
    if (take("partition")) expect("by"), made.partition = expressions();
    made.order = order();
    const std::size_t frame = at_;
    skip_to_close();
    for (std::size_t at = frame + 1; tokens_[frame].is("range") && at < at_; ++at) {
      if (tokens_[at].is("preceding following") && !tokens_[at - 1].is("unbounded")) made.has_range_offset = true;
    }
    return expect(")"), made;
  }

  std::vector<Expression> expressions() {
    std::vector<Expression> all;
    for (bool has_more = !token().is(")"); has_more; has_more = take(",")) all.push_back(expression());
    return all;
  }

  /// Sets the end and the height of an expression whose last token has just been taken.
  void complete(Expression& made) {
    made.span.last = at_ - 1;
    if (made.select) made.height = made.select->height;
    for (const Expression& operand : made.operands)
      made.height = std::max(made.height, operand.height + (made.kind == Kind::group ? 0 : 1));
    if (made.height > height_max) refuse(fmt::format("an expression has at most {} levels of operators", height_max));
    height_ = std::max(height_, made.height);
  }

  Expression expression(std::size_t weakest = 0) {
    const Level level(depth_);
    Expression left{.span = {at_}, .token = at_};
    primary(left);
    while (true) {
      complete(left);
      const auto has_it = [this](std::string_view signs) { return token().is(signs); };
      const std::size_t strength = std::ranges::find_if(precedence, has_it) - precedence.begin();
      if (strength < weakest || strength == precedence.size()) return left;
      take("not");
      Expression whole{Kind::binary, left.span, at_, next().text};
      whole.operands.push_back(std::move(left));
      operation(whole, strength);
      left = std::move(whole);
    }
  }

  void operation(Expression& made, std::size_t strength) {
    const Token& sign = tokens_[made.token];
    if (sign.is("isnull notnull null")) return void(made.kind = Kind::test);
    if (sign.is("collate")) return made.kind = Kind::collate, void(name());
    if (sign.is("in")) return list(made);
    if (sign.is("is") && (take("not"), take("distinct"))) expect("from");
    made.operands.push_back(expression(sign.is("between") ? equality_level : strength + 1));
    if (sign.is("between")) made.kind = Kind::between, expect("and");
    if (sign.is("like glob regexp match")) made.kind = Kind::test;
    if (made.kind == Kind::between || (made.kind == Kind::test && take("escape")))
      made.operands.push_back(expression(strength + 1));
  }

  void list(Expression& made) {
    made.kind = Kind::in;
    if (take("(")) {
      contents(made);
      if (made.operands.size() != 2 || made.operands[1].bare().kind != Kind::subquery) return;
      // SQLite takes `IN ((SELECT ...))` as `IN (SELECT ...)`.
      made.select = made.operands[1].bare().select;
      return made.operands.pop_back();
    }
    // `IN table` stands for `IN (SELECT * FROM table)`.
    const auto all = std::make_shared<Select>();
    Core& star = all->cores.emplace_back(Core{.columns = {ResultColumn()}});
    table_name(star.from.emplace_back());
    all->height = height_ + 1;
    made.select = all;
  }

  /// Reads a subquery or a list, and its closing parenthesis.
  void contents(Expression& made) {
    if (is_at_select()) {
      made.select = select();
    } else {
      for (Expression& item : expressions()) made.operands.push_back(std::move(item));
    }
    expect(")");
  }

  void primary(Expression& made) {
    if (token().is("not - + ~")) {
      made.kind = Kind::unary;
      made.name = next().text;
      made.operands.push_back(expression(made.name == "not" ? equality_level : precedence.size()));
    } else if (take("exists")) {
      made.kind = Kind::test;
      expect("("), contents(made);
    } else if (take("(")) {
      contents(made);
      made.kind = made.select ? Kind::subquery : Kind::group;
    } else if (take("case")) {
      choice(made);
    } else if (token().is("cast") && token(1).is("(")) {
      conversion(made);
    } else if (token().is("null") || (token().kind >= Token::Kind::text && !token(1).is("."))) {
      ++at_;
    } else {
      made.kind = Kind::column;
      for (made.name = name(); take("."); made.name = name()) made.table = made.name, made.token = at_;
      if (take("(")) call(made);
    }
  }

  void choice(Expression& made) {
    made.kind = Kind::choice;
    made.has_subject = !token().is("when");
    if (made.has_subject) made.operands.push_back(expression());
    while (take("when")) {
      made.operands.push_back(expression());
      expect("then");
      made.operands.push_back(expression());
    }
    if (take("else")) made.operands.push_back(expression());
    expect("end");
  }

  void conversion(Expression& made) {
    made.kind = Kind::cast;
    at_ += 2;
    made.operands.push_back(expression());
    expect("as");
    while (is_at_name()) made.name += (made.name.empty() ? "" : " ") + name();
    skip_to_close();
    expect(")");
  }

  void call(Expression& made) {
    made.kind = Kind::call;
    const auto clauses = std::make_shared<CallClauses>();
    const unsigned outer_height = std::exchange(height_, 0);
    clauses->is_distinct = !take("all") && take("distinct");
    if (!take("*") && !token().is("order")) made.operands = expressions();
    clauses->order = order();
    clauses->close = at_;
    expect(")");
    if (token(1).is("(") && take("filter")) expect("("), expect("where"), clauses->filter = expression(), expect(")");
    if (take("over")) token().is("(") || is_at_name() ? void(clauses->window = window()) : void(--at_);
    made.height = height_ + 1;
    height_ = std::max(outer_height, height_);
    made.clauses = clauses;
  }

  std::span<const Token> tokens_;
  std::size_t at_ = 0;
  unsigned depth_ = 0;
  unsigned height_ = 0;  ///< of the highest expression so far in the present SELECT or call
};

}  // namespace

std::shared_ptr<const Select> parse(std::span<const Token> tokens) {
  // What a rewrite appends would become a part of such a token.
  if (std::ranges::any_of(tokens, &Token::is_unfinished)) refuse("a quote is not closed");
  return Parser(tokens).statement();
}

}  // namespace flotilla::sql::syntax
