#include "member/apply/applier.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/assert.hpp"

namespace flotilla::member {
namespace {

constexpr std::size_t sights_max = 16;
/// A batch of slow commands ends after this time, because their votes and results wait for its end.
constexpr Duration batch_time_max = std::chrono::milliseconds(100);

Sizes sizes_of(const Distribution& numbers) {
  const auto number = [](Duration value) { return static_cast<std::uint64_t>(value.count()); };
  return {.count = numbers.count,
          .sum = number(numbers.sum),
          .p50 = number(numbers.p50),
          .p99 = number(numbers.p99),
          .largest = number(numbers.longest)};
}

void erase_from(std::vector<raft::Entry>& entries, Index index) {
  while (!entries.empty() && entries.back().index >= index) entries.pop_back();
}

template <class T>
void move_all(std::vector<T>& from, std::vector<T>& to) {
  std::ranges::move(from, std::back_inserter(to));
  from.clear();
}

}  // namespace

Applier::Applier(Loop& loop, Executor& executor, state::Store& store, Calls& calls, const Options& options,
                 Events events)
    : loop_(loop),
      executor_(executor),
      store_(store),
      session_(calls.session()),
      options_(options),
      events_(std::move(events)),
      answers_(loop, calls),
      voted_(store.applied_index()),
      foreign_through_(store.machine().recorded_through() > voted_ ? store.machine().recorded_through() : Index()),
      checked_revision_(schema_revision()),
      paused_(store.fenced().has_value()) {}

// ---- the loop's side

void Applier::schedule(std::unique_lock<std::mutex>& lock) {
  const bool was_scheduled = std::exchange(inbox_.is_scheduled, true);
  lock.unlock();
  if (!was_scheduled) executor_.post([this] { drain(); });
}

void Applier::submit(std::vector<raft::Entry>& entries, unsigned batches) {
  FLOTILLA_ASSERT_ON(loop_);
  const Duration now = loop_.now();
  std::unique_lock lock(mutex_);
  move_all(entries, inbox_.entries);
  inbox_.batches = batches;
  if (!inbox_.submitted_at) inbox_.submitted_at = now;
  schedule(lock);
}

void Applier::confirm(Index through) {
  FLOTILLA_ASSERT_ON(loop_);
  if (through <= last_confirmed_) return;
  last_confirmed_ = through;
  std::unique_lock lock(mutex_);
  inbox_.confirmed = through;
  // Entries that come later wake the executor themselves, and a sole voter confirms them just before it submits them.
  if (store_.machine().recorded_through() > store_.applied_index()) schedule(lock);
}

void Applier::rewind(Rewind rewind) {
  FLOTILLA_ASSERT_ON(loop_);
  ++rewinds_asked_;
  std::unique_lock lock(mutex_);
  if (rewind.truncated) erase_from(inbox_.entries, rewind.truncated);
  inbox_.rewinds.push_back(std::move(rewind));
  schedule(lock);
}

void Applier::await_records(bool awaits) {
  FLOTILLA_ASSERT_ON(loop_);
  if (std::exchange(last_awaits_records_, awaits) == awaits) return;
  std::unique_lock lock(mutex_);
  inbox_.awaits_records = awaits;
  schedule(lock);
}

void Applier::tick() {
  FLOTILLA_ASSERT_ON(loop_);
  if (loop_.now() - batch_time_max > running_since_.load(std::memory_order_relaxed)) store_.machine().yield();
  const Index applied = store_.applied_index();
  const bool has_waited = std::exchange(waiting_at_, applied) == applied && waiting_for_ > applied;
  const bool confirms_more = std::exchange(waiting_for_, last_confirmed_) != last_confirmed_;
  if (!has_waited || !store_.machine().has_pending()) return;
  publish_on_loop();
  if (confirms_more || store_.applied_index() != applied) return;
  std::unique_lock lock(mutex_);
  inbox_.must_split = true;
  schedule(lock);
}

/// The executor is busy with a later command, which may take any time.
void Applier::publish_on_loop() {
  const std::unique_lock publishing(publishing_mutex_, std::try_to_lock);
  if (!publishing || !may_loop_publish_) return;
  if (const std::lock_guard lock(mutex_); !inbox_.rewinds.empty()) return;
  const auto done = store_.publish(last_confirmed_, [this](const state::Applied& last) { return note(last); });
  if (!done) return;  // the executor meets the same fault
  answer(nullptr, 0);
  post_report();
}

void Applier::finish() {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this] {
    finishing_ = true;
    const Duration end = loop_.now() + std::chrono::seconds(1);
    for (Index before; loop_.now() < end && std::exchange(before, store_.applied_index()) != store_.applied_index();) {
      drain();
    }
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

void Applier::fence(Errc why, std::uint64_t installed, bool outvoted) {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this, why, installed, outvoted] {
    if (installed_ != installed) return;
    paused_ = true;
    store_.fence(why);
    if (outvoted) store_.disk().record_divergence();
  });
}

