#include "state/apply/state_machine.hpp"

#include <algorithm>
#include <new>
#include <utility>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/assert.hpp"
#include "commands/command_label.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/space.hpp"

namespace flotilla::state {
namespace {

/// After this many runs of one batch, it is run in two halves.
constexpr int runs_max = 8;
/// Commits between two sweeps of the reader table. If another process died while it read, its slot keeps LMDB from
/// reusing pages.
constexpr std::uint64_t commits_per_sweep = 1024;
/// Roughly what even a small commit writes.
constexpr std::uint64_t bytes_per_commit = 32u << 10;
/// A batch that needs several commits returns after this much, so that a checkpoint can free their pages.
constexpr std::uint64_t committed_bytes_max = 16u << 20;

/// After these errors, nothing of the batch took effect, and it can be applied again.
bool can_run_again(const Error& error) {
  return lacks_space(error) || error == Errc::unknown_command;
}

}  // namespace

StateMachine::StateMachine(const Commands& commands, std::shared_ptr<const ProgramNotes> notes, const LogSink& log_sink,
                           Feed& feed)
    : commands_(commands), log_sink_(log_sink), feed_(feed), voter_shapes_(std::move(notes), log_sink) {
  feed_.follow(votes_);
}

void StateMachine::use(Applied applied, Sessions sessions) {
  FLOTILLA_ASSERT(applied.index >= applied_.index);
  FLOTILLA_ASSERT(!fault_);
  applied_ = std::move(applied);
  sessions_ = std::move(sessions);
  requests_ = {};
  deferred_work_.early_timers.clear();
  publish_nodes();
  votes_.use({applied_.index, applied_.digest}, voting_);
  votes_.add_configuration(applied_.configuration_index, applied_.configuration);
  publish_applied();
}

void StateMachine::vote_as(NodeId self) {
  self_ = self;
  publish_nodes();
  votes_.use({applied_.index, applied_.digest}, voting_);
}

void StateMachine::adopt(StateMachine& other) {
  if (fault_ && *fault_ == Errc::diverged) fault_.reset();  // only the previous database had this fault
  replay_check_ = {};
  FLOTILLA_ASSERT(!other.fault_);
  FLOTILLA_ASSERT(other.applied_.index >= applied_.index);
  use(std::move(other.applied_), std::move(other.sessions_));
}

void StateMachine::close() {
  sessions_ = {};
  earlier_runs_ = {};
  command_ = {};
  safeguards_ = {};
}

Result<std::vector<Outcome>> StateMachine::apply(Database& database, std::span<const raft::Entry> entries,
                                                 std::span<const RedoRecord> records) {
  if (database.environment().forked()) return fail(Error(Errc::forked));
  if (fault_) return fail(*fault_);
  while (!entries.empty() && entries.front().index <= applied_.index) entries = entries.subspan(1);
  std::vector<Outcome> outcomes;
  if (entries.empty()) return outcomes;
  FLOTILLA_ASSERT(entries.front().index == applied_.index.next());
  FLOTILLA_ASSERT(entries.back().index - entries.front().index == entries.size() - 1);
  outcomes.reserve(entries.size());
  FLOTILLA_ASSERT(records.empty() || records.size() == entries.size());
  records_ = records;
  earlier_runs_ = {};
  committed_bytes_ = 0;
  // If an exception leaves this function, this fault stays, because the sessions in memory may then differ from their
  // rows.
  fault_.emplace(Errc::stopped, "applying was interrupted");
  const bool runs_commands = !redoes_ && records.empty();
  if (runs_commands) hints_.before_batch(database, entries);
  const auto done = apply_without_exceptions(database, entries, outcomes);
  if (runs_commands) hints_.after_batch();
  if (!done && !can_run_again(done.error())) {
    fault_ = done.error();
    return fail(*fault_);
  }
  fault_.reset();
  FLOTILLA_ASSERT(!done || applied_.index >= entries.front().index);
  if (!done && applied_.index < entries.front().index) return fail(done.error());
  return outcomes;
}

Result<void> StateMachine::apply_without_exceptions(Database& database, std::span<const raft::Entry> entries,
                                                    std::vector<Outcome>& outcomes) {
  try {
    while (!entries.empty() && committed_bytes_ < committed_bytes_max) {
      if (auto applied = apply_range(database, entries, outcomes); !applied) return applied;
      entries = entries.last(entries.back().index - applied_.index);
    }
    return {};
  } catch (const std::bad_alloc&) {
    return fail(Errc::stopped, "out of memory while applying");
  }
}

Result<void> StateMachine::apply_range(Database& database, std::span<const raft::Entry> entries,
                                       std::vector<Outcome>& outcomes) {
  FLOTILLA_ASSERT(!entries.empty());
  database.release_idle_readers();
  const auto schema = sink_ != nullptr ? database.catalog()->schema : nullptr;
  const bool appends = redo_log_ != nullptr && records_.empty();
  effects_.limit(sink_ != nullptr ? SIZE_MAX : RedoLog::batch_bytes_max);
  auto progress = BatchStep::again;
  for (int runs = 0; progress == BatchStep::again && runs < runs_max; ++runs) {
    auto txn = database.begin_batch(std::max(applied_.time, entries.front().time));
    if (!txn) return fail(txn.error());
    Batch batch(std::move(*txn),
                {database, commands_, log_sink_, sessions_, voter_shapes_, requests_, replay_check_, earlier_runs_,
                 command_, running_, safeguards_, deferred_work_, *monitor_, feed_.recording() ? &changes_ : nullptr,
                 sink_ != nullptr || appends ? &effects_ : nullptr, appends ? &call_results_ : nullptr, batch_votes_,
                 redoes_, records_},
                applied_);
    const auto ran = batch.run_and_commit(entries);
    if (!ran && !can_run_again(ran.error())) return fail(ran.error());
    if (ran && *ran == BatchStep::done) {
      for (Outcome& outcome : batch.outcomes()) outcomes.push_back(std::move(outcome));
      // A later digest may still show that a replayed command has changed, and its record must not outlast that refusal.
      if (appends && replay_check_.confirms(batch.applied().index))
        redo_log_->append(entries.front().index, batch.applied().index, effects_.records(), call_results_);
      if (!records_.empty()) records_ = records_.subspan(batch.applied().index - applied_.index);
      if (const Applied& last = batch.applied(); sink_ != nullptr)
        sink_->committed(
            {{applied_.index, applied_.digest}, {last.index, last.digest}, last.time, schema, effects_.records()});
      for (const raft::Entry& entry : entries) {
        if (entry.index > batch.applied().configuration_index) break;
        if (entry.type != raft::EntryType::configuration) continue;
        if (const auto members = raft::decode_configuration(entry.payload.view()))
          votes_.add_configuration(entry.index, *members);
      }
      committed(database.environment(), batch);
      return {};
    }
    if (auto aborted = batch.abort(); !aborted) {
      if (ran) return aborted;
      // The code of `ran` would say that the batch can be tried again, which is no longer true.
      return fail(disk_fault(aborted.error().code(),
                             fmt::format("{}; {}", ran.error().message(), aborted.error().message()), durability_,
                             aborted.error(), "cause"));
    }
    if (!ran) return fail(ran.error());
    progress = *ran;
  }
  if (entries.size() == 1) {
    return fail(
        Errc::io_error,
        fmt::format(
            "LMDB has refused the transaction of entry {} {} times; it was not applied. If no member has "
            "applied it, make it fail on all members with `flotilla skip {} DIR`. Otherwise, replace this member",
            entries.front().index.value, runs_max, to_text(id_of(entries.front()))));
  }
  const std::size_t half = entries.size() / 2;
  if (auto first = apply_range(database, entries.first(half), outcomes); !first) return first;
  if (applied_.index < entries[half - 1].index) return {};  // that batch has ended early
  if (progress == BatchStep::again && committed_bytes_ >= committed_bytes_max) return {};
  return apply_range(database, entries.subspan(half), outcomes);
}

void StateMachine::committed(Environment& env, Batch& batch) {
  if (++commits_ % commits_per_sweep == 0) env.sweep_readers();
  committed_bytes_ += bytes_per_commit + sessions_.changed_bytes() + batch.large_value_bytes();
  // The next batch is probably like this one. Zeros under large values would only write their pages twice.
  constexpr std::uint64_t mostly_large_bytes = 128u << 10;
  // While batches are buffered, a flush may be extending the file.
  if (!batch.is_buffered() && batch.large_value_bytes() < mostly_large_bytes) env.extend();
  const bool nodes_changed = sessions_.nodes_changed() || batch.applied().versions != applied_.versions;
  const bool voting_changed = batch.applied().decided != applied_.decided ||
                              batch.applied().configuration_index != applied_.configuration_index;
  sessions_.committed();
  requests_.committed(batch.applied().time);
  monitor_->committed();
  constexpr std::uint64_t minute = 60'000'000;
  if (nodes_changed || batch.changed_tables() || batch.applied().time / minute != applied_.time / minute)
    deferred_work_.early_timers.clear();
  FLOTILLA_ASSERT(batch.applied().index > applied_.index);
  applied_ = std::move(batch.applied());
  if (nodes_changed || voting_changed) publish_nodes();
  votes_.add(batch_votes_, voting_);
  publish_applied();
  feed_.committed(changes_, applied_.index, batch.digests());
}

std::optional<std::vector<Outcome>> StateMachine::remembered(std::uint64_t session) const {
  const Session* const open = sessions_.find(session);
  if (open == nullptr) return std::nullopt;
  std::vector<Outcome> outcomes;
  outcomes.reserve(open->results.size());
  for (const StoredResult& stored : open->results) {
    outcomes.push_back({{session, stored.sequence}, applied_.index, applied_.term, stored.result()});
  }
  return outcomes;
}

std::optional<RunningCommandName> StateMachine::running() const {
  const Index index{running_.index.load(std::memory_order_acquire)};
  if (!index) return std::nullopt;
  const CommandFn* const command = running_.command.load(std::memory_order_relaxed);
  const std::uint32_t crc = running_.crc.load(std::memory_order_relaxed);
  for (const auto& [name, versions] : commands_.all()) {
    for (const auto& [version, function] : versions) {
      if (&function.run == command) return RunningCommandName{index, command_label(name, version), crc};
    }
  }
  return std::nullopt;
}

std::shared_ptr<const Nodes> StateMachine::nodes() const {
  const std::lock_guard lock(nodes_mutex_);
  return nodes_;
}

std::shared_ptr<const FailedTimerCounts> StateMachine::failed_timers() const {
  const std::lock_guard lock(nodes_mutex_);
  return failed_timers_;
}

void StateMachine::publish_applied() {
  if (failed_timers_ != applied_.failed_timers) {  // only this thread writes it
    const std::lock_guard lock(nodes_mutex_);
    failed_timers_ = applied_.failed_timers;
  }
  next_timer_.store(applied_.next_timer, std::memory_order_relaxed);
  // After a compaction, the expiry is unknown until the next entry. The requests are the same, so keep the old value.
  if (requests_.next_expiry() != 0) next_expiry_.store(requests_.next_expiry(), std::memory_order_relaxed);
  applied_time_.store(applied_.time, std::memory_order_relaxed);
  applied_index_.store(applied_.index.value, std::memory_order_release);
}

void StateMachine::publish_nodes() {
  auto nodes = std::make_shared<Nodes>(sessions_.nodes());
  nodes->versions = applied_.versions;
  nodes->decided = applied_.decided;
  voting_ = Voting::of(applied_.configuration, *nodes, self_);
  const std::lock_guard lock(nodes_mutex_);
  nodes_ = std::move(nodes);
}

}  // namespace flotilla::state
