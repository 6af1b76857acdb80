// Clients of this member that wait until a key has something for them: BLPOP, XREAD, ...
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/db.hpp"

namespace flotilla::redis {

/// When a row changes, the first client of each of its queues is woken, and tries again. When a client stops waiting, the
/// next one is woken. Thread: any.
class Waiters {
 public:
  /// Wakes a client. It is called on any thread and under a lock, so it must only post something.
  using Wake = std::function<void()>;
  using RowName = std::pair<std::string, std::string>;  ///< the name of a row, and its table
  using Rows = std::vector<RowName>;

  explicit Waiters(DB& db) : db_(db) {}
  Waiters(const Waiters&) = delete;
  Waiters& operator=(const Waiters&) = delete;
  ~Waiters();

  /// Puts a client at the end of a queue of each row: see Wait::rivalry(). It begins as if it had been woken.
  std::uint64_t add(const Rows& rows, const std::string& rivalry, Wake wake);
  /// Returns whether the client was woken since the last call. If it was not, its turn is over.
  bool take_turn(std::uint64_t id);
  /// Whether the client is at the front of its queue for one of its rows. If not, it is woken again after the turn of the
  /// client before it.
  bool is_first(std::uint64_t id, const RowName& row);
  /// The client no longer waits. `written`: the keys that it has changed.
  void remove(std::uint64_t id, std::span<const std::string_view> written = {});
  /// Wakes the clients that wait for these keys. Keeps `writer` until they have had their turns, and also the clients
  /// that they wake. Clients that begin to wait later do not keep it.
  void serve(std::span<const std::string_view> keys, std::shared_ptr<void> writer);

 private:
  struct Hold {
    std::shared_ptr<void> kept;
    std::uint64_t newest = 0;  ///< the id of the last client that may keep it
    bool operator<(const Hold& other) const { return kept.owner_before(other.kept); }
  };
  using Writers = std::set<Hold>;
  struct Client {
    Rows rows;
    std::string rivalry;
    Wake wake;
    bool woken = true;
    Writers writers = {};
    bool gives_way = false;               ///< its turn is not over, but it lets an earlier client go first
    std::set<std::uint64_t> behind = {};  ///< the clients that give way to it
  };
  struct Queues {
    std::map<std::string, std::set<std::uint64_t>> by_rivalry;
    Subscription changes;
  };
  void subscribe(const RowName& row);
  // These need the lock.
  void end_turn(Client& client);
  void wake(std::uint64_t id, const Writers& writers);
  void wake(const Queues& queues, const Writers& writers);
  void wake(std::span<const std::string_view> keys, const Writers& writers);

  DB& db_;
  std::mutex mutex_;
  std::uint64_t ids_ = 0;
  std::map<std::uint64_t, Client> clients_;
  std::map<RowName, Queues> queues_;
};

}  // namespace flotilla::redis