// ---- the executor's side

void Applier::go_on() {
  FLOTILLA_ASSERT_ON(executor_);
  paused_ = false;
  executor_.post([this] { drain(); });
}

/// Takes one step per task, so that other tasks on the executor run between two batches.
void Applier::drain() {
  FLOTILLA_ASSERT_ON(executor_);
  take_inbox();
  if (failed_ || paused_) return;
  Result<bool> goes_on = false;
  try {
    goes_on = step();
  } catch (const std::exception& thrown) {  // out of memory, or a broken invariant: stop applying
    goes_on = fail(Errc::stopped, std::string("applying failed: ") + thrown.what());
  }
  if (!goes_on && !state::lacks_space(goes_on.error())) return end(goes_on.error());
  if (!goes_on && std::exchange(full_, goes_on.error().code()) != goes_on.error().code()) {
    waits_for_space_ = true;
    loop_.post([this, why = goes_on.error()] { events_.full(why); });
  }
  std::unique_lock lock(mutex_);
  // A confirmation that came during the batch may not have known of it.
  if (!finishing_ && (goes_on.value_or(false) || inbox_.confirmed > confirmed_)) schedule(lock);
}

void Applier::take_inbox() {
  const std::lock_guard lock(mutex_);
  inbox_.is_scheduled = false;
  for (const Rewind& rewind : inbox_.rewinds) {
    if (rewind.truncated) erase_from(entries_, rewind.truncated);
  }
  retired_ = std::min(retired_, entries_.size());
  move_all(inbox_.rewinds, rewinds_);
  move_all(inbox_.entries, entries_);
  confirmed_ = inbox_.confirmed;
  batches_ = inbox_.batches;
  awaits_records_ = inbox_.awaits_records;
  must_split_ = std::exchange(inbox_.must_split, false);
  if (const auto since = std::exchange(inbox_.submitted_at, std::nullopt)) wait_.add(loop_.now() - *since);
}

/// Returns whether another step may have something to do.
Result<bool> Applier::step() {
  const state::StateMachine& machine = store_.machine();
  for (; !rewinds_.empty(); rewinds_.erase(rewinds_.begin())) {
    if (auto done = carry_out(rewinds_.front()); !done) return fail(done.error());
  }
  const auto has_published = publish();
  if (!has_published) return has_published;
  const auto has_more = [&] {
    return !entries_after(machine.ran_index()).empty() ||
           (machine.has_pending() && confirmed_ > store_.applied_index());
  };
  if (*has_published) return has_more();
  const bool must_split = std::exchange(must_split_, false) || finishing_;
  // The confirmed entries are then redone as a batch of their own.
  if (machine.lacks_changes() || (must_split && confirmed_ > store_.applied_index())) {
    if (auto dropped = store_.drop_pending(); !dropped) return fail(dropped.error());
  }
  const Index voted = voted_;
  report_recorded_votes();
  const bool is_confirmed = confirmed_ > machine.ran_index();
  const auto batch = next_batch(is_confirmed);
  const bool may_run =
      !batch.empty() && !lacking_ && (is_confirmed || (!machine.has_trial() && !finishing_ && !awaits_records_));
  held_back_ = may_run && events_.hold_back && events_.hold_back();
  if (may_run && !held_back_) return run(batch, is_confirmed).map([&](bool has_run) { return has_run && has_more(); });
  is_blocked_ = machine.has_trial();
  if (voted_ != voted || is_blocked_) tell();
  return false;
}

