#include "flotilla/detail/open_table.hpp"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <new>
#include <stdexcept>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "commands/declarations.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/compatibility/rollout.hpp"
#include "schema/compatibility/semantic_check.hpp"
#include "schema/compatibility/type_check.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/duplicates.hpp"
#include "schema/tables/rule_writes.hpp"
#include "schema/tables/sorted_build.hpp"
#include "schema/tables/table_copy.hpp"
#include "schema/tables/unenforced.hpp"
#include "schema/tables/unique_claims.hpp"
#include "schema/tables/unknown_fields.hpp"
#include "state/txn/table_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::detail {
namespace {

using state::StoredIndex;
using state::StoredTable;

/// Returns the keys that are in `these`, but not in `others`. Both must be sorted.
IndexKeys only_in(const IndexKeys& these, const IndexKeys& others) {
  IndexKeys keys;
  std::ranges::set_difference(these, others, std::back_inserter(keys));
  return keys;
}

[[noreturn]] void throw_not_ready(const Table& rows, std::string_view table, std::string_view index,
                                  std::string_view sentence) {
  if (WriteTxnState* const command = TableAccess::command_of(rows)) command->came_too_early();
  throw state::not_ready_error(table, index, sentence);
}

/// Returns the sorted build of this index, if it has one. Some entries of the index then wait in the runs of that
/// build.
std::optional<state::SortedBuild> build_of(const OpenTable& table, const StoredIndex& index) {
  if (index.phase != StoredIndex::Phase::building) return std::nullopt;
  if (!TableAccess::state_of(table.rows()).catalog().schema->notes().sorts(table.name(), index.name))
    return std::nullopt;
  return state::SortedBuild(table.rows());
}

/// Throws if a row has the key of this entry in the unique index at this position.
void require_free(const OpenTable& table, const StoredTable& stored, std::size_t at, const Table& index,
                  KeyValue entry) {
  auto other = index.get(entry.first);
  if (const auto build = other ? std::nullopt : build_of(table, stored.indexes[at]))
    other = build->waiting().get(entry.first);
  if (!other) return;
  throw state::duplicate_error(table.name(), stored.indexes[at].name, state::key_text(stored.key_type, entry.second),
                               state::key_text(stored.key_type, *other));
}

/// Removes an entry from the index, or from where it waits. Returns false if it is nowhere.
bool remove_entry(const OpenTable& table, const StoredIndex& stored, std::string_view name, WriteTable index,
                  KeyValue entry) {
  const bool was_stored = key_fits(entry.first) && index.remove(entry.first, entry.second);
  if (stored.may_have_duplicates() &&
      TableAccess::state_of(index).catalog().schema->find(state::duplicates_table) != nullptr) {
    const state::Duplicates duplicates(index, name);
    if (was_stored) duplicates.fill(index, entry.first);
    if (!was_stored && duplicates.remove(entry)) return true;
  }
  if (was_stored) return true;
  auto build = build_of(table, stored);
  return build && build->remove(entry.first, entry.second);
}

void sort_distinct(IndexKeys& keys) {
  if (std::ranges::adjacent_find(keys, std::greater_equal()) == keys.end()) return;
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
}

}  // namespace

OpenTable::OpenTable(const Table& rows, const Opener& opener) : rows_(rows), name_(opener.name) {
  const state::StoredSchema* const schema = TableAccess::state_of(rows).catalog().schema.get();
  is_origin_ = !opener.was.empty() && !state::has_moved(schema, opener.was, name_);
  if (is_origin_) rows_ = TableAccess::beside(rows, name_ = opener.was);
  const state::KnownTable* const known = schema == nullptr ? nullptr : schema->find(name_);
  WriteTxnState* const command = TableAccess::command_of(rows);
  if (command != nullptr) {
    state::require_same_writes(*command, name_, known == nullptr ? nullptr : &known->stored);
    disputed_width_ = state::disputed_width(*command, name_, known == nullptr ? nullptr : &known->stored);
  }
  if (known == nullptr || !known->stored.is_guarded()) {
    if (command != nullptr && state::find_table(Declarations::of(*command->program().commands), name_) == nullptr)
      throw model::Rejected(Errc::invalid_argument,
                            fmt::format("the table {} is not registered: pass it to Commands::add()", name_));
    // An index of this name must not be written as if it were a table.
    if (schema != nullptr && schema->owner_of(name_) != nullptr)
      throw model::Rejected(Errc::invalid_argument, fmt::format("the name {} belongs to an index", name_));
    return;
  }
  const StoredTable& stored = known->stored;
  if (stored.phase == StoredTable::Phase::removing)
    throw_not_ready(rows, name_, {}, fmt::format("the table {} is being dropped", name_));
  // The registered declarations were checked at the start, but the caller may be using another one for this table.
  if (known->accepted.load(std::memory_order_relaxed) != opener.fingerprint && opener.describe != nullptr) {
    const TableDeclaration declared = opener.describe(opener.declared);
    if (const auto problem = state::incompatibility_of(is_origin_ ? origin_of(declared) : declared, stored)) {
      // Until its step, a reader sees an empty table with a new type like one that is not recorded yet.
      if (command == nullptr && !is_origin_ && rows_.empty() && state::has_other_types(declared, stored)) return;
      if (command != nullptr) state::require_stored_types(*command, name_, stored);
      throw model::Rejected(Errc::invalid_argument, "this declaration does not fit the stored schema: " + *problem);
    }
    known->accepted.store(opener.fingerprint, std::memory_order_relaxed);
  }
  if (command == nullptr && !known->is_understood.load(std::memory_order_relaxed))
    state::require_same_meanings(rows_, name_, *known);
  known_ = known;
  tag_ = tag_of_layout(stored.format.layout);
  has_indexes_ = !stored.indexes.empty() || stored.rule_list;
  has_rules_ = stored.rule_list || !schema->referrers(name_).empty();
}

