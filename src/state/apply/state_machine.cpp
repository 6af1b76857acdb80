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
#include "flotilla/detail/cause.hpp"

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
    : commands_(commands), log_sink_(log_sink), feed_(feed), voter_shapes_(commands, std::move(notes), log_sink) {}

void StateMachine::use(Applied applied, Sessions sessions) {
  FLOTILLA_ASSERT(applied.index >= published_.index);
  FLOTILLA_ASSERT(!fault_);
  {
    const std::lock_guard lock(pending_mutex_);
    pending_.clear();  // their writes stay behind in the previous database
  }
  published_ = ran_ = std::move(applied);
  catalog_ = nullptr;
  tried_through_ = {};
  read_records_ = {};
  sessions_ = std::move(sessions);
  requests_ = {};
  deferred_work_.early_timers.clear();
  publish_applied(make_nodes(), 0);
}

void StateMachine::adopt(StateMachine& other) {
  if (fault_ && *fault_ == Errc::diverged) fault_.reset();  // only the previous database had this fault
  replay_check_ = {};
  FLOTILLA_ASSERT(!other.fault_);
  FLOTILLA_ASSERT(!other.has_pending());
  use(std::move(other.published_), std::move(other.sessions_));
}

void StateMachine::close() {
  sessions_ = {};
  earlier_runs_ = {};
  command_ = {};
  safeguards_ = {};
  pending_.clear();
  spare_.clear();
  catalog_ = nullptr;
  read_records_ = {};
}

Result<std::vector<Outcome>> StateMachine::apply(Database& database, std::span<const raft::Entry> entries,
                                                 Manner manner) {
  if (database.environment().forked()) return fail(Error(Errc::forked));
  if (fault_) return fail(*fault_);
  FLOTILLA_ASSERT(manner.is_ahead ? !has_trial() : !has_pending());
  while (!entries.empty() && entries.front().index <= ran_.index) entries = entries.subspan(1);
  std::vector<Outcome> outcomes;
  votes_.clear();
  votes_base_ = {ran_.index, ran_.digest};
  if (entries.empty()) return outcomes;
  FLOTILLA_ASSERT(entries.front().index == ran_.index.next());
  FLOTILLA_ASSERT(entries.back().index - entries.front().index == entries.size() - 1);
  outcomes.reserve(entries.size());
  FLOTILLA_ASSERT(manner.records.empty() || manner.records.size() == entries.size());
  records_ = manner.records.empty() ? records_of(entries) : manner.records;
  if (records_.empty()) read_records_ = {};
  if (!records_.empty()) entries = entries.first(records_.size());
  is_ahead_ = manner.is_ahead;
  must_end_ = false;
  running_.must_yield.store(false, std::memory_order_relaxed);
  earlier_runs_ = {};
  committed_bytes_ = 0;
  // If an exception leaves this function, this fault stays, because the sessions in memory may then differ from their
  // rows.
  fault_.emplace(Errc::stopped, "applying was interrupted");
  const bool runs_commands = !redoes_ && records_.empty();
  if (runs_commands) hints_.before_batch(database, entries);
  const auto done = apply_without_exceptions(database, entries, outcomes);
  if (runs_commands) hints_.after_batch();
  if (!done && !can_run_again(done.error())) {
    // The records were made from other data than this member has, so only a snapshot can help.
    const bool has_other_data = !runs_commands && manner.records.empty() && !redoes_ && done.error() == Errc::damaged;
    // The same holds if a pair is damaged. The batch has left no vote and no result.
    const bool met_damage = detail::cause_of(done.error()).has(detail::Cause::wrong_checksum);
    if (met_damage) database.environment().record_damage(done.error());
    fault_ = has_other_data || met_damage ? Error(Errc::diverged, done.error().message(), done.error()) : done.error();
    return fail(*fault_);
  }
  fault_.reset();
  FLOTILLA_ASSERT(!done || must_end_ || ran_.index >= entries.front().index);
  if (!done && ran_.index < entries.front().index) return fail(done.error());
  return outcomes;
}

