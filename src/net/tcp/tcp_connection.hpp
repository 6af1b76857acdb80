#pragma once

#include <memory>

#include "net/tcp/asio_loop.hpp"
#include "net/tcp/socket.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

/// Makes a connection of a connected socket. `remote` is the address of the other side. Thread: loop.
Result<std::unique_ptr<Connection>> make_connection(const std::shared_ptr<AsioLoop>& loop, Tcp::socket socket,
                                                    Address remote, Peer peer = {});

}  // namespace flotilla::net
