#include "schema/tables/sorted_build.hpp"

#include <algorithm>
#include <stdexcept>

#include "base/assert.hpp"
#include "engine/runs/run_set.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {
namespace {

/// Returns how many runs are merged at once. Each batch that merges runs rewrites a chunk of each, so only large
/// batches can afford many. This is part of the format.
std::size_t fan_in_for(std::size_t entries) {
  return std::clamp<std::size_t>(entries / 256, 16, 128);
}

}  // namespace

SortedBuild::SortedBuild(const Table& rows)
    : scratch_(detail::TableAccess::unguarded(detail::TableAccess::beside(rows, sorting_table))) {
  FLOTILLA_ASSERT(detail::TableAccess::state_of(rows).catalog().schema->notes().sorted.has_value());
}

void SortedBuild::begin(WriteTxn& txn, const std::string& table, const std::string& index) {
  if (running_schema()->owner_of(sorting_table) != nullptr) return;
  const WriteTable scratch = table_for_step(txn, sorting_table);
  // The scratch table must not take one of the last tables that the application could create.
  const bool has_room = scratch.exists() || detail::running_command.state->catalog().size() < tables_max / 2;
  if (!has_room || scratch.kind() != TableKind::plain || !scratch.empty()) return;
  if (!detail::TableAccess::create(scratch)) return;  // a local fault, which stops the entry
  // A table in the phase `dropped` is not listed while it is empty.
  store_table(std::string(sorting_table), {.phase = StoredTable::Phase::dropped});
  SchemaNotes notes = stored_notes();
  FLOTILLA_ASSERT(!notes.sorted);
  notes.sorted.emplace(table, index);
  store_notes(notes);
}

void SortedBuild::end() {
  clear();
  SchemaNotes notes = stored_notes();
  notes.sorted.reset();
  store_notes(notes);
}

template <class Change>
SortedBuild::Conflict SortedBuild::change_runs(const Change& change) {
  detail::TxnState& txn = detail::TableAccess::state_of(scratch_);
  const auto write = [&](std::string_view key, std::optional<std::string_view> value) {
    value ? void(scratch_.put(key, *value)) : void(scratch_.remove(key));
    return txn.fault_code();
  };
  Conflict conflict;
  if (!txn.fault()) {
    runs::RunSet runs(txn.pairs(), txn.catalog().find(sorting_table)->second.dbi, write);
    change(runs);
    if (const int code = runs.finish(); code != 0) txn.fault(code, "sort the entries of an index");
    conflict = runs.conflict();
  }
  if (txn.fault()) throw std::runtime_error(txn.fault()->message());
  return conflict;
}

SortedBuild::Conflict SortedBuild::collect(runs::Entries& entries) {
  return change_runs([&](runs::RunSet& runs) { runs.add(entries.sorted(), fan_in_for(entries.size())); });
}

SortedBuild::Conflict SortedBuild::append_to(WriteTable index, bool is_unique, std::uint64_t count,
                                             std::uint64_t& moved) {
  runs::Entries entries;
  if (Conflict conflict = change_runs([&](runs::RunSet& runs) { runs.take(count, entries); })) return conflict;
  for (const runs::Entry& entry : entries.all()) {
    // A command may have added the key before the step reached the other row.
    if (const auto other = is_unique ? index.get(entry.key()) : std::nullopt)
      return {{Bytes(*other), Bytes(entry.value())}};
    index.put(entry.key(), entry.value());
  }
  moved += entries.size();
  return std::nullopt;
}

Table SortedBuild::waiting() const {
  return detail::TableAccess::as_runs(scratch_);
}

bool SortedBuild::remove(std::string_view key, std::string_view value) {
  bool existed = false;
  change_runs([&](runs::RunSet& runs) { existed = runs.remove(key, value); });
  return existed;
}

}  // namespace flotilla::state
