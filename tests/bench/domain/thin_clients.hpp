// Clients for etcd and Redis that do nothing but puts. The usual client libraries would take much of the processor time that
// their servers need on the same machine.
#pragma once

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "worker.hpp"

namespace flotilla::bench {

/// A blocking connection to a port of this machine.
class Socket {
 public:
  explicit Socket(std::uint16_t port) : descriptor_(::socket(AF_INET, SOCK_STREAM, 0)) {
    const sockaddr_in to{.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    expect(::connect(descriptor_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0, "the server is not there");
    const int on = 1;
    ::setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  ~Socket() { ::close(descriptor_); }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  int descriptor() const { return descriptor_; }
  void flush() {
    expect(unsent.empty() || ::write(descriptor_, unsent.data(), unsent.size()) == std::ssize(unsent),
           "a write failed");
    unsent.clear();
  }
  void receive() {
    const ssize_t count = ::read(descriptor_, buffer_.data(), buffer_.size());
    expect(count > 0, "the server has closed the connection");
    received.append(buffer_.data(), count);
  }

  std::string unsent;
  std::string received;

 private:
  const int descriptor_;
  std::array<char, 1U << 16> buffer_{};
};

/// Sends MSET, or SET if a command has one pair, with up to 16 commands in flight on each connection.
inline void put_to_redis(std::uint16_t port, std::uint64_t keys, unsigned pairs, Turn& turn) {
  constexpr unsigned pipeline = 16;
  constexpr std::string_view success = "+OK\r\n";
  const std::string head = "*" + std::to_string(1 + 2 * pairs) + (pairs == 1 ? "\r\n$3\r\nSET" : "\r\n$4\r\nMSET");
  Random random(turn.seed);
  const auto add_command = [&](std::string& out) {
    if (!turn.take()) return;
    out += head;
    for (unsigned i = 0; i < pairs; ++i) {
      out.append("\r\n$16\r\n").append(bytes_of(Key(random.below(keys))));
      out.append("\r\n$100\r\n").append(bytes_of(Value(random)));
    }
    out += "\r\n";
  };
  std::deque<Socket> sockets;
  std::vector<pollfd> polled;
  for (unsigned i = 0; i < turn.in_flight; ++i) {
    if (i % pipeline == 0) polled.push_back({sockets.emplace_back(port).descriptor(), POLLIN, 0});
    add_command(sockets.back().unsent);
  }
  for (Socket& socket : sockets) socket.flush();
  for (std::uint64_t left = turn.count; left > 0;) {
    expect(::poll(polled.data(), polled.size(), 60'000) > 0, "the server does not answer");
    for (std::size_t i = 0; i < sockets.size(); ++i) {
      if (polled[i].revents == 0) continue;
      Socket& socket = sockets[i];
      socket.receive();
      std::string_view rest = socket.received;
      for (; rest.size() >= success.size(); rest.remove_prefix(success.size()), --left) {
        expect(rest.starts_with(success), "a command has failed");
        add_command(socket.unsent);
      }
      socket.received.erase(0, socket.received.size() - rest.size());
      socket.flush();
    }
  }
}

/// Calls etcd's KV.Put over one HTTP/2 connection (RFC 9113), as its gRPC clients do.
class EtcdClient {
 public:
  explicit EtcdClient(std::uint16_t port) : socket_(port) {
    socket_.unsent = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    add_frame(Type::settings, 0, 0, "");
    add_frame(Type::window_update, 0, 0, big_endian(1U << 30, 4));
  }

  void put(std::uint64_t keys, Turn& turn) {
    Random random(turn.seed);
    std::uint64_t ended = 0;
    std::uint64_t successes = 0;
    for (unsigned i = 0; i < turn.in_flight && turn.take(); ++i) add_put(keys, random);
    while (ended < turn.count) {
      socket_.flush();
      socket_.receive();
      std::string_view rest = socket_.received;
      while (rest.size() >= head_bytes && rest.size() >= head_bytes + payload_bytes(rest)) {
        const auto type = static_cast<Type>(rest[3]);
        const bool is_last = (rest[4] & last) != 0;
        const std::string_view payload = rest.substr(head_bytes, payload_bytes(rest));
        rest.remove_prefix(head_bytes + payload.size());
        expect(type != Type::reset && type != Type::go_away, "etcd has refused a call");
        if (type == Type::settings && !is_last) add_frame(type, last, 0, "");
        if (type == Type::ping && !is_last) add_frame(type, last, 0, payload);
        if (type == Type::data && !payload.empty()) ++successes;  // a failure has only headers
        if (type != Type::headers || !is_last) continue;
        ++ended;
        if (turn.take()) add_put(keys, random);
      }
      socket_.received.erase(0, socket_.received.size() - rest.size());
    }
    expect(successes == ended, "a put has failed");
  }

 private:
  enum class Type : char { data, headers, reset = 3, settings, ping = 6, go_away, window_update };
  static constexpr char last = 1;  ///< ends a stream, or acknowledges settings or a ping
  static constexpr char ends_headers = 4;
  static constexpr std::size_t head_bytes = 9;

  static std::string big_endian(std::uint64_t number, std::size_t bytes) {
    return std::string(bytes_of(__builtin_bswap64(number)).substr(sizeof number - bytes));
  }
  static std::size_t payload_bytes(std::string_view frame) {
    std::size_t size = 0;
    for (const char byte : frame.substr(0, 3)) size = size << 8 | static_cast<unsigned char>(byte);
    return size;
  }
  void add_frame(Type type, char flags, std::uint64_t stream, std::string_view payload) {
    socket_.unsent.append(big_endian(payload.size(), 3)).append({static_cast<char>(type), flags});
    socket_.unsent.append(big_endian(stream, 4)).append(payload);
  }

  /// The first call enters its path, authority and content type into the server's table of headers (RFC 7541).
  std::string headers() const {
    if (stream_ > 1) return "\x83\x86\xc0\xbf\xbe";
    const auto entered = [](char name, const std::string& value) {
      return static_cast<char>(0x40 | name) + big_endian(value.size(), 1) + value;
    };
    return "\x83\x86" + entered(4, "/etcdserverpb.KV/Put") + entered(1, "etcd") + entered(31, "application/grpc");
  }
  void add_put(std::uint64_t keys, Random& random) {
    std::string message = big_endian(4 + pair_bytes, 5);
    message.append({0x0a, sizeof(Key)}).append(bytes_of(Key(random.below(keys))));
    message.append({0x12, sizeof(Value)}).append(bytes_of(Value(random)));
    add_frame(Type::headers, ends_headers, stream_, headers());
    add_frame(Type::data, last, stream_, message);
    stream_ += 2;
  }

  Socket socket_;
  std::uint64_t stream_ = 1;
};

}  // namespace flotilla::bench