const state::KnownTable& OpenTable::known() const {
  TableAccess::state_of(rows_);  // throws if the transaction has ended
  return *known_;
}

/// Whether the log says that an index or a rule differs from its rows.
bool OpenTable::is_found_wrong(bool is_rule, std::string_view name) const {
  const state::LoggedFindings& findings = TableAccess::state_of(rows_).catalog().schema->findings();
  if (!(is_rule ? findings.has_rule(name_, name) : findings.has_index(name_, name))) return false;
  const WriteTxnState* const command = TableAccess::command_of(rows_);
  return command == nullptr || command->rules().has_findings;
}

bool OpenTable::is_ready(std::string_view index) const {
  const StoredIndex* const stored = has_indexes_ ? known().stored.index(index) : nullptr;
  if (stored == nullptr || stored->phase != StoredIndex::Phase::ready || is_found_wrong(false, index)) return false;
  // Other members may have no doubt yet, so a command must not depend on it.
  return TableAccess::command_of(rows_) != nullptr || !known_->doubt_about(*stored);
}

void OpenTable::refuse_key() const {
  throw_not_ready(
      rows_, name_, {},
      fmt::format("the rows are still in the table {}, which cannot have this key. Call DB::migrate()", name_));
}

void OpenTable::refuse_disputed_width() const {
  WriteTxnState& command = *TableAccess::command_of(rows_);
  const Error early =
      state::not_ready_error(
          name_, {},
          fmt::format("only some voters have the layout {} of {}, so the others could cut off a number. "
                      "Call again when all of them run the same program",
                      *disputed_width_, name_))
          .error();
  command.came_too_early();
  command.set_misuse(early);  // it must fail even if it catches the exception
  throw model::Rejected(early.errc(), early.message());
}

void OpenTable::refuse_bound() const {
  WriteTxnState* const command = TableAccess::command_of(rows_);
  if (command != nullptr && command->program().voters->are_mixed())
    command->refuse_entry(fmt::format("selects rows of {} by keys that this program has changed", name_));
  throw_not_ready(
      rows_, name_, {},
      fmt::format("the rows are still in the table {}, whose keys cannot express this range. Call DB::migrate()",
                  name_));
}

Table OpenTable::index(std::string_view name) const {
  if (!is_ready(name)) {
    const bool is_doubted = is_recorded() && known().stored.offers(name);
    throw_not_ready(rows_, name_, name,
                    fmt::format("the index {}.{} is not ready: {}", name_, name,
                                is_doubted ? "it differs from its rows. DB::migrate() builds it again"
                                           : "DB::migrate() has not built it, or has dropped it"));
  }
  return TableAccess::beside(rows_, known_->index_tables[known_->stored.index(name) - known_->stored.indexes.data()]);
}

std::string_view OpenTable::key_of_entry(const KeyValue& entry, bool is_unique) {
  return state::row_key_of_entry(is_unique, entry.first, entry.second);
}

KeyValue OpenTable::row_of_entry(const KeyValue& entry, bool is_unique) const {
  const std::string_view key = key_of_entry(entry, is_unique);
  if (const auto row = rows_.get(key)) return {key, *row};
  throw std::runtime_error(fmt::format("an index of {} has the row {}, but the table does not", name_,
                                       state::key_text(known().stored.key_type, key)));
}

