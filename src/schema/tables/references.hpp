// Finds the rows that refer to others, and checks at the end of a command that none of them lacks its target.
// rule_writes.hpp explains how the rules work together.
#pragma once

#include <exception>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/detail/open_table.hpp"
#include "state/txn/write_txn_state.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// The references that may have been broken at some time in the running command, and must be checked at its end.
struct DeferredReferences final : DeferredCheck {
  /// Maps a key that the target lacked to the key of a row that referred to it then. That key is empty if the target
  /// row was removed.
  using Targets = std::map<Bytes, Bytes, std::less<>>;
  std::map<std::pair<std::string, std::string>, Targets> by_rule;  ///< by the names of the table and the rule
  /// The exception that has interrupted a cascade or update_many(). The command fails with it, even if it has caught
  /// it.
  std::exception_ptr interruption;
  /// The tables and keys of the rows that a commit has stored. It promises that they exist, so no cascade may remove one.
  std::set<std::pair<std::string, Bytes>> kept_rows;

  static DeferredReferences& of_command();
  void add(std::string_view table, const StoredRule& rule, std::string_view target, std::string_view row);
  void check(WriteTxn& txn) override;
};

/// Opens a recorded table of the same command as `beside`, with its registered declaration. The result refers to `name`.
detail::OpenTable open_registered(const Table& beside, std::string_view name);

/// Finds the rows that refer to a given target through one reference. Runs in a command.
class Referrers {
 public:
  Referrers(const Table& beside, std::string_view table, const StoredRule& rule);

  const detail::OpenTable& table() const noexcept { return table_; }
  const StoredRule& rule() const noexcept { return rule_; }
  /// Whether the table's own keys or a ready index lead to these rows, so that no scan is needed.
  bool can_seek() const { return rule_.place != detail::ReferencePlace::anywhere || table_.is_ready(rule_.name); }
  /// Returns the keys of up to `count_max` rows that refer to `target`. Throws model::NotReady unless can_seek().
  std::vector<Bytes> seek(std::string_view target, std::size_t count_max) const;
  /// Returns one of the targets, with the key of a row that refers to it. It scans the table at most once.
  std::optional<std::pair<Bytes, Bytes>> find_any(const DeferredReferences::Targets& targets) const;

 private:
  detail::OpenTable table_;
  const StoredRule& rule_;
  const detail::RuleDeclaration& declared_;
};

}  // namespace flotilla::state
