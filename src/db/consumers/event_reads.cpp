#include "db/consumers/event_reads.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/internal_calls.hpp"
#include "db/consumers/event_pages.hpp"
#include "db/db_impl.hpp"
#include "db/open/peer_client.hpp"
#include "db/tokens/consumer_permissions.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/encoding.hpp"
#include "journal/consumers.hpp"
#include "journal/journal.hpp"

namespace flotilla::db {
namespace {

using EventClock = std::chrono::steady_clock;

constexpr std::size_t event_reads_max = 1024;
constexpr std::chrono::minutes event_wait_max{5};
constexpr std::chrono::milliseconds event_poll{10};
/// A page ends after this time, even if the entries so far had no event.
constexpr std::chrono::milliseconds event_search_max{250};
/// How long a read waits for a majority to confirm the entries that were committed before it.
constexpr std::chrono::milliseconds agreement_timeout{2500};
constexpr std::size_t recent_positions_max = 256;

Error of_another_branch(std::string_view position) {
  return {
      Errc::wrong_cluster,
      fmt::format("the position {} belongs to a history that this database has left, for example by going back to a "
                  "copy of its directory. The receiver may have events that the database has lost, so rebuild its copy",
                  position),
      detail::Cause::another_branch};
}

}  // namespace

Result<state::StoredConsumer> consumer_for(detail::DbImpl& db, const model::Caller& caller, const std::string& name) {
  return db.read_local().and_then([&](const ReadTxn& txn) {
    auto consumer = permitted_consumer(caller, txn, name);
    if (consumer && txn.table(state::consumers_table).contains(state::restore_mark_key(name)))
      consumer = fail(state::restored_consumer(name));
    return consumer;
  });
}

struct EventReads::Read {
  detail::ConsumerRequest request;
  model::Caller caller;
  Index committed;
  Completion done;
  EventClock::time_point begun = EventClock::now();
  EventPosition position = {};
  bool is_checked = false;  ///< the position is known to be one of this history
  const bool only_checks = request.action == detail::ConsumerRequest::Action::acknowledge;
  // These are used while the read is forwarded:
  std::vector<Address> unasked = {};
  std::string refusals = {};
  bool is_lost = true;  ///< all members asked so far have said that they lack the entry