Result<void> Applier::carry_out(const Rewind& rewind) {
  state::StateMachine& machine = store_.machine();
  if (auto dropped = store_.drop_pending(); !dropped) return dropped;
  const Index next = store_.applied_index().next();
  if (rewind.truncated) {
    machine.forget_from(std::max(rewind.truncated, next));
    answers_.forget_from(std::max(rewind.truncated, next));
  }
  if (rewind.decision) {
    machine.safeguards().add(*rewind.decision);
    if (const Index first = machine.follow_failures()) answers_.forget_from(first);
  }
  const Index first = std::max(rewind.first_record, next);
  if (const auto records = rewind.records.from(first); !records.empty()) {
    answers_.forget_from(first);
    if (auto taken = machine.take_records(first, records); !taken) return taken;
    if (!foreign_through_) checked_revision_ = schema_revision();
    foreign_through_ = std::max(foreign_through_, first + (records.size() - 1));
  }
  foreign_through_ = std::min(foreign_through_, machine.recorded_through());
  voted_ = next.previous();
  lacking_.reset();
  is_blocked_ = false;
  const std::lock_guard lock(mutex_);
  ++unreported_.rewinds;
  unreported_.is_blocked = false;
  unreported_.lacking.reset();
  std::vector<agreement::Vote>& votes = unreported_.votes;
  if (!votes.empty()) votes.resize(std::min(votes.size(), next - std::min(next, unreported_.first_vote)));
  return {};
}

Result<void> Applier::note(const state::Applied& applied) const {
  const auto noted = events_.note ? events_.note(applied.term, {applied.index, applied.digest}) : Result<void>();
  if (noted) return {};
  return fail(disk_fault(Errc::io_error, "the log cannot be written: " + noted.error().message(), options_.durability,
                         noted.error()));
}

/// Returns whether anything was published.
Result<bool> Applier::publish() {
  const Index before = store_.applied_index();
  if (confirmed_ <= before || !store_.machine().has_pending()) return false;
  const auto noting = [this](const state::Applied& last) { return note(last); };
  // A reader that waits for an entry must see the database before later batches are published.
  auto done = store_.publish(sights_.empty() ? confirmed_ : std::min(confirmed_, sights_.begin()->first), noting);
  if (done && store_.applied_index() == before) done = store_.publish(confirmed_, noting);
  if (!done) return fail(done.error());
  if (store_.applied_index() == before) return false;
  return published().map([] { return true; });
}

/// A record is a vote that this member has given, even if it cannot redo that entry yet.
void Applier::report_recorded_votes() {
  std::vector<agreement::Vote> votes;
  for (auto rest = entries_after(voted_); !rest.empty(); rest = entries_after(voted_)) {
    votes.clear();
    for (const state::RedoRecord& record : store_.machine().records_of(rest)) votes.push_back(record.vote());
    if (votes.empty()) return;
    add_votes(voted_.next(), votes);
  }
}

std::span<const raft::Entry> Applier::entries_after(Index index) const {
  const auto kept = std::span(entries_).subspan(retired_);
  if (kept.empty() || index >= kept.back().index) return {};
  FLOTILLA_ASSERT(kept.front().index <= index.next());
  return kept.subspan(index.next() - kept.front().index);
}

