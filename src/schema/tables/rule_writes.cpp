#include "schema/tables/rule_writes.hpp"

#include <algorithm>
#include <deque>
#include <iterator>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/assert.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/rule_keys.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/tables/references.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t bytes_per_write = detail::WriteTxnState::write_overhead_bytes;
/// No command can remove more rows than this, so a cascade stops counting here.
constexpr std::size_t cascade_rows_max = command_write_bytes_max / bytes_per_write;
/// A smaller cascade ends soon, whether it fits into the command or not.
constexpr std::size_t measured_cascade_rows = 50'000;

/// Finds all rows that must be removed with some others before it removes any, so that an error in the search changes
/// nothing. It uses a queue instead of recursion, because a chain of rows can be deeper than the stack.
class Cascade {
 public:
  /// With `is_cleared`, the caller removes all rows of the table, so its references to itself are not followed.
  Cascade(const detail::OpenTable& table, bool is_cleared)
      : cleared_(is_cleared ? table.name() : ""), first_(reach(table)) {}

  bool has_referrers() const { return !first_.referrers.empty(); }
  /// Follows the references to a row that the caller removes.
  void add(std::string_view key) {
    for (follow(first_, key); !waiting_.empty(); waiting_.pop_front())
      follow(*waiting_.front().first, waiting_.front().second);
    rows_ -= first_.keys.erase(Bytes(key));  // a cycle may have led back to this row
  }
  /// Fails the command before any row is removed if it would exceed command_write_bytes_max anyway.
  void check_size() const {
    const detail::WriteTxnState& command = *detail::running_command.state;
    if (rows_ < measured_cascade_rows || !command.rules().limits_cascades) return;
    std::size_t bytes = command.counted_bytes();
    for (const auto& [name, reached] : tables_) {
      const RuleEnforcer writes(reached.table);
      for (const Bytes& key : reached.keys) {
        bytes += writes.least_bytes_to_remove(key);
        if (bytes > command_write_bytes_max) refuse("");
      }
    }
  }
  void remove_rows() const try {
    FLOTILLA_ASSERT(waiting_.empty());
    for (const auto& [name, reached] : tables_) {
      const RuleEnforcer writes(reached.table);
      for (const Bytes& key : reached.keys) writes.remove_without_cascade(key);
    }
  } catch (...) {
    // Only some of the rows are gone, so the command must fail even if it catches this exception.
    DeferredReferences::of_command().interruption = std::current_exception();
    throw;
  }

 private:
  /// A table that the cascade has reached, with the references to it and the keys of the rows to remove.
  struct Reached {
    detail::OpenTable table;
    std::vector<Referrers> referrers = {};
    std::set<Bytes> keys = {};
  };

  [[noreturn]] void refuse(std::string_view bound) const {
    std::vector<std::string> counts;
    for (const auto& [name, reached] : tables_) {
      if (!reached.keys.empty()) counts.push_back(fmt::format("{} of {}", reached.keys.size(), name));
    }
    const Error error(Errc::command_failed,
                      fmt::format("a removal from {} would cascade to {}{} rows ({}), which is more than one command "
                                  "may write. Remove those rows first, in several commands",
                                  first_.table.name(), bound, rows_, fmt::join(counts, ", ")));
    detail::running_command.state->set_misuse(
        error);  // as if it had written too much, it fails even if it catches this
    throw model::Rejected(error.errc(), error.message());
  }

  Reached& reach(const detail::OpenTable& table) {
    if (const auto known = tables_.find(table.name()); known != tables_.end()) return known->second;
    Reached reached{table};
    for (const auto& [name, rule] : running_schema()->referrers(table.name())) {
      if (name != cleared_) reached.referrers.emplace_back(table.rows(), name, *rule);
    }
    return tables_.emplace(table.name(), std::move(reached)).first->second;
  }

  static void require_not_kept(const Referrers& referrers, const Bytes& row, std::string_view target) {
    const auto& kept = DeferredReferences::of_command().kept_rows;
    const std::string_view table = referrers.table().name();
    if (!kept.empty() && kept.contains({std::string(table), row}))
      throw TableRule{table, running_schema()->find(table)->stored, referrers.rule()}.error(row, target);
  }

