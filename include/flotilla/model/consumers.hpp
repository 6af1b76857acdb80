// A durable consumer gets every change and every message of WriteTxn::notify(), in order and at least once. Its position is part of
// the database, and its events come from the journal (Options::journal_dir). docs/consumers.md teaches them.
//
//   commands.add(model::consumers);
//   model::Consumer mailer(db, "mailer");
//   if (auto created = mailer.create({.topics = {"mail"}}); !created) return created;
//   const model::EventPage page = mailer.read({.wait = std::chrono::seconds(10)}).value();
//   for (const model::DurableEvent& event : page.events) send(event.id(), event.value);
//   return mailer.acknowledge(page.position);
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/caller.hpp"
#include "flotilla/completion.hpp"
#include "flotilla/feed.hpp"

namespace flotilla {
class Client;
class Commands;
class DB;
}  // namespace flotilla

namespace flotilla::detail {

struct ConsumersDeclaration {
  const ConsumersDeclaration& flotilla_declaration() const { return *this; }
  void add_to(Commands& commands) const;
};
struct ConsumerRequest;

}  // namespace flotilla::detail

namespace flotilla::model {

/// Pass this to Commands::add() on all members. `flotilla serve` adds it.
inline constexpr auto consumers = detail::ConsumersDeclaration();

/// What a consumer gets. If both lists are empty, that is all messages, and the changes of all tables except indexes and those whose
/// names begin with `flotilla:`.
struct Interest {
  std::vector<std::string> tables = {};
  std::vector<std::string> topics = {};

  friend bool operator==(const Interest&, const Interest&) = default;
};

/// A change or a message. Its views are valid as long as its page, or a copy of that.
struct DurableEvent : Event {
  std::uint32_t number = 0;      ///< counts all changes and messages of its entry, from 0
  std::uint64_t digest = 0;      ///< of its entry; see ReadTxn::digest()
  std::string_view schema = {};  ///< describes the types of its table, for json_lines()

  /// Returns an id that is the same each time the event is delivered, on all members. No other event of this database has it, even after a restore.
  std::string id() const;
};

/// The events of some consecutive log entries. The events of one command are never split over two pages.
struct EventPage {
  std::vector<DurableEvent> events;
  Index index;                          ///< the last of these entries. It also advances over entries without events
  std::string position;                 ///< identifies that entry and its history, for Consumer::acknowledge()
  bool is_last = false;                 ///< no command that had completed before the read began has later events
  std::shared_ptr<const Bytes> memory;  ///< owns the bytes to which the events refer
};

/// Returns each event as a JSON object on a line of its own. The rows of a declared table have the types that it had at that entry.
std::string json_lines(const EventPage& page);

struct ReadEvents {
  /// The page ends with the entry that reaches this number, or 4 MiB.
  std::uint64_t events_max = 10'000;
  /// How long to wait for new commands if there is no event, at most 5 minutes.
  std::chrono::milliseconds wait{0};
  /// An EventPage::position. Default: the last one that was acknowledged.
  std::string after = {};
};

struct FollowEvents {
  std::uint64_t events_max = 10'000;
  /// follow() calls this after each page, also an empty one, and about once per second while the cluster works. If it returns true,
  /// follow() ends with success.
  std::function<bool()> stop = {};
  /// Gets each error after which the call tries again, for example during an election.
  std::function<void(const Error&)> on_retry = {};
  /// Whether follow() ends at the first page that has EventPage::is_last.
  bool until_last = false;
  /// If false, follow() only reads, so the next reader gets the same events.
  bool acknowledges = true;
};

struct ConsumerInfo {
  std::string name;
  Interest interest;
  std::uint64_t index = 0;    ///< it has acknowledged the entries up to this one
  std::uint64_t behind = 0;   ///< the number of later entries, with or without events
  LogTime acknowledged = {};  ///< when it last did so, or was created
};

/// Refers to a consumer by its name, which has 1 to 64 letters, digits or characters of `-_.@`. The DB or Client must outlive it, and
/// must not move. All functions wait, need a leader, and may be repeated. Besides the errors of commands, they return not_found if the consumer
/// does not exist. Thread: any.
class Consumer {
 public:
  Consumer(DB& db, std::string name);
  Consumer(Client& client, std::string name);

  /// The consumer gets what happens after this call. If it exists with the same interest, it keeps its position. Errors:
  /// invalid_argument, also if it has another interest, or if the member writes no journal.
  [[nodiscard]] Result<void> create(const Interest& interest = {}) const;
  [[nodiscard]] Result<void> remove() const;
  /// After a restore, reads fail until this is called. They then go on from the restored position. The receiver may have changes
  /// that the database has lost, so rebuild its copy.
  [[nodiscard]] Result<void> reset() const;

  /// Returns the next events. It does not change the position, so a second call returns them again. Errors: damaged, if no member has
  /// them any more; wrong_cluster, if the position belongs to a history that the database has left, as by a restore.
  [[nodiscard]] Result<EventPage> read(const ReadEvents& options = {}) const;
  /// Call it once the receiver has made the events durable. The position never goes back.
  [[nodiscard]] Result<void> acknowledge(std::string_view position) const;
  /// Passes each page with events to `handler`, and acknowledges it if that succeeds. Returns the first error of the handler, or the first
  /// other error that a retry would not cure.
  [[nodiscard]] Result<void> follow(const std::function<Result<void>(const EventPage&)>& handler,
                                    const FollowEvents& options = {}) const;

 private:
  std::function<Result<Bytes>(const detail::ConsumerRequest&)> ask_;
  std::string name_;
};

/// These return all consumers, sorted by name.
[[nodiscard]] Result<std::vector<ConsumerInfo>> list_consumers(DB& db);
[[nodiscard]] Result<std::vector<ConsumerInfo>> list_consumers(Client& client);
/// Returns the JSON array with which GET /consumers answers.
std::string consumers_json(const std::vector<ConsumerInfo>& all);

}  // namespace flotilla::model

namespace flotilla::detail {

/// The request that the functions above send to a member. It is encoded as a typed value.
struct ConsumerRequest {
  enum class Action : std::uint8_t { list, create, remove, read, acknowledge, read_here, reset };
  Action action = Action::list;
  std::string name = {};
  model::Interest interest = {};
  model::ReadEvents read = {};  ///< `after` is also the position to acknowledge
};
/// `done` runs as a Completion does.
void ask_consumers(DB& db, const ConsumerRequest& request, const model::Caller& caller, CompletionOf<Bytes> done);
Result<model::EventPage> decode_event_page(Bytes answer);
Result<std::vector<model::ConsumerInfo>> decode_consumers(const Bytes& answer);

}  // namespace flotilla::detail
