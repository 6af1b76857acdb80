#include "repair/indexes.hpp"

#include <algorithm>
#include <cstdint>
#include <new>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/declarations.hpp"
#include "encoding/type_tree.hpp"
#include "engine/runs/chunk.hpp"
#include "schema/compatibility/rule_check.hpp"
#include "schema/compatibility/type_check.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/duplicates.hpp"
#include "state/copies/stored_tree.hpp"
#include "state/rows/checksums.hpp"
#include "state/values/row_errors.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::repair {
namespace {

state::StoredTree tree_named(files::File& file, const state::Content& content, const std::string& name) {
  const auto table = std::ranges::find(content.tables, name, &state::Content::Table::name);
  return {file, content.pages.value().bytes, table == content.tables.end() ? state::TreeRecord() : table->tree,
          content.has_pair_checksums};
}

/// Compares an index with its table. It reads both in order, adds a hash for each pair of the index, and subtracts one
/// for each pair that the rows call for. A sum of 0 means that they match. Looking up each pair is far slower, so that
/// is only done to name the faulty row, or if the expected pairs cannot be computed.
class IndexComparison {
 public:
  /// `declared` is nullptr if the program lacks the functions.
  IndexComparison(state::StoredTree rows, state::StoredTree pairs, const state::StoredTable& table,
                  const state::StoredIndex& index, const detail::IndexDeclaration* declared)
      : rows_(std::move(rows)), pairs_(std::move(pairs)), table_(table), index_(index), declared_(declared) {}

  /// Also counts the pairs that a build of the index has written to sorted runs, but has not merged into the index yet.
  void include(state::StoredTree unmerged) { unmerged_.emplace(std::move(unmerged)); }

  /// Also counts the entries that wait because they are duplicates. `index` is the name of the index's table.
  void include_duplicates(state::StoredTree all, std::string_view index) {
    const Bytes prefix = state::Duplicates::prefix_of(index);
    const auto read = all.each([&](std::string_view key, std::string_view value) {
      Entries::value_type entry;
      if (key.starts_with(prefix) && decode_value(value, entry)) duplicates_.insert(std::move(entry));
      return true;
    });
    if (!read) error_ = read.error();
  }

  /// Returns what is wrong with the index; empty if nothing is.
  Result<std::string> run() {
    const bool has_sums = declared_ != nullptr || index_.has_one_per_row;
    each_entry(&IndexComparison::add_pair);
    if (has_sums) each(rows_, &IndexComparison::subtract_row);
    if (!has_sums || sum_ != 0) each_entry(&IndexComparison::find_row);
    if (declared_ != nullptr && sum_ != 0 && !index_.is_log_structured && !unmerged_)
      each(rows_, &IndexComparison::find_pairs);
    if (error_) return fail(*error_);
    if (problem_.empty() && has_sums && sum_ != 0) return std::string("lacks a row, or has one twice");
    return problem_;
  }
  bool has_unreadable_row() const { return has_unreadable_row_; }

 private:
  using Entries = std::vector<std::pair<Bytes, Bytes>>;
  using Check = void (IndexComparison::*)(std::string_view, std::string_view);

  bool is_finished() const { return error_ || !problem_.empty(); }
  void each_entry(Check check) {
    each(pairs_, check, index_.is_log_structured.has_value());
    if (unmerged_) each(*unmerged_, check, true);
    for (const auto& [entry, value] : duplicates_) (this->*check)(entry, value);
  }
  void each(state::StoredTree& tree, Check check, bool has_runs = false) {
    if (is_finished()) return;
    const auto read = tree.each([&](std::string_view key, std::string_view value) {
      if (!has_runs) {
        (this->*check)(key, value);
      } else if (key != state::runs::manifest_key) {
        const state::runs::Chunk chunk(value);
        for (std::size_t at = 0; at < chunk.size(); ++at) (this->*check)(chunk[at].key(), chunk[at].value());
      }
      return !is_finished();
    });
    if (!read) error_ = read.error();
  }
  std::optional<std::string_view> get(state::StoredTree& tree, std::string_view key) {
    const auto found = tree.get(key);
    if (!found) error_ = found.error();
    return found.value_or(std::nullopt);
  }
  void report(std::string_view what, std::string_view key, std::string_view rest = {}) {
    if (problem_.empty()) problem_ = fmt::format("{} the row {}{}", what, state::key_text(table_.key_type, key), rest);
  }

  Entries entries_of(std::string_view key, std::string_view row) {
    std::vector<Bytes> keys;
    try {
      if (table_.covers(index_, key)) declared_->add_keys(key, row, keys);
    } catch (const std::bad_alloc&) {
      throw;
    } catch (const std::exception& thrown) {
      has_unreadable_row_ = has_unreadable_row_ || problem_.empty();
      report("cannot be computed for", key, fmt::format(": {}", thrown.what()));
    }
    std::ranges::sort(keys);
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    Entries entries;
    for (Bytes& one : keys) entries.push_back(state::index_entry(index_.is_unique, std::move(one), key));
    return entries;
  }

