// The writes of a WriteTxnState to log-structured indexes (runs/run_set.hpp). A command's new entries stay in memory
// until it succeeds, and then become one run for each index. The digest, the journal and the feed get the entries, as
// from any other index. Only the table's checksum covers the chunks in which they are stored.
#include <cerrno>
#include <new>

#include "engine/runs/run_set.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla::detail {
namespace {

/// How many runs of similar size start a merge. More would make writes cheaper and lookups slower. It is part of the
/// format.
constexpr std::size_t index_fan_in = 4;

}  // namespace

state::runs::Entries* WriteTxnState::added_entries(MDB_dbi dbi) const noexcept {
  const auto at = added_.find(dbi);
  return at == added_.end() ? nullptr : at->second.get();
}

void WriteTxnState::add_entry(MDB_dbi dbi, std::string_view key, std::string_view value) {
  auto& entries = added_[dbi];
  if (!entries) entries = std::make_shared<state::runs::Entries>();
  if (undo_log_.is_open())
    remember({state::UndoStep::Target::entry, true, TableKind::plain, dbi, Bytes(key), Bytes(value)});
  entries->add(key, value);
  changed(Write::Operation::put, dbi, key, value, {key, value});
}

state::runs::RunSet WriteTxnState::runs_of(MDB_dbi dbi) {
  return {pairs(), dbi, [this, dbi](std::string_view key, std::optional<std::string_view> value) {
            before_write();
            wrote_ = true;
            const int code = write_pair(dbi, TableKind::plain, {!value, key, value});
            kept_.changed(dbi, key, value.value_or("").size());
            return code;
          }};
}

Result<bool> WriteTxnState::remove_entry(MDB_dbi dbi, std::string_view key, std::optional<std::string_view> value) try {
  before_write();
  state::runs::Entries* const added = added_entries(dbi);
  if (added != nullptr && undo_log_.is_open()) {
    const auto at = added->by_key().find(key);
    const auto known = at == added->by_key().end() ? std::nullopt : std::optional(added->all()[at->second].value());
    if (known && value.value_or(*known) == known)
      remember({state::UndoStep::Target::entry, false, TableKind::plain, dbi, Bytes(key), Bytes(*known)});
  }
  if (added == nullptr || !added->remove(key, value)) {
    state::runs::RunSet runs = runs_of(dbi);
    const bool existed = runs.remove(key, value);
    if (const int code = runs.finish(); code != 0) return failed(code, "remove from a sorted run");
    if (!existed) return false;
  }
  changed(Write::Operation::remove, dbi, key, {}, {key});
  return true;
} catch (const std::bad_alloc&) {
  return failed(ENOMEM, "remove from a sorted run");
}

void WriteTxnState::forget_entries(MDB_dbi dbi) {
  if (state::runs::Entries* const added = added_entries(dbi)) added->clear();
}

Result<void> WriteTxnState::write_runs() try {
  for (const auto& [dbi, entries] : added_) {
    if (!entries) continue;
    state::runs::RunSet runs = runs_of(dbi);
    runs.add(entries->sorted(), index_fan_in);
    if (const int code = runs.finish(); code != 0) return failed(code, "write a sorted run");
  }
  return {};
} catch (const std::bad_alloc&) {
  return failed(ENOMEM, "write a sorted run");
}

}  // namespace flotilla::detail
