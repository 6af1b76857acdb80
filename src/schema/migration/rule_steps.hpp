// What migration steps do with rules. All of this runs in a command, and the caller stores `table`.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/txn.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// Whether the step adds a rule, or applies it again.
inline bool applies_rule(StepKind kind) {
  return kind == StepKind::rule || kind == StepKind::recheck;
}

/// Applies the rule of the running step to a row. The step of a layout applies all checks and references instead.
/// Returns why the row fails the step, or nullopt. Throws what the functions of the program throw.
std::optional<std::string> apply_rules(WriteTxn& txn, const std::string& name, const StoredTable& table,
                                       std::string_view key, std::string_view row);
/// Ends a step for which applies_rule() is true. If it has failed, a check or a reference that it was adding stays
/// unproven. A total that it was adding is removed, and one that it was summing up again is spoiled.
void end_rule_step(WriteTxn& txn, const std::string& name, StoredTable& table);
/// Removes a rule at once, with the groups of a total.
void drop_rule(WriteTxn& txn, const std::string& name, StoredTable& table, const std::string& rule);

// A reference holds without a gap while the keys of its target change. The entry that begins the move adds its
// successors as unproven rules, which wait until the new table has the rows. The entry that ends the move removes the
// old reference. From then on, the successors judge each write, and their own steps prove them.

/// References, each with the name under which its table is stored.
using Successors = std::vector<std::pair<std::string, StoredRule>>;
/// Returns the references that the program declares in place of a stored one, which it drops. Runs anywhere.
Successors successors_of(const detail::Declarations& program, const std::string& table, const StoredRule& rule);
/// `table` is the one that begins to move.
void add_successors(const Successors& successors, const std::string& name, StoredTable& table);
/// Removes the references to `target` from all tables. `table` is the one that the caller stores.
void drop_references(WriteTxn& txn, const std::string& target, const std::string& name, StoredTable& table);

/// Gives the rules of a table to its complete copy, and makes all references to the table point to the copy. The copy
/// already has the groups of the totals.
void hand_over_rules(const std::string& name, const StoredTable& table, const std::string& copy);

}  // namespace flotilla::state
