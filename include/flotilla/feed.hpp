// The change feed reports the changes that commands make, once a majority has confirmed them. Use it for caches, watchers,
// notifications and indexes outside the database.
//
//   #include <future>
//   #include <iostream>
//   #include <map>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/standard.hpp>
//
//   auto db = flotilla::DB::open(options, flotilla::standard_commands()).value();
//   std::map<std::string, std::string> cache;  // a copy of the table "users" that is always up to date
//   std::promise<void> copied;
//   const auto update = [&](const flotilla::News& news) {
//     const bool was_empty = cache.empty();
//     if (news.view != nullptr) {  // at first, and whenever changes were missed
//       cache.clear();
//       for (auto [key, value] : news.view->table("users").all()) cache.emplace(key, value);
//     }
//     for (const flotilla::Event& event : news.events) {
//       if (event.operation == flotilla::Write::Operation::put) cache.insert_or_assign(std::string(event.key), event.value);
//       if (event.operation == flotilla::Write::Operation::remove) cache.erase(std::string(event.key));
//       if (event.operation == flotilla::Write::Operation::clear) cache.clear();
//     }
//     if (was_empty && !cache.empty()) copied.set_value();  // the first view may already contain the row
//   };
//   const flotilla::Subscription subscription = db.subscribe({.table = "users"}, update).value();
//   db.command("put", {"users", "alice", "admin"}).get().value();
//   copied.get_future().wait();
//   std::cout << "alice is " << cache["alice"] << "\n";
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/signature.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "flotilla/write.hpp"

namespace flotilla {

/// One change to a table, or one message of WriteTxn::notify(). Its views are valid until the handler returns.
struct Event {
  Index index;  ///< log entry of the command
  LogTime time;
  Write::Operation operation = Write::Operation::put;
  std::string_view table;  ///< for a message, its topic
  std::string_view key;    ///< see Write
  std::string_view value;
};

/// A handler's position in the feed. Keep all of it. The index alone is not enough, because it can stand for other changes
/// in a restored or recovered cluster, or after a power loss has undone commands.
struct FeedPosition {
  ClusterId cluster_id;
  Index index;               ///< the newest log entry
  std::uint64_t digest = 0;  ///< see ReadTxn::digest()

  friend bool operator==(const FeedPosition&, const FeedPosition&) = default;
};

/// The argument of a handler. It contains either a view or changes.
struct News {
  /// The position that the handler has reached after this call. A later subscription can continue from here, on any
  /// member: see Subscribe::from.
  FeedPosition position;
  /// Set in the first call, unless the subscription says where to begin, and whenever changes are no longer available. That happens if this
  /// member has received a copy of the database, or if the handlers were too slow (Options::feed_bytes_max). Replace
  /// your state with what this transaction shows. The transaction ends when the handler returns.
  const ReadTxn* view = nullptr;
  /// The changes, in log order. None is missing, and none is delivered twice.
  std::span<const Event> events;
  /// The digests of the last entries up to `position`, for after().
  std::span<const std::uint64_t> digests = {};

  /// Returns the position of a handler that stops early, after all `events` with the index of this one.
  FeedPosition after(const Event& event) const {
    const std::uint64_t later = position.index.value - event.index.value;
    return {position.cluster_id, event.index, later < digests.size() ? digests[digests.size() - 1 - later] : 0};
  }
};

/// Runs on a thread that all subscriptions of a database share, one call at a time. While it runs, the others wait, but
/// commands and reads do not. It may wait for the database, for example for the result of a command. If it throws, the
/// exception is logged, and the subscription continues with a view. DB::close() ends the subscription without a last
/// call.
using FeedHandler = std::function<void(const News&)>;

namespace model {
/// The keys of a table with low <= key < high. model::keys_of() makes one for a declared table.
struct KeyRange {
  std::string table = {};
  Bytes low = {};
  std::optional<Bytes> high = {};  ///< nullopt: to the end of the table

  /// Returns the range of the keys that begin with `prefix`.
  static KeyRange with_prefix(std::string table, std::string_view prefix);
  bool contains(std::string_view key) const { return key >= low && (!high || key < *high); }
};
}  // namespace model

/// Selects changes to tables, messages on topics, or both. If it names neither, it selects everything.
struct Subscribe {
  std::string table = {};   ///< changes to this table
  std::string prefix = {};  ///< only with `table`: keys that begin with this, and `clear`
  std::string topic = {};   ///< messages on this topic
  /// The position to continue from, which is News::position of an earlier subscription on this or another member. If
  /// this member does not know the changes since then, or if it had other data there, the handler first gets a
  /// view. Without this and the next two fields, the subscription begins with a view.
  std::optional<FeedPosition> from = {};
  /// Unless `from` is set, begin with the changes after this log entry, such as Answer::index of a query.
  std::optional<Index> after = {};
  /// Unless one of those is set, begin with the next change. With this or `after`, a Client never gets the contents of the tables.
  bool from_now = false;
  std::vector<model::KeyRange> ranges = {};  ///< more tables, or parts of them
  std::vector<std::string> topics = {};      ///< more topics
  bool keys_only = false;                    ///< the changes to tables come without their values
  /// For the library: the types in which a Client wants the rows of `table`, or else the messages of `topic`.
  SharedSignature signature = {};
};

namespace detail {
class Subscriber;  // src/member/feed/subscriber.hpp
}

/// A subscription, which ends when this object is destroyed. Move-only.
class [[nodiscard]] Subscription {
 public:
  Subscription() = default;
  Subscription(Subscription&&) noexcept = default;
  Subscription& operator=(Subscription&& other) noexcept;
  /// Waits until the handler is not running, unless the handler itself is the caller. The handler is not called again.
  /// If the handler waits for commands, do not destroy this in a completion, because each would wait for the other.
  ~Subscription();

  /// Returns a position up to which the handler has received every change that it subscribed to. It also advances
  /// while only unrelated data changes. If News::position has a lower index, continue from this position instead
  /// (Subscribe::from), so that the member still has the changes that follow it. Its index is 0 while the handler
  /// waits for a view. Any thread may call it.
  FeedPosition heard() const;

  /// For the library. Use DB::subscribe().
  explicit Subscription(std::shared_ptr<detail::Subscriber> subscriber);

 private:
  std::shared_ptr<detail::Subscriber> subscriber_;
};

}  // namespace flotilla