  void add_pair(std::string_view entry, std::string_view value) {
    const std::string_view key = state::row_key_of_entry(index_.is_unique, entry, value);
    const std::string_view own = entry.substr(0, entry.size() - (index_.is_unique ? 0 : key.size()));
    // Within a pair, the index key is encoded as a part that is followed by more. So it is parsed as the first part of
    // a tuple, with a dummy number after it.
    const bool is_well_formed = !key.empty() && key_type_ && key_type_->value_of_key(Bytes(own) + '\1') &&
                                state::index_entry(index_.is_unique, Bytes(own), key).second == value;
    if (!is_well_formed) problem_ = "has a malformed pair with the key " + in_quotes(entry);
    sum_ += declared_ != nullptr ? state::checksum_of({entry, value}) : state::checksum_of({key, {}});
  }
  void subtract_row(std::string_view key, std::string_view row) {
    if (declared_ != nullptr) {
      for (const auto& [entry, value] : entries_of(key, row)) sum_ -= state::checksum_of({entry, value});
    } else if (table_.covers(index_, key)) {
      sum_ -= state::checksum_of({key, {}});
    }
  }
  void find_row(std::string_view entry, std::string_view value) {
    const std::string_view key = state::row_key_of_entry(index_.is_unique, entry, value);
    const auto row = get(rows_, key);
    if (!row) return report("has a key for", key, ", which does not exist");
    if (!table_.covers(index_, key)) return report("has a key for", key, ", which its step has not reached");
    if (declared_ != nullptr && std::ranges::count(entries_of(key, *row), Entries::value_type(entry, value)) == 0)
      report("has a key that this program does not compute for", key);
  }
  void find_pairs(std::string_view key, std::string_view row) {
    for (const auto& [entry, value] : entries_of(key, row)) {
      if (!duplicates_.contains({entry, value}) && get(pairs_, entry) != value)
        report("lacks a key that this program computes for", key);
    }
  }

  state::StoredTree rows_;
  state::StoredTree pairs_;
  std::optional<state::StoredTree> unmerged_;
  std::set<Entries::value_type> duplicates_;
  const state::StoredTable& table_;
  const state::StoredIndex& index_;
  const detail::IndexDeclaration* const declared_;
  const std::optional<state::TypeTree> key_type_ = state::TypeTree::parse(fmt::format("tuple({},u8)", index_.key_type));
  std::uint64_t sum_ = 0;
  std::string problem_;
  bool has_unreadable_row_ = false;
  std::optional<Error> error_;
};

Result<ExaminedIndex> examine_rule(files::File& file, const state::Content& content, const state::TableRule& at,
                                   const detail::RuleDeclaration* declared) {
  ExaminedIndex examined{
      .name = index_table(at.name, at.rule.name), .with_functions = declared != nullptr, .is_rule = true};
  if (at.rule.phase == state::StoredRule::Phase::spoiled)
    examined.problem = "the total " + examined.name + " waits to be built again";
  if (declared == nullptr || !examined.problem.empty()) return examined;
  state::StoredTree other = tree_named(file, content, state::RuleCheck::other_table(at));
  std::optional<Error> error;
  state::RuleCheck check(at, *declared, [&](std::string_view key) {
    const auto found = other.get(key);
    if (!found) error = found.error();
    return found && *found;
  });
  auto read = tree_named(file, content, std::string(at.name)).each(std::bind_front(&state::RuleCheck::add_row, &check));
  if (read && at.rule.kind == state::RuleKind::total)
    read = other.each(std::bind_front(&state::RuleCheck::add_group, &check));
  if (!read || error) return fail(read ? *error : read.error());
  check.finish();
  examined.has_unreadable_row = !check.problem() && check.unreadable();
  examined.problem = check.problem().value_or(check.unreadable().value_or(""));
  return examined;
}

}  // namespace

Result<std::vector<ExaminedIndex>> examine_indexes(files::File& file, const state::Content& content,
                                                   const Commands& commands) {
  std::vector<ExaminedIndex> examined;
  if (!content.schema) return examined;
  for (const auto& [name, known] : content.schema->tables()) {
    const state::StoredTable& stored = known->stored;
    const detail::TableDeclaration* const table = state::find_table(detail::Declarations::of(commands), name);
    const bool fits = table != nullptr && !state::incompatibility_of(*table, stored);
    for (const state::StoredIndex& index : stored.indexes) {
      if (index.phase == state::StoredIndex::Phase::removing) continue;
      const detail::IndexDeclaration* declared = fits ? state::find_index(*table, index.name) : nullptr;
      if (declared != nullptr && !declared->add_keys) declared = nullptr;
      const std::string own = index_table(name, index.name);
      IndexComparison comparison(tree_named(file, content, name), tree_named(file, content, own), stored, index,
                                 declared);
      if (content.schema->notes().sorts(name, index.name))
        comparison.include(tree_named(file, content, std::string(state::sorting_table)));
      if (index.may_have_duplicates())
        comparison.include_duplicates(tree_named(file, content, std::string(state::duplicates_table)), own);
      const auto problem = comparison.run();
      if (!problem) return fail(problem.error());
      examined.push_back({own, declared != nullptr,
                          problem->empty() ? "" : fmt::format("the index {} {}", own, *problem),
                          comparison.has_unreadable_row()});
    }
    for (const state::StoredRule& rule : stored.rules()) {
      const auto one =
          examine_rule(file, content, {name, stored, rule}, fits ? state::find_rule(*table, rule.name) : nullptr);
      if (!one) return fail(one.error());
      examined.push_back(*one);
    }
  }
  return examined;
}

}  // namespace flotilla::repair
