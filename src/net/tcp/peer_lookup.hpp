// Asks the kernel who is at the other end of an accepted connection.
#pragma once

#include "net/tcp/socket.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

/// Thread: one at a time.
class PeerLookup {
 public:
  /// Without `finds_owner`, Peer::is_owner is always false.
  explicit PeerLookup(bool finds_owner);

  /// `remote` is what accept() has returned for `fd`. If the kernel cannot name the user, Peer::is_owner is false.
  Peer of(int fd, const SocketAddress& remote);

 private:
  bool belongs_to_owner(const SocketAddress& local, const SocketAddress& remote);

  const bool finds_owner_;
  const Descriptor diagnostics_;  ///< see sock_diag(7)
  std::uint32_t last_request_ = 0;
};

}  // namespace flotilla::net
