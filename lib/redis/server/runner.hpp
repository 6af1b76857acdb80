// Runs one client's commands for the database: reads on this member, and writes in log entries.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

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
  /// Whether the command can run together with those that were added before. nullptr: it is not in the table.
  bool group_takes(const Command* command) const;
  /// The words must stay valid until run_group() has ended.
  void add_to_group(const Command& command, const Words& words) { group_.add(command, words); }
  asio::awaitable<void> run_group();

  // For those who make the replies themselves.
  /// To be called before a command runs.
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
  /// To be called for each command that took effect. If then has_written(), let_waiters_go_first() must follow.
  void note_written(std::span<const std::string_view> words);
  bool has_written() const { return !written_.empty(); }
  asio::awaitable<void> let_waiters_go_first();
  /// Counts the time of a command. Returns true if the other clients of the thread must now get their turn.
  bool uses_up_turn(Clock::duration time);

 private:
  asio::awaitable<void> run_reads(std::size_t first, std::size_t last, bool seen);
  asio::awaitable<bool> run_long_read(const Command& command, std::span<const std::string_view> words);
  asio::awaitable<bool> run_writes();
  /// These go before and after each log entry, for what its replies need besides its result.
  void ask_for_receivers();
  bool needs_settling() const { return receivers_ || tracker_.is_on(); }
  asio::awaitable<void> settle();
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
  std::set<Bytes> announced_channels_;  ///< to which the next entry publishes, as Peers names them
  std::shared_ptr<Poll> receivers_;
  Tally receivers_elsewhere_;
  Words written_;                ///< keys for which other clients may wait
  Clock::duration turn_time_{};  ///< of the commands since this client last gave others a turn
};

/// Adds the keys that a command writes.
void add_written_keys(std::span<const std::string_view> words, Words& keys);

}  // namespace flotilla::redis
