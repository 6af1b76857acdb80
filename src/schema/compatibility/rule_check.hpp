// Verifies that the stored rows still follow their rules, as this program computes them.
//
// A total is verified in constant memory, with a hash that is linear in the count and the sums of a group. For example,
// if a group has two rows with the amounts 3 and 4, then hash(1, 3) + hash(1, 4) equals hash(2, 7). So the hashes of
// all rows, minus those of all stored groups, must add up to 0.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "schema/declared/rule_keys.hpp"
#include "state/values/programs.hpp"

namespace flotilla::state {

/// Checks one rule in constant memory. Pass it all rows, and for a total, also all groups of the same moment.
class RuleCheck {
 public:
  /// `has` looks up a key in the target of a reference, or in the groups of a total.
  RuleCheck(const TableRule& at, const detail::RuleDeclaration& declared, std::function<bool(std::string_view)> has)
      : at_(at), declared_(declared), has_(std::move(has)) {}
  /// Names the table that `has` reads.
  static std::string other_table(const TableRule& at);

  // These three return whether nothing is wrong so far.
  bool add_row(std::string_view key, std::string_view row);
  /// `rule_keys` are those of the row, sorted and distinct.
  bool add_rule_keys(std::string_view key, std::span<const Bytes> rule_keys);
  bool add_group(std::string_view group, std::string_view value);
  /// To be called after all rows and groups have been added.
  void finish();

  const std::optional<std::string>& problem() const noexcept { return problem_; }
  /// Set if the program cannot read some row. Nothing is then known about the sums of a total.
  const std::optional<std::string>& unreadable() const noexcept { return unreadable_; }

 private:
  std::optional<std::vector<Bytes>> read_rule_keys(std::string_view key, std::string_view row);
  void report(std::string_view what);

  const TableRule at_;
  const detail::RuleDeclaration& declared_;
  const std::function<bool(std::string_view)> has_;
  std::uint64_t balance_ = 0;  ///< a linear hash of the rows, minus that of the groups
  GroupSums row_sums_;         ///< only kept for its memory
  std::optional<std::string> problem_;
  std::optional<std::string> unreadable_;
};

/// Checks one rule against all rows.
RuleCheck check_rule(const ReadTxn& txn, const TableRule& at, const detail::TableDeclaration& table);
/// Returns the first problem of any rule. `schema` is the one that is stored in `txn`, and the program is compatible
/// with it.
std::optional<std::string> verify_rules(const ReadTxn& txn, const StoredSchema& schema,
                                        const detail::Declarations& program);

/// Checks all ready rules a little at a time, and puts those in doubt that have a problem. Thread: one at a time.
///
/// A total can only be compared with the rows of one moment, so the scrubber keeps one transaction open for it. That
/// prevents the reuse of free pages. The calls for a total therefore report 0 bytes, so that they follow each other
/// without a pause, and the last one reports the bytes of all.
class RuleScrubber {
 public:
  struct Step {
    std::uint64_t bytes = 0;
    std::optional<std::string> problem = {};
    bool is_last = false;
  };
  explicit RuleScrubber(const detail::Declarations& program);
  /// Continues the check, and reads about this many bytes.
  Step step(ReadTxn txn, std::uint64_t bytes);

 private:
  bool continue_check(const TableRule& at, std::uint64_t bytes);

  const detail::Declarations& program_;
  TableParts left_;  ///< the rules that remain; the first one is being checked
  std::optional<ReadTxn> txn_;
  std::optional<RuleCheck> check_;
  bool is_at_groups_ = false;
  Bytes from_;
  std::uint64_t bytes_ = 0;
};

}  // namespace flotilla::state
