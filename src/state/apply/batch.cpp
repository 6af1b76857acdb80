#include "state/apply/batch.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <exception>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "encoding/error_text.hpp"
#include "engine/lmdb/space.hpp"
#include "engine/lmdb/writes.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/model/errors.hpp"
#include "flotilla/selection.hpp"
#include "raft/configuration.hpp"
#include "state/access/suspension.hpp"
#include "state/earlier/rules.hpp"
#include "state/earlier/sessions.hpp"
#include "state/rows/failed_timers.hpp"
#include "state/rows/rows.hpp"
#include "state/rows/timers.hpp"
#include "state/values/decision.hpp"

namespace flotilla::state {
namespace {

/// A command that throws std::bad_alloc this often, although memory is plentiful, must be asking for an impossible
/// amount.
constexpr int out_of_memory_max = 3;
/// Pause before such a command runs again. If a shortage had ended just before the check, it may show again after this.
constexpr auto out_of_memory_pause = std::chrono::milliseconds(10);
/// A batch ends early after so many bytes of large values. They stay in memory until the commit, and small commands can
/// write any number of them.
constexpr std::uint64_t written_bytes_wanted = 64u << 20;
using encoding::error_text_bytes_max;

/// The error of a command as all members keep it. Every code but these three says something about the call or the
/// member, for example whether to repeat the call. Only the library knows that, so a command cannot return it.
Error normalised(const Error& error, const EntryRules& rules = {}) {
  constexpr std::array kept = {Errc::invalid_argument, Errc::not_found, Errc::too_many_tables};
  const bool is_kept = rules.classifies_errors ? std::ranges::any_of(kept, [&](Errc one) { return error == one; })
                                               : error.code().category() == category() && error != Errc::session_full;
  return {is_kept ? error.errc() : Errc::command_failed, error.message().substr(0, error_text_bytes_max), error};
}

/// Whether a call that has ended with this error can still run under its request id, for example with a renewed sign-in.
bool leaves_request_open(const CommandPayload& payload, const Error& error, const EntryRules& rules) {
  if (rules.retries_not_ready && model::error_as<model::NotReady>(error)) return true;
  return error == Errc::session_full || (payload.caller.secret && model::is_unknown_token(error));
}

/// It names both limits, because members may have stopped at different ones.
Error over_budget(std::string_view command, const ReadBudget& budget) {
  return {
      Errc::command_failed,
      fmt::format("the command {} had no effect, because it has read more than its budget of {} rows or {} bytes. Look "
                  "for a loop that never ends, as on a cycle in the data. Otherwise, divide the work among several "
                  "commands, or register a larger read_budget()",
                  command, budget.rows, budget.bytes)};
}

/// Whether a client may send the call again after this error. Its later calls must then not run before it.
bool keeps_its_turn(const CommandPayload& payload, const Error& error) {
  return error == Errc::session_full || error == Errc::timeout || error == Errc::unknown_command ||
         (payload.caller.secret && model::is_unknown_token(error));
}

}  // namespace

/// Changes only this member's answer. What all members remember of the call stays as it is.
void Batch::add_caveat(Outcome& outcome, std::string_view caveat) {
  if (outcome.result && !caveat.empty())
    outcome.result = fail(Errc::already_applied, fmt::format("the command took effect, but {}", caveat));
}

Batch::Batch(BatchTxn::Open txn, const Parts& parts, const Applied& before)
    : parts_(parts),
      before_(before.index),
      txn_(std::move(txn)),
      state_(*txn_, parts.catalog, parts.database.environment()),
      applied_(before),
      clients_(rows(), parts.effects) {
  if (parts.changes != nullptr) parts.changes->cut(0);
  state_.record_to(parts.changes);
  if (parts.effects != nullptr) parts.effects->clear();
  parts.call_records.clear();
  parts.votes.clear();
  state_.record_effects_to(parts.effects);
  parts.requests.record_to(parts.effects);
  parts.monitor.begin_batch();
  state_.checksums().follow(parts.database.passed_keys());
  state_.serve({&parts.commands, &parts.log_sink, &parts.voter_shapes.programs(), &parts.voter_shapes.signatures(),
                &features_on_});
}

/// The leader stamps entries with times that never decrease. If a leader failed to do so, all members still agree,
/// because each takes the larger time.
std::uint64_t Batch::time_of(const raft::Entry& entry) const {
  return std::max(applied_.time, entry.time);
}

Result<BatchStep> Batch::run_and_commit(std::span<const raft::Entry> entries) {
  FLOTILLA_ASSERT(!entries.empty());
  FLOTILLA_ASSERT(outcomes_.empty());
  outcomes_.reserve(entries.size());
  auto ran = run(entries);
  if (ran && *ran == BatchStep::done) ran = commit();
  if (parts_.database.must_wait()) return BatchStep::wait;
  if (ran) return ran;
  if (txn_->has_overflowed() || state_.fault_code() == MDB_TXN_FULL) {
    return entries.size() > 1 ? BatchStep::full : BatchStep::again;
  }
  // A first part may fit into the map. Then a checkpoint makes room for the rest. Likewise, the entries before an unknown
  // command can be applied.
  const bool partly = ran.error() == Errc::map_full || ran.error() == Errc::unknown_command;
  if (partly && entries.size() > 1) return BatchStep::full;
  if (ran.error() == Errc::map_full && sweeps_ > 0) {
    parts_.earlier_runs.sweep_failed = true;
    return BatchStep::again;
  }
  const Environment& env = parts_.database.environment();
  return fail(cause_of_write_error(ran.error(), env.handle(), env.directory(), env.files()));
}

Result<BatchStep> Batch::run(std::span<const raft::Entry> entries) {
  for (const raft::Entry& entry : entries) {
    FLOTILLA_ASSERT(entry.index == applied_.index.next());
    FLOTILLA_ASSERT(entry.term >= applied_.term);
    effect_ = {};
    result_hash_ = 0;
    stored_result_ = nullptr;
    stored_caveat_ = {};
    is_in_turn_ = false;
    if (entry.type != raft::EntryType::command) features_.reset();
    if (parts_.effects != nullptr) parts_.effects->begin_entry();
    // Only commands depend on the program, so the other entries simply run again.
    const bool has_record = !parts_.records.empty() && entry.type == raft::EntryType::command;
    const auto progress = parts_.redoes ? redo_from_journal(entry)
                          : has_record  ? redo_call(entry, parts_.records[entry.index - before_.next()])
                                        : run_entry(entry);
    if (!progress || *progress != BatchStep::done) return progress;
    ran(entry);
    parts_.replay_check.ran(entry, effect_);
    if (!parts_.replay_check.agrees({entry.index, applied_.digest})) return fail(Error(Errc::diverged));
    if (state_.large_value_bytes() >= written_bytes_wanted || txn_->is_full()) break;
    if (parts_.effects != nullptr && parts_.effects->size() >= written_bytes_wanted) break;
    if (has_called_ && parts_.earlier_runs.failed.contains(entry.index.value)) break;
    if (parts_.running.must_yield.load(std::memory_order_relaxed) && !parts_.earlier_runs.knows_commands()) break;
  }
  return BatchStep::done;
}

void Batch::ran(const raft::Entry& entry) {
  applied_.index = entry.index;
  applied_.term = entry.term;
  applied_.time = time_of(entry);
  // Members were converted at different entries. They can only agree if the digest begins after the last one.
  applied_.digest = entry.is_converted() ? 0 : next_digest(applied_.digest, entry.index, effect_);
  parts_.votes.push_back({applied_.digest, result_hash_});
  if (parts_.effects != nullptr)
    parts_.effects->end_entry({entry.term, applied_.time, applied_.digest, effect_.code, entry.is_converted()});
  if (parts_.redo_log == nullptr) return;
  CallRecord call{.entry_crc = entry.crc,
                  .result_hash = result_hash_,
                  .caveat = stored_caveat_,
                  .is_decided = parts_.safeguards.fails(id_of(entry))};
  if (stored_result_ != nullptr) {
    call.result_code = stored_result_->code;
    call.result_bytes = stored_result_->bytes;
  }
  call.append_to(parts_.call_records);
}

Result<BatchStep> Batch::run_entry(const raft::Entry& entry) {
  if (!entry.has_known_rules()) {
    return fail(Errc::stopped, fmt::format("a later release has logged entry {}. The log keeps it; update this "
                                           "program, then start it again",
                                           entry.index.value));
  }
  switch (entry.type) {
    case raft::EntryType::noop:
      // The first entry of a term does not sweep. Reads wait for it, so it must fit even when space is short.
      if (entry.term == applied_.term && !parts_.earlier_runs.sweep_failed) ++sweeps_;
      if (!parts_.redoes) apply_decision(entry);
      return BatchStep::done;
    case raft::EntryType::command: return apply_command(entry);
    case raft::EntryType::configuration: return apply_configuration(entry).map([] { return BatchStep::done; });
    case raft::EntryType::session: return apply_session(entry).map([] { return BatchStep::done; });
  }
  return fail(Errc::stopped,
              fmt::format("entry {} has type {}, which this build does not know. The log keeps it; update "
                          "this program, then start it again",
                          entry.index.value, static_cast<unsigned>(entry.type)));
}

Result<void> Batch::apply_configuration(const raft::Entry& entry) {
  auto configuration = raft::decode_configuration(entry.payload.view());
  if (!configuration) return fail(Errc::stopped, fmt::format("configuration {} is malformed", entry.index.value));
  parts_.sessions.end_removed(applied_.configuration, *configuration);
  applied_.configuration = std::move(*configuration);
  applied_.configuration_index = entry.index;
  configuration_changed_ = true;
  record(EffectOp::Kind::configuration, {}, entry.payload.view());
  return {};
}

Result<void> Batch::apply_session(const raft::Entry& entry) {
  const auto payload = decode_session(entry.payload.view());
  if (!payload) return fail(Errc::stopped, fmt::format("session entry {} is malformed", entry.index.value));
  answer({payload->session, 0}, entry, parts_.sessions.open(*payload));
  record(EffectOp::Kind::session, {}, entry.payload.view());
  // Callers must not know the seed, and the entry has the random number of its session.
  const std::string_view bytes = entry.payload.view();
  const int code =
      parts_.requests.create_index(rows(), {.seed = XXH3_64bits_withSeed(bytes.data(), bytes.size(), entry.time)});
  return code == 0 ? Result<void>() : fail(lmdb::error_of(code, "create the request index"));
}

/// The members act on a decision as soon as it is committed. The row is for those that start later, or get a snapshot.
void Batch::apply_decision(const raft::Entry& entry) {
  auto decision = decision_in(entry);
  if (!decision || decision->kind == Decision::Kind::abstain) return;
  applied_.decided = std::make_shared<const Decided>(Decided::after(applied_.decided.get(), std::move(*decision)));
  decided_changed_ = true;
}

bool Batch::has_crashed_members(const CommandPayload& call) const {
  return applied_.decided != nullptr && std::ranges::any_of(applied_.decided->inputs, [&](const CrashingInput& input) {
           return input.command == call.name && input.has_crashed(parts_.voter_shapes.programs().builds()) &&
                  input.hash == hash_of_input(call.name, call.args);
         });
}

bool Batch::is_suspended(const CommandPayload& call) const {
  return applied_.decided != nullptr && rules_.suspends_commands &&
         applied_.decided->suspends(call.name, call.caller.name, parts_.voter_shapes.programs().builds());
}

void Batch::answer(const CallId& call, const raft::Entry& entry, Result<Bytes> result) {
  if (!result) effect_.code = static_cast<std::uint16_t>(result.error().code().value());
  outcomes_.push_back({call, entry.index, entry.term, std::move(result)});
  restore_answer();
}

/// Gives the newest answer the type that this program declares. That has no part in the digest.
void Batch::restore_answer() {
  parts_.voter_shapes.signatures().restore(parts_.command.name, outcomes_.back().result, parts_.sessions.signatures());
}

/// Returns the error with which all members fail a call, because of how their programs differ. Fails with unknown_command if this
/// program cannot do what the voters do.
Result<std::optional<Error>> Batch::judge_call(const CommandFn& command, const raft::Entry& entry) {
  const CommandPayload& payload = parts_.command;
  auto converted = parts_.voter_shapes.signatures().arguments(command, payload, parts_.sessions);
  if (!converted) return fail(converted.error());
  if (!*converted) return parts_.voter_shapes.refuse(payload, entry.version(), entry.index, rules_);
  return own_arguments_.emplace(std::move(**converted)).refusal;
}

Result<BatchStep> Batch::apply_command(const raft::Entry& entry) {
  CommandPayload& payload = parts_.command;
  if (!decode_command(entry.payload.view(), payload)) {
    return fail(Errc::stopped, fmt::format("command entry {} is malformed", entry.index.value));
  }
  const auto answer = [&](Result<Bytes> result) {
    this->answer(payload.call, entry, std::move(result));
    return BatchStep::done;
  };
  // This comes before the answers to repeated calls, because a member without the command must not answer them either.
  const unsigned version = entry.version();
  const CommandFn* command = payload.name == after_recovery_command
                                 ? &after_recovery()
                                 : earlier::find_command(parts_.commands, entry, payload.name);
  // These entries must fail alike on all members, whatever their programs know of the command.
  const bool is_listed = parts_.safeguards.suspended.contains(id_of(entry));
  const bool is_disputed = !is_listed && parts_.safeguards.disputed.contains(id_of(entry));
  static const CommandFn absent;
  if (command == nullptr && (is_listed || is_disputed)) command = &absent;
  if (command == nullptr) {
    return fail(Errc::unknown_command,
                fmt::format("entry {} of the log runs the command '{}', which this program has not registered",
                            entry.index.value, command_label(payload.name, version)));
  }
  parts_.voter_shapes.update(parts_.sessions, applied_);
  rules_ = earlier::rules_of(entry, payload, parts_.voter_shapes.programs());
  own_arguments_.reset();
  const bool may_run = !is_listed && !is_disputed;
  auto refusal = follow_features(entry, may_run);
  if (refusal && !*refusal && may_run) refusal = judge_call(*command, entry);
  if (!refusal) return fail(refusal.error());
  // Such a call leaves no trace: its timer stays, and its request id can be used again.
  const bool too_early = *refusal && **refusal == Errc::unknown_command;
  if (version != 1 || applied_.versions != nullptr) note_version(payload.name, {version, entry.index});
  if (auto known = parts_.sessions.admit(payload)) return answer(std::move(*known));
  const bool suspended = is_listed || (!is_disputed && !too_early && is_suspended(payload));
  if (suspended && payload.request.is_timer()) return finish(entry, {fail(Errc::unknown_command, "the timer waits")});

  if (payload.request.is_timer() && !too_early) {
    const int code = end_timer(payload.request.id);
    if (code == MDB_NOTFOUND) return answer(fail(Errc::not_found, "this timer was cancelled, or has run already"));
    if (code != 0) return fail(lmdb::error_of(code, "end a timer"));
  }
  auto held_back = payload.request.turn ? clients_.refusal(payload, time_of(entry)) : std::nullopt;
  if (!held_back) return fail(held_back.error());
  is_in_turn_ = payload.request.turn && !*held_back;
  if (payload.request.is_remembered()) {
    auto before = ended_before(entry);
    if (!before) return fail(before.error());
    if (*before) {
      const int code = parts_.requests.prolong(rows(), payload.request, time_of(entry));
      if (code != 0) return fail(lmdb::error_of(code, "remember a request for longer"));
      return finish(entry, std::move(**before));
    }
  }
  // A client learns in one round of all its calls that the voters cannot run yet.
  if (*held_back) return finish(entry, {fail(too_early ? **refusal : **held_back)});
  if (suspended) return execute(*command, entry, suspended_error(payload.name));
  if (is_disputed) return execute(*command, entry, disputed_error(payload.name, entry.index));
  if (!*refusal && parts_.safeguards.skipped.contains(id_of(entry))) {
    return execute(*command, entry, skipped_error(payload.name, entry.index));
  }
  if (!*refusal && rules_.refuses_crashing_inputs && has_crashed_members(payload))
    return execute(*command, entry, crashing_input_error(payload.name, entry.index));
  if (too_early) return finish(entry, {fail(**refusal)});
  return execute(*command, entry,
                 *refusal ? *refusal : earlier::refusal_of(*command, applied_.configuration, parts_.sessions));
}

/// Runs a call that has not run before, and records how it ended. With a `refusal`, the call fails without running.
Result<BatchStep> Batch::execute(const CommandFn& command, const raft::Entry& entry,
                                 const std::optional<Error>& refusal) {
  const CommandPayload& payload = parts_.command;
  auto& failed_commands = parts_.earlier_runs.failed;
  const auto failed = failed_commands.find(entry.index.value);
  const bool skipped = failed != failed_commands.end();
  const std::size_t changes_before = parts_.changes == nullptr ? 0 : parts_.changes->size();
  const std::size_t effects_before = parts_.effects == nullptr ? 0 : parts_.effects->size();
  auto ending = skipped ? Result<Ending>(failed->second) : refusal ? Ending{fail(*refusal)} : call(command, entry);
  if (!ending) return fail(ending.error());
  if (ending->out_of_memory && !skipped) {
    const auto too_much = asks_too_much(entry, ending->copied_bytes);
    if (!too_much) return fail(too_much.error());
    if (!*too_much) return BatchStep::again;
  }
  if (payload.request.is_timer() && !ending->result && !skipped) {  // nobody else hears of it
    log_line(parts_.log_sink, LogLevel::warning, "a timer ran the command {}, which {}: {}", payload.name,
             ending->is_early ? "will run again later" : "failed", ending->result.error().message());
  }
  if (!ending->result && !skipped && !refusal && (ending->out_of_memory || !state_.undo_command())) {
    failed_commands.emplace(entry.index.value, std::move(*ending));
    return BatchStep::again;
  }
  txn_->keep();
  if (command)
    parts_.monitor.ended(
        {command, payload, entry.index, time_of(entry), ending->result, !ending->replicated_text, ending->is_early},
        state_);
  // A command that failed has no effect, whether it was undone now or in an earlier run.
  if (ending->result) effect_.writes = state_.written();
  if (!ending->result && parts_.changes != nullptr) parts_.changes->cut(changes_before);
  if (!ending->result && parts_.effects != nullptr) parts_.effects->truncate(effects_before);
  if (const int code = payload.request.is_timer() && ending->is_early ? keep_timer() : 0; code != 0)
    return fail(lmdb::error_of(code, "keep a timer"));
  if (payload.request.is_timer() && !ending->result && !ending->is_early) {
    if (auto kept = keep_failed_timer(entry, ending->result.error()); !kept) return fail(kept.error());
  }
  if (ending->result) stored_caveat_ = state_.findings().caveat;
  if (const int code = remember(entry, *ending); code != 0) return fail(lmdb::error_of(code, "remember a request"));
  if (auto finished = finish(entry, std::move(*ending)); !finished) return finished;
  // Only a retry can contradict a result. It needs a request id, and gets the result only if that was small enough to be kept.
  if (payload.request.is_remembered() && stored_result_ != nullptr && stored_result_->code == 0 &&
      !earlier::is_applied_unconfirmed(entry))
    result_hash_ = hash_of_result(stored_result_->bytes);
  add_caveat(outcomes_.back(), stored_caveat_);
  return BatchStep::done;
}

/// Stores the result for repetitions of the request. Returns LMDB's code.
int Batch::remember(const raft::Entry& entry, const Ending& ending) {
  const CommandPayload& call = parts_.command;
  if (!call.request.is_remembered() || (!ending.result && leaves_request_open(call, ending.result.error(), rules_)))
    return 0;
  if (call.request.in_session() != nullptr)
    return clients_.store(call, time_of(entry), StoredResult::of(0, ending.result, ending.replicated_text));
  return parts_.requests.store(rows(), call, entry.index, time_of(entry), ending.result, ending.replicated_text);
}

/// Stores the result in the caller's session, and answers the call.
Result<BatchStep> Batch::finish(const raft::Entry& entry, Ending ending) {
  if (is_in_turn_ && (ending.result || !keeps_its_turn(parts_.command, ending.result.error()))) {
    if (const int code = clients_.end_turn(parts_.command, time_of(entry), ending.result, ending.replicated_text);
        code != 0)
      return fail(lmdb::error_of(code, "change the session of a client"));
  }
  const CallId& call = parts_.command.call;
  if (!ending.result && ending.result.error() == Errc::session_full) {
    answer(call, entry, parts_.sessions.refuse_full(call));
  } else {
    stored_result_ = parts_.sessions.store(call, ending.result, ending.replicated_text, ending.is_kept_whole);
    if (ending.result && ending.own_result) ending.result = std::move(*ending.own_result);
    answer(call, entry, std::move(ending.result));
  }
  return BatchStep::done;
}

/// Removes the row of the timer whose command runs next, even if the command then fails. Returns LMDB's code;
/// MDB_NOTFOUND if there is no such timer.
int Batch::end_timer(std::string_view id) {
  std::string_view call;
  const int code = rows().get(timer_key(id), call);
  if (code != 0) return code;
  // If the leader has diverged, its command and arguments must not spread.
  if (call != parts_.command.content) {
    own_timer_ = encode_timer(id, call);
    auto own = decode_command(own_timer_.view());
    if (!own || own->name != parts_.command.name) return MDB_NOTFOUND;
    parts_.command.args = std::move(own->args);
  }
  timer_ended_ = true;
  if (parts_.effects != nullptr) effects_before_timer_ = parts_.effects->size();
  record(EffectOp::Kind::end_timer, id);
  return remove_timer(rows(), id);
}

/// Takes back end_timer(). Returns LMDB's code.
int Batch::keep_timer() {
  const CommandPayload& timer = parts_.command;
  if (parts_.effects != nullptr) parts_.effects->truncate(effects_before_timer_);
  parts_.deferred_work.early_timers.emplace(timer.request.id);
  return put_timer(rows(), timer.request.id, encode_content(timer.name, timer.args));
}

/// Keeps the timer of this entry for an operator. Migration steps report their own failures, and restart their timers.
Result<void> Batch::keep_failed_timer(const raft::Entry& entry, const Error& error) {
  const CommandPayload& timer = parts_.command;
  const Programs& programs = parts_.voter_shapes.programs();
  if (!rules_.keeps_failed_timers || is_schema_command(timer.name)) return {};
  const auto typed = programs.own().parameters.find(timer.name);
  const std::string_view parameters = typed == programs.own().parameters.end() ? std::string_view() : typed->second;
  if (parts_.effects != nullptr) parts_.effects->truncate(effects_before_timer_);
  return state_.keep_failed_timer(
      timer.request.id, encode(TimerFailure{time_of(entry), entry.index, static_cast<std::uint16_t>(error.errc()),
                                            error.message(), parameters, encode_content(timer.name, timer.args)}));
}

/// Remembers a change of the version that the log uses.
void Batch::note_version(std::string_view command, const VersionInUse& newest) {
  const VersionsInUse* const known = applied_.versions.get();
  const auto at = known == nullptr ? VersionsInUse::const_iterator() : known->find(command);
  const bool changed_before = known != nullptr && at != known->end();
  if (newest.version == (changed_before ? at->second.version : 1)) return;
  auto versions = std::make_shared<VersionsInUse>(known == nullptr ? VersionsInUse() : *known);
  versions->insert_or_assign(std::string(command), newest);
  applied_.versions = std::move(versions);
  versions_changed_ = true;
  record(EffectOp::Kind::version, command_label(command, newest.version));
}

/// The result of an earlier call of the same request; nullopt if there was none. Requires: the request is remembered.
Result<std::optional<Result<Bytes>>> Batch::first_result(const raft::Entry& entry, const EntryRules& rules) {
  const CommandPayload& call = parts_.command;
  return call.request.in_session() != nullptr ? clients_.find(call, time_of(entry), rules)
                                              : parts_.requests.find(rows(), call, time_of(entry), rules);
}

Result<std::optional<Ending>> Batch::ended_before(const raft::Entry& entry) {
  auto known = first_result(entry, rules_);
  if (!known) return fail(known.error());
  if (!*known) return std::optional<Ending>();
  Ending ending{std::move(**known)};
  if (ending.result && !parts_.sessions.fits(parts_.command.call.session, ending.result->size())) {
    ending.result = fail(Error(Errc::session_full));
  }
  return std::optional(std::move(ending));
}

/// Runs the command. Returns an error only for a local fault, which is never the command's result.
Result<Ending> Batch::call(const CommandFn& command, const raft::Entry& entry) {
  const CommandPayload& payload = parts_.command;
  has_called_ = true;
  state_.begin_command(entry.term, entry.index, time_of(entry), rules_);
  state_.set_digest_before(applied_.digest);
  if (payload.request.is_timer()) state_.findings().timer = payload.request.id;
  const VoterSignatures& signatures = parts_.voter_shapes.signatures();
  if (payload.request.is_timer() && rules_.pads_timers) own_arguments_ = signatures.padded(command, payload.args);
  std::vector<std::string_view> converted;
  if (own_arguments_) {
    converted.assign(own_arguments_->values.begin(), own_arguments_->values.end());
    state_.findings().unknown_fields = own_arguments_->unknown;
  }
  if (rules_.limits_reads && !is_library_command(payload.name))
    state_.reads() = ReadCount(parts_.commands.read_budget_of(payload.name));
  auto reads = parts_.monitor.record_reads(payload, state_);
  parts_.running.command.store(&command, std::memory_order_relaxed);
  parts_.running.crc.store(entry.crc, std::memory_order_relaxed);
  parts_.running.index.store(entry.index.value, std::memory_order_release);
  CommandTrace* const trace = parts_.safeguards.trace.get();
  if (trace != nullptr) trace->begin(entry, payload.name);
  const auto assertions = assertion_failures();
  const auto thrown = [&](std::string_view what) {
    constexpr auto cause = detail::Cause::quotes_data;
    if (!state_.rules().classifies_errors)
      return fail(Errc::command_failed, std::string(what.substr(0, error_text_bytes_max)), cause);
    // The text of an exception may say little. For example, that of std::stol is "stol".
    std::string text = fmt::format("the command {} threw an exception: {}", payload.name, what);
    return fail(Errc::command_failed, text.substr(0, error_text_bytes_max), cause);
  };
  Ending ending;
  std::optional<std::string> cannot_run;
  try {
    static WriteTxn txn;  // static, because a command may keep a reference to it
    const Result<void> allowed =
        payload.caller.name.empty() ? Result<void>() : state_.act_for(payload.caller, payload.name);
    ending.result = allowed ? command(txn, Args(own_arguments_ ? converted : payload.args)) : fail(allowed.error());
    if (ending.result && state_.deferred_check()) state_.deferred_check()->check(txn);
    if (!ending.result) ending.result = fail(normalised(ending.result.error(), state_.rules()));
  } catch (const std::bad_alloc& exception) {
    ending = {thrown(exception.what()), false, true};
  } catch (const model::Rejected& rejected) {
    ending.result = fail(normalised(rejected.error()));
  } catch (const StopMember& exception) {
    cannot_run = exception.what();
  } catch (const std::exception& exception) {
    ending = {thrown(exception.what()), false, false};
  } catch (...) {
    ending = {thrown("something that is not a std::exception"), false, false};
  }
  ending.copied_bytes = state_.copied_bytes();
  parts_.monitor.keep_reads(payload, std::move(reads));
  state_.end_command();
  if (trace != nullptr) trace->end();
  parts_.running.index.store(0, std::memory_order_release);
  // A failed assertion of the library throws an exception, which the command may have caught.
  if (assertion_failures() != assertions) {
    return fail(Errc::stopped,
                fmt::format("an invariant broke in command {} of entry {}", payload.name, entry.index.value));
  }
  if (state_.fault()) return fail(*state_.fault());
  if (const std::string& why = state_.findings().refusal; !why.empty())
    return fail(Errc::unknown_command, fmt::format("entry {} of the log {}", entry.index.value, why));
  if (cannot_run.has_value()) {
    return fail(Errc::stopped, fmt::format("this process cannot run the command {} of entry {}: {}. Nothing is lost. "
                                           "Correct that, and start the member again",
                                           payload.name, entry.index.value, *cannot_run));
  }
  if (state_.reads().is_over()) return Ending{fail(over_budget(payload.name, state_.reads().budget()))};
  // This error counts, because what the command returned or threw may only be a consequence of it.
  if (const auto& misuse = state_.misuse(); misuse && rules_.is_strict && detail::parts_of_error(*misuse)) {
    ending = {fail(*misuse)};  // a typed error must begin with its name
  } else if (misuse && (ending.result || state_.rules().classifies_errors)) {
    ending = {fail(Error(misuse->code(), fmt::format("command {}: {}", payload.name, misuse->message()),
                         detail::CauseSet(*misuse) | detail::Cause::quotes_data))};
  }
  if (!ending.replicated_text && !payload.request.is_timer()) {
    log_line(parts_.log_sink, LogLevel::info, "entry {}: {}", entry.index.value, ending.result.error().message());
  }
  ending.is_early = !ending.result && rules_.is_strict && state_.findings().is_early;
  if (!ending.result) return ending;
  if (auto written = state_.write_runs(); !written) return fail(written.error());
  if (auto retired = state_.retire_indexes(); !retired) return fail(retired.error());
  ending.is_kept_whole = !state_.rules().limits_kept_results;
  if (auto stored = payload.call.session == 0 ? std::nullopt : signatures.stored_result(command, *ending.result))
    ending.own_result = std::exchange(*ending.result, std::move(*stored));
  if (auto checked = check_result(*ending.result); !checked) ending.result = fail(checked.error());
  return ending;
}

/// Checks the result of a command that succeeded. An error replaces that result.
Result<void> Batch::check_result(const Bytes& result) const {
  if (result.size() > Sessions::result_bytes_max) {
    return fail(Errc::command_failed, fmt::format("the result has {} bytes, over the limit of {}", result.size(),
                                                  Sessions::result_bytes_max));
  }
  if (!parts_.sessions.fits(parts_.command.call.session, result.size(), !state_.rules().limits_kept_results))
    return fail(Error(Errc::session_full));
  return {};
}

/// Whether the command, which has just thrown std::bad_alloc, would do so on every member. If not, it must run again.
/// Returns disk_full if this member lacks memory. The member then waits, as it does for a full disk. If it failed the
/// command instead, it would differ from the other members.
Result<bool> Batch::asks_too_much(const raft::Entry& entry, std::size_t copied_bytes) const {
  // The copies are free again, but the command had to do without their memory, which is reserved in growing steps.
  if (!has_plenty_of_memory(2 * copied_bytes)) {
    return fail(
        Errc::disk_full,
        fmt::format("this member has too little memory for the command {} of entry {}. It waits and tries again; "
                    "free some memory",
                    parts_.command.name, entry.index.value),
        detail::Cause::low_memory);
  }
  if (++parts_.earlier_runs.out_of_memory[entry.index.value] == out_of_memory_max) return true;
  std::this_thread::sleep_for(out_of_memory_pause);
  return false;
}

/// Records in the reserved table which entries the database now includes.
Result<void> Batch::write_rows() {
  FLOTILLA_ASSERT(applied_.index > before_);
  const Rows rows = this->rows();
  int code = parts_.sessions.write(rows);
  if (code == 0) code = clients_.write();
  if (code == 0) code = state_.write_checksums();
  if (code == 0) {
    const std::size_t count =
        (applied_.index - before_) * Requests::removed_per_entry + sweeps_ * Requests::removed_per_sweep;
    code = parts_.requests.end_batch(rows, applied_.time, count);
  }
  if (code == 0) {
    code = rows.put(applied_key, encode(AppliedRow{applied_.index, applied_.term, applied_.time,
                                                   applied_.configuration_index, applied_.digest}));
  }
  if (code == 0 && (timer_ended_ || state_.timers_changed())) code = first_due(rows, applied_.next_timer);
  if (code == 0) code = state_.failed_timer_changes().apply_to(rows, applied_.failed_timers);
  if (code == 0 && configuration_changed_) {
    code = rows.put(configuration_key, raft::encode(applied_.configuration));
  }
  if (code == 0 && versions_changed_) code = rows.put(versions_key, encode(*applied_.versions));
  if (code == 0 && decided_changed_) code = rows.put(decided_key, encode(*applied_.decided));
  if (code != 0) return fail(lmdb::error_of(code, "record what was applied"));
  return {};
}

/// Without its record, neither a restart nor another member could repeat what the batch did.
Result<void> Batch::write_records() {
  // A later digest may still show that a replayed command has changed, and its record must not outlast that refusal.
  if (parts_.redo_log == nullptr || !parts_.replay_check.confirms(applied_.index)) return {};
  const auto effects = parts_.effects->records();
  if (effects) return parts_.redo_log->append(before_.next(), applied_.index, *effects, parts_.call_records);
  return fail(Errc::disk_full,
              fmt::format("this member has too little memory to record what entry {} has written. It waits and tries "
                          "again; free some memory",
                          applied_.index.value),
              detail::Cause::low_memory);
}

Result<BatchStep> Batch::commit() {
  if (auto written = write_rows(); !written) return fail(written.error());
  if (state_.failed_step()) parts_.deferred_work.failed_step = state_.failed_step().value;  // before readers see it
  if (auto written = write_records(); !written) return fail(written.error());
  const bool is_announced = state_.readers_need_catalog();
  if (parts_.pending != nullptr) {
    if (is_announced || !parts_.database.hold(*parts_.pending)) return BatchStep::tried;
    state_.checksums().committed();
    return BatchStep::done;
  }
  if (is_announced) {
    MDB_txn* txn = nullptr;
    if (const int code = txn_->in_lmdb(txn); code != 0) return fail(lmdb::error_of(code, "store the schema"));
    parts_.database.announce(mdb_txn_id(txn));
  }
  unsigned& refusals = parts_.earlier_runs.refused_commits;
  const auto committed = txn_->commit(refusals);
  if (!committed || !*committed) {
    if (is_announced) parts_.database.withdraw();
    if (!committed) return fail(committed.error());
    ++refusals;
    return BatchStep::again;
  }
  refusals = 0;
  state_.checksums().committed();
  if (state_.changed_catalog()) parts_.database.publish(state_.staged_catalog());
  return BatchStep::done;
}

Result<void> Batch::abort() {
  parts_.requests.aborted();
  int code = txn_->restart();
  if (code != 0) return fail(lmdb::error_of(code, "begin a write transaction"));
  const bool whole = parts_.sessions.roll_back(rows(), code);
  if (!whole) return fail(Errc::damaged, "a session row is malformed");
  if (code != 0) return fail(lmdb::error_of(code, "read the sessions"));
  return {};
}

}  // namespace flotilla::state
