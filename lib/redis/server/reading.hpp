// Runs a command that only reads. The command starts on the service thread with a small budget of work. If it exceeds
// that budget, it runs again from the start as a background job.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "redis/server/connection.hpp"

namespace flotilla::redis {

/// The reads of one client in one transaction, on the service thread.
class ShortReads {
 public:
  ShortReads(const ReadTxn& txn, unsigned database) : txn_(txn), space_(txn, database) {}

  /// Appends the reply to `out`. Returns false, and appends nothing, if the command is a long read.
  bool run(const Command& command, std::span<const std::string_view> words, Context context, Writer& out);
  /// See Space::met_due().
  bool met_due() const { return space_.met_due(); }
  /// Whether so much of the budget is spent that further commands need a new object.
  bool is_used_up() const;

 private:
  const ReadTxn& txn_;
  Space space_;
};

struct LongReply {
  std::string reply;  ///< as from Writer::take()
  bool met_due = false;
};

/// Runs the command as a background job, in a new transaction. The job stops if the connection is lost.
asio::awaitable<Result<LongReply>> read_in_job(Server& server, Connection& connection, const Command& command,
                                               std::span<const std::string_view> words, unsigned database,
                                               const User* user);

}  // namespace flotilla::redis
