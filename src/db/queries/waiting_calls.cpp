#include "db/queries/waiting_calls.hpp"

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "base/printable.hpp"
#include "client/until_known.hpp"
#include "db/db_impl.hpp"
#include "db/queries/repeated_calls.hpp"
#include "db/tokens/callers.hpp"
#include "net/port/stream_gate.hpp"
#include "state/txn/span_hash.hpp"

namespace flotilla::db {
namespace {

constexpr std::size_t concurrent_turns_max = 256;
/// These two limit the log entries of commands that may wait for the time to pass.
constexpr std::chrono::milliseconds waiter_poll_interval{500};
constexpr std::size_t groups_per_poll = 50;
/// For how long an attempt is repeated while its outcome is unknown, unless the deadline of its waiter comes first.
constexpr std::chrono::milliseconds attempt_time_max = std::chrono::minutes(1);
/// Without this time, a healthy cluster would answer outcome_unknown whenever a wait ends during an attempt, and always for a
/// timeout of 0.
constexpr std::chrono::milliseconds attempt_time_min = std::chrono::seconds(1);

thread_local const WaitingCalls* current_waiting_calls = nullptr;

/// Whether a command has returned this error, and may succeed with other data.
bool is_worth_waiting(const Error& error) {
  return error == Errc::command_failed || error == Errc::not_found;
}

}  // namespace

/// What other threads leave for the thread of WaitingCalls. They may outlive it.
class WaitingCalls::Inbox {
 public:
  using Tasks = std::vector<std::function<void()>>;

  /// After close(), the task is dropped.
  void post(std::function<void()> task) {
    const std::lock_guard lock(mutex_);
    if (!is_closed_) tasks_.push_back(std::move(task));
    changed_.notify_one();
  }
  /// Waits for tasks until `limit`. Returns false after close().
  bool take(Tasks& tasks, Clock::time_point limit) {
    std::unique_lock lock(mutex_);
    changed_.wait_until(lock, limit, [this] { return is_closed_ || !tasks_.empty(); });
    tasks.swap(tasks_);
    return !is_closed_;
  }
  void close() {
    Tasks dropped;  // their waiters must end without the lock
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
    dropped.swap(tasks_);
    changed_.notify_one();
  }

  std::atomic<std::size_t> waiters = 0;

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  Tasks tasks_;
  bool is_closed_ = false;
};

struct WaitingCalls::Waiter {
  Waiter(std::shared_ptr<Inbox> its_inbox, Completion completion, const model::WaitOptions& its_options,
         std::uint64_t its_number)
      : inbox(std::move(its_inbox)),
        done(std::move(completion)),
        options(its_options),
        deadline(options.timeout ? net::until(*options.timeout) : Clock::time_point::max()),
        number(its_number) {
    ++inbox->waiters;
  }
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  /// A waiter is dropped only if the database closes, and never while an attempt may take effect.
  ~Waiter() {
    --inbox->waiters;
    if (!has_ended) end(fail(Errc::shutting_down, "the database was closed while the call waited"));
  }

  /// Only the first result counts. Thread: any.
  void end(Result<Bytes> result) {
    if (has_ended.exchange(true)) return;
    static_cast<void>(net::thrown_by([&] { std::exchange(done, nullptr)(std::move(result)); }));
  }
  bool is_cancelled() const { return options.canceller && options.canceller->is_cancelled(); }
  bool is_over() const { return Clock::now() >= deadline || is_cancelled(); }

