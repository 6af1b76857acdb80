#include "http/socket/web_socket.hpp"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include <boost/beast/websocket.hpp>

namespace flotilla::http {

namespace websocket = boost::beast::websocket;

struct WebSocket::State : std::enable_shared_from_this<State> {
  State(AsioStream& client, std::function<void()> then)
      : socket(client), read_end(client.get_executor()), on_read(std::move(then)) {}

  /// The first read takes one byte, so an idle socket needs no large buffer. Then the buffer has room for more than the
  /// largest message, because Beast 1.74 refuses a compressed message whose last match does not fit into it.
  void read_some() {
    socket.async_read_some(buffer.prepare(buffer.capacity() - buffer.size()),
                           [self = shared_from_this()](const boost::system::error_code& error, std::size_t count) {
                             self->buffer.commit(count);
                             if (error || self->socket.is_message_done()) return self->end_read(!error);
                             try {
                               self->buffer.reserve(self->socket.read_message_max() + 1);
                               self->read_some();
                             } catch (const std::bad_alloc&) {
                               self->end_read(false);
                             }
                           });
  }
  void end_read(bool has_succeeded) {
    is_reading = false;
    has_message = has_succeeded;
    if (!has_succeeded) is_open = false;
    read_end.cancel();
    on_read();
  }

  websocket::stream<AsioStream&> socket;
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

WebSocket::WebSocket(Exchange& exchange, bool may_compress, std::function<void()> on_read)
    : exchange_(exchange), state_(std::make_shared<State>(exchange.client, std::move(on_read))) {
  state_->read_end.expires_at(std::chrono::steady_clock::time_point::max());
  state_->socket.auto_fragment(false);
  websocket::permessage_deflate compression;
  compression.server_enable = may_compress;
  // Each message is compressed alone, so that its size reveals nothing about another one, such as the token.
  compression.server_no_context_takeover = compression.client_no_context_takeover = true;
  // Rows repeat each other at short distances. These values need 32 KiB for a socket, and zlib's defaults 256 KiB.
  compression.server_max_window_bits = 12;
  compression.memLevel = 5;
  compression.compLevel = 3;
  state_->socket.set_option(compression);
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
  state_->buffer.reserve(1);
  state_->read_some();
  state_->is_reading = true;
  return std::nullopt;
}

asio::awaitable<void> WebSocket::send(const std::string& text) {
  return write(text, text.size());
}

asio::awaitable<void> WebSocket::send_in_parts(const std::string& text) {
  constexpr std::size_t part_bytes_max = 16U << 10;
  if (text.size() <= part_bytes_max) co_return co_await send(text);
  for (std::size_t begin = 0; begin < text.size() && state_->is_open;) {
    std::size_t end = std::min(begin + part_bytes_max, text.size());
    // Each message of a WebSocket must be UTF-8 by itself. A character has at most three more bytes.
    for (int more = 0; more < 3 && (static_cast<unsigned char>(text[end]) & 0xc0U) == 0x80U; ++more) --end;
    const std::string part = (end < text.size() ? '+' : '=') + text.substr(begin, end - begin);
    co_await write(part, text.size());
    begin = end;
  }
}

asio::awaitable<void> WebSocket::write(const std::string& text, std::size_t held_bytes) {
  if (!state_->is_open) co_return;
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  exchange_.unsent.set(held_bytes);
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
