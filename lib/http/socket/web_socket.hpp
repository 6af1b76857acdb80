// The connection of a request as a WebSocket. Only web_socket.cpp includes Beast's, which is slow to compile.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "http/exchange/exchange.hpp"

namespace flotilla::http {

/// Thread: that of the connection.
class WebSocket {
 public:
  /// The status codes of RFC 6455.
  enum class Ending : std::uint16_t { refused = 1008, try_again = 1013 };

  static bool is_wanted(const Request& request);

  /// `on_read` runs when a read has brought a message, or has failed.
  WebSocket(Exchange& exchange, std::function<void()> on_read);

  /// Answers the request. If it is malformed, the socket is not open afterwards.
  asio::awaitable<void> accept();
  /// False once the client has gone, has broken the protocol, or was cut off.
  bool is_open() const;
  /// Returns the message that has arrived. Otherwise it begins to read one, so a client cannot send faster than it is served.
  /// A larger message ends the socket with the status 1009.
  std::optional<std::string> receive(std::size_t bytes_max);
  /// Cuts the client off if it does not read the message in time.
  asio::awaitable<void> send(const std::string& text);
  /// Must be the last call, also after a failure, because it waits for the read that uses the connection.
  asio::awaitable<void> close(Ending ending);

 private:
  struct State;

  Exchange& exchange_;
  std::shared_ptr<State> state_;  ///< shared with the read
};

}  // namespace flotilla::http
