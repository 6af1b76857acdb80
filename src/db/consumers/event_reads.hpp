// Serves the reads of durable consumers on one member.
//
// A read first checks that its position belongs to the history of this database, and then collects a page of events
// from the journal. If there are none yet, it polls until its time is up. If this member lacks the entries, it forwards
// the read to the other members, one after the other.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <set>

#include "db/consumers/event_pages.hpp"
#include "flotilla/client.hpp"
#include "flotilla/model/consumers.hpp"
#include "state/access/consumer_rows.hpp"

namespace flotilla::db {

/// Returns the row of a consumer, or an error unless the caller may read and acknowledge its events.
Result<state::StoredConsumer> consumer_for(detail::DbImpl& db, const model::Caller& caller, const std::string& name);

/// Thread: any. A read alternates between long jobs and waiting on the loop.
class EventReads {
 public:
  explicit EventReads(detail::DbImpl& db) : db_(db) {}

  /// `committed` is the result of a barrier that began after the request arrived. For an acknowledgement, this function
  /// only checks that the position belongs to the history of this database.
  void begin(const detail::ConsumerRequest& request, const model::Caller& caller, Index committed, Completion done);
  /// Ends all reads. Requires: no job runs any more.
  void stop();

 private:
  struct Read;
  using Shared = std::shared_ptr<Read>;
  void in_job(const Shared& read, void (EventReads::*step)(const Shared&));
  std::optional<Error> changed_replay_error(const Read& read, const state::StoredConsumer& consumer) const;
  Result<void> set_position(Read& read, const state::StoredConsumer& consumer) const;
  Result<std::optional<std::uint64_t>> digest_at(Index index);
  void remember(const EventPosition& position);
  bool check(const Shared& read);
  void prepare(const Shared& read);
  void collect(const Shared& read, const state::StoredConsumer& consumer);
  void wait(const Shared& read);
  void forward(const Shared& read, const Error& own);
  void ask_next(const Shared& read);
  void end(const Shared& read, Result<Bytes> result);

  detail::DbImpl& db_;
  std::mutex mutex_;
  // All guarded by mutex_:
  std::set<Shared> reads_;
  std::map<Address, std::shared_ptr<Client>> peers_;
  /// Positions that were recently returned. They are confirmed, so checking them again needs no file.
  std::deque<EventPosition> recent_;
  Address preferred_peer_;  ///< the last member that had the entries
};

}  // namespace flotilla::db
