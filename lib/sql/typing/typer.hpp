// One run of the pass of typing.hpp. typing.cpp has the scopes and clauses, and the other typing_*.cpp the expressions.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sql/typing/functions.hpp"
#include "sql/typing/rewrite.hpp"
#include "sql/typing/type.hpp"
#include "sql/typing/typing.hpp"

namespace flotilla::sql {

/// The columns that the recursive common tables are assumed to have. Each run widens them, until they are stable.
using RecursiveTypes = std::map<const syntax::CommonTable*, std::vector<Type>>;

Type type_of_parameter(const Value& parameter);

class Typer {
 public:
  Typer(std::string_view text, std::span<const Token> tokens, const TypingContext& context, RecursiveTypes& assumed)
      : tokens_(tokens), context_(context), rewrite_(text, tokens), assumed_(assumed) {}

  /// Returns nullopt if the run has changed the assumptions, and so must be repeated.
  std::optional<TypedStatement> run(const syntax::Select& statement);

 private:
  using Expression = syntax::Expression;
  using Kind = Type::Kind;
  using Collation = Type::Collation;

  /// A column of a table or of a result.
  struct Field {
    std::string name;
    Type type;
    const Expression* expression = nullptr;
    bool has_alias = false;
    bool is_hidden = false;
    bool is_shared = false;           ///< USING has joined it to an earlier column, which stands for both
    std::optional<Type> joined = {};  ///< the type of that earlier column, if it may have either value
    /// The calculation of a decimal in the statement's own result, until finish_result() knows whether to pack it.
    std::string steps = {};
    bool is_sorted = false;  ///< ORDER BY or GROUP BY names it
    bool is_packed = false;  ///< see ResultForm
  };
  using Fields = std::vector<Field>;
  struct Source {
    std::string name;
    Fields fields = {};
    const syntax::TableReference* reference = nullptr;
    const Relation* relation = nullptr;
    std::string group_name = {};  ///< the alias of the parentheses around it
  };
  /// The sources from `right` to before `end` are joined to those from `left` on.
  struct Join {
    const syntax::TableReference* reference;
    std::size_t left;
    std::size_t right;
    std::size_t end;
  };
  struct Common {
    const syntax::CommonTable* table;
    std::optional<Fields> fields = {};
    bool is_begun = false;
    bool is_complete = false;
  };
  /// The names of a SELECT, or those of a WITH.
  struct Scope {
    Scope* outer = nullptr;
    std::vector<Common> commons = {};
    std::vector<Source> sources = {};
    Fields results = {};
    std::map<std::string, Type> window_orders = {};
  };
  /// An expression, or one column of a subquery that is compared.
  struct Operand {
    Type type;
    syntax::Span span = {};
    /// The steps of a calculation that is not finished. Its tokens then are a list of operands, until finish().
    std::string steps = {};
    std::string* selected = nullptr;   ///< for the column of a subquery, the text that selects it
    const Expression* name = nullptr;  ///< set if it is just a column
  };
  enum class Comparison : std::uint8_t {
    equality,
    join,  ///< an `=` that ON or WHERE requires, so that no expression encloses it
    order,
    list
  };

  // typing.cpp
  Fields select(const syntax::Select& whole, Scope* outer, Common* defined = nullptr);
  Fields compound(const syntax::Select& whole, Scope& with, Common* defined);
  Fields core(const syntax::Core& own, std::span<const syntax::OrderTerm> order, Scope& with);
  void add_sources(std::span<const syntax::TableReference> tables, Scope& scope, std::vector<Join>& joins);
  std::optional<Fields> common_fields(const std::string& name, Scope& scope);
  void add_json_fields(Source& source, Scope& scope);
  void share_columns(const Join& join, Scope& scope);
  void add_results(const syntax::Core& own, Scope& scope);
  Field* result_for(const Expression& term, Fields& results, bool prefers_aliases) const;
  Type sort_term(const Expression& term, Scope& scope, bool is_order, bool may_name_result);
  void order_compound(const syntax::OrderTerm& term, const std::vector<Fields>& parts, const Fields& all);
  void window(const syntax::Window& own, Scope& scope);
  void finish_result(Field& result, bool may_pack);
  void keep_double(const Type& type);
  void keep_names(const Fields& results);
  static const Field* find_column(const Expression& name, const Scope& scope);
  void note(std::string mistake);

  // typing_shortcuts.cpp
  void count_without_scan(const syntax::Core& own, const Source& source);
  void seek_extreme(const syntax::Core& own, const Scope& scope);
  void order_nulls_by_index(const syntax::OrderTerm& term, Scope& scope);
  static std::string name_in_statement(const Source& source);

