#pragma once

#include <memory>

#include "net/tcp/asio_loop.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

/// See TcpTransport::listen().
Result<std::unique_ptr<Listener>> listen_tcp(const std::shared_ptr<AsioLoop>& loop, const Address& address,
                                             AcceptEvents events);

}  // namespace flotilla::net
