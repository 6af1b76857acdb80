// PUBLISH and SUBSCRIBE. Messages are in the log, so all members' clients get them in the same order.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redis/keyspace/messages.hpp"
#include "redis/shared/lazy_feed.hpp"
#include "redis/shared/mailbox.hpp"

namespace flotilla::redis {

/// Which clients of this member listen to which channels. Thread: any.
class Channels {
 public:
  using Kind = Channel::Kind;
  using Client = std::shared_ptr<Mailbox>;

  explicit Channels(DB& db);

  /// The client gets the messages of the log entries after `since`.
  void subscribe(Kind kind, std::string_view name, const Client& client, Index since);
  void unsubscribe(Kind kind, std::string_view name, const Client& client);
  /// How many clients of this member get messages on this channel. Like a message, it may expel clients with slow patterns.
  std::size_t receivers(Kind kind, std::string_view channel);
  /// Returns the names that match a pattern.
  std::vector<std::string> names(Kind kind, std::string_view wanted) const;
  std::size_t subscribers(Kind kind, std::string_view name) const;
  bool is_monitored() const { return monitored_.load(std::memory_order_relaxed); }
  /// Sends a line to the monitors of this member.
  void show(std::string_view line);
  LazyFeed& feed() { return feed_; }

 private:
  using Clients = std::map<Client, Index>;
  using Names = std::map<std::string, Clients, std::less<>>;
  /// One pattern that is compared with a channel.
  struct Trial {
    Names::iterator pattern;
    std::uint64_t steps = 0;
    bool matches = false;
  };
  // These four require a lock on mutex_.
  void erase(Kind kind, Names::iterator name);
  std::vector<Trial> candidates(std::string_view channel) const;
  std::vector<Names::iterator> matching_patterns(std::string_view channel);
  static void expel_slowest(std::span<const Trial> trials, std::uint64_t steps_max);

  void hear(std::span<const Event> events);
  void deliver(Kind kind, std::string_view channel, std::string_view message, Index index);
  void expel_all();

  std::atomic<bool> monitored_ = false;
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::array<Names, Channel::kinds> names_;
  /// The patterns, by the text before their first special character and then by their names.
  std::map<std::string, std::map<std::string_view, Names::iterator>, std::less<>> by_prefix_;
  std::uint64_t debt_steps_ = 0;  ///< what recent messages have taken beyond their free steps
  std::chrono::steady_clock::time_point matched_at_;
  LazyFeed feed_;  // last: it ends before the rest is destroyed
};

}  // namespace flotilla::redis
