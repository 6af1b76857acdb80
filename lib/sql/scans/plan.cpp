// Chooses how a scan reads a relation, for SQLite's xBestIndex. Each access path becomes a candidate, and the cheapest wins.
//
// For example, take `city = ? AND age > ? AND name < ?` and an index on (city, age). The first condition *fixes* a key part, the
// second *bounds* the next one, and the third only *filters* the rows that the scan visits. A *cell* is the place of a column's
// value in a row that the scan has read.
#include "sql/scans/plan.hpp"

#include <algorithm>
#include <cmath>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include "flotilla/detail/value_text.hpp"
#include "sql/values/notation.hpp"

namespace flotilla::sql {
namespace {

/// A condition that SQLite offers to the virtual table.
struct Constraint {
  Condition condition;
  int position;  ///< its index in sqlite3_index_info::aConstraint
  bool is_list;  ///< SQLite would begin one scan for each value of an IN
};

std::optional<Condition::Operator> operator_of(int op) {
  switch (op) {
    case SQLITE_INDEX_CONSTRAINT_ISNOTNULL: return Condition::not_null;
    case SQLITE_INDEX_CONSTRAINT_IS:
    case SQLITE_INDEX_CONSTRAINT_ISNULL:
    case SQLITE_INDEX_CONSTRAINT_EQ: return Condition::equal;
    case SQLITE_INDEX_CONSTRAINT_GT: return Condition::greater;
    case SQLITE_INDEX_CONSTRAINT_GE: return Condition::greater_equal;
    case SQLITE_INDEX_CONSTRAINT_LT: return Condition::less;
    case SQLITE_INDEX_CONSTRAINT_LE: return Condition::less_equal;
    default: return std::nullopt;
  }
}

/// Returns the notation whose lenient collation this is, if the column has that notation or is a text.
const Notation* lenient_notation(const std::string& collation, const Column& column, const Notations& collations) {
  const auto named = collations.find(collation);
  if (named == collations.end() || named->second->name() == collation) return nullptr;
  const bool fits =
      column.notation ? column.notation->name() == named->second->name() : column.kind == Column::Kind::text;
  return fits ? named->second.get() : nullptr;
}

std::vector<Constraint> usable_constraints(const Relation& relation, const Notations& collations,
                                           sqlite3_index_info& info) {
  std::vector<Constraint> all;
  for (int at = 0; at < info.nConstraint; ++at) {
    const auto& [position, op, is_usable, ignored] = info.aConstraint[at];
    const auto comparison = operator_of(op);
    if (!comparison || is_usable == 0 || static_cast<std::size_t>(position) >= relation.columns.size()) continue;
    const Column& column = relation.columns[position];
    const bool matches_null = op == SQLITE_INDEX_CONSTRAINT_IS || op == SQLITE_INDEX_CONSTRAINT_ISNULL;
    const bool tests_null = op == SQLITE_INDEX_CONSTRAINT_ISNULL || comparison == Condition::not_null;
    if (tests_null && !column.may_be_null()) continue;
    // An optional floating-point number has two keys for NULL.
    if (matches_null && column.is_optional && column.kind == Column::Kind::real) continue;
    const std::string collation = tests_null ? "" : detail::in_lowercase(sqlite3_vtab_collation(&info, at));
    // Keys are sorted in the column's own collation, so a range in any other one cannot use them.
    const bool is_own = tests_null || collation == (column.notation ? column.notation->name() : "binary");
    const Notation* const lenient = lenient_notation(collation, column, collations);
    if (!is_own && ((collation != "binary" && lenient == nullptr) || comparison != Condition::equal)) continue;
    if (column.kind == Column::Kind::json && op != SQLITE_INDEX_CONSTRAINT_EQ) continue;
    sqlite3_value* literal = nullptr;
    if (!tests_null) sqlite3_vtab_rhs_value(&info, at, &literal);
    const Condition condition{&column,
                              *comparison,
                              is_own,
                              literal != nullptr,
                              matches_null && column.may_be_null(),
                              column.notation ? nullptr : lenient};
    all.push_back({condition, at, sqlite3_vtab_in(&info, at, -1) != 0});
  }
  // A cell has only one hash. So a condition that reads a text as a value gives way to any other `=` on that text.
  for (auto one = all.begin(); one != all.end();) {
    const auto is_rival = [&](const Constraint& other) {
      return &other != &*one && other.condition.column == one->condition.column &&
             other.condition.comparison == Condition::equal;
    };
    one = one->condition.read_as != nullptr && std::ranges::any_of(all, is_rival) ? all.erase(one) : one + 1;
  }
  return all;
}

bool has(const std::vector<std::size_t>& cells, std::size_t cell) {
  return std::ranges::find(cells, cell) != cells.end();
}

void add_once(std::vector<std::size_t>& cells, std::size_t cell) {
  if (!has(cells, cell)) cells.push_back(cell);
}

/// Whether a scan of the path yields the rows in the order of ORDER BY. If so, this also sets the direction of the
/// plan.
bool gives_order(Plan& plan, const sqlite3_index_info& info) {
  const std::vector<KeyPart>& parts = plan.path->parts;
  std::set<std::size_t> constant;
  // An `=` makes a column constant, so that it cannot affect the order. That does not hold for a text, because both '7'
  // and '007' may equal 7.
  for (const Condition& condition : plan.conditions) {
    if (condition.comparison == Condition::equal && condition.column->kind < Column::Kind::text)
      constant.insert(condition.column->cell);
  }
  const Relation& relation = *plan.relation;
  std::size_t next = plan.fixed;
  std::optional<bool> is_backward;
  bool moves_nulls = false;
  std::optional<std::size_t> marked;  // the previous term was the marker of this cell, so its NULLs are the highest
  for (const auto& term : std::span(info.aOrderBy, info.nOrderBy)) {
    const auto position = static_cast<std::size_t>(term.iColumn);
    const bool is_marker = position >= relation.columns.size();
    if (is_marker && position - relation.columns.size() >= relation.null_markers.size()) return false;
    const std::size_t cell =
        is_marker ? relation.null_markers[position - relation.columns.size()] : relation.columns[position].cell;
    if (marked && (marked != cell || is_marker)) return false;
    if (constant.contains(cell)) continue;
    while (next < parts.size() && constant.contains(parts[next].column.cell)) ++next;
    if (next == parts.size() || parts[next].column.cell != cell || is_backward == (term.desc == 0)) return false;
    is_backward = term.desc != 0;
    const bool wants_nulls_high = std::exchange(marked, is_marker ? std::optional(cell) : std::nullopt).has_value();
    if (is_marker) continue;
    if (const Column& column = parts[next].column; column.may_be_null() && !has(plan.present, cell)) {
      const bool has_nan = column.kind == Column::Kind::real;
      if ((has_nan && column.is_optional) || (has_nan != wants_nulls_high && next != plan.fixed)) return false;
      moves_nulls = moves_nulls || has_nan != wants_nulls_high;
    }
    constant.insert(cell);
  }
  if (marked) return false;
  plan.is_backward = is_backward.value_or(false);
  plan.moves_nulls = moves_nulls;
  return info.nOrderBy > 0;
}

/// Takes each column that the statement needs from the key or the index entry if it can, so that the row need not be read.
void choose_sources(Plan& plan, std::uint64_t used) {
  const Relation& relation = *plan.relation;
  plan.sources.assign(relation.cells, Plan::from_row);
  for (const KeyPart& part : plan.path->entry) plan.sources[part.column.cell] = Plan::from_entry;
  std::fill_n(plan.sources.begin(), relation.key.size(), Plan::from_key);
  for (std::size_t at = 0; at < relation.columns.size(); ++at) {
    const Column& column = relation.columns[at];
    // `used` is SQLite's colUsed, whose last bit stands for all columns from 63 on.
    if ((used >> std::min<std::size_t>(at, 63) & 1) == 0 && !has(plan.tested, column.cell)) continue;
    if (plan.sources[column.cell] == Plan::from_key) plan.key_parts = std::max(plan.key_parts, column.cell + 1);
    if (plan.sources[column.cell] != Plan::from_row) continue;
    const std::size_t field = column.cell - relation.key.size();
    plan.row_cells.resize(std::max(plan.row_cells.size(), field + 1));
    plan.row_cells[field] = 1;
  }
}

/// A possible plan with its estimated cost.
struct Candidate {
  Plan plan;
  std::vector<int> positions = {};  ///< Constraint::position for each of its conditions
  double rows = 0;
  double cost = HUGE_VAL;
  double cost_with_sort = HUGE_VAL;
};

/// Estimates the rows and the cost of a plan. `visited` is the number of rows that match its fixed key parts.
void estimate(Candidate& candidate, double visited, bool sorts) {
  const Plan& plan = candidate.plan;
  // There are no statistics for these conditions, so the factors are fixed guesses.
  double kept = 1;
  for (const Condition& condition : plan.conditions) {
    if (condition.comparison == Condition::not_null) continue;
    if (has(plan.filtered, condition.column->cell)) {
      kept /= condition.comparison == Condition::equal ? 10 : 3;
    } else if (condition.comparison != Condition::equal) {
      visited = std::max(1.0, visited / 8);
    }
  }
  candidate.rows = std::max(1.0, visited * kept);
  candidate.cost =
      (plan.seeks_spellings ? 50 : 5) + visited * (plan.path->index != nullptr && !plan.row_cells.empty() ? 2.5 : 1);
  candidate.cost_with_sort = candidate.cost + (sorts ? 2 * candidate.rows : 0);
}

std::optional<Candidate> candidate_for(const Relation& relation, const AccessPath& path,
                                       const std::vector<Constraint>& constraints, const sqlite3_index_info& info) {
  Candidate candidate{{&relation, &path}};
  Plan& plan = candidate.plan;
  std::vector<std::size_t> served;
  for (const KeyPart& part : path.parts) {
    const auto fixes = [&](const Constraint& one) {
      return one.condition.comparison == Condition::equal && one.condition.column->cell == part.column.cell &&
             one.condition.read_as == nullptr;
    };
    if (std::ranges::none_of(constraints, fixes)) break;
    add_once(served, part.column.cell);
    ++plan.fixed;
  }
  bool has_list = false;
  for (const auto& [condition, position, is_list] : constraints) {
    const std::size_t cell = condition.column->cell;
    if (is_list && !has(served, cell)) continue;
    has_list = has_list || is_list;
    plan.conditions.push_back(condition);
    candidate.positions.push_back(position);
    add_once(plan.tested, cell);
    if (!condition.matches_null) add_once(plan.present, cell);
    if (condition.comparison == Condition::equal && !condition.matches_null) add_once(plan.equal, cell);
    const bool is_next = plan.fixed < path.parts.size() && path.parts[plan.fixed].column.cell == cell;
    const bool bounds = is_next && condition.read_as == nullptr;
    if (is_next && !bounds && condition.read_as->has_few_spellings()) plan.seeks_spellings = true;
    plan.is_bounded = plan.is_bounded || bounds;
    if (!bounds && !has(served, cell)) add_once(plan.filtered, cell);
  }
  if (!std::ranges::all_of(path.required, [&](std::size_t cell) { return has(plan.present, cell); }))
    return std::nullopt;
  plan.is_ordered = !has_list && !plan.seeks_spellings && gives_order(plan, info);
  choose_sources(plan, info.colUsed);
  return candidate;
}

}  // namespace

std::string Plan::text() const {
  std::vector<std::string> sought;
  for (std::size_t at = 0; at < fixed + (is_bounded || seeks_spellings ? 1 : 0); ++at) {
    const std::string term =
        relation->columns[path->parts[at].column.cell].name + (at < fixed || seeks_spellings ? " = ?" : " in a range");
    if (std::ranges::count(sought, term) == 0) sought.push_back(term);
  }
  const std::string way = path->index == nullptr ? "key" : "index " + path->index->name;
  if (!sought.empty()) return fmt::format("search by {} ({})", way, fmt::join(sought, ", "));
  return is_ordered || path->index != nullptr ? "scan in the order of " + way : "scan";
}

Plan choose_plan(const ReadTxn& txn, const Relation& relation, Statistics& statistics, const Notations& collations,
                 bool allows_in_lists, sqlite3_index_info& info) {
  std::vector<Constraint> constraints = usable_constraints(relation, collations, info);
  if (!allows_in_lists)
    std::erase_if(constraints, [](const Constraint& one) { return one.is_list && !one.condition.column->is_number(); });
  Candidate best;
  for (const AccessPath& path : relation.paths) {
    std::optional<Candidate> candidate = candidate_for(relation, path, constraints, info);
    if (!candidate) continue;
    const std::size_t known = candidate->plan.fixed + (candidate->plan.seeks_spellings ? 1 : 0);
    estimate(*candidate, statistics.rows_with(txn, path, known), info.nOrderBy > 0 && !candidate->plan.is_ordered);
    if (candidate->cost_with_sort < best.cost_with_sort) best = std::move(*candidate);
  }
  for (std::size_t at = 0; at < best.positions.size(); ++at) {
    auto& usage = info.aConstraintUsage[best.positions[at]];
    usage.argvIndex = static_cast<int>(at + 1);
    usage.omit = best.plan.conditions[at].is_exact() ? 1 : 0;
  }
  info.estimatedCost = best.cost;
  info.estimatedRows = static_cast<sqlite3_int64>(best.rows);
  info.orderByConsumed = best.plan.is_ordered ? 1 : 0;
  return std::move(best.plan);
}

}  // namespace flotilla::sql
