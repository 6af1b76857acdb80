// CLIENT TRACKING: tells clients when keys change that they have in their caches. It follows the change feed, so it does
// not matter through which member a key is changed.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redis/resp/writer.hpp"
#include "redis/shared/lazy_feed.hpp"
#include "redis/shared/mailbox.hpp"
#include "redis/table/user.hpp"

namespace flotilla::redis {

struct TrackingOptions {
  enum Mode { all_reads, opt_in, opt_out, broadcast };

  /// Reads the words after CLIENT TRACKING ON. `before`: the options so far, or nullptr. Throws a Refusal.
  TrackingOptions(std::span<const std::string_view> words, const TrackingOptions* before);

  Mode mode = all_reads;
  bool no_loop = false;
  std::uint64_t redirect = 0;  ///< the id of the client that gets the messages; 0: the client itself
  std::set<std::string> prefixes;
};

/// Thread: any.
class Tracking {
 public:
  explicit Tracking(DB& db);

  void turn_on(std::uint64_t id, UserId user, const TrackingOptions& options, std::shared_ptr<Mailbox> own,
               std::shared_ptr<Mailbox> target);
  /// Broadcasts name only the keys that this user may read. Requires: tracking is on.
  void set_user(std::uint64_t id, UserId user);
  void turn_off(std::uint64_t id);
  /// To be called before the key is read. Otherwise a change right after the read could be missed.
  void remember(std::uint64_t id, std::string_view key);
  /// Beyond this number, keys are invalidated although they have not changed. 0: no limit.
  void set_keys_max(std::size_t count);
  /// Identifies a client among those of all members; see Caller::mark.
  std::string mark_of(std::uint64_t id) const { return std::to_string(first_mark_ + id); }
  /// Whether a message could not be delivered, because the client that was to get it has left.
  bool is_broken(std::uint64_t id) const;
  std::size_t clients() const;
  /// Returns lines for INFO.
  std::string info() const;
  LazyFeed& feed() { return feed_; }

 private:
  struct Client {
    TrackingOptions options;
    std::shared_ptr<Mailbox> own = {};
    std::shared_ptr<Mailbox> target = {};
    std::set<std::string_view> rows = {};  ///< views of the names in `keys_`
    bool broken = false;
    UserId user = {};
  };
  struct Key {
    std::string name;
    std::set<std::uint64_t> readers;
  };
  using Keys = std::map<std::string, Key, std::less<>>;
  /// The keys that one log entry has changed, by the names of their rows. A long key that was removed is not known.
  using Changed = std::map<std::string_view, std::optional<std::string_view>>;

  void hear(std::span<const Event> events);
  void hear_entry(std::span<const Event> events);
  void invalidate(Keys::iterator key, std::string_view writer);
  void invalidate_all();
  void shrink();
  /// Removes the keys that the user may not read. Returns false if that cannot be decided.
  bool keep_readable(const UserId& user, std::vector<std::string_view>& keys, Matcher& matcher) const;
  void broadcast(Client& client, const std::string& prefix, const Changed& changed, Matcher& matcher);
  /// No keys: all keys.
  static void tell(Client& client, const std::vector<std::string_view>& keys);

  DB& db_;
  const std::uint64_t first_mark_;
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::map<std::uint64_t, Client> clients_;
  std::set<std::uint64_t> broadcast_ids_;
  Keys keys_;            ///< by the names of their rows. As in Redis, the number of the database does not count
  std::string evicted_;  ///< the row that was invalidated last to make room
  std::size_t keys_max_ = 0;
  LazyFeed feed_;  // last: it ends before the rest is destroyed
};

}  // namespace flotilla::redis