std::span<const raft::Entry> Applier::next_batch(bool is_confirmed) const {
  const auto rest = entries_after(store_.machine().ran_index());
  const auto fails = [this](const raft::Entry& entry) {
    return store_.machine().safeguards().fails(state::id_of(entry));
  };
  std::size_t count = 0;
  for (std::size_t bytes = 0;
       count < rest.size() && count / batches_ < options_.batch_entries_max && bytes < options_.batch_bytes_max;) {
    const raft::Entry& entry = rest[count++];
    bytes += entry.payload.size();
    if ((is_confirmed && entry.index == confirmed_) || (!sights_.empty() && sights_.contains(entry.index))) break;
    // The next call may hang as well, and an operator waits to see this one fail.
    if (count < rest.size() && fails(entry) && !fails(rest[count])) break;
  }
  return rest.first(count);
}

void Applier::let_loop_publish(bool may) {
  const std::lock_guard lock(publishing_mutex_);
  may_loop_publish_ = may;
}

/// Runs the batch, or only its first entries. Returns whether it has run any.
Result<bool> Applier::run(std::span<const raft::Entry> batch, bool is_confirmed) {
  const Duration begun = loop_.now();
  const Index before = store_.applied_index();
  // Readers see a redone batch at once, and a restart must not show them less.
  const auto records = is_confirmed ? store_.machine().records_of(batch) : std::span<const state::RedoRecord>();
  const bool is_noted = !records.empty();
  if (is_noted) {
    const state::EffectRecord& last = records.back().effects;
    if (auto noted = note({.index = before + records.size(), .term = last.term, .digest = last.digest}); !noted)
      return fail(noted.error());
  }
  if (!is_confirmed) let_loop_publish(sights_.empty());
  if (!is_noted) running_since_.store(begun, std::memory_order_relaxed);
  auto outcomes = is_confirmed ? store_.apply(batch) : store_.run_ahead(batch);
  running_since_.store(Duration::max(), std::memory_order_relaxed);
  if (!is_confirmed) let_loop_publish(false);
  if (!outcomes && outcomes.error() != Errc::unknown_command) return fail(outcomes.error());
  if (std::exchange(full_, {})) {
    waits_for_space_ = false;
    loop_.post([this] { events_.full(std::nullopt); });
  }
  const auto votes = outcomes ? store_.machine().votes() : std::span<const agreement::Vote>();
  if (!outcomes) lacking_ = outcomes.error();
  is_blocked_ = votes.empty() || store_.machine().has_trial();
  if (!votes.empty()) {
    apply_.add(loop_.now() - begun);
    batch_entries_.add(Duration(votes.size()));
    add_votes(batch.front().index, votes);
    answers_.hold(*outcomes, batch[votes.size() - 1].index);
  }
  if (store_.applied_index() != before) {
    return (is_confirmed && !is_noted ? note(store_.applied()) : Result<void>())
        .and_then([this] { return published(); })
        .map([] { return true; });
  }
  if (!finishing_) executor_.continue_with(loop_);
  tell();
  return !votes.empty();
}

void Applier::add_votes(Index first, std::span<const agreement::Vote> votes) {
  FLOTILLA_ASSERT(first <= voted_.next());
  votes = votes.subspan(std::min<std::size_t>(voted_.next() - first, votes.size()));
  const std::lock_guard lock(mutex_);
  if (unreported_.votes.empty()) unreported_.first_vote = voted_.next();
  unreported_.votes.insert(unreported_.votes.end(), votes.begin(), votes.end());
  voted_ = voted_ + votes.size();
}

/// Does all that follows when entries have become visible.
Result<void> Applier::published() {
  const Index applied = store_.applied_index();
  const std::size_t first = retired_;
  std::uint64_t bytes = 0;
  for (; retired_ < entries_.size() && entries_[retired_].index <= applied; ++retired_) {
    bytes += raft::record_bytes(entries_[retired_]);
    entries_[retired_].payload = {};
  }
  entries_published_.fetch_add(retired_ - first, std::memory_order_relaxed);
  if (2 * retired_ >= entries_.size())
    entries_.erase(entries_.begin(), entries_.begin() + static_cast<std::ptrdiff_t>(std::exchange(retired_, 0)));
  is_blocked_ = store_.machine().has_trial();
  answer(finishing_ ? nullptr : &executor_, bytes);
  tell();
  show();
  return check_program();
}

