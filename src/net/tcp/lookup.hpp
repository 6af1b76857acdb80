// Turns host names into the addresses that sockets take.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <sys/socket.h>

#include "net/tcp/asio_loop.hpp"
#include "net/wire/address.hpp"
#include "net/wire/known_hosts.hpp"

namespace flotilla::net {

/// A socket address of any family.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  int family() const { return storage.ss_family; }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
};

/// The address of a Unix socket. invalid_argument: the path is empty or too long.
Result<SocketAddress> unix_address(std::string_view path);

/// Blocks, unless `numeric` is set, which accepts no names. If it finds nothing, the result is empty and `why` is set.
std::vector<SocketAddress> look_up(const HostPort& wanted, bool numeric, bool passive, std::string& why);

HostAddress to_host_address(const SocketAddress& address);
SocketAddress to_socket_address(const HostAddress& address);

/// Gets the addresses in the order in which to try them. If the lookup has failed, `why` is set. The addresses are then the
/// last good ones, unless the name servers say that the name does not exist.
using LookedUp = std::function<void(const std::vector<HostAddress>&, const std::string& why, detail::CauseSet)>;

/// Looks a name up without blocking, and calls `done` later, on the loop. Thread: loop.
///
/// getaddrinfo cannot be cancelled and may take half a minute, so it runs on a detached thread. All that wait for the
/// same name share one thread: otherwise a few attempts to dial a host that is gone would keep other hosts from being
/// looked up.
void look_up_later(const std::shared_ptr<AsioLoop>& loop, const HostPort& wanted, LookedUp done);

}  // namespace flotilla::net