std::optional<std::size_t> OpenTable::maintained(std::string_view index, std::string_view key) const {
  const StoredTable& stored = known().stored;
  const StoredIndex* const found = stored.index(index);
  if (found == nullptr || !stored.covers(*found, key)) return std::nullopt;
  return found - stored.indexes.data();
}

IndexKeys OpenTable::search_keys(std::string_view key) const {
  text_of_exception();
  const StoredTable& stored = known().stored;
  IndexKeys keys;
  for (std::size_t at = 0; at < stored.indexes.size(); ++at) {
    const StoredIndex& index = stored.indexes[at];
    if (!stored.covers(index, key)) continue;
    const auto search = [&](const Table& entries) {
      for (const auto [entry, value] : entries.all()) {
        if (state::row_key_of_entry(index.is_unique, entry, value) == key)
          keys.emplace_back(at, entry.substr(0, entry.size() - (index.is_unique ? 0 : key.size())));
      }
    };
    search(TableAccess::beside(rows_, known_->index_tables[at]));
    if (const auto build = build_of(*this, index)) search(build->waiting());
    if (!index.may_have_duplicates()) continue;
    for (const KeyValue pair : state::Duplicates(rows_, known_->index_tables[at]).all()) {
      if (auto entry = state::Duplicates::entry_of(pair.second); entry.second == key)
        keys.emplace_back(at, std::move(entry.first));
    }
  }
  if (stored.rule_list) keys.emplace_back(unknown_rule_keys_position, Bytes());
  return keys;
}

bool OpenTable::write(std::string_view key, std::optional<std::string_view> row, IndexKeys before,
                      IndexKeys after) const {
  WriteTxnState& command = *TableAccess::command_of(rows_);
  state::check_enforced(*this, key, row);
  if (!command.findings().unknown_fields.empty()) state::keep_unknown_fields(command, *this, key, row);
  if (has_rules_) return state::RuleEnforcer(*this).write(key, row, std::move(before), std::move(after));
  WriteTable table = TableAccess::unguarded(rows_);
  const auto write_row = [&] {
    // A move has already copied the rows before its position, so the copy needs this write too.
    if (is_recorded() && known_->stored.is_moving() && key < known_->stored.step->next)
      state::TableCopy(rows_, known_->stored.step->name).write(key, row);
    return row ? (table.put(key, *row), true) : table.remove(key);
  };
  if (before.empty() && after.empty()) return write_row();
  sort_distinct(before);
  sort_distinct(after);
  if (before == after) return write_row();

  const StoredTable& stored = known_->stored;
  // RuleEnforcer has taken out the rule keys.
  FLOTILLA_ASSERT(before.empty() || before.back().first < stored.indexes.size());
  FLOTILLA_ASSERT(after.empty() || after.back().first < stored.indexes.size());
  const auto index_at = [&](std::size_t at) { return TableAccess::unguarded(command, known_->index_tables[at]); };
  const auto text_of = [&](std::string_view one) { return state::key_text(stored.key_type, one); };
  state::UniqueClaims* const claims = state::UniqueClaims::current();
  IndexKeys removed = before.empty() ? IndexKeys() : only_in(before, after);
  IndexKeys added = before.empty() ? std::move(after) : only_in(after, before);
  // All new keys are checked before the first write, so that a refusal changes nothing.
  for (const auto& [at, index_key] : added) {
    const StoredIndex& index = stored.indexes[at];
    const std::size_t bytes = index_key.size() + (index.is_unique ? 0 : key.size());
    if (bytes > key_bytes_max) throw state::long_entry_error(name_, index.name, text_of(key), bytes);
    // A wrong index cannot tell whether the key is free.
    if (index.is_unique && is_found_wrong(false, index.name) &&
        (!stored.step || command.rules().holds_unenforced_writes))
      throw_not_ready(rows_, name_, index.name,
                      fmt::format("the unique index {}.{} differs from its rows. DB::migrate() builds it again", name_,
                                  index.name));
    if (index.is_unique && claims == nullptr) require_free(*this, stored, at, index_at(at), {index_key, key});
  }
  const bool existed = write_row();
  for (auto& [at, index_key] : removed) {
    const StoredIndex& index = stored.indexes[at];
    const auto entry = state::index_entry(index.is_unique, std::move(index_key), key);
    if (!remove_entry(*this, index, known_->index_tables[at], index_at(at), entry)) lacks_entry(at, key);
  }
  for (auto& [at, index_key] : added) {
    WriteTable index = index_at(at);
    if (claims != nullptr && stored.indexes[at].is_unique) {
      const auto entry = state::index_entry(true, std::move(index_key), key);
      claims->add(index, entry,
                  [self = *this, &stored, at = at, index, entry] { require_free(self, stored, at, index, entry); });
    } else {
      const state::IndexEntry entry(stored.indexes[at].is_unique, index_key, key);
      index.put(entry.key, entry.value);
    }
  }
  return existed;
}

