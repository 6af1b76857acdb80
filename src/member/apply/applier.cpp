#include "member/apply/applier.hpp"

#include <algorithm>
#include <exception>
#include <iterator>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/assert.hpp"
#include "state/apply/own_votes.hpp"

namespace flotilla::member {
namespace {

/// Largest number of calls that are completed before the loop is woken for the next calls of their callers.
constexpr std::size_t told_together = 32;
constexpr std::size_t sights_max = 16;

Sizes sizes_of(const Distribution& numbers) {
  const auto number = [](Duration value) { return static_cast<std::uint64_t>(value.count()); };
  return {.count = numbers.count,
          .sum = number(numbers.sum),
          .p50 = number(numbers.p50),
          .p99 = number(numbers.p99),
          .largest = number(numbers.longest)};
}

}  // namespace

Applier::Applier(Loop& loop, Executor& executor, state::Store& store, Calls& calls, const Options& options,
                 Events events)
    : loop_(loop),
      executor_(executor),
      store_(store),
      calls_(calls),
      options_(options),
      events_(std::move(events)),
      paused_(store.fenced().has_value()) {}

void Applier::submit(std::vector<raft::Entry> entries, unsigned batches) {
  FLOTILLA_ASSERT_ON(loop_);
  if (entries.empty()) return;
  const Duration now = loop_.now();
  bool schedule = false;
  {
    const std::lock_guard lock(mutex_);
    submitted_.push_back({entries.back().index, now, batches});
    std::move(entries.begin(), entries.end(), std::back_inserter(queued_));
    schedule = !std::exchange(scheduled_, true);
  }
  if (schedule) executor_.post([this] { drain(); });
}

void Applier::take_batch() {
  std::size_t bytes = 0;
  const std::lock_guard lock(mutex_);
  while (!queued_.empty() && batch_.size() / submitted_.front().batches < options_.batch_entries_max &&
         bytes < options_.batch_bytes_max) {
    bytes += queued_.front().payload.size();
    batch_.push_back(std::move(queued_.front()));
    queued_.pop_front();
    if (!sights_.empty() && sights_.count(batch_.back().index) > 0) break;
  }
  if (batch_.empty()) {
    scheduled_ = false;
    return;
  }
  wait_.add(loop_.now() - submitted_.front().at);
  while (!submitted_.empty() && submitted_.front().last <= batch_.back().index) submitted_.pop_front();
}

/// Applies one batch per task, so that other tasks on the executor run between two batches.
void Applier::drain() {
  FLOTILLA_ASSERT_ON(executor_);
  if (failed_ || paused_) return;
  if (batch_.empty()) take_batch();
  if (batch_.empty()) return;
  held_back_ = events_.hold_back && events_.hold_back();
  if (held_back_) return;
  const auto applied = apply();
  if (!applied && !state::lacks_space(applied.error())) return end(applied.error());
  if (!applied && std::exchange(full_, applied.error().code()) != applied.error().code()) {
    waits_for_space_ = true;
    loop_.post([this, why = applied.error()] { events_.full(why); });
  }
  if (applied && has_more()) executor_.post([this] { drain(); });
}

/// If nothing is left to apply, the next submit() schedules drain().
bool Applier::has_more() {
  const std::lock_guard lock(mutex_);
  scheduled_ = !batch_.empty() || !queued_.empty();
  return scheduled_;
}

void Applier::finish() {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this] {
    finishing_ = true;
    const Duration end = loop_.now() + std::chrono::seconds(1);
    while (!failed_ && !paused_ && !full_ && !held_back_ && has_more() && loop_.now() < end) drain();
  });
}

void Applier::retry() {
  FLOTILLA_ASSERT_ON(loop_);
  if (retrying_.exchange(true)) return;
  executor_.post([this] {
    retrying_ = false;
    if (full_ || held_back_) drain();
  });
}

void Applier::go_on() {
  FLOTILLA_ASSERT_ON(executor_);
  paused_ = false;
  executor_.post([this] { drain(); });
}

void Applier::fence(Errc why, std::uint64_t installed, bool outvoted) {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this, why, installed, outvoted] {
    if (installed_ != installed) return;
    paused_ = true;
    store_.fence(why);
    if (outvoted) store_.disk().record_divergence();
  });
}

Result<std::vector<state::Outcome>> Applier::apply_to_store() {
  try {
    auto outcomes = store_.apply(batch_);
    const state::Applied& newest = store_.applied();
    if (outcomes && events_.note) {
      if (auto noted = events_.note(newest.term, {newest.index, newest.digest}); !noted) {
        return fail(disk_fault(Errc::io_error, "the log cannot be written: " + noted.error().message(),
                               options_.durability, noted.error()));
      }
    }
    return outcomes;
  } catch (const std::exception& thrown) {  // out of memory, or a broken invariant: stop applying
    return fail(Errc::stopped, std::string("applying failed: ") + thrown.what());
  }
}

