// The syntax tree of a SELECT. Its nodes refer to tokens by their positions, so a rewrite can keep all else as it is.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sql/typing/tokens.hpp"

namespace flotilla::sql::syntax {

/// These limits bound the recursion of the parser, and of everything that walks the tree.
inline constexpr unsigned nesting_max = 200;
inline constexpr unsigned height_max = 1000;

/// The tokens from `first` through `last`.
struct Span {
  std::size_t first = 0;
  std::size_t last = 0;
};

struct Select;
struct CallClauses;

struct Expression {
  enum class Kind : std::uint8_t {
    literal,  ///< also a parameter
    column,
    group,  ///< parentheses around one expression, or a row value
    unary,
    binary,
    test,  ///< LIKE, ISNULL, EXISTS and others whose operands SQLite does not compare
    between,
    in,
    collate,
    cast,
    choice,  ///< CASE: its subject if it has one, the pairs of WHEN and THEN, and ELSE if it has one
    call,
    subquery
  };

  /// Returns the expression inside any parentheses.
  const Expression& bare() const { return kind == Kind::group && operands.size() == 1 ? operands[0].bare() : *this; }

  Kind kind = Kind::literal;
  Span span = {};
  std::size_t token = 0;   ///< the position of its operator or name
  std::string name = {};   ///< of the operator, column, function or type, in lowercase
  std::string table = {};  ///< before the name of a column
  std::vector<Expression> operands = {};
  std::shared_ptr<const Select> select = {};
  std::shared_ptr<const CallClauses> clauses = {};  ///< set for a call
  bool has_subject = false;
  unsigned height = 1;
};

struct OrderTerm {
  Expression expression;
  bool is_descending = false;
  std::optional<Span> moved_nulls = {};  ///< NULLS FIRST or NULLS LAST, unless that is the default
};

struct Window {
  std::string name = {};
  std::string base = {};
  std::vector<Expression> partition = {};
  std::vector<OrderTerm> order = {};
  bool has_range_offset = false;
};

struct CallClauses {
  std::size_t close = 0;  ///< the position of the parenthesis after the arguments
  bool is_distinct = false;
  std::vector<OrderTerm> order = {};
  std::optional<Expression> filter = {};
  std::optional<Window> window = {};
};

/// An item of FROM, and how it is joined to those before it.
struct TableReference {
  Span span = {};
  std::string name = {};
  std::optional<std::size_t> alias = {};  ///< the position of that token
  std::vector<Expression> arguments = {};
  std::shared_ptr<const Select> select = {};
  std::vector<TableReference> nested = {};
  bool is_natural = false;
  bool keeps_right = false;  ///< a RIGHT or FULL join
  std::vector<std::string> shared_columns = {};
  std::optional<Expression> condition = {};
};

struct ResultColumn {
  std::optional<Expression> expression = {};  ///< nullopt for a star
  std::optional<std::string> name = {};       ///< its alias, or the table before a star
};

/// A SELECT without ORDER BY and LIMIT, or one row of VALUES.
struct Core {
  Span span = {};
  bool is_values = false;
  bool is_distinct = false;
  bool removes_duplicates = false;  ///< the operator before it is not UNION ALL
  std::vector<ResultColumn> columns = {};
  std::vector<TableReference> from = {};
  std::optional<Expression> where = {};
  std::vector<Expression> group = {};
  std::optional<Expression> having = {};
  std::vector<Window> windows = {};
};

struct CommonTable {
  std::string name;
  std::vector<std::string> columns = {};
  std::shared_ptr<const Select> select = {};
};

struct Select {
  std::vector<CommonTable> with;
  std::vector<Core> cores;
  std::vector<OrderTerm> order;
  std::vector<Expression> limits;
  unsigned height = 1;
};

/// Parses a statement, after any EXPLAIN QUERY PLAN. Throws if it is no SELECT, or exceeds a limit.
std::shared_ptr<const Select> parse(std::span<const Token> tokens);

}  // namespace flotilla::sql::syntax
