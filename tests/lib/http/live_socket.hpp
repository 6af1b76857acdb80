// A client of GET /live that reads only when the test asks it to.
#pragma once

#include <string>

#include "lib/http/shop.hpp"

namespace flotilla::test::shop {

class LiveSocket {
 public:
  explicit LiveSocket(HttpServer& server, const std::string& headers = {}, const std::string& host = "localhost")
      : connection_(server) {
    connection_.send("GET /live HTTP/1.1\r\nHost: " + host + "\r\n" + headers +
                     "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                     "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n");
    status = status_of(connection_.head());
  }

  /// The first byte of a frame has its type, and whether it is the last one of its message.
  static std::string frame(const std::string& text, char first_byte = '\x81') {
    const int size_bytes = text.size() < 126 ? 0 : text.size() < 65536 ? 2 : 8;
    std::string frame{first_byte, static_cast<char>(0x80 | (size_bytes == 0 ? text.size() : 126U + size_bytes / 8))};
    for (int byte = size_bytes - 1; byte >= 0; --byte) frame += static_cast<char>(text.size() >> (8 * byte));
    const std::string mask(4, '\0');
    return frame + mask + text;
  }
  void send(const std::string& text, char first_byte = '\x81') const { send_frames(frame(text, first_byte)); }
  void send_frames(const std::string& frames) const { connection_.send(frames); }
  /// Reads nothing. Only a write shows that the member has closed the connection, so this sends a pong.
  bool is_cut_off() const { return !connection_.try_send(frame("", '\x8a')); }
  void sign_in(const std::string& token) const { send(R"({"token":")" + token + "\"}"); }

  /// Returns an empty text at the end.
  std::string message() {
    const std::string head = connection_.read(2);
    if (head.size() < 2) return {};
    const std::size_t size = number_in(head[1] < 126 ? head.substr(1) : connection_.read(head[1] == 126 ? 2 : 8));
    std::string text = connection_.read(size);
    if (head[0] != '\x88') return text;
    close_code = number_in(text.substr(0, 2));
    return {};
  }
  /// Skips heartbeats.
  std::string next() {
    for (;;) {
      if (std::string text = message(); text != "{}" && !text.starts_with(R"({"stale":)")) return text;
    }
  }
  std::string ask(const std::string& text) {
    send(text);
    return next();
  }

  int status = 0;
  std::size_t close_code = 0;

 private:
  static std::size_t number_in(const std::string& bytes) {
    std::size_t number = 0;
    for (const char byte : bytes) number = number << 8 | static_cast<unsigned char>(byte);
    return number;
  }

  Connection connection_;
};

}  // namespace flotilla::test::shop