  // typing_expressions.cpp
  /// Leaves a calculation unfinished, so that the expression around it can continue it.
  Operand open(const Expression& expression, Scope& scope);
  Operand open_by_kind(const Expression& expression, Scope& scope);
  Operand value(const Expression& expression, Scope& scope);
  void finish(Operand& operand, formula::Outcome wanted = formula::exact);
  /// Makes the operand a part of a calculation, which takes a stored decimal with any number of digits.
  void begin_formula(Operand& operand);
  /// Undoes what JSON has made of a large integer or a blob.
  void read_from_json(Operand& operand);
  /// Makes the result of -> that of ->>, if the quotes of JSON would hide a number or a time.
  void decode_json(Operand& operand);
  Type literal(const Expression& expression);
  Operand column(const Expression& expression, const Scope& scope);
  Operand unary(const Expression& expression, Scope& scope);
  Operand binary(const Expression& expression, Scope& scope);
  Operand arithmetic(Operand left, Operand right, std::size_t sign, char step);
  Operand continued(Operand left, Operand right, std::size_t sign, char step);
  Type json_part(const Operand& json, const Operand& path);
  Type choice(const Expression& expression, Scope& scope);
  void wrap(Operand& operand, const std::string& before, std::string_view after = ")");

  // typing_calls.cpp
  Operand call(const Expression& expression, Scope& scope);
  Operand sum(const Expression& expression, Operand argument);
  Operand rounding(const Expression& expression, std::vector<Operand>& arguments);
  Type extreme(const Expression& expression, std::vector<Operand>& arguments);
  Type time_function(const std::string& name, std::span<Operand> arguments);

  // typing_conversions.cpp
  Type cast(const Expression& expression, Scope& scope);
  /// Refuses an operand whose type rules out a calculation.
  void require_number(Operand& operand);
  /// Finishes an operand that SQLite will read as a number. `wanted` is `integer`, `real`, or `number` for either.
  void convert_to_number(Operand& operand, Kind wanted);
  /// Finishes the operand for a function of ours, which then gets all its digits.
  void pass_exactly(Operand& operand);
  /// Finishes an operand that SQLite will read as a text. `function` is flotilla_text or flotilla_json.
  void spell(Operand& operand, std::string_view function = "flotilla_text");
  /// The same, but a blob is refused.
  void convert_to_text(Operand& operand);
  /// Finishes the arguments that a function reads as texts, or puts into JSON.
  void convert_arguments(const Expression& call, std::span<Operand> arguments);
  void convert_for_format(const Expression& format, std::span<Operand> arguments);

  // typing_comparisons.cpp
  /// Takes the condition of ON or WHERE.
  void require(const Expression& condition, Scope& scope);
  Operand comparison(const Expression& expression, Scope& scope);
  void compare_rows(const Expression& expression, Comparison how, Scope& scope);
  std::vector<Operand> row(const Expression& expression, bool is_list, Scope& scope,
                           std::vector<std::string>& selected);
  void select_again(const Expression& subquery, const std::vector<std::string>& selected);
  /// Compares the first operand with each of the others.
  void compare(std::span<Operand> operands, Comparison how);
  void compare_numbers(std::span<Operand> operands, Comparison how);
  void compare_notated(std::span<Operand> operands, Comparison how);
  void compare_moments(std::span<Operand> operands, Comparison how);
  void check_pair(const Operand& one, const Operand& other, Comparison how);
  void unquote(Operand& operand, const Operand& like);
  /// Makes SQLite sort or group the operand by its values. `named` is the result to which it refers, if any.
  void collate(Operand& operand, bool is_order, Field* named = nullptr);
  std::string collation_of(const Type& type);
  std::string source_of(const Operand& operand) const;

  std::span<const Token> tokens_;
  const TypingContext& context_;
  Rewrite rewrite_;
  RecursiveTypes& assumed_;
  bool is_stable_ = true;
  std::string mistake_;  ///< the first one. It counts only if the assumptions hold
  std::map<std::string, std::shared_ptr<const Notation>> notations_;
  std::map<const Relation*, Fields> table_fields_;
  std::set<const Expression*> required_;                   ///< the comparisons that may be a Comparison::join
  std::map<const Expression*, StoredCell> read_decimals_;  ///< the names of decimals that no formula has taken
  std::set<StoredCell> doubles_;                           ///< see TypedStatement
  std::size_t added_collations_ = 0;
  std::size_t expressions_ = 0;
  unsigned depth_ = 0;  ///< of expressions and subqueries, also through common tables
};

}  // namespace flotilla::sql