/// Applies the batch, or only its first entries. The others stay in `batch_`.
Result<void> Applier::apply() {
  const Duration begun = loop_.now();
  auto outcomes = apply_to_store();
  if (!outcomes) return fail(outcomes.error());
  if (std::exchange(full_, {})) {
    waits_for_space_ = false;
    loop_.post([this] { events_.full(std::nullopt); });
  }
  const Duration applied = loop_.now();
  apply_.add(applied - begun);
  progress_.clear();
  progress_.applied_index = store_.applied().index;
  progress_.applied_term = store_.applied().term;
  progress_.digest = store_.applied().digest;
  auto rest = batch_.begin();
  for (; rest != batch_.end() && rest->index <= progress_.applied_index; ++rest) {
    progress_.bytes += raft::record_bytes(*rest);
  }
  entries_.fetch_add(static_cast<std::uint64_t>(rest - batch_.begin()), std::memory_order_relaxed);
  batch_entries_.add(Duration(rest - batch_.begin()));
  batch_.erase(batch_.begin(), rest);
  hold(*outcomes, progress_);
  end_calls(applied, progress_, !finishing_);
  store_.feed().announce();
  tell();
  show();
  return {};
}

/// Keeps the outcomes of this process' calls until they are released. That of its session depends on no command.
void Applier::hold(std::vector<state::Outcome>& outcomes, Report& progress) {
  for (state::Outcome& outcome : outcomes) {
    if (outcome.call.session != calls_.session()) continue;
    if (outcome.call.sequence == 0) {
      progress.session_outcomes.push_back(std::move(outcome.result));
    } else {
      unreleased_.push_back(std::move(outcome));
    }
  }
  // Set before released() is read, so that either this thread sees a new value, or the loop calls for a release.
  holds_outcomes_ = !unreleased_.empty();
}

void Applier::end_calls(Duration now, Report& progress, bool continues_with_loop) {
  const auto is_released = [through = store_.machine().votes().released()](const auto& one) {
    return one.index <= through;
  };
  const auto end = std::ranges::partition_point(unreleased_, is_released);
  std::span<state::Outcome> untold(unreleased_.begin(), end);
  // Callers may issue their next call immediately. The loop is woken only after a group of them, so one turn serves many
  // of these calls.
  progress.ended.reserve(untold.size());  // no exception may leave a caller answered but asleep
  for (; untold.size() > told_together; untold = untold.subspan(told_together)) {
    const HoldWakes hold(loop_);
    for (state::Outcome& outcome : untold.first(told_together)) end_call(outcome, now, progress);
  }
  if (continues_with_loop) executor_.continue_with(loop_);  // a task may do this only once
  for (state::Outcome& outcome : untold) end_call(outcome, now, progress);
  calls_.blocked()->wake();
  unreleased_.erase(unreleased_.begin(), end);
  holds_outcomes_ = !unreleased_.empty();
  if (!progress.ended.empty()) completion_.add(loop_.now() - now);
}

void Applier::release() {
  FLOTILLA_ASSERT_ON(loop_);
  const bool holds_changes = store_.feed().recording() && store_.machine().votes().waits();
  if ((!holds_outcomes_ && !holds_changes) || releasing_.exchange(true)) return;
  executor_.post([this] {
    releasing_ = false;
    progress_.clear();
    end_calls(loop_.now(), progress_, !finishing_);
    store_.feed().announce_released();
    if (!progress_.ended.empty()) tell();
  });
}

void Applier::read_at(Index index, Seen done) {
  executor_.post([this, index, done = std::move(done)]() mutable {
    sights_.emplace(index, std::move(done));
    show();
    if (sights_.size() <= sights_max) return;
    const Seen farthest = std::move(sights_.extract(std::prev(sights_.end())).mapped());
    farthest(fail(Errc::in_use, "too many readers wait for an entry of the log. Ask for an earlier one"));
  });
}

void Applier::show() {
  const Index applied = store_.applied().index;
  while (!sights_.empty() && sights_.begin()->first <= applied) {
    const auto [index, done] = std::move(*sights_.begin());
    sights_.erase(sights_.begin());
    if (index == applied) {
      done(store_.read());
    } else {
      done(fail(Errc::invalid_argument,
                fmt::format("this member has applied entry {} already, and the database as it was "
                            "after entry {} is gone",
                            applied.value, index.value)));
    }
  }
}

