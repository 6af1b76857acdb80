// What all Redis clients of this member share.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "flotilla/redis.hpp"
#include "redis/server/member_settings.hpp"
#include "redis/server/peers.hpp"
#include "redis/server/shared_calls.hpp"
#include "redis/server/topology.hpp"
#include "redis/shared/channels.hpp"
#include "redis/shared/statistics.hpp"
#include "redis/shared/tracking.hpp"
#include "redis/shared/waiters.hpp"
#include "redis/table/call.hpp"
#include "redis/table/user.hpp"

namespace flotilla::redis {

using Clock = std::chrono::steady_clock;

/// Thread: any.
class Server : public std::enable_shared_from_this<Server> {
 public:
  /// What a client does now. Its own thread writes this.
  struct Activity {
    std::atomic<const char*> command = "NULL";  ///< the newest one
    std::atomic<std::int64_t> at = local_time();
    std::atomic<unsigned> database = 0;
    std::atomic<int> protocol = 2;
    std::array<std::atomic<std::size_t>, Channel::kinds> channels = {};
    std::atomic<std::size_t> input_bytes = 0;
    std::atomic<std::int64_t> redirect = -1;  ///< see TrackingOptions; -1: tracking is off
    std::atomic<long> queued = -1;            ///< commands of a transaction; -1: there is none
    std::atomic<bool> waits = false;
  };
  /// What others may know about a client, and do with it.
  struct Client {
    std::uint64_t id = 0;
    Address address;
    std::string name;
    std::string user = std::string(default_user);
    std::int64_t since = 0;
    std::shared_ptr<const Activity> activity = {};
    std::shared_ptr<Mailbox> mailbox = {};
    std::function<bool(bool fails)> unblock = {};  ///< returns whether it was waiting
  };

  Server(DB& database, std::shared_ptr<const CommandTable> commands, Options wanted);

  std::uint64_t add(Client client);
  void change(std::uint64_t id, const std::function<void(Client&)>& edit);
  void remove(std::uint64_t id);
  std::vector<Client> clients() const;
  std::optional<Client> client(std::uint64_t id) const;
  /// Returns the row of a user, as this member knows it. Refuses if the database cannot be read.
  std::optional<std::string> rules_of(std::string_view user) const;
  /// Finds a command that the application has registered in the database itself. `name` is in small letters.
  const CommandInfo* other_command(std::string_view name) const;
  /// Whether CLIENT PAUSE WRITE holds back this command. Requires: it is not EXEC.
  bool may_write(const Words& words) const;
  /// What the clients of this thread share. `thread`: its executor.
  SharedCalls& shared_calls(const boost::asio::any_io_executor& thread);

  /// Why this member cannot answer writes, although the cluster can: its disk is full. Looks at most five times a second.
  std::optional<Error> unable();
  /// Commands per second since the previous call, or since an earlier one if that was less than a second ago.
  std::uint64_t commands_per_second();

  /// Holds back the writes of this member's clients, or all their commands. A longer pause remains.
  void pause(Clock::time_point until, bool all);
  void unpause();
  Clock::time_point paused_until(bool for_writes) const {
    return for_writes ? writes_paused_.load() : all_paused_.load();
  }
  bool is_paused() const { return paused_until(true) != Clock::time_point() && paused_until(true) > Clock::now(); }

  /// Disconnects clients that are idle for this long, including those that are idle now. Zero means never.
  void limit_idleness(std::chrono::seconds limit);
  const std::atomic<std::chrono::seconds>& idle_max() const { return idle_max_; }

  /// The first call connects to the other members, and begins to watch them on this thread.
  Peers& peers(const boost::asio::any_io_executor& thread);
  Topology topology();

  DB& db;
  const std::shared_ptr<const CommandTable> table;
  const Options options;
  const std::int64_t since = local_time();
  Waiters waiters;
  Channels channels;
  Tracking tracking{db};
  CommandCounts counts{*table};
  SlowLog slow_log;
  LatencyLog latencies;
  MemberSettings settings{*this};
  std::atomic<std::uint64_t> commands = 0;
  std::atomic<std::uint64_t> connections = 0;
  std::atomic<int> blocked = 0;

 private:
  Peers peers_{db, channels};
  std::once_flag looks_;
  std::atomic<Clock::time_point> writes_paused_, all_paused_;
  std::atomic<std::chrono::seconds> idle_max_{std::chrono::seconds(0)};
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::map<std::uint64_t, Client> clients_;
  std::pair<Address, Clock::time_point> last_leader_;
  std::map<std::thread::id, SharedCalls> shared_calls_;
  std::optional<Error> unable_;
  std::int64_t looked_at_ = 0;
  std::int64_t counted_at_ = since;
  std::uint64_t counted_ = 0;
  std::uint64_t per_second_ = 0;
};

}  // namespace flotilla::redis
