// A port on loopback, an echo service and a plain client, for the tests of public streams.
#pragma once

#include <cerrno>
#include <memory>
#include <string>
#include <utility>

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "flotilla/stream.hpp"
#include "net/wire/address.hpp"
#include "support/eventually.hpp"

namespace stream_test {

using namespace flotilla;
using flotilla::test::eventually;
using namespace std::chrono_literals;

inline constexpr Tag echo_tag = 0x80;
inline constexpr Tag other_tag = 0x81;
inline constexpr auto patience = 20s;  // a test waits this long only if something hangs

inline StreamMux open(StreamMuxOptions options = {}) {
  if (options.listen.empty()) options.listen = "127.0.0.1:0";
  options.log_sink = [](LogLevel, std::string_view) {};
  auto mux = StreamMux::open(std::move(options));
  REQUIRE(mux.has_value());
  return std::move(*mux);
}

inline void echo(std::shared_ptr<Stream> stream) {
  Stream& it = *stream;
  it.async_read(65536, [stream](Result<Bytes> bytes) {
    if (!bytes || bytes->empty()) return stream->finish_writing();
    stream->async_write(std::move(*bytes), [stream](Result<void> written) {
      if (written) echo(stream);
    });
  });
}

inline void serve_echo(StreamMux& mux, Tag tag = echo_tag) {
  REQUIRE(mux.service(tag, [](Stream stream) { echo(std::make_shared<Stream>(std::move(stream))); }).has_value());
}

inline std::string read_to_end(Stream& stream) {
  std::string all;
  for (;;) {
    auto bytes = stream.read(65536, patience);
    REQUIRE(bytes.has_value());
    if (bytes->empty()) return all;
    all += *bytes;
  }
}

/// A plain socket that does not use the library.
class RawClient {
 public:
  explicit RawClient(const Address& address) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(net::parse_address(address).value().port);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    REQUIRE(::connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
    const timeval timeout{.tv_sec = 20, .tv_usec = 0};
    ::setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  }
  RawClient(const RawClient&) = delete;
  ~RawClient() { close(); }
  void send(std::string_view bytes) { REQUIRE(::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL) > 0); }
  /// Returns everything that the server sends until it closes the connection. It begins with "!" if the server does not
  /// close it in time.
  std::string rest() {
    std::string all;
    char buffer[4096];
    for (;;) {
      const ssize_t count = ::recv(fd_, buffer, sizeof buffer, 0);
      if (count < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) return "!" + all;
      if (count <= 0) return all;
      all.append(buffer, static_cast<std::size_t>(count));
    }
  }
  int descriptor() const { return fd_; }
  void reset() {
    const linger hard{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(fd_, SOL_SOCKET, SO_LINGER, &hard, sizeof hard);
    close();
  }
  void close() {
    if (fd_ >= 0) ::close(std::exchange(fd_, -1));
  }

 private:
  int fd_;
};

}  // namespace stream_test
