// Connections on loopback that take as long as those over a long distance. It needs no privileges.
#pragma once

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <deque>
#include <string>
#include <thread>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <flotilla/error.hpp>
#include <flotilla/types.hpp>

namespace flotilla::bench {

/// Passes on each byte from one socket to another `delay` after its arrival, and then the end of the stream.
inline void pass_on_late(int from, int to, std::chrono::nanoseconds delay) {
  using Clock = std::chrono::steady_clock;
  struct Chunk {
    Clock::time_point due;
    std::string bytes;  ///< empty at the end
  };
  std::deque<Chunk> chunks;
  std::array<char, 1 << 16> buffer{};
  for (pollfd readable{from, POLLIN, 0};;) {
    for (; !chunks.empty() && chunks.front().due <= Clock::now(); chunks.pop_front()) {
      const std::string& bytes = chunks.front().bytes;
      if (bytes.empty() || ::send(to, bytes.data(), bytes.size(), MSG_NOSIGNAL) < 0) {
        ::shutdown(to, SHUT_RDWR);
        return;
      }
    }
    const std::chrono::nanoseconds left = chunks.empty() ? std::chrono::hours(1) : chunks.front().due - Clock::now();
    const std::int64_t count = std::max<std::int64_t>(left.count(), 0);
    const timespec wait{count / 1'000'000'000, count % 1'000'000'000};
    if (::ppoll(&readable, 1, &wait, nullptr) <= 0) continue;
    const ssize_t size = std::max<ssize_t>(::recv(from, buffer.data(), buffer.size(), 0), 0);
    chunks.push_back({Clock::now() + delay, std::string(buffer.data(), static_cast<std::size_t>(size))});
    if (size == 0) readable.fd = -1;
  }
}

/// Joins the socket `near` to this port on 127.0.0.1. After a success, it owns that socket.
inline Result<void> connect_far(int near, std::uint16_t port, std::chrono::nanoseconds round_trip) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  to.sin_port = htons(port);
  const int far = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (far < 0 || ::connect(far, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0) {
    const int error = errno;
    if (far >= 0) ::close(far);
    return fail(error == ECONNREFUSED ? Errc::not_found : Errc::io_error, std::strerror(error));
  }
  const int on = 1;
  ::setsockopt(far, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  std::thread([far, near, delay = round_trip / 2] {
    std::thread back(pass_on_late, far, near, delay);
    pass_on_late(near, far, delay);
    back.join();
    ::close(far);
    ::close(near);
  }).detach();
  return {};
}

/// For Options::dial. Connects to the port of `address` on 127.0.0.1, which takes one round trip, as TCP's handshake does.
inline Result<int> dial_far(const Address& address, std::chrono::nanoseconds round_trip) {
  std::this_thread::sleep_for(round_trip);
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail(Errc::io_error, std::strerror(errno));
  const auto port = static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1)));
  const auto connected = connect_far(ends[1], port, round_trip);
  if (connected) return ends[0];
  for (const int end : ends) ::close(end);
  return fail(connected.error());
}

}  // namespace flotilla::bench
