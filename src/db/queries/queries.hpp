// Runs the queries of a member's program: see flotilla/model/query.hpp.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/digest_at.hpp"
#include "client/protocol.hpp"
#include "db/queries/offered_queries.hpp"
#include "db/threads/job_queue.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/host.hpp"
#include "flotilla/model/functions.hpp"
#include "state/apply/call_stats.hpp"
#include "state/values/read_set.hpp"

namespace flotilla::detail {
class DbImpl;
}

namespace flotilla::db {

/// Thread: any.
class Queries {
 public:
  using Answer = model::Answer<Bytes>;
  using Clock = std::chrono::steady_clock;
  using OfferPart = std::function<bool(std::string_view)>;  ///< see detail::QueryScope::offer_part
  /// One call of a query. It only refers to its parts, which the caller must keep alive.
  struct Call {
    std::string_view name;
    const std::vector<Bytes>& args;
    const model::QueryOptions& options;
    Clock::time_point deadline;
    const detail::Abandoned& abandoned;
    OfferPart offer_part = {};
  };

  explicit Queries(detail::DbImpl& db);

  /// Waits until the member is as current as the options demand, and runs the query on this thread.
  Result<Answer> run(std::string_view name, const std::vector<Bytes>& args, const model::QueryOptions& options,
                     const detail::Abandoned& abandoned = {});
  /// Like run(), but returns at once. The query runs on a thread of the pool.
  void start(client::WantedQuery wanted, detail::AnswerCompletion done, detail::Abandoned abandoned = {},
             OfferPart offer_part = {});
  /// Lists the commands and queries that the caller may use.
  Result<model::Functions> describe(const model::Caller& caller);

  // The steps of a call, for live queries:

  /// Fails if the caller may not run the query, or if there is none of this name.
  Result<void> admit(const ReadTxn& txn, std::string_view name, const model::Caller& caller) const;
  Clock::time_point deadline_of(const model::QueryOptions& options) const;
  /// Calls `done` once this member is as current as the options demand.
  void catch_up(const model::QueryOptions& options, std::function<void(const Result<void>&)> done);
  /// Runs the query in `txn`. Unless `reads` is nullptr, it receives the read set, even if the query fails.
  Result<Answer> run_in(const ReadTxn& txn, const Call& call, state::ReadSet* reads);
  /// Whether the result follows from the data, unlike an error of the member. It holds until the read set changes.
  static bool follows_from_data(const Result<Answer>& result);
  /// Calls `work` exactly once: with nullptr on a thread of the pool, or on any thread with the reason for a refusal.
  void submit(std::string_view name, Clock::time_point deadline, std::function<void(const Error* refusal)> work,
              detail::Abandoned abandoned = {});
  JobQueue& pool() { return pool_; }
  OfferedQueries& offered() { return *offered_; }

 private:
  struct Started;

  Result<Answer> run_now(const Call& call);
  Result<Answer> run_in_scope(const ReadTxn& txn, const Call& call, state::ReadSet* reads);
  void count(std::string_view name, Duration time, const Result<Answer>& answer);

  detail::DbImpl& db_;
  /// Of the declared queries. It does not change, so threads that run queries share no lock for it.
  std::map<std::string_view, CallStats::Series*> series_;
  const std::shared_ptr<OfferedQueries> offered_ = std::make_shared<OfferedQueries>();
  JobQueue pool_;
};

}  // namespace flotilla::db