/// The schema may pass through states that this program no longer knows, so only the last one counts.
Result<void> Applier::check_program() {
  Result<void> fits;
  if (foreign_through_ && store_.applied_index() >= foreign_through_) {
    foreign_through_ = {};
    if (schema_revision() != checked_revision_ && events_.check_program) fits = events_.check_program(store_);
  }
  if (fits && is_catching_up_ && answers_.has_session()) {
    is_catching_up_ = false;
    if (events_.check_caught_up) fits = events_.check_caught_up();
  }
  if (!fits) store_.fence(Errc::unknown_command);  // a member that has stopped still serves reads
  return fits;
}

void Applier::answer(Executor* executor, std::uint64_t bytes) {
  const state::Applied& applied = store_.applied();
  answers_.release(applied.index, ended_, executor);
  store_.feed().announce();
  const std::lock_guard lock(mutex_);
  unreported_.bytes += bytes;
  unreported_.applied_term = applied.term;
  unreported_.applied = {applied.index, applied.digest};
  move_all(ended_.sequences, unreported_.ended.sequences);
  move_all(ended_.session_outcomes, unreported_.ended.session_outcomes);
}

std::uint64_t Applier::schema_revision() const {
  const auto schema = store_.schema();
  return schema ? schema->revision() : 0;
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
    if (auto why = store_.unreadable(); why && !store_.fenced()) {
      done(fail(std::move(*why)));
    } else if (index == applied) {
      done(store_.read());
    } else {
      done(fail(Errc::invalid_argument,
                fmt::format("this member has applied entry {} already, and the database as it was "
                            "after entry {} is gone",
                            applied.value, index.value)));
    }
  }
}

void Applier::report(Metrics& metrics) const {
  metrics.apply_wait = wait_.distribution();
  metrics.apply = apply_.distribution();
  metrics.batch_entries = sizes_of(batch_entries_.distribution());
  metrics.applied_entries = entries();
  answers_.report(metrics);
}

void Applier::end(const Error& error) {
  let_loop_publish(false);
  (error == Errc::diverged ? paused_ : failed_) = true;
  loop_.post([this, error] { events_.failed(error); });
}

void Applier::install(state::Directory& directory, const state::Applied& received, Installed done) {
  FLOTILLA_ASSERT_ON(loop_);
  {
    const std::lock_guard lock(mutex_);
    inbox_.confirmed = last_confirmed_ = {};
  }
  executor_.post([this, &directory, received, done = std::move(done)]() mutable {
    if (failed_) return;
    take_inbox();
    entries_.clear();
    retired_ = 0;
    bool half_way = false;
    auto installed = install_now(directory, received, half_way);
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
    const auto installed = store_.install(staged->path, publish, events_.check_program);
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
  voted_ = received.index;
  foreign_through_ = {};
  for (Rewind& rewind : rewinds_) rewind.records = {};
  Report progress{.applied_term = received.term, .applied = {received.index, store_.applied().digest}};
  answers_.forget_from(Index{1});
  // The snapshot includes entries that this member never applied. The session table has the results of their calls.
  auto remembered = store_.machine().remembered(session_);
  if (!remembered) return progress;
  is_catching_up_ = false;
  progress.ended.session_outcomes.emplace_back(Bytes());
  answers_.hold(*remembered, received.index);
  answers_.release(received.index, progress.ended, nullptr);
  return progress;
}

void Applier::tell() {
  {
    const std::lock_guard lock(mutex_);
    unreported_.is_blocked = is_blocked_;
    unreported_.lacking = lacking_;
  }
  post_report();
}

/// Two Report objects avoid allocations: one collects what the loop has not seen yet, and the loop reads the other.
void Applier::post_report() {
  if (const std::lock_guard lock(mutex_); std::exchange(reporting_, true)) return;
  loop_.post([this] {
    {
      const std::lock_guard lock(mutex_);
      reported_ = unreported_;
      unreported_.clear();
      reporting_ = false;
    }
    events_.applied(reported_);
  });
}

}  // namespace flotilla::member
