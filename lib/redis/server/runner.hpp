// Runs one client's commands for the database: reads on this member, and writes in log entries.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "redis/server/group.hpp"
#include "redis/server/subscriber.hpp"
#include "redis/server/tracker.hpp"
#include "redis/server/transaction.hpp"

namespace flotilla::redis {

/// Thread: the one that serves the stream.
class Runner {
 public:
  Runner(Server& server, Connection& connection, Listing& listing, SignIn& sign_in, Subscriber& subscriber,
         Tracker& tracker, const Transaction& transaction)
      : server_(server),
        connection_(connection),
        listing_(listing),
        sign_in_(sign_in),
        subscriber_(subscriber),
        tracker_(tracker),
        transaction_(transaction) {}
  void start() { shared_ = &server_.shared_calls(connection_.executor()); }
  unsigned database() const { return database_; }
  void select(unsigned database) { database_ = database; }

  // Commands that run together.
  bool has_group() const { return !group_.empty(); }
  /// Whether the command can run together with those that were added before. `command` is nullptr if it is not in the
  /// command table.
  bool group_takes(const Command* command) const;
  /// The words must stay valid until run_group() has ended.
  void add_to_group(const Command& command, const Words& words) { group_.add(command, words); }
  asio::awaitable<void> run_group();

  // For handlers that build their replies themselves.
  /// Call this before a command runs. It tells client tracking and MONITOR, and notes the channel of a PUBLISH.
  void announce(std::span<const std::string_view> words);
  std::optional<Error> refuse_writes();
  /// Runs one command in an entry of its own. One that adds no data also works in a full database.
  asio::awaitable<Result<Bytes>> run_one(const Command& command, std::span<const std::string_view> words);
  asio::awaitable<Result<Bytes>> run_entry(const Entry& entry, std::string_view command);
  /// Returns the encoded Caller for an entry of this command of the database.
  std::string caller(std::string_view entry = common_entry) const;
  /// Records a command, and appends its reply.
  void finish(const Command& command, std::span<const std::string_view> words, Clock::duration time, char form,
              std::string_view reply);

  // Fairness towards other clients.
  /// Call this for each command that took effect. If has_written() is true afterwards, let_waiters_go_first() must
  /// follow.
  void note_written(std::span<const std::string_view> words);
  bool has_written() const { return !written_.empty(); }
  asio::awaitable<void> let_waiters_go_first();
  /// Counts the time of a command. Returns true if the other clients of the thread must now get their turn.
  bool uses_up_turn(Clock::duration time);

 private:
  asio::awaitable<void> run_reads(std::size_t first, std::size_t last, bool seen);
  asio::awaitable<bool> run_long_read(const Command& command, std::span<const std::string_view> words);
  asio::awaitable<bool> run_writes();
  /// Some replies need more than the result of their log entry. ask_for_receivers() runs before each entry to request
  /// that, and complete_replies() waits for it afterwards.
  void ask_for_receivers();
  bool has_incomplete_replies() const { return receivers_ || tracker_.is_on(); }
  asio::awaitable<void> complete_replies();
  asio::awaitable<void> run_alone(const Command& command, std::span<const std::string_view> words);

  Server& server_;
  Connection& connection_;
  Listing& listing_;
  SignIn& sign_in_;
  Subscriber& subscriber_;
  Tracker& tracker_;
  const Transaction& transaction_;
  SharedCalls* shared_ = nullptr;  ///< set by start()
  unsigned database_ = 0;
  Group group_;
  std::set<Bytes> announced_channels_;  ///< the channels that the next entry publishes to, as Peers names them
  std::shared_ptr<PeerAnswers> receivers_;
  NameCounts receivers_elsewhere_;
  Words written_;                ///< keys for which other clients may wait
  Clock::duration turn_time_{};  ///< the time spent since this client last yielded to others
};

/// Adds the keys that a command writes.
void add_written_keys(std::span<const std::string_view> words, Words& keys);

}  // namespace flotilla::redis
