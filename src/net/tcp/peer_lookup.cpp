#include "net/tcp/peer_lookup.hpp"

#include <cstring>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace flotilla::net {
namespace {

bool is_owner(uid_t user) {
  return user == 0 || user == ::geteuid();
}

/// One end of a connection as the kernel looks it up. An IPv4 address inside an IPv6 one counts as IPv4.
struct SocketEnd {
  explicit SocketEnd(const SocketAddress& address) {
    if (address.family() == AF_INET) {
      const auto& v4 = reinterpret_cast<const sockaddr_in&>(address.storage);
      port = v4.sin_port;
      host.s6_addr32[0] = v4.sin_addr.s_addr;
      return;
    }
    const auto& v6 = reinterpret_cast<const sockaddr_in6&>(address.storage);
    port = v6.sin6_port;
    if (IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr)) {
      host.s6_addr32[0] = v6.sin6_addr.s6_addr32[3];
    } else {
      family = AF_INET6;
      host = v6.sin6_addr;
    }
  }
  bool is_loopback() const {
    return family == AF_INET ? host.s6_addr[0] == IN_LOOPBACKNET : IN6_IS_ADDR_LOOPBACK(&host);
  }

  std::uint8_t family = AF_INET;
  in_port_t port = 0;
  in6_addr host{};
};

}  // namespace

PeerLookup::PeerLookup(bool finds_owner)
    : finds_owner_(finds_owner),
      diagnostics_(finds_owner ? ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG)
                               : -1) {}

Peer PeerLookup::of(int fd, const SocketAddress& remote) {
  if (remote.family() == AF_UNIX) {
    ucred credentials{};
    socklen_t size = sizeof credentials;
    const bool is_known = finds_owner_ && ::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &size) == 0;
    return {.is_local = true, .is_owner = is_known && is_owner(credentials.uid)};
  }
  SocketAddress local;
  local.size = sizeof local.storage;
  if (::getsockname(fd, local.get(), &local.size) != 0) return {};
  const SocketEnd here(local);
  const SocketEnd there(remote);
  const bool is_local = there.is_loopback() || IN6_ARE_ADDR_EQUAL(&here.host, &there.host);
  if (!is_local || !finds_owner_ || !belongs_to_owner(local, remote)) return {.is_local = is_local};
  // If this connection has been reset, the kernel may have described a later one with the same addresses.
  local.size = sizeof local.storage;
  return {.is_local = true, .is_owner = ::getpeername(fd, local.get(), &local.size) == 0};
}

/// The request names one socket, so its cost does not depend on how many there are.
bool PeerLookup::belongs_to_owner(const SocketAddress& local, const SocketAddress& remote) {
  const SocketEnd here(local);
  const SocketEnd there(remote);
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header = {sizeof request, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, ++last_request_, 0};
  request.body.sdiag_family = there.family;
  request.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& id = request.body.id;
  id.idiag_sport = there.port;
  id.idiag_dport = here.port;
  std::memcpy(id.idiag_src, &there.host, sizeof there.host);
  std::memcpy(id.idiag_dst, &here.host, sizeof here.host);
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  if (::send(diagnostics_.get(), &request, sizeof request, 0) < 0) return false;
  // The kernel has answered before send() returns. What does not fit here is dropped.
  struct {
    nlmsghdr header;
    inet_diag_msg socket;
  } answer{};
  do {
    if (::recv(diagnostics_.get(), &answer, sizeof answer, 0) < 0) return false;
  } while (answer.header.nlmsg_seq != last_request_);
  // A socket that its program has closed has no inode, and is reported as root's. Without such a connection, the kernel
  // describes a socket that listens on that port.
  return answer.header.nlmsg_type == SOCK_DIAG_BY_FAMILY && answer.socket.idiag_inode != 0 &&
         answer.socket.idiag_state != TCP_LISTEN && is_owner(answer.socket.idiag_uid);
}

}  // namespace flotilla::net
