// Runs the commands and commits of one socket.
//
// A call whose request id has a turn runs at once, because its session keeps the order. The database may reorder other calls that
// are in flight together. So the socket reads nothing while such a call runs, and closes if that ends with an error which a
// repetition could change. A later call would otherwise overtake the repetition.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "http/calls/commands.hpp"
#include "http/socket/live_messages.hpp"
#include "http/socket/live_request.hpp"
#include "http/tables/transactions.hpp"

namespace flotilla::http {

/// Thread: that of the connection.
class SocketCalls {
 public:
  /// `unsent` is woken when a call has ended, and must outlive this object.
  SocketCalls(const Exchange& exchange, UnsentResults& unsent);
  SocketCalls(const SocketCalls&) = delete;
  SocketCalls& operator=(const SocketCalls&) = delete;
  ~SocketCalls();

  /// Requires: has_room().
  void begin(LiveRequest request, const model::Caller& caller);
  bool has_room() const { return !is_exclusive_ && unanswered_ < unanswered_max; }
  /// Whether a call has begun, and its answer has not been sent.
  bool is_busy() const { return unanswered_ > 0; }
  /// Returns the messages for the calls that have ended, or why the socket must close.
  Result<std::vector<std::string>> take_answers(const LiveMessages& messages);
  /// Call this once those have been sent. Until then, a failure of the socket leaves their outcome unknown.
  void finish(std::size_t count);

 private:
  static constexpr std::size_t unanswered_max = 256;

  struct Ended {
    std::uint64_t id = 0;
    SharedFunction function = {};  ///< nullptr for a commit
    bool wants_type = false;
    bool has_turn = false;
    Result<Bytes> result = {};
  };
  class Inbox;

  static asio::awaitable<void> commit(DB& db, TransactionStep step, Ended call, std::shared_ptr<Inbox> inbox);

  const Exchange& exchange_;
  const std::shared_ptr<Inbox> inbox_;  ///< shared with the calls, which may outlive the socket
  std::size_t unanswered_ = 0;
  bool is_exclusive_ = false;  ///< a call without a turn has no answer yet
};

}  // namespace flotilla::http
