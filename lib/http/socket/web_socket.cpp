#include "http/socket/web_socket.hpp"

#include <array>
#include <utility>

#include <boost/beast/websocket.hpp>

namespace flotilla::http {

namespace websocket = boost::beast::websocket;

struct WebSocket::State {
  State(AsioStream& client, std::function<void()> then)
      : socket(client), read_end(client.get_executor()), on_read(std::move(then)) {}

  websocket::stream<AsioStream&, false> socket;  ///< without compression, which needs much memory for each client
  boost::beast::flat_buffer buffer;
  asio::steady_timer read_end;  ///< never expires, and is cancelled when a read ends
  std::function<void()> on_read;
  bool is_open = false;
  bool is_reading = false;
  bool has_message = false;
};

bool WebSocket::is_wanted(const Request& request) {
  return websocket::is_upgrade(request);
}

WebSocket::WebSocket(Exchange& exchange, std::function<void()> on_read)
    : exchange_(exchange), state_(std::make_shared<State>(exchange.client, std::move(on_read))) {
  state_->read_end.expires_at(std::chrono::steady_clock::time_point::max());
  state_->socket.auto_fragment(false);
  state_->socket.set_option(websocket::stream_base::decorator(
      [](websocket::response_type& reply) { reply.set(beast::field::server, "flotilla"); }));
}

asio::awaitable<void> WebSocket::accept() {
  exchange_.keep_alive = false;
  exchange_.answer_begun = true;
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  exchange_.watchdog.expect(write_max);
  co_await state_->socket.async_accept(exchange_.request, token);
  exchange_.on_answer(error ? 400 : 101);
  exchange_.watchdog.relax();
  state_->is_open = !error;
}

bool WebSocket::is_open() const {
  return state_->is_open;
}

std::optional<std::string> WebSocket::receive(std::size_t bytes_max) {
  if (std::exchange(state_->has_message, false)) {
    const boost::beast::flat_buffer message = std::move(state_->buffer);
    return boost::beast::buffers_to_string(message.data());
  }
  if (state_->is_reading || !state_->is_open) return std::nullopt;
  state_->socket.read_message_max(bytes_max);
  state_->socket.async_read(state_->buffer, [state = state_](const boost::system::error_code& error, std::size_t) {
    state->is_reading = false;
    state->has_message = !error;
    if (error) state->is_open = false;
    state->read_end.cancel();
    state->on_read();
  });
  state_->is_reading = true;
  return std::nullopt;
}

asio::awaitable<void> WebSocket::send(const std::string& text) {
  if (!state_->is_open) co_return;
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  exchange_.unsent.set(text.size());
  exchange_.watchdog.expect(write_max);
  co_await state_->socket.async_write(asio::buffer(text), token);
  exchange_.watchdog.relax();
  exchange_.unsent.set(0);
  if (error) state_->is_open = false;
}

asio::awaitable<void> WebSocket::close(CloseCode code) {
  constexpr std::chrono::seconds closing_max{5};
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  exchange_.watchdog.expect(closing_max);
  const websocket::close_reason reason(static_cast<std::uint16_t>(code));
  if (std::exchange(state_->is_open, false) && state_->socket.is_open())
    co_await state_->socket.async_close(reason, token);
  if (state_->is_reading) co_await state_->read_end.async_wait(token);
  // Discard what the client still sends. Closing a connection with unread input resets it, and the client might then
  // never see the reason.
  exchange_.client.stream().finish_writing();
  std::array<char, 4096> ignored{};
  for (error = {}; !error;) co_await exchange_.client.async_read_some(asio::buffer(ignored), token);
}

}  // namespace flotilla::http
