#include "schema/compatibility/table_pass.hpp"

#include <algorithm>
#include <functional>
#include <new>

#include "commands/declarations.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/rows/checksums.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/database.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {
namespace {

/// Returns how a rule finds out whether its target has a key.
std::function<bool(std::string_view)> target_lookup(const ReadTxn& txn, const StoredTable& table,
                                                    const StoredRule& rule, const detail::RuleDeclaration& declared) {
  // The keys of a reference had their targets when they went into its index.
  if (rule.kind != RuleKind::reference || (declared.has_index && table.offers(declared.name)))
    return [](std::string_view) { return true; };
  return [target = txn.table(rule.target)](std::string_view key) { return target.contains(key); };
}

/// A row has each key only once, even if its container repeats it.
void remove_repeats(std::vector<Bytes>& keys) {
  if (keys.size() < 2) return;
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
}

}  // namespace

TablePass::TablePass(const ReadTxn& txn, const detail::TableDeclaration& declared, const StoredTable& stored)
    : txn_(txn), declared_(declared), stored_(stored) {
  keys_.of_indexes.resize(declared.indexes.size());
  keys_.of_rules.resize(declared.rules.size());
  for (std::size_t position = 0; position < declared.indexes.size(); ++position) {
    const StoredIndex* const index = stored.index(declared.indexes[position].name);
    if (index != nullptr && index->phase != StoredIndex::Phase::removing) indexes_.push_back({index, position});
  }
  for (std::size_t position = 0; position < declared.rules.size(); ++position) {
    const detail::RuleDeclaration& own = declared.rules[position];
    if (const StoredRule* const rule = stored.rule(own.name))
      rules_.push_back(
          {rule, position, RuleCheck({declared.name, stored, *rule}, own, target_lookup(txn, stored, *rule, own))});
  }
}

bool TablePass::compute_keys(std::string_view key, std::string_view row) {
  for (std::vector<Bytes>& keys : keys_.of_indexes) keys.clear();
  for (std::vector<Bytes>& keys : keys_.of_rules) keys.clear();
  try {
    declared_.add_all_keys(key, row, keys_);
  } catch (const std::bad_alloc&) {
    throw;
  } catch (...) {
    return false;
  }
  std::ranges::for_each(keys_.of_indexes, remove_repeats);
  std::ranges::for_each(keys_.of_rules, remove_repeats);
  return true;
}

void TablePass::add_row(std::string_view key, std::string_view row) {
  if (has_unreadable_row_ || (indexes_.empty() && rules_.empty())) return;
  has_unreadable_row_ = !compute_keys(key, row);
  if (has_unreadable_row_) return;
  for (IndexSum& one : indexes_) {
    if (!stored_.covers(*one.index, key)) continue;
    for (const Bytes& index_key : keys_.of_indexes[one.position]) {
      auto pair = index_entry(one.index->is_unique, std::move(entry_.assign(index_key)), key);
      one.sum += checksum_of({pair.first, pair.second});
      entry_ = std::move(pair.first);
    }
  }
  for (RuleSum& one : rules_) one.check.add_rule_keys(key, keys_.of_rules[one.position]);
}

/// The checksum of sorted runs is that of their chunks, so their entries must be read.
std::uint64_t TablePass::stored_sum(const StoredIndex& index) const {
  const std::string name = index_table(declared_.name, index.name);
  std::uint64_t sum = 0;
  const auto add = [&sum](const Table& pairs) {
    for (const auto [key, value] : pairs.all()) sum += checksum_of({key, value});
  };
  if (stored_schema_of(txn_)->notes().sorts(declared_.name, index.name))
    add(detail::TableAccess::as_runs(txn_.table(sorting_table)));
  if (index.is_log_structured) {
    add(txn_.table(name));
    return sum;
  }
  detail::ReadTxnState& state = detail::ReadTxnState::of(txn_);
  std::string_view row;
  const int code = state.rows().get(table_key(name), row);
  if (code != 0 && code != MDB_NOTFOUND) state.fault(code, "read the checksum of an index");
  return sum + decode_table(row).value_or(TableRow()).checksum;
}

bool TablePass::may_differ(const StoredIndex& index) const {
  const auto at = std::ranges::find(indexes_, &index, &IndexSum::index);
  return at != indexes_.end() && (has_unreadable_row_ || at->sum != stored_sum(index));
}

bool TablePass::may_differ(const StoredRule& rule) {
  const auto at = std::ranges::find(rules_, &rule, &RuleSum::rule);
  if (at == rules_.end() || rule.phase == StoredRule::Phase::spoiled) return false;
  if (rule.kind == RuleKind::total) {
    for (const auto [group, value] : txn_.table(index_table(declared_.name, rule.name)).all())
      at->check.add_group(group, value);
    at->check.finish();
  }
  const StoredIndex* const index = stored_.index(rule.name);
  return has_unreadable_row_ || at->check.problem() || (index != nullptr && may_differ(*index));
}

}  // namespace flotilla::state