  const std::shared_ptr<Inbox> inbox;
  Completion done;
  const model::WaitOptions options;
  const Clock::time_point deadline;
  const std::uint64_t number;
  std::shared_ptr<void> cancellation;
  std::atomic<bool> has_ended = false;
  Group* queued_in = nullptr;
  // Of its last attempt:
  Clock::time_point attempt_begun;
  std::string request_id;
  bool had_unrecorded_failure = false;
};

struct WaitingCalls::Group : WatchedReads::Reads, std::enable_shared_from_this<Group> {
  const Call* call = nullptr;                                ///< nullptr once the group is removed
  std::map<std::uint64_t, std::shared_ptr<Waiter>> waiters;  ///< the queued ones, the oldest first
  std::size_t attempts = 0;                                  ///< that are under way
  std::optional<state::FailedRun> failure;                   ///< no further attempt begins while this is set
  std::string last_error;
  Index index;  ///< the last one that WatchedReads was given
  bool is_woken = false;
  bool is_polled = false;
  bool must_run = false;            ///< it was polled, so an equal hash does not count
  bool has_missed_changes = false;  ///< since its run began
};

WaitingCalls::WaitingCalls(detail::DbImpl& db) : db_(db), inbox_(std::make_shared<Inbox>()) {}

WaitingCalls::~WaitingCalls() {
  stop();
}

void WaitingCalls::add(std::string name, std::vector<Bytes> args, Completion done, const model::WaitOptions& options) {
  if (auto refused = db_.refuse()) return done(fail(std::move(*refused)));
  if (inbox_->waiters >= db_.options().pending_calls_max)
    return done(fail(Errc::overloaded, "as many calls wait as Options::pending_calls_max allows"));
  const auto thrown = net::thrown_by([this] {
    const std::lock_guard lock(thread_mutex_);
    if (!thread_) thread_.emplace("flotilla-wait", [this] { run(); });
  });
  if (thrown) return done(fail(Errc::overloaded, "the thread for waiting calls cannot start: " + *thrown));
  const auto [caller, token, secret] = detail::Callers::identity_of(options.caller);
  inbox_->post([this, call = Call(std::move(name), std::move(args), caller, token, secret),
                waiter = std::make_shared<Waiter>(inbox_, std::move(done), options, ++arrivals_)]() mutable {
    arrive(call, std::move(waiter));
  });
}

void WaitingCalls::stop() {
  inbox_->close();
  std::unique_lock lock(thread_mutex_);
  const std::optional<detail::Thread> ending = std::exchange(thread_, detail::Thread());
  lock.unlock();  // before the join, because a completion may call add()
}

bool WaitingCalls::is_current() const {
  return current_waiting_calls == this;
}

void WaitingCalls::run() {
  current_waiting_calls = this;
  const auto thrown = net::thrown_by([this] {
    for (Inbox::Tasks tasks; inbox_->take(tasks, next_turn()); tasks.clear()) {
      for (const auto& task : tasks) task();
      wake_invalidated();
      wake_polled();
      serve_woken();
      end_overdue();
    }
  });
  if (thrown) log_line(db_.options().log_sink, LogLevel::error, "no more calls can wait on this member: {}", *thrown);
  inbox_->close();
  feed_ = Subscription();
  for (const auto& [call, group] : groups_) group->waiters.clear();
}

WaitingCalls::Clock::time_point WaitingCalls::next_turn() const {
  const Clock::time_point now = Clock::now();
  if (!woken_.empty() && turns_ < turns_max_) return now;
  Clock::time_point next = polled_.empty() ? now + std::chrono::hours(1) : next_poll_;
  if (!cancelled_.empty()) next = std::min(next, cancelled_.begin()->first);
  return deadlines_.empty() ? next : std::min(next, deadlines_.begin()->first.first);
}

// --- Waiters

void WaitingCalls::arrive(const Call& call, std::shared_ptr<Waiter> waiter) {
  if (!has_feed_) {
    auto feed = db_.subscribe({}, [this](const News& news) { on_news(news); });
    if (!feed) return waiter->end(fail(feed.error()));
    feed_ = std::move(*feed);
    has_feed_ = true;
  }
  if (waiter->options.canceller) {
    waiter->cancellation = waiter->options.canceller->listen([this, inbox = inbox_, weak = std::weak_ptr(waiter)] {
      inbox->post([this, weak] {
        if (const auto cancelled = weak.lock(); cancelled) cancel(cancelled);
      });
    });
  }
  if (waiter->is_cancelled()) return waiter->end(fail(Errc::closed, "the call was cancelled"));
  const auto [at, is_new] = groups_.try_emplace(call);
  if (is_new) at->second = std::make_shared<Group>();
  Group& group = *at->second;
  group.call = &at->first;
  enqueue(group, std::move(waiter));
  if (is_new) return attempt(group, false);
  if (!group.failure) wake(group);
}

void WaitingCalls::enqueue(Group& group, std::shared_ptr<Waiter> waiter) {
  waiter->queued_in = &group;
  deadlines_.emplace(Deadline(waiter->deadline, waiter->number), waiter.get());
  const std::uint64_t number = waiter->number;
  group.waiters.emplace(number, std::move(waiter));
}

std::shared_ptr<WaitingCalls::Waiter> WaitingCalls::dequeue(Waiter& waiter) {
  deadlines_.erase({waiter.deadline, waiter.number});
  return std::move(std::exchange(waiter.queued_in, nullptr)->waiters.extract(waiter.number).mapped());
}

void WaitingCalls::give_up(Waiter& waiter) {
  const std::shared_ptr<Group> group = waiter.queued_in->shared_from_this();
  const Error why =
      waiter.is_cancelled()
          ? Error(Errc::closed, "the call was cancelled")
          : Error(Errc::timeout,
                  fmt::format("the command did not succeed in time{}{}",
                              group->last_error.empty() ? "" : ". Its last error was: ", group->last_error));
  dequeue(waiter)->end(fail(why));
  remove_if_unused(*group);
}

void WaitingCalls::cancel(const std::shared_ptr<Waiter>& waiter) {
  if (waiter->queued_in != nullptr) return give_up(*waiter);
  cancelled_.emplace(waiter->attempt_begun + attempt_time_min, waiter);
}

/// An attempt needs no check of its deadline here, because it has that as its own timeout.
void WaitingCalls::end_overdue() {
  const Clock::time_point now = Clock::now();
  while (!deadlines_.empty() && deadlines_.begin()->first.first <= now) give_up(*deadlines_.begin()->second);
  while (!cancelled_.empty() && cancelled_.begin()->first <= now) {
    const std::shared_ptr<Waiter> waiter = cancelled_.extract(cancelled_.begin()).mapped().lock();
    if (!waiter) continue;
    waiter->end(fail(Errc::outcome_unknown,
                     fmt::format("the call was cancelled, but its command may still take effect. To find out, repeat "
                                 "it with the request id {}",
                                 in_quotes(waiter->request_id, 255))));
  }
}

/// Requires: the caller holds the group.
void WaitingCalls::remove_if_unused(Group& group) {
  if (!group.waiters.empty() || group.attempts > 0 || group.call == nullptr) return;
  const std::lock_guard lock(watch_mutex_);
  watched_.unwatch(group);
  groups_.erase(groups_.find(*std::exchange(group.call, nullptr)));
}

// --- Sleeping and waking

void WaitingCalls::on_news(const News& news) {
  const std::lock_guard lock(watch_mutex_);
  has_missed_changes_ = has_missed_changes_ || news.view != nullptr;
  for (const Event& event : news.events) {
    watched_.on_change(event, [this](WatchedReads::Reads& reads) {
      invalidated_.push_back(static_cast<Group&>(reads).weak_from_this());
    });
  }
  if (has_missed_changes_ || !invalidated_.empty()) inbox_->post([] {});
}

/// Those that have waited longest come first.
void WaitingCalls::wake_invalidated() {
  std::unique_lock lock(watch_mutex_);
  std::vector<std::weak_ptr<Group>> invalidated = std::exchange(invalidated_, {});
  const bool has_missed_changes = std::exchange(has_missed_changes_, false);
  lock.unlock();
  for (auto at = groups_.begin(); has_missed_changes && at != groups_.end(); ++at) {
    at->second->has_missed_changes = true;
    invalidated.push_back(at->second);
  }
  std::map<std::uint64_t, std::shared_ptr<Group>> by_age;
  for (const auto& weak : invalidated) {
    if (const auto group = weak.lock(); group && !group->waiters.empty()) by_age[group->waiters.begin()->first] = group;
  }
  for (const auto& [number, group] : by_age) wake(*group);
}

void WaitingCalls::wake_polled() {
  if (Clock::now() < next_poll_) return;
  for (std::size_t count = 0; count < groups_per_poll && !polled_.empty(); polled_.pop_front()) {
    const auto group = polled_.front().lock();
    if (!group) continue;
    group->is_polled = false;
    group->must_run = true;
    wake(*group);
    ++count;
  }
  next_poll_ = Clock::now() + waiter_poll_interval;
}

void WaitingCalls::wake(Group& group) {
  if (!std::exchange(group.is_woken, true)) woken_.push_back(group.weak_from_this());
}

void WaitingCalls::serve_woken() {
  // A group may be woken again at once. It then waits for the next round, so that the inbox is not neglected.
  for (std::size_t left = woken_.size(); left > 0 && turns_ < turns_max_; --left) {
    const std::shared_ptr<Group> group = woken_.front().lock();
    woken_.pop_front();
    if (!group) continue;
    group->is_woken = false;
    if (group->waiters.empty() || (group->failure && (group->attempts > 0 || would_fail_again(*group)))) continue;
    group->failure.reset();
    attempt(*group, true);
    if (!group->waiters.empty()) wake(*group);
  }
}

/// If so, the group sleeps again.
bool WaitingCalls::would_fail_again(Group& group) {
  if (std::exchange(group.must_run, false) || !group.failure->hash) return false;
  {
    const std::lock_guard lock(watch_mutex_);
    watched_.begin_run(group);
  }
  group.has_missed_changes = false;
  const auto txn = db_.read_local();
  if (!txn || txn->index() < group.index) return false;
  if (state::hash_of_spans(detail::ReadTxnState::of(*txn), group.failure->reads.spans) != group.failure->hash)
    return false;
  sleep(group, txn->index());
  return true;
}

/// Requires: the command of the group fails in the data of this entry.
void WaitingCalls::sleep(Group& group, Index index) {
  FLOTILLA_ASSERT(group.failure && group.attempts == 0);
  if (group.failure->reads.is_incomplete && !std::exchange(group.is_polled, true)) {
    if (polled_.empty()) next_poll_ = Clock::now() + waiter_poll_interval;
    polled_.push_back(group.weak_from_this());
  }
  group.index = std::max(group.index, index);
  const std::lock_guard lock(watch_mutex_);
  const bool is_current = watched_.end_run(group, group.index, group.failure->reads.spans);
  if (!is_current || group.has_missed_changes) wake(group);
}

// --- Attempts

/// The first attempt of a new group takes no turn, so that it is as fast as an ordinary call.
void WaitingCalls::attempt(Group& group, bool takes_turn) {
  if (group.attempts++ == 0) {
    const std::lock_guard lock(watch_mutex_);
    watched_.begin_run(group);
    group.has_missed_changes = false;
  }
  if (takes_turn) ++turns_;
  const std::shared_ptr<Waiter> waiter = dequeue(*group.waiters.begin()->second);
  waiter->attempt_begun = Clock::now();
  waiter->request_id = client::new_request_id();
  const auto patience =
      std::clamp(std::chrono::ceil<std::chrono::milliseconds>(waiter->deadline - waiter->attempt_begun),
                 attempt_time_min, attempt_time_max);
  CallOptions options{
      .request_id = waiter->request_id, .request_memory = attempt_time_max, .caller = waiter->options.caller};
  options.timeout = std::min<std::chrono::milliseconds>(patience, db_.options().command_timeout);
  const std::string logged_id = detail::Callers::own_request_id(options.caller, options.request_id);
  db_.call_monitor().watch(logged_id);
  auto done = [this, held = group.shared_from_this(), waiter, logged_id, takes_turn](Result<Bytes> result) {
    auto run = db_.call_monitor().unwatch(logged_id);
    std::optional<Error> error;
    if (!result && result.error() != Errc::outcome_unknown &&
        (is_worth_waiting(result.error()) || client::is_worth_repeating(result.error())))
      error = result.error();
    inbox_->post([this, held, waiter, takes_turn, error, run = std::move(run), has_succeeded = result.has_value()] {
      if (error) attempted(*held, waiter, *error, run);
      end_attempt(*held, takes_turn, has_succeeded);
    });
    if (!error) waiter->end(std::move(result));
  };
  const auto is_given_up = [&waiter = *waiter](bool may_take_effect) {
    return waiter.has_ended || (!may_take_effect && waiter.is_over());
  };
  db_.repeated_calls().start({std::get<0>(*group.call), std::get<1>(*group.call), std::move(done), is_given_up},
                             options, patience);
}

/// Decides about a waiter whose attempt has had no effect.
void WaitingCalls::attempted(Group& group, std::shared_ptr<Waiter> waiter, const Error& error,
                             std::optional<state::FailedRun> run) {
  // A snapshot may have skipped the entry. If that seems to happen twice in a row, the command is being refused without a run.
  const bool is_unrecorded = !run && is_worth_waiting(error);
  const bool is_refused = std::exchange(waiter->had_unrecorded_failure, is_unrecorded) && is_unrecorded;
  const bool cannot_change = run && run->reads.spans.empty() && !run->reads.is_incomplete;
  if (is_refused || cannot_change || (run && run->has_thrown)) return waiter->end(fail(error));
  group.last_error = error.message();
  if (run && (!group.failure || group.failure->index < run->index)) group.failure = std::move(run);
  Waiter& queued = *waiter;
  enqueue(group, std::move(waiter));
  if (queued.is_over()) give_up(queued);
}

void WaitingCalls::end_attempt(Group& group, bool took_turn, bool has_succeeded) {
  --group.attempts;
  if (took_turn) {
    --turns_;
    if (!has_succeeded) turns_max_ = std::max<std::size_t>(turns_max_ / 2, 1);
    if (has_succeeded && !woken_.empty()) turns_max_ = std::min(turns_max_ + 1, concurrent_turns_max);
  }
  if (group.waiters.empty() && group.attempts == 0) return remove_if_unused(group);
  if (!group.failure) return wake(group);
  if (group.attempts == 0) sleep(group, group.failure->index);
}

}  // namespace flotilla::db
