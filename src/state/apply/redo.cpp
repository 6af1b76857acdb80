// Replays the effects of an entry from its journal record, without running its command. The writes take the same path
// as those of a command, so they lead to the same checksums and the same digest. That proves that the record was
// complete.
#include <string>
#include <utility>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "state/apply/batch.hpp"
#include "state/earlier/sessions.hpp"
#include "state/rows/failed_timers.hpp"
#include "state/rows/timers.hpp"

namespace flotilla::state {
namespace {

tl::unexpected<Error> record_mismatch(const raft::Entry& entry) {
  return fail(Errc::damaged, fmt::format("the record of entry {} does not lead to its digest", entry.index.value));
}

Result<void> row_written(int code) {
  return code == 0 ? Result<void>() : fail(lmdb::error_of(code, "repeat an entry"));
}

}  // namespace

Result<BatchStep> Batch::redo_from_journal(const raft::Entry& entry) {
  std::string_view bytes = entry.payload.view();
  EffectRecord record;
  return take_record(bytes, record) ? redo(entry, record) : record_mismatch(entry);
}

/// Leaves the same rows as apply_command() did. That includes the session, or a resent call would run twice on this member.
/// The record of a retry has copied the result of the first call, which the majority may have corrected since.
Result<Bytes> Batch::result_to_redo(const raft::Entry& entry, const RedoRecord& record) {
  const RequestName& request = parts_.command.request;
  const bool is_retry = request.is_remembered() && record.result_code == 0 && record.result_hash == 0 &&
                        !earlier::is_applied_unconfirmed(entry);
  if (!is_retry) return Bytes(record.result_bytes);
  const auto first = first_result(entry, EntryRules());
  if (!first) return fail(first.error());
  const Bytes recorded(record.result_bytes);
  return first->value_or(recorded).value_or(recorded);
}

Result<BatchStep> Batch::redo_call(const raft::Entry& entry, const RedoRecord& record) {
  CommandPayload& call = parts_.command;
  if (!decode_command(entry.payload.view(), call)) return record_mismatch(entry);
  const std::size_t effects_before = parts_.effects == nullptr ? 0 : parts_.effects->size();
  if (auto redone = redo(entry, record.effects); !redone) return redone;
  if (parts_.effects != nullptr) {  // the journal must get the same bytes as in the first run
    parts_.effects->truncate(effects_before);
    parts_.effects->add_all(record.effects.ops);
  }
  std::optional<Result<Bytes>> result = parts_.sessions.admit(call);
  const bool is_new_call = !result && call.call.session != 0;
  if (record.result_code && !is_new_call) return record_mismatch(entry);
  if (record.result_code) {
    auto bytes = result_to_redo(entry, record);
    if (!bytes) return fail(bytes.error());
    stored_result_ =
        parts_.sessions.store(call.call.session, {call.call.sequence, *record.result_code, std::move(*bytes)});
    result = stored_result_->result();
  } else if (is_new_call && effect_.code == static_cast<std::uint16_t>(Errc::session_full)) {
    result = parts_.sessions.refuse_full(call.call);
  }
  result_hash_ = record.result_hash;
  if (!result) return BatchStep::done;
  outcomes_.push_back({call.call, entry.index, entry.term, std::move(*result)});
  restore_answer();
  add_caveat(outcomes_.back(), record.caveat);
  return BatchStep::done;
}

Result<BatchStep> Batch::redo(const raft::Entry& entry, EffectRecord record) {
  // Whatever an entry has written must fit again.
  state_.begin_command(entry.term, entry.index, entry.time, {.limits_writes = false});
  Result<void> done;
  try {
    for (EffectOp op; done && take_op(record.ops, op);) done = redo(entry, op);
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
  const std::uint64_t digest = entry.is_converted() ? 0 : next_digest(applied_.digest, entry.index, effect_);
  if (digest != record.digest || !record.ops.empty()) return record_mismatch(entry);
  return BatchStep::done;
}

Result<void> Batch::redo(const raft::Entry& entry, const EffectOp& op) {
  const auto table = [&] { return detail::WriteTxnState::unguarded(state_.open_table(op.table, op.table_kind)); };
  const auto ignore_result = [](bool /*existed*/) {};
  const auto original = [&] {
    return raft::Entry{.term = entry.term, .index = entry.index, .payload = {entry.payload.owner(), op.value}};
  };
  switch (op.kind) {
    case EffectOp::Kind::select: return {};
    case EffectOp::Kind::create: return state_.create(table());
    case EffectOp::Kind::put: return state_.put(table(), op.table_kind, op.key, op.value);
    case EffectOp::Kind::remove: return state_.remove(table(), op.table_kind, op.key).map(ignore_result);
    case EffectOp::Kind::remove_pair: return state_.remove(table(), op.table_kind, op.key, op.value).map(ignore_result);
    case EffectOp::Kind::clear: return state_.clear(table(), op.table_kind);
    case EffectOp::Kind::notify: state_.notify(op.table, op.value); return {};
    case EffectOp::Kind::schedule:
      if (!is_sound_timer(timer_key(op.key), op.value)) break;
      return state_.store_timer(op.key, op.value);
    case EffectOp::Kind::cancel: return state_.cancel(op.key).map(ignore_result);
    case EffectOp::Kind::end_timer: return redo_end_of_timer(entry, op);
    case EffectOp::Kind::schema: {
      auto stored = decode_stored_table(op.value);
      if (!stored || !is_table_name(op.key)) break;
      return state_.store_schema(std::string(op.key), std::move(*stored));
    }
    case EffectOp::Kind::request: {
      const auto request = decode_request(op.value);
      if (!request || op.key.empty() || op.key.size() > request_id_bytes_max) break;
      return row_written(parts_.requests.put(rows(), op.key, *request, time_of(entry)));
    }
    case EffectOp::Kind::client_call: return row_written(clients_.redo(op, time_of(entry)));
    case EffectOp::Kind::version: {
      const CommandLabel label = parse_label(op.key);
      note_version(label.name, {label.version, entry.index});
      return {};
    }
    case EffectOp::Kind::configuration: return apply_configuration(original());
    case EffectOp::Kind::session: return apply_session(original());
  }
  return record_mismatch(entry);
}

Result<void> Batch::redo_end_of_timer(const raft::Entry& entry, const EffectOp& op) {
  if (op.key.size() > request_id_bytes_max) return record_mismatch(entry);
  if (op.value.starts_with(static_cast<char>(TimerEnd::forgotten))) return state_.forget_failed_timer(op.key);
  timer_ended_ = true;
  if (auto removed = row_written(remove_timer(rows(), op.key)); !removed || op.value.empty()) return removed;
  const std::string_view failure = op.value.substr(1);
  if (op.value[0] != static_cast<char>(TimerEnd::failed) || !decode_timer_failure(failure))
    return record_mismatch(entry);
  return state_.keep_failed_timer(op.key, failure);
}

}  // namespace flotilla::state
