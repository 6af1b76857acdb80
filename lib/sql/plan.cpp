#include "sql/plan.hpp"

#include <algorithm>
#include <cmath>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include "sql/notation.hpp"

namespace flotilla::sql {
namespace {

struct Offered {
  Condition condition;
  int position;  ///< among the constraints of SQLite
  bool is_list;  ///< SQLite would begin one scan for each value of an IN
};

std::optional<Condition::Sign> sign_of(int op) {
  switch (op) {
    case SQLITE_INDEX_CONSTRAINT_EQ: return Condition::equal;
    case SQLITE_INDEX_CONSTRAINT_GT: return Condition::above;
    case SQLITE_INDEX_CONSTRAINT_GE: return Condition::from;
    case SQLITE_INDEX_CONSTRAINT_LT: return Condition::below;
    case SQLITE_INDEX_CONSTRAINT_LE: return Condition::through;
    default: return std::nullopt;
  }
}

std::vector<Offered> offered_conditions(const Relation& relation, sqlite3_index_info& info) {
  std::vector<Offered> all;
  for (int at = 0; at < info.nConstraint; ++at) {
    const auto& [position, op, is_usable, ignored] = info.aConstraint[at];
    const auto sign = sign_of(op);
    const bool compares = sign || op == SQLITE_INDEX_CONSTRAINT_NE || op == SQLITE_INDEX_CONSTRAINT_IS ||
                          op == SQLITE_INDEX_CONSTRAINT_ISNOT;
    if (!compares || is_usable == 0 || static_cast<std::size_t>(position) >= relation.columns.size()) continue;
    const Column& column = relation.columns[position];
    const std::string collation = folded_name(sqlite3_vtab_collation(&info, at));
    const bool is_own = collation == (column.notation ? column.notation->name() : "binary");
    if (!is_own && (collation != "binary" || sign != Condition::equal)) continue;
    if (column.kind == Column::Kind::json && sign != Condition::equal) continue;
    sqlite3_value* literal = nullptr;
    sqlite3_vtab_rhs_value(&info, at, &literal);
    const Condition condition{&column, sign.value_or(Condition::equal), is_own, literal != nullptr};
    if (Wanted unused; literal != nullptr) condition.narrow(literal, unused);
    if (sign) all.push_back({condition, at, sqlite3_vtab_in(&info, at, -1) != 0});
  }
  return all;
}

bool has(const std::vector<std::size_t>& cells, std::size_t cell) {
  return std::ranges::find(cells, cell) != cells.end();
}

void add_once(std::vector<std::size_t>& cells, std::size_t cell) {
  if (!has(cells, cell)) cells.push_back(cell);
}

bool gives_order(Plan& plan, const sqlite3_index_info& info) {
  const std::vector<KeyPart>& parts = plan.path->parts;
  std::set<std::size_t> settled;
  // A text with an `=` is not settled: both '7' and '007' may equal 7.
  for (const std::size_t cell : plan.equal) {
    if (plan.relation->columns[cell].kind < Column::Kind::text) settled.insert(cell);
  }
  std::size_t next = plan.fixed;
  std::optional<bool> is_backward;
  bool moves_nan = false;
  for (const auto& term : std::span(info.aOrderBy, info.nOrderBy)) {
    if (static_cast<std::size_t>(term.iColumn) >= plan.relation->columns.size()) return false;
    const std::size_t cell = plan.relation->columns[term.iColumn].cell;
    if (settled.contains(cell)) continue;
    while (next < parts.size() && settled.contains(parts[next].column.cell)) ++next;
    if (next == parts.size() || parts[next].column.cell != cell) return false;
    if (parts[next].column.kind == Column::Kind::real && !has(plan.tested, cell)) {
      if (next != plan.fixed || parts[next].column.is_optional) return false;
      moves_nan = true;
    }
    if (is_backward == (term.desc == 0)) return false;
    is_backward = term.desc != 0;
    settled.insert(cell);
  }
  plan.is_backward = is_backward.value_or(false);
  plan.moves_nan = moves_nan;
  return info.nOrderBy > 0;
}

void choose_sources(Plan& plan, std::uint64_t used) {
  const Relation& relation = *plan.relation;
  plan.sources.assign(relation.cells, Plan::from_row);
  for (const KeyPart& part : plan.path->entry) plan.sources[part.column.cell] = Plan::from_entry;
  std::fill_n(plan.sources.begin(), relation.key.size(), Plan::from_key);
  for (std::size_t at = 0; at < relation.columns.size(); ++at) {
    const Column& column = relation.columns[at];
    // The last bit stands for all further columns.
    if ((used >> std::min<std::size_t>(at, 63) & 1) == 0 && !has(plan.tested, column.cell)) continue;
    if (column.kind == Column::Kind::decimal) plan.scale = std::max(plan.scale, column.scale);
    if (plan.sources[column.cell] == Plan::from_key) plan.key_parts = std::max(plan.key_parts, column.cell + 1);
    if (plan.sources[column.cell] != Plan::from_row) continue;
    const std::size_t field = column.cell - relation.key.size();
    plan.row_cells.resize(std::max(plan.row_cells.size(), field + 1));
    plan.row_cells[field] = 1;
  }
}

struct Offer {
  Plan plan;
  std::vector<int> positions = {};  ///< of its conditions; see Offered
  double rows = 0;
  double cost = HUGE_VAL;
  double cost_with_sort = HUGE_VAL;
};

/// `visited` are the rows that have the fixed parts.
void estimate(Offer& offer, double visited, bool sorts) {
  const Plan& plan = offer.plan;
  double kept = 1;
  for (const Condition& condition : plan.conditions) {
    if (has(plan.filtered, condition.column->cell)) {
      kept /= condition.sign == Condition::equal ? 10 : 3;
    } else if (condition.sign != Condition::equal) {
      visited = std::max(1.0, visited / 8);
    }
  }
  offer.rows = std::max(1.0, visited * kept);
  offer.cost = 5 + visited * (plan.path->index != nullptr && !plan.row_cells.empty() ? 2.5 : 1);
  offer.cost_with_sort = offer.cost + (sorts ? 2 * offer.rows : 0);
}

std::optional<Offer> offer_of(const Relation& relation, const Path& path, const std::vector<Offered>& offered,
                              const sqlite3_index_info& info) {
  Offer offer{{&relation, &path}};
  Plan& plan = offer.plan;
  std::vector<std::size_t> served;
  for (const KeyPart& part : path.parts) {
    const auto fixes = [&](const Offered& one) {
      return one.condition.sign == Condition::equal && one.condition.column->cell == part.column.cell;
    };
    if (std::ranges::none_of(offered, fixes)) break;
    add_once(served, part.column.cell);
    ++plan.fixed;
  }
  bool has_list = false;
  for (const auto& [condition, position, is_list] : offered) {
    const std::size_t cell = condition.column->cell;
    if (is_list && !has(served, cell)) continue;
    has_list = has_list || is_list;
    plan.conditions.push_back(condition);
    offer.positions.push_back(position);
    add_once(plan.tested, cell);
    if (condition.sign == Condition::equal) add_once(plan.equal, cell);
    const bool bounds = plan.fixed < path.parts.size() && path.parts[plan.fixed].column.cell == cell;
    plan.is_bounded = plan.is_bounded || bounds;
    if (!bounds && !has(served, cell)) add_once(plan.filtered, cell);
  }
  if (!std::ranges::all_of(path.required, [&](std::size_t cell) { return has(plan.tested, cell); }))
    return std::nullopt;
  plan.is_ordered = !has_list && gives_order(plan, info);
  choose_sources(plan, info.colUsed);
  return offer;
}

}  // namespace

std::string Plan::text() const {
  std::vector<std::string> sought;
  for (std::size_t at = 0; at < fixed + (is_bounded ? 1 : 0); ++at) {
    const std::string term =
        relation->columns[path->parts[at].column.cell].name + (at < fixed ? " = ?" : " in a range");
    if (std::ranges::count(sought, term) == 0) sought.push_back(term);
  }
  const std::string way = path->index == nullptr ? "key" : "index " + path->index->name;
  if (!sought.empty()) return fmt::format("search by {} ({})", way, fmt::join(sought, ", "));
  return is_ordered || path->index != nullptr ? "scan in the order of " + way : "scan";
}

Plan choose_plan(const ReadTxn& txn, const Relation& relation, Statistics& statistics, bool trusts_lists,
                 sqlite3_index_info& info) {
  std::vector<Offered> offered = offered_conditions(relation, info);
  if (!trusts_lists)
    std::erase_if(offered, [](const Offered& one) { return one.is_list && !one.condition.column->is_number(); });
  Offer best;
  for (const Path& path : relation.paths) {
    std::optional<Offer> offer = offer_of(relation, path, offered, info);
    if (!offer) continue;
    estimate(*offer, statistics.rows_with(txn, path, offer->plan.fixed), info.nOrderBy > 0 && !offer->plan.is_ordered);
    if (offer->cost_with_sort < best.cost_with_sort) best = std::move(*offer);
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
