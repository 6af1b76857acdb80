// Runs each live query again when the change feed reports something that it has read, or the stored schema changes.
//
// A *listener* is what live_query() returns. Listeners with the same call and token share one *question*, and so its runs. Runs and
// calls of handlers wait here, and take short turns in the pool of queries, so that single queries need not wait behind all of them.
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

/// Live queries may outlive the database, and keep this object alive. It uses the database only until stop(). Thread: any.
class LiveQueries : public std::enable_shared_from_this<LiveQueries> {
 public:
  explicit LiveQueries(detail::DbImpl& db) : db_(db) {}

  Result<detail::LiveQuery> add(client::WantedQuery wanted, detail::AnswerHandler<Bytes> handler);
  /// Ends all live queries, and waits for their handlers.
  void stop();

 private:
  class Listener;
  struct Question;
  struct Outcome;
  using Clock = Queries::Clock;
  using Lock = std::unique_lock<std::mutex>;
  /// Tells calls apart by all that their results may depend on.
  struct CallOrder {
    bool operator()(const client::WantedQuery* left, const client::WantedQuery* right) const;
  };
  /// The questions that are due, and need the same kind of job.
  struct Lane {
    Job::Kind kind;
    std::deque<std::weak_ptr<Question>> due = {};
    bool awaits_thread = false;
  };

  // The member's loop must never take mutex_, so timers and completions only call in_pool().
  void in_pool(const std::function<void()>& work, Job::Kind kind = Job::Kind::read);
  void later(std::chrono::milliseconds delay, std::function<void()> work);
  void catch_up(const std::shared_ptr<Listener>& listener);

  Result<std::shared_ptr<Subscription>> follow_feed();
  void caught_up(const std::shared_ptr<Listener>& listener, const Result<void>& current);
  void hear(const News& news);
  void take_turn(Lane& lane);
  std::shared_ptr<const Outcome> ask(Question& question, std::optional<state::ReadSet>& reads);
  void remove(const std::shared_ptr<Listener>& listener);
  void begin_due();
  void watch_schema();
  Result<void> is_served() const;
  // These require that mutex_ is held. The first two release it meanwhile.
  void run_next(Lane& lane, Lock& lock);
  void tell_next(Lock& lock);
  Question& join(Listener& listener);
  void finish(Question& question, std::optional<state::ReadSet> reads);
  void offer(Listener& listener, std::shared_ptr<const Outcome> outcome);
  void renew(Question& question);
  void renew_all();
  void plan(Question& question, Clock::time_point due);
  void unplan(Question& question);
  void request_work();

  detail::DbImpl& db_;
  std::mutex feed_mutex_;
  std::weak_ptr<Subscription> feed_;  ///< guarded by feed_mutex_; the listeners own it
  mutable std::mutex mutex_;
  // Guarded by mutex_. No listener may be destroyed while that is held, because its handler may own other live queries.
  std::set<std::shared_ptr<Listener>> listeners_;
  std::map<const client::WantedQuery*, std::shared_ptr<Question>, CallOrder> questions_;
  WatchedReads watched_;
  std::set<std::pair<Clock::time_point, Question*>> planned_;
  Lane plain_{Job::Kind::read};
  Lane capped_{Job::Kind::capped};
  std::deque<std::weak_ptr<Listener>> untold_;
  std::optional<std::uint64_t> schema_revision_;  ///< set while it is watched
  bool looks_ = false;
  bool stopped_ = false;
};

}  // namespace flotilla::db
