#include "db/consumers/event_reads.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/for_verbs.hpp"
#include "db/consumers/event_pages.hpp"
#include "db/db_impl.hpp"
#include "db/open/peer_client.hpp"
#include "db/tokens/consumer_rights.hpp"
#include "flotilla/encoding.hpp"
#include "journal/journal.hpp"

namespace flotilla::db {
namespace {

using EventClock = std::chrono::steady_clock;

constexpr std::size_t event_reads_max = 1024;
constexpr std::chrono::minutes event_wait_max{5};
constexpr std::chrono::milliseconds event_poll{10};
/// A page ends after this time, even if the entries so far had no event.
constexpr std::chrono::milliseconds event_search_max{250};
/// For how long a read waits until the members have compared the commands that completed before it.
constexpr std::chrono::milliseconds agreement_patience{2500};

}  // namespace

Result<state::StoredConsumer> consumer_for(detail::DbImpl& db, const detail::Caller& caller, const std::string& name) {
  return db.read_local().and_then([&](const ReadTxn& txn) { return permitted_consumer(caller, txn, name); });
}

struct EventReads::Read {
  detail::ConsumerRequest request;
  detail::Caller caller;
  Index committed;
  Completion done;
  EventClock::time_point begun = EventClock::now();
  Index position = {};
  // While other members are asked:
  std::vector<Address> unasked = {};
  std::string refusals = {};
  bool is_lost = true;  ///< none of them will ever have the entry

  bool is_over() const {
    return EventClock::now() - begun >= (position < committed ? agreement_patience : request.read.wait);
  }
};

void EventReads::begin(const detail::ConsumerRequest& request, const detail::Caller& caller, Index committed,
                       Completion done) {
  if (request.read.events_max == 0 || request.read.wait > event_wait_max || request.read.wait.count() < 0)
    return done(fail(Errc::invalid_argument, "a read asks for at least 1 event, and waits for 0 to 5 minutes"));
  const auto read = std::make_shared<Read>(Read{request, caller, committed, std::move(done)});
  std::unique_lock lock(mutex_);
  reads_.insert(read);
  const bool is_too_many = reads_.size() > event_reads_max;
  lock.unlock();
  if (is_too_many) return end(read, fail(Errc::overloaded, "too many reads of consumers wait on this member"));
  in_job(read, &EventReads::collect);
}

void EventReads::in_job(const Shared& read, void (EventReads::*step)(const Shared&)) {
  db_.journal_jobs().submit({.run = [this, read, step](const JobTerms&, const Job::Room&) { (this->*step)(read); },
                             .fail = [this, read](const Error& why) { end(read, fail(why)); }});
}

void EventReads::collect(const Shared& read) {
  const auto consumer = consumer_for(db_, read->caller, read->request.name);
  if (!consumer) return end(read, fail(consumer.error()));
  if (!read->position) {
    const std::string& after = read->request.read.after;
    const auto position = after.empty() ? Index{consumer->position} : index_of_position(after, db_.cluster_id());
    if (!position) return end(read, fail(position.error()));
    if (!after.empty() && *position > read->committed)
      return end(read,
                 fail(Errc::invalid_argument, fmt::format("the position {} is beyond the end of the log", after)));
    read->position = *position;
  }
  const journal::Journal* const journal = db_.journal();
  if (journal == nullptr) return pass_on(read, {Errc::damaged, "it writes no journal"});
  EventPageWriter page(consumer->interest, read->position, read->request.read.events_max);
  bool has_more = true;
  for (const auto until = EventClock::now() + event_search_max;
       has_more && !page.is_full() && EventClock::now() < until;) {
    const auto found = journal->read(page.position());
    const bool is_starting = !found && found.error() == Errc::timeout;
    if (is_starting && page.empty() && !read->is_over()) return wait(read);
    if (!found && page.empty()) return pass_on(read, found.error());
    if (!found) break;
    const std::optional<journal::Journal::Found>& next = *found;
    has_more = next.has_value();
    if (next) page.add(next->volume, next->through);
    read->position = page.position();
  }
  const bool is_last = read->position >= read->committed;
  if (page.empty() && !has_more) {
    if (!read->is_over()) return wait(read);
    if (!is_last && db_.options().durability == Durability::every_commit) {
      return end(read, fail(Errc::timeout,
                            fmt::format(
                                "no majority of the voters has confirmed yet that it has the same data after entry {}. "
                                "If that lasts, see `flotilla status`",
                                read->position.value)));
    }
  }
  end(read, page.finish(db_.cluster_id(), is_last));
}

void EventReads::wait(const Shared& read) {
  db_.later(event_poll, [this, read] {
    read->is_over() || db_.journal()->backlog().readable() > read->position ? in_job(read, &EventReads::collect)
                                                                            : wait(read);
  });
}

void EventReads::pass_on(const Shared& read, const Error& own) {
  using Action = detail::ConsumerRequest::Action;
  if (std::exchange(read->request.action, Action::read_here) == Action::read_here) return end(read, fail(own));
  const Status status = db_.status();
  read->request.read.after = position_text(status.cluster_id, read->position);
  // A member that is gone takes the whole time, and the caller's deadline must allow for several.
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
                   [&](const Address& address) { return address != helpful_; });
    former = peers_;  // a client waits for its completions when it ends, and those need the lock
    std::erase_if(peers_, [&](const auto& peer) { return std::ranges::count(read->unasked, peer.first) == 0; });
  }
  ask_next(read);
}

void EventReads::ask_next(const Shared& read) {
  if (read->unasked.empty()) {
    const std::string what = fmt::format("the events after entry {} ({})", read->position.value, read->refusals);
    if (!read->is_lost) return end(read, fail(Errc::io_error, "no member can now read " + what));
    if (db_.journal() != nullptr) db_.journal()->note_missing_everywhere(read->position.next());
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
    if (!page) {
      read->refusals += fmt::format("; {}: {}", address, page.error().message());
      read->is_lost = read->is_lost && page.error() == Errc::damaged;
      return in_job(read, &EventReads::ask_next);
    }
    {
      const std::lock_guard noting(mutex_);
      helpful_ = address;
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
