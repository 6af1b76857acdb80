// Runs each live query again when the change feed reports a change to its read set, or when the stored schema changes.
//
// Each call of live_query() creates a *subscriber*. Subscribers with the same query, arguments, timeout and token are
// attached to one *shared query*, which runs once for all of them. A run records its *read set*, the key spans that it
// has read. A later change within these spans *invalidates* the result (watched_reads.hpp), and the query is scheduled
// again, after a pause (run_pacing.hpp), so that a burst of changes causes only one run. Runs and deliveries to handlers
// wait in the queues of this class, and use the query pool in short time slices. A one-off query therefore never waits
// behind thousands of live ones.
//
// For example, A and B subscribe to balance("ann"). One run at index 7 reads the key "ann", and both get its result.
// Entry 8 changes "bob", which invalidates nothing. Entries 9 and 10 change "ann": the first invalidates the result,
// and the next run sees both. If B's handler is still busy when a third result arrives, that one replaces the second,
// which B never gets.
//
// Invariants:
// - A shared query is in exactly one state: idle, scheduled (it has a due time), or running (it waits in a run queue,
//   or a thread executes it). So its runs never overlap.
// - The results of a shared query never go back to a lower log index.
// - A subscriber gets results only from runs that began after it was attached, and it is attached only once the member
//   is as current as its options demand.
// - A subscriber has at most one undelivered result, and at most one delivery that is queued or in progress. So its
//   handler is never called concurrently, and results never pile up behind a slow handler.
// - A shared query ends when its last subscriber ends. After that, it is neither watched nor scheduled.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>

#include "db/queries/queries.hpp"
#include "db/queries/watched_reads.hpp"
#include "flotilla/feed.hpp"

namespace flotilla::db {

/// Subscribers keep this object alive, and may outlive the database. It uses the database only until stop(). Thread:
/// any.
class LiveQueries : public std::enable_shared_from_this<LiveQueries> {
 public:
  explicit LiveQueries(detail::DbImpl& db) : db_(db) {}

  Result<model::LiveQuery> add(client::WantedQuery wanted, model::AnswerHandler<Bytes> handler);
  /// Ends all live queries, and waits for their handlers.
  void stop();

 private:
  class Subscriber;
  struct SharedQuery;
  struct Outcome;
  struct Run;
  using Clock = Queries::Clock;
  using Lock = std::unique_lock<std::mutex>;
  /// Orders calls by everything that their results may depend on, so that equal calls share one query.
  struct CallOrder {
    bool operator()(const client::WantedQuery* left, const client::WantedQuery* right) const;
  };
  /// The queries that are ready to run, and need the same kind of job in the pool.
  struct RunQueue {
    Job::Kind kind;
    std::deque<std::weak_ptr<SharedQuery>> ready = {};
    bool awaits_thread = false;  ///< a job for this queue was submitted, and has not begun
  };

  // The member's loop must never wait for mutex_, so timers and completions only call submit().
  void submit(const std::function<void()>& work, Job::Kind kind = Job::Kind::read);
  void submit_after(std::chrono::milliseconds delay, std::function<void()> work);
  void catch_up(const std::shared_ptr<Subscriber>& subscriber);
  template <class Work>
  void forward_assertion_failure(const Work& work);

  Result<std::shared_ptr<Subscription>> subscribe_to_feed();
  void on_caught_up(const std::shared_ptr<Subscriber>& subscriber, const Result<void>& current);
  void on_news(const News& news);
  void run_time_slice(RunQueue& queue);
  Run execute(SharedQuery& query);
  void remove(const std::shared_ptr<Subscriber>& subscriber);
  void enqueue_due();
  void poll_schema();
  Result<void> check_connected() const;
  // These require that mutex_ is held. The first two release it while they call the application.
  void run_next(RunQueue& queue, Lock& lock);
  void deliver_next(Lock& lock);
  SharedQuery& attach(Subscriber& subscriber);
  void publish(SharedQuery& query, Run run);
  void finish_run(SharedQuery& query, std::optional<state::ReadSet> reads);
  void queue_delivery(Subscriber& subscriber, std::shared_ptr<const Outcome> outcome);
  void invalidate(SharedQuery& query);
  void invalidate_all();
  void schedule(SharedQuery& query, Clock::time_point due);
  void unschedule(SharedQuery& query);
  void request_work();
  void invite_another_thread();

  detail::DbImpl& db_;
  std::mutex feed_mutex_;
  std::weak_ptr<Subscription> feed_;  ///< guarded by feed_mutex_; the listeners own it
  mutable std::mutex mutex_;
  // Guarded by mutex_. No subscriber may be destroyed under it, because its handler may own other live queries.
  std::set<std::shared_ptr<Subscriber>> subscribers_;
  std::map<const client::WantedQuery*, std::shared_ptr<SharedQuery>, CallOrder> queries_;
  WatchedReads watched_;
  std::set<std::pair<Clock::time_point, SharedQuery*>> scheduled_;  ///< by their due times
  RunQueue plain_queue_{Job::Kind::read};             ///< the declared queries; its jobs also deliver the results
  RunQueue sql_queue_{Job::Kind::capped};             ///< SQL statements, which may use only a part of the pool
  std::deque<std::weak_ptr<Subscriber>> deliveries_;  ///< the subscribers that wait for a call of their handler
  std::optional<std::uint64_t> schema_revision_;      ///< the last one seen; empty while nothing polls the schema
  bool is_timer_set_ = false;                         ///< a call of enqueue_due() is pending
  bool stopped_ = false;
};

}  // namespace flotilla::db
