// DB::command_waiting(): runs a failed command again when what it has read changes.
//
// Each call is a *waiter*. Waiters with the same command, arguments and caller form a *group*, because one failure tells
// that they would all fail. An *attempt* is one run of the command for one waiter, under a request id of its own. If it fails,
// this member has recorded its read set, and a hash of the data in it. The group then sleeps until the change feed reports a change
// there, as a live query does (watched_reads.hpp).
//
// Groups that were woken take turns, and only a few of their attempts are under way at once. At its turn, a group first hashes its read
// set again. If the hash is the same, the command would fail again, and the group goes back to sleep without a log entry.
//
// For example, a thousand workers wait for a queue that is empty. A job arrives, and wakes them all. The first one takes it. The others
// then find the queue as empty as it was before.
//
// Invariants:
// - A waiter is either queued in its group or owned by one attempt. It gets a new attempt only after the previous one is known to
//   have had no effect, so its command succeeds at most once.
// - A deadline or a cancellation ends a waiter even during an attempt, once that has had `attempt_time_min`.
// - A group with queued waiters has an attempt under way, is in `woken_`, or is watched with the read set of its last failure.
// - To WatchedReads, a run lasts from the first attempt of a group until none is under way. So it notes every change in between.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "db/queries/watched_reads.hpp"
#include "flotilla/db.hpp"
#include "flotilla/detail/thread.hpp"
#include "state/apply/call_monitor.hpp"

namespace flotilla::db {

/// Thread: any for the public functions. The rest belongs to a thread of its own, which starts with the first call.
class WaitingCalls {
 public:
  explicit WaitingCalls(detail::DbImpl& db);
  WaitingCalls(const WaitingCalls&) = delete;
  WaitingCalls& operator=(const WaitingCalls&) = delete;
  ~WaitingCalls();

  void add(std::string name, std::vector<Bytes> args, Completion done, const model::WaitOptions& options);
  /// Ends the waiters that are queued. The others get the results of their attempts.
  void stop();
  bool is_current() const;

 private:
  class Inbox;
  struct Waiter;
  struct Group;
  using Clock = std::chrono::steady_clock;
  /// The command, its arguments, and the identity of the caller.
  using Call = std::tuple<std::string, std::vector<Bytes>, std::string, std::uint64_t, std::uint64_t>;
  using Deadline = std::pair<Clock::time_point, std::uint64_t>;  ///< with the number of its waiter

  void run();
  Clock::time_point next_turn() const;
  void arrive(const Call& call, std::shared_ptr<Waiter> waiter);
  void enqueue(Group& group, std::shared_ptr<Waiter> waiter);
  std::shared_ptr<Waiter> dequeue(Waiter& waiter);
  void give_up(Waiter& waiter);
  void cancel(const std::shared_ptr<Waiter>& waiter);
  void end_overdue();
  void remove_if_unused(Group& group);

  void on_news(const News& news);
  void wake_invalidated();
  void wake_polled();
  void wake(Group& group);
  void serve_woken();
  bool would_fail_again(Group& group);
  void sleep(Group& group, Index index);

  void attempt(Group& group, bool takes_turn);
  void attempted(Group& group, std::shared_ptr<Waiter> waiter, const Error& error, std::optional<state::FailedRun> run);
  void end_attempt(Group& group, bool took_turn, bool has_succeeded);

  detail::DbImpl& db_;
  const std::shared_ptr<Inbox> inbox_;
  std::atomic<std::uint64_t> arrivals_ = 0;
  std::mutex thread_mutex_;
  std::optional<detail::Thread> thread_;  ///< guarded by thread_mutex_; empty until the first call, or stop()

  Subscription feed_;
  bool has_feed_ = false;
  std::map<Call, std::shared_ptr<Group>> groups_;
  std::map<Deadline, Waiter*> deadlines_;  ///< of the queued waiters
  /// The waiters that were cancelled during an attempt, by the time at which they end without its result.
  std::multimap<Clock::time_point, std::weak_ptr<Waiter>> cancelled_;
  std::deque<std::weak_ptr<Group>> woken_;
  std::deque<std::weak_ptr<Group>> polled_;  ///< their commands have read something that the feed does not report
  Clock::time_point next_poll_;
  std::size_t turns_ = 0;      ///< attempts of woken groups that are under way
  std::size_t turns_max_ = 1;  ///< grows with each success, and halves with each failure

  std::mutex watch_mutex_;
  // Guarded by watch_mutex_, because the feed thread uses them:
  WatchedReads watched_;
  std::vector<std::weak_ptr<Group>> invalidated_;
  bool has_missed_changes_ = false;
};

}  // namespace flotilla::db