/// Completes the call if this process still waits for it.
void Applier::end_call(state::Outcome& outcome, Duration now, Report& progress) {
  if (store_.machine().votes().take_disputed_result(outcome.index) && outcome.result) {
    outcome.result =
        fail(Errc::already_applied,
             "the command took effect, but the members have computed different results for it, and that of "
             "this member has no majority. If the command was edited, a member with the majority's build gives the "
             "result for the same "
             "request id. If its result is not deterministic, none does");
  }
  if (auto done = calls_.take(outcome.call.sequence)) {
    command_.add(now - done->begun);
    if (!done->is_blocked()) calls_.blocked()->wake();  // a completion may take long
    (*done)(std::move(outcome.result), false);
    progress.ended.push_back(outcome.call.sequence);
  }
}

void Applier::report(Metrics& metrics) const {
  metrics.apply_wait = wait_.distribution();
  metrics.apply = apply_.distribution();
  metrics.completion = completion_.distribution();
  metrics.command = command_.distribution();
  metrics.batch_entries = sizes_of(batch_entries_.distribution());
  metrics.applied_entries = entries();
}

void Applier::end(const Error& error) {
  (error == Errc::unknown_command ? paused_ : failed_) = true;
  loop_.post([this, error] { events_.failed(error); });
}

void Applier::install(state::Directory& directory, const state::Applied& received, Index last_vote, Installed done) {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this, &directory, received, last_vote, done = std::move(done)]() mutable {
    if (failed_) return;
    bool half_way = false;
    auto installed = store_.applied().index > last_vote
                         ? fail(Errc::invalid_argument, "this member has applied further entries meanwhile")
                         : install_now(directory, received, half_way);
    // No other copy would fit this program either.
    if (!installed && (half_way || installed.error() == Errc::version_unsupported)) return end(installed.error());
    show();
    loop_.post([done = std::move(done), installed = std::move(installed)]() mutable { done(std::move(installed)); });
  });
}

Result<Applier::Report> Applier::install_now(state::Directory& directory, const state::Applied& received,
                                             bool& half_way) {
  FLOTILLA_ASSERT_ON(executor_);
  const auto fenced = store_.fenced();
  try {
    const auto staged = directory.stage(directory.incoming());
    // Nothing more is written after a failed sync (docs/design.md, "The log is LMDB's write-ahead log").
    if (!staged) half_way = staged.error() != Errc::disk_full;
    if (!staged) return fail(staged.error());
    const auto publish = [&] {
      auto published = directory.publish(*staged);
      half_way = !published && published.error() != Errc::disk_full;
      return published;
    };
    const auto installed = store_.install(staged->path, publish, events_.check_snapshot);
    if (!installed && !half_way) state::Directory::discard(staged->path, directory.files());
    if (!installed) return fail(installed.error());
    fenced == Errc::diverged ? directory.quarantine_replaced() : directory.remove_replaced();
  } catch (const std::exception& thrown) {
    half_way = true;
    return fail(Errc::stopped, std::string("installing a snapshot failed: ") + thrown.what());
  }
  FLOTILLA_ASSERT(store_.applied().index == received.index);
  ++installed_;
  if (fenced || paused_) go_on();
  unreleased_.clear();
  progress_.clear();
  progress_.applied_index = received.index;
  progress_.applied_term = received.term;
  progress_.digest = store_.applied().digest;
  Report progress = progress_;
  // The snapshot includes entries that this member never applied. The session table has the results of their calls.
  auto remembered = store_.machine().remembered(calls_.session());
  if (!remembered) return progress;
  progress.session_outcomes.emplace_back(Bytes());
  hold(*remembered, progress);
  end_calls(loop_.now(), progress, false);
  return progress;
}

/// Three Report objects avoid allocations: apply fills the first, the second collects what the loop has not seen yet,
/// and the loop reads the third.
void Applier::tell() {
  {
    const std::lock_guard lock(mutex_);
    unreported_.applied_index = progress_.applied_index;
    unreported_.applied_term = progress_.applied_term;
    unreported_.digest = progress_.digest;
    unreported_.bytes += progress_.bytes;
    unreported_.ended.insert(unreported_.ended.end(), progress_.ended.begin(), progress_.ended.end());
    std::move(progress_.session_outcomes.begin(), progress_.session_outcomes.end(),
              std::back_inserter(unreported_.session_outcomes));
    if (std::exchange(reporting_, true)) return;
  }
  loop_.post([this] {
    reported_.clear();
    {
      const std::lock_guard lock(mutex_);
      std::swap(reported_, unreported_);
      reporting_ = false;
    }
    events_.applied(reported_);
  });
}

}  // namespace flotilla::member
