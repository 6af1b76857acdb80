// What accepted and dialled TCP connections have in common.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <unistd.h>

#include "base/executor.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "net/tcp/asio.hpp"
#include "net/tcp/lookup.hpp"

namespace flotilla::net {

using Tcp = boost::asio::ip::tcp;
using ErrorCode = boost::system::error_code;

/// Text of an errno.
std::string errno_text(int error);
detail::CauseSet causes_of_exception(const std::exception& thrown);
/// io_error with what failed and the text of an errno.
Error socket_error(std::string_view what, int error);

/// Returns "host:port". An IPv4 address inside an IPv6 one is shown, and so counted, as IPv4.
Address to_address(const SocketAddress& from);
/// The address that a socket is bound to.
Address local_address(int fd);

void set_option(int fd, int level, int name, int value);
/// See Connection::give_up_after().
void set_give_up_after(int fd, Duration unacknowledged);
/// Options of every connection, accepted or dialled.
void set_stream_options(int fd);

Tcp protocol_of(int family);

/// Owns a descriptor until release().
class Descriptor {
 public:
  explicit Descriptor(int fd = -1) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(other.release()) {}
  Descriptor& operator=(Descriptor&&) = delete;
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  int get() const { return fd_; }
  int release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

}  // namespace flotilla::net
