// Repeats what an entry did from its record in a journal. The writes take the same way as those of a command, so they lead to the
// same checksums and to the same digest, which proves that the record was complete.
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/command_label.hpp"
#include "state/apply/batch.hpp"
#include "state/rows/timers.hpp"

namespace flotilla::state {
namespace {

tl::unexpected<Error> unfit_record(const raft::Entry& entry) {
  return fail(Errc::damaged, fmt::format("the record of entry {} does not lead to its digest", entry.index.value));
}

Result<void> row_written(int code) {
  return code == 0 ? Result<void>() : fail(lmdb::error_of(code, "repeat an entry"));
}

}  // namespace

Result<BatchStep> Batch::redo(const raft::Entry& entry) {
  std::string_view bytes = entry.payload.view();
  EffectRecord record;
  if (!take_record(bytes, record)) return unfit_record(entry);
  state_.begin_command(entry.term, entry.index, entry.time);
  state_.follow_0_1();  // its rules do not limit the writes
  Result<void> done;
  try {
    for (Deed deed; done && take_deed(record.deeds, deed);) done = redo(entry, deed);
  } catch (...) {
    state_.end_command();
    throw;
  }
  state_.end_command();
  if (done) done = state_.write_runs();
  if (state_.fault_code() == MDB_TXN_FULL) return fail(lmdb::error_of(MDB_TXN_FULL, "repeat an entry"));
  if (!done) return fail(done.error());
  txn_->keep();
  effect_ = {record.code, state_.written()};
  const std::uint64_t digest = entry.is_of_0_1() ? 0 : next_digest(applied_.digest, entry.index, effect_);
  if (digest != record.digest || !record.deeds.empty()) return unfit_record(entry);
  return BatchStep::done;
}

Result<void> Batch::redo(const raft::Entry& entry, const Deed& deed) {
  const auto table = [&] { return detail::WriteTxnState::unguarded(state_.open_table(deed.table, deed.table_kind)); };
  const auto whatever = [](bool /*existed*/) {};
  const auto original = [&] {
    return raft::Entry{.term = entry.term, .index = entry.index, .payload = {entry.payload.owner(), deed.value}};
  };
  switch (deed.kind) {
    case Deed::Kind::select: return {};
    case Deed::Kind::create: return state_.create(table());
    case Deed::Kind::put: return state_.put(table(), deed.table_kind, deed.key, deed.value);
    case Deed::Kind::remove: return state_.remove(table(), deed.table_kind, deed.key).map(whatever);
    case Deed::Kind::remove_pair: return state_.remove(table(), deed.table_kind, deed.key, deed.value).map(whatever);
    case Deed::Kind::clear: return state_.clear(table(), deed.table_kind);
    case Deed::Kind::notify: state_.notify(deed.table, deed.value); return {};
    case Deed::Kind::schedule:
      if (!is_sound_timer(timer_key(deed.key), deed.value)) break;
      return state_.store_timer(deed.key, deed.value);
    case Deed::Kind::cancel: return state_.cancel(deed.key).map(whatever);
    case Deed::Kind::end_timer:
      if (deed.key.size() > request_id_bytes_max) break;
      timer_ended_ = true;
      return row_written(rows().remove(timer_key(deed.key)));
    case Deed::Kind::schema: {
      auto stored = decode_stored_table(deed.value);
      if (!stored || !is_table_name(deed.key)) break;
      return state_.store_schema(std::string(deed.key), std::move(*stored));
    }
    case Deed::Kind::request: {
      const auto request = decode_request(deed.value);
      if (!request || deed.key.empty() || deed.key.size() > request_id_bytes_max) break;
      return row_written(parts_.requests.put(rows(), deed.key, *request));
    }
    case Deed::Kind::version: {
      const CommandLabel label = parse_label(deed.key);
      note_version(label.name, {label.version, entry.index});
      return {};
    }
    case Deed::Kind::configuration: return apply_configuration(original());
    case Deed::Kind::session: return apply_session(original());
  }
  return unfit_record(entry);
}

}  // namespace flotilla::state
