// Enforces the rules in each write to a table that has rules, or is the target of a reference.
//
// A write gets the rule keys (schema/rule_keys.hpp) of the old row and of the new one.
// - A check is enforced at once, before anything is written.
// - A total subtracts the old rule keys and adds the new ones. If it cannot subtract them, the write still succeeds,
//   and the total is spoiled until a migration builds it again.
// - A reference is deferred, so that a command may write related rows in any order. A write only notes a missing target
//   in DeferredReferences, which looks again when the command has returned.
// - A cascade first collects all rows that refer to a removed row, directly or through others, and then removes them.
// - A unique index is enforced at once by OpenTable::write(), except in update_many() and commits (unique_claims.hpp).
//
// For example, orders refer to customers, and lines refer to orders with a cascade. Removing an order also removes its
// lines. Removing a customer who still has an order succeeds at first. The command then fails with model::Dangling
// unless it also removes that order, gives it another customer, or stores the customer again.
//
// Invariants:
// - Between commands, each row that a rule covers (StoredTable::covers()) passes its checks, has the targets of its
//   references, and is counted in its totals. That holds as long as the functions of the program keep their results.
// - A write that a check or a unique index refuses has changed nothing. In update_many(), the whole command fails.
// - A cascade removes no row before it has found all. If it is interrupted later, the whole command fails.
// - In IndexKeys, the keys of all indexes come before the rule keys.
#pragma once

#include <optional>
#include <string_view>

#include "flotilla/detail/open_table.hpp"

namespace flotilla::state {

enum class RulesWanted : std::uint8_t { totals, all };
/// Returns the keys that a stored pair has in the indexes and rules, by the registered declaration. Throws what its functions throw.
detail::IndexKeys keys_of_row(const detail::OpenTable& table, KeyValue pair, RulesWanted wanted);

class RuleEnforcer {
 public:
  explicit RuleEnforcer(const detail::OpenTable& table);

  /// See OpenTable::write() and OpenTable::clear().
  bool write(std::string_view key, std::optional<std::string_view> row, detail::IndexKeys&& before,
             detail::IndexKeys&& after) const;
  void clear() const;
  /// Removes a row, and ignores the rows that refer to it.
  void remove_without_cascade(std::string_view key) const;
  /// Returns no more than what that would count towards command_write_bytes_max.
  std::size_t least_bytes_to_remove(std::string_view key) const;

 private:
  /// Returns the keys of a stored row in the indexes and totals; nullopt if there is no such row.
  std::optional<detail::IndexKeys> stored_keys(std::string_view key) const;
  /// Writes one row with its indexes and totals, and notes the targets that it lacks.
  bool store(std::string_view key, std::optional<std::string_view> row, detail::IndexKeys&& before,
             detail::IndexKeys&& after) const;
  WriteTable groups_at(std::size_t rule) const;

  detail::OpenTable plain_;  ///< the same table with its rules turned off, so it writes only rows and indexes
  const KnownTable& known_;
};

}  // namespace flotilla::state
