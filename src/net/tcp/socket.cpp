#include "net/tcp/socket.hpp"

#include <algorithm>
#include <climits>
#include <cstddef>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <boost/system/system_error.hpp>

#include "base/shortage.hpp"
#include "net/wire/address.hpp"

namespace flotilla::net {
namespace {

constexpr int keep_alive_idle_seconds = 10;
constexpr int keep_alive_interval_seconds = 5;
constexpr int keep_alive_probes = 4;
constexpr Duration give_up_after_default = std::chrono::minutes(1);

}  // namespace

detail::CauseSet causes_of_exception(const std::exception& thrown) {
  if (const auto* const error = dynamic_cast<const boost::system::system_error*>(&thrown))
    return causes_of_errno(error->code().value());
  const auto* const error = dynamic_cast<const std::system_error*>(&thrown);
  return causes_of_errno(error != nullptr ? error->code().value() : 0);
}

std::string errno_text(int error) {
  return std::error_code(error, std::generic_category()).message();
}

Error socket_error(std::string_view what, int error) {
  return Error(Errc::io_error, fmt::format("{}: {}", what, errno_text(error)), causes_of_errno(error));
}

Address to_address(const SocketAddress& from) {
  char text[INET6_ADDRSTRLEN] = {};
  if (from.family() == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(from.storage);
    inet_ntop(AF_INET, &v4.sin_addr, text, sizeof text);
    return format_address(text, ntohs(v4.sin_port));
  }
  if (from.family() == AF_INET6) {
    const auto& v6 = reinterpret_cast<const sockaddr_in6&>(from.storage);
    if (IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr)) {
      inet_ntop(AF_INET, v6.sin6_addr.s6_addr + 12, text, sizeof text);
    } else {
      inet_ntop(AF_INET6, &v6.sin6_addr, text, sizeof text);
    }
    if (v6.sin6_scope_id == 0) return format_address(text, ntohs(v6.sin6_port));
    char name[IF_NAMESIZE] = {};
    const std::string scope =
        if_indextoname(v6.sin6_scope_id, name) != nullptr ? name : std::to_string(v6.sin6_scope_id);
    return format_address(fmt::format("{}%{}", text, scope), ntohs(v6.sin6_port));
  }
  if (from.family() == AF_UNIX) {
    const auto& local = reinterpret_cast<const sockaddr_un&>(from.storage);
    const bool named = from.size > offsetof(sockaddr_un, sun_path);  // a client usually has no name
    return Address(unix_prefix) + (named ? local.sun_path : "");
  }
  return {};
}

Address local_address(int fd) {
  SocketAddress address;
  address.size = sizeof address.storage;
  if (getsockname(fd, address.get(), &address.size) != 0) return {};
  return to_address(address);
}

void set_option(int fd, int level, int name, int value) {
  setsockopt(fd, level, name, &value, sizeof value);  // without the option, the connection still works
}

/// By default, TCP retries for a quarter of an hour with growing pauses. It would then notice late that the other side
/// is back.
void set_give_up_after(int fd, Duration unacknowledged) {
  using std::chrono::milliseconds;
  const auto count = std::chrono::duration_cast<milliseconds>(unacknowledged).count();
  set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(std::clamp<std::int64_t>(count, 1, INT_MAX)));
}

void set_stream_options(int fd) {
  set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, keep_alive_idle_seconds);
  set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, keep_alive_interval_seconds);
  set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, keep_alive_probes);
  set_give_up_after(fd, give_up_after_default);
}

Tcp protocol_of(int family) {
  return family == AF_INET6 ? Tcp::v6() : Tcp::v4();
}

}  // namespace flotilla::net
