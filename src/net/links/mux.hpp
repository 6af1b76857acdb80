// Accepts connections on the port, and gives each of them to the service that has claimed its first byte.
//
// Accepting never waits for that byte. Each new connection waits for its own, with a deadline, and their number is
// limited.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/executor.hpp"
#include "flotilla/stream.hpp"
#include "net/links/access_rule.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

/// Lower tags belong to the services that members offer each other (services/service.hpp). Applications use the others
/// (flotilla/stream.hpp).
inline constexpr Tag application_tags_begin = 0x09;
/// Programs that are no members use this service (src/client). They need the secret of the cluster, as members do, but
/// not the places that are reserved for members.
inline constexpr Tag clients_tag = 0x04;
/// The same service for programs that sign in with a named token instead.
inline constexpr Tag token_clients_tag = 0x05;

/// Whether a protocol without a tag may begin with this byte.
constexpr bool is_text(Tag byte) {
  return (byte >= 0x0a && byte <= 0x0d) || (byte >= 0x20 && byte <= 0x7f);
}

/// Gives a paused connection to its service. `initial` are the bytes that have arrived: after the tag, or, for a peeked
/// service, including the first byte. The service must call start() or destroy the connection before it returns. It may
/// call resume() later.
using ServiceHandler = std::function<void(std::unique_ptr<Connection> connection, std::string initial)>;

/// Connections within StreamMuxOptions::connections_max that applications cannot take.
inline constexpr unsigned reserved_for_members = 64;

/// Thread: loop.
class Mux {
 public:
  /// `trusts_network`: see AccessRule. The default suits a port without a database.
  Mux(Loop& loop, Transport& transport, StreamMuxOptions options, unsigned reserved = reserved_for_members,
      bool trusts_network = true);
  ~Mux();
  Mux(const Mux&) = delete;
  Mux& operator=(const Mux&) = delete;

  [[nodiscard]] Result<void> listen(const Address& address);
  /// Also accepts connections at another address.
  [[nodiscard]] Result<void> also_listen(const Address& address);
  /// Makes also_listen() refuse addresses that other machines can reach.
  void keep_local() { is_local_ = true; }
  Address address() const;  ///< empty before listen()
  Result<void> add(Tag tag, ServiceHandler handler, Admit admit = Admit::trusted);
  Result<void> add_peeked(std::string_view first_bytes, ServiceHandler handler, Admit admit = Admit::trusted);
  /// The service for connections that no other service claims and whose first byte is_text(), or that send
  /// nothing before their deadline.
  Result<void> add_default(ServiceHandler handler, Admit admit = Admit::trusted);
  AccessRule& access_rule();  ///< thread: any
  /// See detail::mark_http_service().
  void mark_http_service(Tag first_byte);
  /// Thread: loop, or any after the loop has ended, because destructors call it.
  /// The result owns the handler, so the caller can choose the thread that destroys it.
  std::shared_ptr<const void> remove(Tag tag);
  std::shared_ptr<const void> remove_default();
  /// While this is on, connections that no service claims stay open, and none times out.
  void hold_early_connections(bool holds);
  StreamMuxStats stats() const;
  /// From now on, HTTP clients that find no service are told that the member shuts down. Thread: as for remove().
  void begin_shutdown();
  /// Stops listening, and drops all connections that have not sent their first byte.
  void close();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
  bool is_local_ = false;
};

}  // namespace flotilla::net
