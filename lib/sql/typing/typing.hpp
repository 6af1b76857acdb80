// SQLite has no decimals, times, enumerations or unsigned integers, and it forgets the collation of a column in most
// expressions. So one pass gives each expression of a statement its type, with names resolved by scope. It rewrites
// the operations that SQLite would get wrong into calls of functions.hpp, and refuses those that can only be mistakes.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/scans/relation.hpp"
#include "sql/values/exact_result.hpp"

namespace flotilla::sql {

/// All that the pass needs besides the statement.
struct TypingContext {
  const std::map<std::string, const Relation*, std::less<>>& relations;  ///< by their names in lowercase
  std::span<const Value> parameters = {};
  /// A value of each plain table, whose JSON tells which fields are strings.
  std::map<const Relation*, std::string_view> samples = {};
  /// Whether strftime() of the present SQLite takes this format and this modifier.
  std::function<bool(std::string_view, std::string_view)> formats_time = [](auto, auto) { return true; };
  /// The pass calls this regularly. It may throw.
  std::function<void()> check = [] {};
};

/// A cell of a relation.
using StoredCell = std::pair<const Relation*, std::size_t>;

struct TypedStatement {
  std::string text;
  std::vector<std::string> types;                          ///< of the columns of its result
  std::vector<std::shared_ptr<const Notation>> notations;  ///< the text needs them as collations
  std::vector<ResultForm> forms = {};                      ///< for each column of its result
  /// The decimals that SQLite itself compares or calculates with, and so needs as doubles. Any other decimal reaches only
  /// formulas and the result, so a scan may give it as a packed blob if it has more than 15 digits.
  std::set<StoredCell> doubles = {};
};

/// Throws if the statement has a mistake, or exceeds a limit of syntax.hpp.
TypedStatement with_types(std::string_view text, const TypingContext& context);

/// Returns a small number. Parameters with the same numbers give the same TypedStatement.
std::uint64_t class_of_parameter(const Value& parameter);

/// The name of the hidden column that says whether the column at this position is NULL.
inline std::string null_marker(std::size_t position) {
  return "__null_" + std::to_string(position);
}

}  // namespace flotilla::sql
