#include <stdlib.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "db/threads/replay_thread.hpp"
#include "files/scratch_directory.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/replay.hpp"
#include "repair/history.hpp"
#include "state/apply/observed_commands.hpp"
#include "state/apply/timer_admin.hpp"
#include "state/values/payload.hpp"

namespace flotilla {
namespace {

/// Finds out why a command did not run. `before` is what its session remembered.
CommandEffect::Run why_not(const state::CommandPayload& payload, std::uint64_t time,
                           const std::optional<std::vector<state::Outcome>>& before, const Result<Bytes>& result) {
  const auto is_call = [&](const state::Outcome& outcome) { return outcome.call == payload.call; };
  const bool dropped = !result && result.error() == Errc::proposal_dropped;
  // An open session drops a call only if the member has already received the result.
  if (before && (dropped || std::any_of(before->begin(), before->end(), is_call)))
    return CommandEffect::Run::repeated_call;
  const bool is_late = !result && result.error() == Errc::timeout && payload.request.is_late_at(time);
  const auto has_cause = [&](detail::Cause cause) { return !result && detail::cause_of(result.error()).has(cause); };
  const bool is_skipped = has_cause(detail::Cause::skipped_entry) || has_cause(detail::Cause::dispute);
  const bool is_held_back = !result && payload.request.turn &&
                            (state::is_out_of_turn(result.error()) || result.error() == Errc::timeout ||
                             state::expiry_after_session_ended(result.error()));
  const bool refused =
      dropped || is_late || is_held_back || is_skipped || (!result && result.error() == Errc::session_full);
  return refused || (payload.request.id.empty() && !payload.request.is_remembered())
             ? CommandEffect::Run::refused
             : CommandEffect::Run::repeated_request;
}

/// Runs the command of `entry` on the database as it was before.
Result<CommandEffect> effect_of(repair::History& history, const raft::Entry& entry,
                                const state::CommandPayload& payload, const Commands& commands) {
  const auto scratch = files::ScratchDirectory::make();
  if (!scratch) return fail(scratch.error());
  bool ran = false;
  std::vector<Write> writes;
  const auto observe = [&](state::CommandRun run) {
    if (run.index != entry.index) return;
    ran = true;
    writes = std::move(run.writes);
  };
  const auto store =
      history.replay(scratch->path() / "state", state::observed(state::with_timer_commands(commands), observe), false);
  if (!store) return fail(store.error());
  if (entry.index > history.committed()) {
    return fail(Errc::invalid_argument,
                "this entry is not known to be committed, so it may never have taken effect. Look for it in the log of "
                "another member");
  }
  const auto remembered = (*store)->machine().remembered(payload.call.session);
  auto outcomes = (*store)->apply({&entry, 1});
  if (!outcomes) return fail(repair::with_command_advice(outcomes.error()));
  CommandEffect effect{.result = std::move(outcomes->front().result), .writes = std::move(writes)};
  if (!ran) effect.run = why_not(payload, entry.time, remembered, effect.result);
  if (auto confirmed = history.confirm(**store); !confirmed) return fail(confirmed.error());
  return effect;
}

Result<void> explain_command(repair::History& history, const raft::Entry& entry, const Commands& commands,
                             Explanation& explained) {
  const auto payload = state::decode_command(entry.payload.view());
  if (!payload) return fail(Errc::damaged, fmt::format("command entry {} is malformed", entry.index.value));
  explained.command = command_label(payload->name, entry.version());
  explained.args.assign(payload->args.begin(), payload->args.end());
  explained.request_id = payload->request.id;
  explained.timer = payload->request.is_timer();
  explained.effect = effect_of(history, entry, *payload, commands);
  return {};
}

Result<Explanation> explain_here(const ReplayOptions& options, Index index, const Commands& commands) {
  if (auto valid = commands.check(); !valid) return fail(valid.error());
  if (!index) return fail(Errc::invalid_argument, "the first entry has index 1");
  ReplayOptions before = options;
  before.last_index = index.previous();
  before.last_time.reset();
  auto history = repair::History::open(before);
  if (!history) return fail(history.error());
  const auto entry = (*history)->entry(index);
  if (!entry) return fail(entry.error());
  Explanation explained;
  explained.index = entry->index;
  explained.term = entry->term;
  explained.time = LogTime(std::chrono::microseconds(entry->time));
  switch (entry->type) {
    case raft::EntryType::noop: explained.kind = Explanation::Kind::empty; return explained;
    case raft::EntryType::configuration:
      explained.kind = Explanation::Kind::configuration;
      if (auto decoded = raft::decode_configuration(entry->payload.view())) {
        explained.members = std::move(decoded->members);
      }
      return explained;
    case raft::EntryType::session:
      explained.kind = Explanation::Kind::session;
      if (const auto decoded = state::decode_session(entry->payload.view())) explained.member = decoded->node_id;
      return explained;
    case raft::EntryType::command: break;
  }
  if (auto done = explain_command(**history, *entry, commands, explained); !done) return fail(done.error());
  return explained;
}

}  // namespace

Result<Explanation> explain(const ReplayOptions& options, Index index, const Commands& commands) {
  return db::on_replay_thread([&] { return explain_here(options, index, commands); });
}

}  // namespace flotilla
