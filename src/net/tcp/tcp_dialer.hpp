#pragma once

#include <memory>

#include "net/tcp/asio_loop.hpp"
#include "net/tcp/dial_function.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

/// See TcpTransport::dial(). `function`: makes the connections instead, if it is set.
std::shared_ptr<void> dial_tcp(const std::shared_ptr<AsioLoop>& loop, std::shared_ptr<DialFunction> function,
                               const Address& address, Duration timeout, Transport::DialDone done);

}  // namespace flotilla::net
