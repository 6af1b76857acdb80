// Runs the commands of one socket in their order.
//
// The database may reorder calls that are in flight together, so a socket has one at a time, and reads nothing while
// it runs. Invariant: a call begins only after the one before it has an answer that no repetition would change.
// Any other failure closes the socket, because a later call would overtake the repetition.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "http/socket/live_messages.hpp"
#include "http/socket/live_request.hpp"

namespace flotilla::http {

/// Thread: that of the connection.
class SocketCalls {
 public:
  /// `unsent` is woken when a call has ended.
  SocketCalls(const Exchange& exchange, std::shared_ptr<UnsentResults> unsent)
      : exchange_(exchange), unsent_(std::move(unsent)) {}

  /// Requires: !is_busy().
  void begin(const LiveRequest& request, const model::Caller& caller);
  /// Whether a call has begun, and its answer has not been sent.
  bool is_busy() const { return running_ != nullptr; }
  bool has_answer() const { return running_ && running_->result; }
  /// Returns the message to send, or why the socket must close. Requires: has_answer().
  Result<std::string> take_answer(const LiveMessages& messages);
  /// Call this once the message has been sent. Until then, a failure of the socket leaves the outcome unknown.
  void finish() { running_.reset(); }

 private:
  struct Running {
    std::uint64_t id = 0;
    model::Function function;
    bool wants_type = false;
    std::optional<Result<Bytes>> result = {};
  };

  static asio::awaitable<void> run(DB& db, Call call, std::shared_ptr<Running> running,
                                   std::shared_ptr<UnsentResults> unsent);
  Result<JsonAnswer> answer_of(const Running& call) const;

  const Exchange& exchange_;
  const std::shared_ptr<UnsentResults> unsent_;
  std::shared_ptr<Running> running_;  ///< shared with run(), which may outlive the socket
};

}  // namespace flotilla::http