  void follow(const Reached& target, std::string_view key) {
    for (const Referrers& referrers : target.referrers) {
      const StoredRule& rule = referrers.rule();
      // A reference that is still being added does not cascade, because its step may fail and could not bring the rows
      // back.
      if (rule.cascades && rule.phase == StoredRule::Phase::ready) {
        for (Bytes& found : referrers.seek(key, rows_max_)) {
          require_not_kept(referrers, found, key);
          Reached& reached = reach(referrers.table());
          const auto [at, is_new] = reached.keys.insert(std::move(found));
          if (is_new && ++rows_ == rows_max_) refuse("at least ");
          if (is_new && !reached.referrers.empty()) waiting_.emplace_back(&reached, *at);
        }
      } else if (!referrers.can_seek() || !referrers.seek(key, 1).empty()) {
        DeferredReferences::of_command().add(referrers.table().name(), rule, key, {});
      }
    }
  }

  const std::size_t rows_max_ = detail::rules_in_force().limits_cascades ? cascade_rows_max : SIZE_MAX;
  std::size_t rows_ = 0;  ///< in all of tables_
  const std::string_view cleared_;
  std::map<std::string_view, Reached> tables_;
  Reached& first_;
  std::deque<std::pair<const Reached*, std::string_view>>
      waiting_;  ///< rows whose referrers have not been looked up yet
};

/// Moves the rule keys out of `keys`, and returns them sorted and distinct.
detail::IndexKeys take_rule_keys(detail::IndexKeys& keys) {
  const auto first =
      std::ranges::find_if(keys, [](const auto& key) { return key.first >= detail::first_rule_position; });
  detail::IndexKeys rule_keys;
  if (first == keys.begin()) {
    rule_keys.swap(keys);
  } else {
    rule_keys.assign(std::make_move_iterator(first), std::make_move_iterator(keys.end()));
    keys.erase(first, keys.end());
  }
  if (!std::ranges::is_sorted(rule_keys)) std::ranges::sort(rule_keys);
  rule_keys.erase(std::unique(rule_keys.begin(), rule_keys.end()), rule_keys.end());
  FLOTILLA_ASSERT(rule_keys.empty() || rule_keys.front().first >= detail::first_rule_position);
  return rule_keys;
}

/// Moves out the rule keys of the rule at this position in the stored schema.
std::vector<Bytes> rule_keys_at(detail::IndexKeys& rule_keys, std::size_t rule) {
  std::vector<Bytes> taken;
  for (auto& [position, rule_key] : rule_keys) {
    if (position == detail::first_rule_position + rule) taken.push_back(std::move(rule_key));
  }
  return taken;
}

}  // namespace

detail::IndexKeys keys_of_row(const detail::OpenTable& table, KeyValue pair, RulesWanted wanted) {
  const detail::TableDeclaration& declared = *find_table(running_program(), table.name());
  detail::IndexKeys keys;
  const auto add = [&](std::optional<std::size_t> position, const auto& compute) {
    if (!position) return;
    std::vector<Bytes> computed;
    compute(pair.first, pair.second, computed);
    for (Bytes& one : computed) keys.emplace_back(*position, std::move(one));
  };
  for (const auto& index : declared.indexes) add(table.maintained(index.name, pair.first), index.add_keys);
  for (const auto& rule : declared.rules) {
    if (wanted == RulesWanted::all || rule.kind == RuleKind::total)
      add(table.enforced(rule.name, pair.first), rule.add_rule_keys);
  }
  return keys;
}

RuleEnforcer::RuleEnforcer(const detail::OpenTable& table) : plain_(table), known_(table.known()) {
  plain_.has_rules_ = false;
}

bool RuleEnforcer::write(std::string_view key, std::optional<std::string_view> row, detail::IndexKeys&& before,
                         detail::IndexKeys&& after) const {
  if (row || running_schema()->referrers(plain_.name()).empty() || !plain_.rows().contains(key))
    return store(key, row, std::move(before), std::move(after));
  Cascade cascade(plain_, false);
  cascade.add(key);
  cascade.check_size();
  store(key, std::nullopt, std::move(before), {});
  cascade.remove_rows();
  return true;
}

