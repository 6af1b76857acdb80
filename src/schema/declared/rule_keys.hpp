// Rule keys, which are all that a rule needs to know about a row (FORMAT.md#rules).
//
// The program computes them from a row as it computes index keys, so the code that enforces rules needs no C++ types:
// - A reference has the key of each row to which the row refers, as the target stores it.
// - A check has no rule key if the row passes, and one empty rule key if it does not.
// - A total has one rule key for each group of the row. It is the group, followed by the amounts that the row adds.
//
// For example, a person with team 7 and a pay of 100 has the rule key (7) for a reference to the teams, none for a
// check that the pay is positive, and (7, 100) for the total pay of each team. tables/rule_writes.hpp explains how
// writes use them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "flotilla/selection.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

StoredRule stored_form(const detail::RuleDeclaration& rule);
/// Returns the rule keys of a row, sorted and distinct. Throws what the functions of the program throw.
std::vector<Bytes> rule_keys_of(const detail::RuleDeclaration& rule, std::string_view key, std::string_view row);

/// A rule of the stored schema, with its table.
struct TableRule {
  std::string_view name;  ///< of the table
  const StoredTable& table;
  const StoredRule& rule;

  /// Returns the error for a row whose rule key is not allowed, or has no target.
  model::Rejected error(std::string_view key, std::string_view rule_key) const;
  /// Whether a row may have this rule key. It does not look for the target of a reference.
  bool allows(std::string_view rule_key) const;
  /// Returns the error for the first rule key that is not allowed, or whose target is missing.
  std::optional<model::Rejected> first_violation(std::string_view key, std::span<const Bytes> rule_keys,
                                                 const std::function<bool(std::string_view)>& has_target) const;
};

__extension__ using WideSum = __int128;
/// The count of a group, and then its sums. No number of rows can make them overflow.
using GroupSums = std::vector<WideSum>;

std::string_view group_of(const StoredRule& total, std::string_view rule_key);
/// Adds the row and the amounts of a rule key to a group if `sign` is 1, and subtracts them if it is -1.
void add_to_sums(GroupSums& sums, std::string_view rule_key, int sign);
/// The last row that has added something to a group, as long as it is there. Only release 1.2 makes use of it, but
/// all members must store the same bytes.
struct GroupWitness {
  std::string_view key;  ///< empty if there is none
  std::string_view amounts;
};
/// Returns false unless the value has as many numbers as `sums`.
bool decode_sums(std::string_view value, GroupSums& sums, GroupWitness* witness = nullptr);
/// Replaces the rule keys of one row in a total. Both lists are sorted, and have at most one rule key for each group.
/// Returns false if a group is malformed, or cannot have included the old rule key. The total is then wrong, and may be
/// changed in part.
bool change_total(WriteTable groups, const StoredRule& total, std::string_view key, std::span<const Bytes> before,
                  std::span<const Bytes> after);

}  // namespace flotilla::state
