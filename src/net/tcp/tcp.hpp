// Connections over TCP.
#pragma once

#include <memory>
#include <utility>

#include "net/tcp/asio_loop.hpp"
#include "net/tcp/dial_function.hpp"
#include "net/tcp/tcp_dialer.hpp"
#include "net/tcp/tcp_listener.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

/// Thread: loop. Child processes inherit no sockets, no write raises SIGPIPE, and small writes are not delayed
/// (TCP_NODELAY). If the other side vanishes, the connection breaks by keep-alive, or by Connection::give_up_after() if
/// there is unacknowledged data.
class TcpTransport final : public Transport {
 public:
  /// `dial`: see Options::dial.
  explicit TcpTransport(std::shared_ptr<AsioLoop> loop, Dial dial = {})
      : loop_(std::move(loop)), dial_(dial ? std::make_shared<DialFunction>(std::move(dial)) : nullptr) {}

  /// Listens at all addresses of a name that this machine has, and fails if one of them is in use. Blocks while it looks up
  /// a name. An address with numbers does not block. Errors: address_in_use, invalid_argument, io_error.
  [[nodiscard]] Result<std::unique_ptr<Listener>> listen(const Address& address, AcceptEvents events) override {
    return listen_tcp(loop_, address, std::move(events));
  }
  /// Looks names up on another thread. If a name has several addresses, they race; see wire/known_hosts.hpp.
  [[nodiscard]] std::shared_ptr<void> dial(const Address& address, Duration timeout, DialDone done) override {
    return dial_tcp(loop_, dial_, address, timeout, std::move(done));
  }

 private:
  std::shared_ptr<AsioLoop> loop_;
  std::shared_ptr<DialFunction> dial_;
};

}  // namespace flotilla::net
