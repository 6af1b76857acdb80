// Upgrades the connection of a request to a WebSocket. Only web_socket.cpp includes Beast's WebSocket header, which is
// slow to compile.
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
  enum class CloseCode : std::uint16_t { refused = 1008, try_again = 1013 };

  static bool is_wanted(const Request& request);

  /// `on_read` runs when a read has brought a message, or has failed.
  WebSocket(Exchange& exchange, bool may_compress, std::function<void()> on_read);

  /// Answers the request. If it is malformed, the socket is not open afterwards.
  asio::awaitable<void> accept();
  /// False once the client has gone, has broken the protocol, or was cut off.
  bool is_open() const;
  /// Returns the message that has arrived, if there is one, and otherwise starts to read one. Nothing is read ahead, so
  /// a client cannot send faster than it is served. A message larger than `bytes_max`, before or after it is
  /// decompressed, closes the socket with the status 1009.
  std::optional<std::string> receive(std::size_t bytes_max);
  /// Disconnects the client if it does not read the message in time.
  asio::awaitable<void> send(const std::string& text);
  /// Sends a large text as several messages. A browser reports only whole messages, so on a slow network, one large
  /// message looks like a frozen member.
  asio::awaitable<void> send_in_parts(const std::string& text);
  /// Must be the last call, also after a failure, because it waits for the read that uses the connection.
  asio::awaitable<void> close(CloseCode code);

 private:
  struct State;

  /// `held_bytes` stay in memory until the client has read the message.
  asio::awaitable<void> write(const std::string& text, std::size_t held_bytes);

  Exchange& exchange_;
  std::shared_ptr<State> state_;  ///< shared with the pending read
};

}  // namespace flotilla::http