  bool has_timed_out() const {
    return EventClock::now() - begun >=
           (position.index < committed || !is_checked ? agreement_timeout : request.read.wait);
  }
};

void EventReads::begin(const detail::ConsumerRequest& request, const model::Caller& caller, Index committed,
                       Completion done) {
  if (request.read.events_max == 0 || request.read.wait > event_wait_max || request.read.wait.count() < 0)
    return done(fail(Errc::invalid_argument, "a read asks for at least 1 event, and waits for 0 to 5 minutes"));
  const auto read = std::make_shared<Read>(Read{request, caller, committed, std::move(done)});
  std::unique_lock lock(mutex_);
  reads_.insert(read);
  const bool is_too_many = reads_.size() > event_reads_max;
  lock.unlock();
  if (is_too_many) return end(read, fail(Errc::overloaded, "too many reads of consumers wait on this member"));
  in_job(read, &EventReads::prepare);
}

void EventReads::in_job(const Shared& read, void (EventReads::*step)(const Shared&)) {
  db_.journal_jobs().submit(
      {.run = [this, read, step](const JobLimits&, const Job::CopyPermit&) { (this->*step)(read); },
       .fail = [this, read](const Error& why) { end(read, fail(why)); }});
}

std::optional<Error> EventReads::changed_replay_error(const Read& read, const state::StoredConsumer& consumer) const {
  journal::Journal* const journal = db_.journal();
  if (journal == nullptr) return std::nullopt;
  const Index position{consumer.position};
  auto refusal =
      journal::changed_replay_error(read.request.name, position, consumer.acknowledged, journal->lineage().forks());
  // The error is only final once the changed replay is confirmed, because the majority may still reject it.
  if (!refusal || journal->backlog().readable() >= position) return refusal;
  return Error(Errc::timeout, "no majority of the voters has confirmed the changed replay of this member yet");
}

Result<void> EventReads::set_position(Read& read, const state::StoredConsumer& consumer) const {
  const std::string& after = read.request.read.after;
  if (after.empty() && !read.only_checks) {
    read.position = {Index{consumer.position}};
    return {};
  }
  const auto position = parse_position(after, db_.cluster_id());
  if (!position) return fail(position.error());
  read.position = *position;
  if (position->index <= read.committed) return {};
  if (position->digest) return fail(of_another_branch(after));
  return fail(Errc::invalid_argument, fmt::format("the position {} is beyond the end of the log", after));
}

Result<std::optional<std::uint64_t>> EventReads::digest_at(Index index) {
  if (db_.journal() == nullptr) return fail(Errc::damaged, "it writes no journal");
  {
    const std::lock_guard lock(mutex_);
    if (const auto known = std::ranges::find(recent_, index, &EventPosition::index); known != recent_.end())
      return known->digest;
  }
  return db_.journal()->digest_at(index);
}

void EventReads::remember(const EventPosition& position) {
  const std::lock_guard lock(mutex_);
  if (!position.digest || std::ranges::count(recent_, position) > 0) return;
  if (recent_.size() == recent_positions_max) recent_.pop_back();
  recent_.push_front(position);
}

/// Returns true if the read's position belongs to this history. Otherwise, it has ended the read, made it wait, or
/// forwarded it.
bool EventReads::check(const Shared& read) {
  const auto digest = read->position.digest ? digest_at(read->position.index) : std::nullopt;
  if (digest && *digest == read->position.digest) return read->is_checked = true;
  if (digest && *digest) {
    end(read, fail(of_another_branch(read->request.read.after)));
  } else if ((digest || digest.error() == Errc::timeout) && !read->has_timed_out()) {
    wait(read);
  } else {
    forward(read, digest ? Error(Errc::timeout, "no majority has confirmed its data yet") : digest.error());
  }
  return false;
}

void EventReads::prepare(const Shared& read) {
  const auto consumer = consumer_for(db_, read->caller, read->request.name);
  if (!consumer) return end(read, fail(consumer.error()));
  if (const auto refusal = changed_replay_error(*read, *consumer)) return end(read, fail(*refusal));
  if (!read->is_checked) {
    if (const auto set = set_position(*read, *consumer); !set) return end(read, fail(set.error()));
    if (!check(read)) return;
  }
  read->only_checks ? end(read, Bytes()) : collect(read, *consumer);
}

void EventReads::collect(const Shared& read, const state::StoredConsumer& consumer) {
  const journal::Journal* const journal = db_.journal();
  if (journal == nullptr) return forward(read, {Errc::damaged, "it writes no journal"});
  EventPageWriter page(consumer.interest, read->position.index, read->request.read.events_max);
  bool has_more = true;
  for (const auto until = EventClock::now() + event_search_max;
       has_more && !page.is_full() && EventClock::now() < until;) {
    const auto found = journal->read(page.position());
    const bool is_starting = !found && found.error() == Errc::timeout;
    if (is_starting && page.empty() && !read->has_timed_out()) return wait(read);
    if (!found && page.empty()) return forward(read, found.error());
    if (!found) break;
    const std::optional<journal::Journal::Found>& next = *found;
    has_more = next.has_value();
    if (!next) break;
    if (const auto digest = read->position.digest; digest && !next->volume.has_digest({page.position(), *digest}))
      return end(read, fail(of_another_branch(position_text(db_.cluster_id(), read->position))));
    page.add(next->volume, next->through);
    read->position = {page.position(), next->volume.truncated_after(page.position()).last.digest};
  }
  const bool is_last = read->position.index >= read->committed;
  if (page.empty() && !has_more) {
    if (!read->has_timed_out()) return wait(read);
    if (!is_last && db_.options().durability == Durability::every_commit) {
      return end(read, fail(Errc::timeout,
                            fmt::format(
                                "no majority of the voters has confirmed yet that it has the same data after entry {}. "
                                "If that lasts, see `flotilla status`",
                                read->position.index.value)));
    }
  }
  const auto digest = read->position.digest ? read->position.digest : digest_at(read->position.index);
  // The entry that has created the consumer may not be confirmed yet.
  const bool may_wait = db_.options().durability == Durability::every_commit;
  if (digest && !*digest && may_wait && EventClock::now() - read->begun < agreement_timeout) return wait(read);
  read->position.digest = digest.value_or(std::nullopt);
  // The member may have learned of a fork meanwhile.
  if (const auto refusal = changed_replay_error(*read, consumer)) return end(read, fail(*refusal));
  remember(read->position);
  end(read, page.finish(db_.cluster_id(), is_last, read->position.digest));
}

void EventReads::wait(const Shared& read) {
  db_.later(event_poll, [this, read] {
    const Index needed = read->position.index + (read->is_checked ? 1 : 0);
    read->has_timed_out() || db_.journal()->backlog().readable() >= needed ? in_job(read, &EventReads::prepare)
                                                                           : wait(read);
  });
}

/// Asks the other members, because this one has failed with the error `own`. A forwarded read is never forwarded again.
void EventReads::forward(const Shared& read, const Error& own) {
  using Action = detail::ConsumerRequest::Action;
  if (std::exchange(read->request.action, Action::read_here) == Action::read_here) return end(read, fail(own));
  const Status status = db_.status();
  read->request.read.after = position_text(status.cluster_id, read->position);
  if (read->only_checks) read->request.read.events_max = 1;
  // The wait is shortened because an unreachable member uses up all of it, and several may have to be asked before the
  // caller's deadline.
  read->request.read.wait = std::min<std::chrono::milliseconds>(read->request.read.wait, std::chrono::seconds(1));
  read->refusals = "this member: " + own.message();
  read->is_lost = own == Errc::damaged;
  for (const MemberInfo& member : status.members) {
    if (member.id != status.node_id) read->unasked.push_back(member.address);
  }
  decltype(peers_) former;
  {
    const std::lock_guard lock(mutex_);
    std::partition(read->unasked.begin(), read->unasked.end(),
                   [&](const Address& address) { return address != preferred_peer_; });
    // The copy makes unused clients end after the lock is released. A client's destructor waits for its completions,
    // and those take the lock.
    former = peers_;
    std::erase_if(peers_, [&](const auto& peer) { return std::ranges::count(read->unasked, peer.first) == 0; });
  }
  ask_next(read);
}

void EventReads::ask_next(const Shared& read) {
  if (read->unasked.empty()) {
    // Repeating an acknowledgement changes nothing, even if its entry has expired.
    const auto consumer = consumer_for(db_, read->caller, read->request.name);
    if (read->only_checks && consumer && read->position.index.value <= consumer->position) return end(read, Bytes());
    const std::string what = fmt::format("the events after entry {} ({})", read->position.index.value, read->refusals);
    if (!read->is_lost) return end(read, fail(Errc::io_error, "no member can now read " + what));
    if (db_.journal() != nullptr) db_.journal()->note_missing_everywhere(read->position.index.next());
    return end(read, fail(Errc::damaged,
                          fmt::format("no member has {}. Nothing was skipped. See \"Lost events\" in docs/consumers.md",
                                      what)));
  }
  const Address address = read->unasked.back();
  read->unasked.pop_back();
  std::unique_lock lock(mutex_);
  if (!peers_.contains(address)) {
    auto opened = open_peer(db_.options(), address, db_.cluster_id());
    if (!opened) {
      lock.unlock();
      return end(read, fail(Errc::io_error, opened.error().message(), opened.error()));
    }
    peers_[address] = std::make_shared<Client>(std::move(*opened));
  }
  const std::shared_ptr<Client> peer = peers_[address];
  lock.unlock();
  const auto answered = [this, read, address](Result<Bytes> page) {
    if (!page && detail::cause_of(page.error()).has(detail::Cause::another_branch)) return end(read, std::move(page));
    if (!page) {
      read->refusals += fmt::format("; {}: {}", address, page.error().message());
      read->is_lost = read->is_lost && page.error() == Errc::damaged;
      return in_job(read, &EventReads::ask_next);
    }
    {
      const std::lock_guard noting(mutex_);
      preferred_peer_ = address;
    }
    // The token may have been revoked meanwhile.
    end(read,
        consumer_for(db_, read->caller, read->request.name).and_then([&](const auto&) { return std::move(page); }));
  };
  client::ask_about_consumer(*peer, encode_value(read->request), read->request.read.wait, answered);
}

void EventReads::end(const Shared& read, Result<Bytes> result) {
  std::unique_lock lock(mutex_);
  if (reads_.erase(read) == 0) return;
  lock.unlock();
  std::exchange(read->done, {})(std::move(result));
}

void EventReads::stop() {
  std::unique_lock lock(mutex_);
  const std::set<Shared> reads = reads_;
  const auto peers = std::exchange(peers_, {});
  lock.unlock();
  for (const Shared& read : reads) end(read, fail(Errc::shutting_down, "the database was closed"));
}

}  // namespace flotilla::db