void RuleEnforcer::clear() const {
  Cascade cascade(plain_, true);
  if (cascade.has_referrers()) {
    for (const KeyValue pair : plain_.rows().all()) cascade.add(pair.first);
  }
  cascade.check_size();
  plain_.clear();
  for (std::size_t at = 0; at < known_.rule_tables.size(); ++at) {
    if (!known_.rule_tables[at].empty()) groups_at(at).clear();
  }
  cascade.remove_rows();
}

std::optional<detail::IndexKeys> RuleEnforcer::stored_keys(std::string_view key) const {
  const auto row = plain_.rows().get(key);
  if (!row) return std::nullopt;  // the index that led here was wrong
  try {
    return keys_of_row(plain_, {key, *row}, RulesWanted::totals);
  } catch (...) {  // a row that cannot be read can still be removed
    return plain_.search_keys(key);
  }
}

void RuleEnforcer::remove_without_cascade(std::string_view key) const {
  if (auto keys = stored_keys(key)) store(key, std::nullopt, std::move(*keys), {});
}

std::size_t RuleEnforcer::least_bytes_to_remove(std::string_view key) const {
  auto keys = stored_keys(key);
  if (!keys) return 0;
  std::ranges::sort(*keys);
  keys->erase(std::unique(keys->begin(), keys->end()), keys->end());
  std::size_t bytes = bytes_per_write + key.size();
  for (const auto& [position, one] : *keys) {
    if (position == detail::unknown_rule_keys_position) continue;
    if (position < detail::first_rule_position) {
      const auto entry = index_entry(known_.stored.indexes[position].is_unique, one, key);
      bytes += bytes_per_write + entry.first.size() + entry.second.size();
    } else if (known_.stored.rules()[position - detail::first_rule_position].kind == RuleKind::total) {
      bytes += bytes_per_write;
    }
  }
  return bytes;
}

bool RuleEnforcer::store(std::string_view key, std::optional<std::string_view> row, detail::IndexKeys&& before,
                         detail::IndexKeys&& after) const {
  const std::span<const StoredRule> rules = known_.stored.rules();
  detail::IndexKeys old_rule_keys = take_rule_keys(before), rule_keys = take_rule_keys(after);
  FLOTILLA_ASSERT(rule_keys.empty() || rule_keys.back().first - detail::first_rule_position < rules.size());
  for (const auto& [position, rule_key] : rule_keys) {
    const TableRule rule{plain_.name(), known_.stored, rules[position - detail::first_rule_position]};
    if (!rule.allows(rule_key)) throw rule.error(key, rule_key);
  }
  const bool existed = plain_.write(key, row, std::move(before), std::move(after));
  if (old_rule_keys == rule_keys) return existed;
  for (const auto& rule_key : rule_keys) {
    const StoredRule& rule = rules[rule_key.first - detail::first_rule_position];
    if (rule.kind != RuleKind::reference || std::ranges::binary_search(old_rule_keys, rule_key)) continue;
    if (!detail::TableAccess::beside(plain_.rows(), rule.target).contains(rule_key.second))
      DeferredReferences::of_command().add(plain_.name(), rule, rule_key.second, key);
  }
  const bool was_unreadable =
      !old_rule_keys.empty() && old_rule_keys.back().first == detail::unknown_rule_keys_position;
  for (std::size_t at = 0; at < rules.size(); ++at) {
    if (rules[at].kind != RuleKind::total || !known_.stored.covers(rules[at], key)) continue;
    if (was_unreadable ||
        !change_total(groups_at(at), rules[at], key, rule_keys_at(old_rule_keys, at), rule_keys_at(rule_keys, at)))
      detail::running_command.state->retire_later(plain_.name(), rules[at].name);
  }
  return existed;
}

WriteTable RuleEnforcer::groups_at(std::size_t rule) const {
  return detail::TableAccess::unguarded(detail::TableAccess::beside(plain_.rows(), known_.rule_tables[rule]));
}

}  // namespace flotilla::state