Result<void> StateMachine::apply_without_exceptions(Database& database, std::span<const raft::Entry> entries,
                                                    std::vector<Outcome>& outcomes) {
  try {
    while (!entries.empty() && committed_bytes_ < committed_bytes_max && !must_end_) {
      if (auto applied = apply_range(database, entries, outcomes); !applied) return applied;
      entries = entries.last(entries.back().index - ran_.index);
      if (running_.must_yield.load(std::memory_order_relaxed) && !earlier_runs_.knows_commands()) break;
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
  RedoLog* const redo_log = appends_ && records_.empty() ? redo_log_.get() : nullptr;
  std::unique_ptr<PendingBatch> ended = spare_batch();
  const auto catalog = is_ahead_ && catalog_ != nullptr ? catalog_ : database.catalog();
  ended->schema_before = sink_ != nullptr ? catalog->schema : nullptr;
  ended->has_changes = feed_.recording();
  auto progress = BatchStep::again;
  for (int runs = 0; progress == BatchStep::again && runs < runs_max; ++runs) {
    auto txn = database.begin_batch(std::max(ran_.time, entries.front().time), is_ahead_);
    if (!txn) return fail(txn.error());
    must_end_ = *txn == nullptr;
    if (must_end_) return {};
    Batch batch(std::move(*txn),
                {database,
                 commands_,
                 log_sink_,
                 sessions_,
                 voter_shapes_,
                 requests_,
                 replay_check_,
                 earlier_runs_,
                 command_,
                 running_,
                 safeguards_,
                 deferred_work_,
                 *monitor_,
                 catalog,
                 ended->has_changes ? &ended->changes : nullptr,
                 sink_ != nullptr || redo_log != nullptr ? &effects_ : nullptr,
                 redo_log,
                 call_records_,
                 batch_votes_,
                 is_ahead_ ? &ended->writes : nullptr,
                 redoes_,
                 records_},
                ran_);
    const auto ran = batch.run_and_commit(entries);
    const bool has_votes = ran && (*ran == BatchStep::done || *ran == BatchStep::tried);
    if (!has_votes && redo_log != nullptr && redo_log->last() > ran_.index) redo_log->remove_after(ran_.index);
    if (!ran && !can_run_again(ran.error())) return fail(ran.error());
    if (has_votes) {
      for (Outcome& outcome : batch.outcomes()) outcomes.push_back(std::move(outcome));
      votes_.insert(votes_.end(), batch_votes_.begin(), batch_votes_.end());
      if (records_.empty()) monitor_->committed();
    }
    if (ran && *ran == BatchStep::done) {
      if (!records_.empty()) records_ = records_.subspan(batch.applied().index - ran_.index);
      committed(database.environment(), batch, std::move(ended));
      return {};
    }
    if (has_votes) tried_through_ = batch.applied().index;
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
  must_end_ = progress == BatchStep::wait || progress == BatchStep::tried;
  if (must_end_) return {};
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
  if (ran_.index < entries[half - 1].index) return {};  // that batch has ended early
  if (progress == BatchStep::again && committed_bytes_ >= committed_bytes_max) return {};
  return apply_range(database, entries.subspan(half), outcomes);
}

void StateMachine::committed(Environment& env, Batch& batch, std::unique_ptr<PendingBatch> ended) {
  if (++commits_ % commits_per_sweep == 0) env.sweep_readers();
  committed_bytes_ += bytes_per_commit + sessions_.changed_bytes() + batch.large_value_bytes();
  // The next batch is probably like this one. Zeros under large values would only write their pages twice.
  constexpr std::uint64_t mostly_large_bytes = 128u << 10;
  // While batches are buffered, a flush may be extending the file.
  if (!batch.is_buffered() && batch.large_value_bytes() < mostly_large_bytes) env.extend();
  const bool nodes_changed = sessions_.nodes_changed() || batch.applied().versions != ran_.versions;
  const bool has_decided = batch.applied().decided != ran_.decided;
  const bool has_other_members = batch.applied().configuration_index != ran_.configuration_index;
  sessions_.committed();
  requests_.committed(batch.applied().time);
  constexpr std::uint64_t minute = 60'000'000;
  if (nodes_changed || batch.changed_tables() || batch.applied().time / minute != ran_.time / minute)
    deferred_work_.early_timers.clear();
  FLOTILLA_ASSERT(batch.applied().index > ran_.index);
  ended->applied = ran_ = std::move(batch.applied());
  if (nodes_changed || has_decided || has_other_members) ended->nodes = make_nodes();
  ended->next_expiry = requests_.next_expiry();
  ended->digests.clear();
  if (ended->has_changes) {
    for (const agreement::Vote& vote : batch_votes_) ended->digests.push_back(vote.digest);
  }
  const auto effects = sink_ != nullptr ? effects_.records() : std::nullopt;
  if (is_ahead_) {
    ended->effects = effects;
    ended->catalog = batch.new_catalog();
    if (ended->catalog) catalog_ = ended->catalog;
  } else {
    catalog_ = nullptr;
    show(*ended, effects);
  }
  const std::lock_guard lock(pending_mutex_);
  is_ahead_ ? pending_.push_back(std::move(ended)) : spare_.push_back(std::move(ended));
}

std::optional<std::vector<Outcome>> StateMachine::remembered(std::uint64_t session) const {
  const Session* const open = sessions_.find(session);
  if (open == nullptr) return std::nullopt;
  std::vector<Outcome> outcomes;
  outcomes.reserve(open->results.size());
  for (const StoredResult& stored : open->results) {
    outcomes.push_back({{session, stored.sequence}, published_.index, published_.term, stored.result()});
    voter_shapes_.signatures().restore({}, outcomes.back().result, sessions_.signatures());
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

void StateMachine::publish_applied(std::shared_ptr<const Nodes> nodes, std::uint64_t next_expiry) {
  if (nodes != nullptr || failed_timers_ != published_.failed_timers) {  // only the thread that publishes writes it
    const std::lock_guard lock(nodes_mutex_);
    failed_timers_ = published_.failed_timers;
    if (nodes != nullptr) nodes_.swap(nodes);
  }
  if (!is_admitted() && published_.configuration.contains(self_)) is_admitted_ = true;
  next_timer_.store(published_.next_timer, std::memory_order_relaxed);
  // After a compaction, the expiry is unknown until the next entry. The requests are the same, so keep the old value.
  if (next_expiry != 0) next_expiry_.store(next_expiry, std::memory_order_relaxed);
  applied_time_.store(published_.time, std::memory_order_relaxed);
  applied_index_.store(published_.index.value, std::memory_order_release);
}

std::shared_ptr<const Nodes> StateMachine::make_nodes() const {
  auto nodes = std::make_shared<Nodes>(sessions_.nodes());
  nodes->versions = ran_.versions;
  nodes->decided = ran_.decided;
  return nodes;
}

}  // namespace flotilla::state
