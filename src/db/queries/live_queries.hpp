// Runs each live query again when the change feed reports something that it has read, or the stored schema changes.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <vector>

#include "db/queries/queries.hpp"
#include "db/queries/span_index.hpp"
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
  class Live;
  using Clock = Queries::Clock;
  using Lives = std::vector<std::shared_ptr<Live>>;
  /// What a run has found out.
  struct Run {
    Index index = {};
    std::optional<state::ReadSet> reads = {};  ///< nullopt: it could not run, and must be tried again
  };

  Result<std::shared_ptr<Subscription>> follow_feed();
  void hear(const News& news);
  void begin(const Lives& lives);
  void run(const std::shared_ptr<Live>& live);
  void failed(const std::shared_ptr<Live>& live, const Error& why);
  void finish(const std::shared_ptr<Live>& live, Run run);
  void remove(const std::shared_ptr<Live>& live);
  void begin_due();
  void watch_schema();
  Result<void> is_served() const;
  // These require that mutex_ is held.
  void plan(Live& live, Clock::time_point due, Lives& now);
  void doubt_all(Lives& now);
  void unplan(Live& live);
  void look_later();

  detail::DbImpl& db_;
  std::mutex feed_mutex_;
  std::weak_ptr<Subscription> feed_;  ///< guarded by feed_mutex_; the live queries own it
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::set<std::shared_ptr<Live>> all_;
  SpanIndex<Live> readers_;
  std::set<std::pair<Clock::time_point, Live*>> planned_;
  Index newest_;                                  ///< of the changes that the feed has reported
  std::optional<std::uint64_t> schema_revision_;  ///< set while it is watched
  bool looks_ = false;
  bool stopped_ = false;
};

}  // namespace flotilla::db