/// Handles an index that lacks the entry which a write wants to remove. The index is taken out of use, and the command
/// goes on, if a step is comparing the indexes of the table, or if the call is strict and all voters declare the index
/// as dropped. Otherwise the command fails.
void OpenTable::lacks_entry(std::size_t index, std::string_view key) const {
  WriteTxnState& command = *TableAccess::command_of(rows_);
  const state::Programs& voters = *command.program().voters;
  const std::string& name = known_->stored.indexes[index].name;
  *known_->doubts[index] = true;
  if (command.catalog().schema->notes().comparisons.contains(name_) ||
      (command.rules().is_strict && voters.all_drop(name_, name)))
    return command.retire_later(name_, name);
  if (voters.own().dropped.contains({std::string(name_), name}) && !voters.all_drop(name_, name))
    command.refuse_entry(fmt::format("needs the index {}.{}, for which this program computes other keys", name_, name));
  command.came_too_early();
  const std::string problem = fmt::format("the index {}.{} lacks the key that this program computes for the row {}",
                                          name_, name, state::key_text(known_->stored.key_type, key));
  command.set_misuse(
      command.rules().is_strict
          ? state::not_ready_error(name_, name, problem + ". DB::migrate() builds it again").error()
          : Error(Errc::command_failed, problem + ". To change an index, give it a new name, and drop the old one"));
}

KeysInForce::KeysInForce(const OpenTable& table, std::string_view key, IndexKeys& keys, std::size_t parts)
    : table_(table), key_(key), keys_(keys) {
  keys.reserve(parts);
}

bool KeysInForce::wants_index(std::string_view name) {
  return collects_for(table_.maintained(name, key_));
}

bool KeysInForce::wants_rule(std::string_view name) {
  return collects_for(table_.enforced(name, key_));
}

bool KeysInForce::collects_for(std::optional<std::size_t> position) {
  position_ = position.value_or(0);
  return position.has_value();
}

void KeysInForce::add(Bytes&& key) {
  keys_.emplace_back(position_, std::move(key));
}

std::uint64_t hash_of_types(TypeList types) {
  std::uint64_t hash = 1;
  for (std::size_t at = 0; at < types.size; ++at) hash = hash_of_name(type_text(types[at]), hash);
  return hash;
}

void OpenTable::clear() const {
  state::check_enforced(*this, {}, std::nullopt);
  if (has_rules_) return state::RuleEnforcer(*this).clear();
  TableAccess::unguarded(rows_).clear();
  if (is_recorded() && known().stored.is_moving()) state::TableCopy(rows_, known_->stored.step->name).clear();
  if (!has_indexes_) return;
  for (const StoredIndex& index : known().stored.indexes) {
    if (auto build = build_of(*this, index)) build->clear();
    if (index.may_have_duplicates()) state::Duplicates(rows_, index_table(name_, index.name)).clear();
  }
  for (const std::string& index : known().index_tables)
    TableAccess::unguarded(TableAccess::beside(rows_, index)).clear();
}

std::uint64_t OpenTable::writes() const {
  return TableAccess::command_of(rows_)->written();
}

void OpenTable::report_loss(std::string_view key, std::string_view row, std::string_view kept) const {
  const StoredTable* const stored = is_recorded() ? &known().stored : nullptr;
  if (state::check_truncation(*TableAccess::command_of(rows_), name_, stored, key, row)) return;
  state::refuse_lost_value(*TableAccess::command_of(rows_), name_, stored, {key, row}, kept);
}

Bytes stored_text_key(Bytes key) {
  if (key.empty()) return Bytes(empty_text_key);
  if (key == empty_text_key)
    throw model::Rejected(Errc::invalid_argument, R"(the text "\x00" cannot be a key of a declared table)");
  return key;
}

std::string text_of_exception() {
  try {
    throw;
  } catch (const std::bad_alloc&) {
    throw;
  } catch (const StopMember&) {
    throw;
  } catch (const std::exception& thrown) {
    return thrown.what();
  }
}

void throw_unreadable(std::string_view table, std::string_view key_type, std::string_view key) {
  const std::string why = text_of_exception();
  throw std::runtime_error(
      fmt::format("the row {} of {} cannot be read: {}", state::key_text(key_type, key), table, why));
}

}  // namespace flotilla::detail
