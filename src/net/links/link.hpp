// Connections between members. Both sides send a hello first, and then frames. PROTOCOL.md describes the bytes.
//
// A Link is the dialling side. It dials again whenever its connection breaks. A LinkServer holds the accepted
// connections of one service.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/executor.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "net/links/mux.hpp"
#include "net/wire/frame.hpp"
#include "net/wire/hello.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

struct FrameLimits {
  std::size_t frame_bytes_max = 64u << 20;   ///< a header that announces more closes the connection
  std::size_t unsent_bytes_max = 64u << 20;  ///< beyond it, send() refuses
  /// Limits the unfinished frames of a service together, if that is less than eight frames of the largest size.
  std::size_t unfinished_bytes_max = SIZE_MAX;
  Duration handshake_timeout = std::chrono::seconds(5);
  Duration idle_timeout =
      std::chrono::seconds(0);  ///< closes a connection on which nothing arrives for this long; 0: never
  /// A Link closes its connection, and dials again, if the other side acknowledges no data for this long.
  Duration unacknowledged_max = std::chrono::seconds(2);
};

/// The longest time that a Link waits before it dials this address again.
Duration redial_pause_max(const Address& address);

/// One connection to a service of another member. If it breaks, the link dials again after 50 ms. The delay doubles
/// with each failure, up to 2 s, and has up to half of it added by chance, which `seed` determines. Thread: loop.
class Link {
 public:
  struct Options {
    Tag tag{};
    Address address;
    Hello local;
    NodeId expected;  ///< id of the other member; 0 accepts any
    FrameLimits limits;
    Duration dial_timeout = std::chrono::seconds(2);
    std::uint64_t seed = 1;
    LogSink log_sink;
  };
  struct Events {
    std::function<void(const Hello& remote)> up;
    std::function<void(ReceivedFrame)> frame;
    std::function<void(const Error&)> down;  ///< after up(), or once for each failed attempt
  };
  Link(Loop& loop, Transport& transport, Options options, Events events);
  ~Link();
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  bool up() const;
  /// Queues a frame. Returns false if the link is not up or `unsent_bytes_max` is reached. Then the frame was certainly
  /// not sent.
  bool send(Frame frame);
  std::size_t unsent_bytes() const;
  const Address& address() const;
  /// The other member has moved. If the address differs, drops the connection and dials the new address.
  void set_address(const Address& address);
  /// The other member runs, because it has just sent something. Dials now instead of at the end of the delay. Dials are
  /// at least 50 ms apart, however often this is called.
  void dial_soon();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

/// The accepted connections of one service. Thread: loop.
class LinkServer {
 public:
  using ConnectionId = std::uint64_t;  ///< never reused
  struct Options {
    Tag tag{};
    Hello local;
    bool admit_unknown_cluster = false;  ///< accepts members that belong to no cluster yet
    FrameLimits limits;
    std::size_t connections_max = 128;  ///< beyond it, the most silent connection is closed
    LogSink log_sink;
  };
  struct Events {
    /// The first event of a connection. If it returns an error, the other side gets it as the reason for the refusal,
    /// and no other event follows.
    std::function<Result<void>(ConnectionId, const Hello& remote)> up;
    std::function<void(ConnectionId, ReceivedFrame)> frame;
    std::function<void(ConnectionId, const Error&)> down;
    /// Optional. A member without data may have chosen a cluster id, but its refusals do not claim that it has a cluster.
    std::function<bool()> has_data = {};
  };
  LinkServer(Loop& loop, Mux& mux, Options options, Events events);
  ~LinkServer();
  LinkServer(const LinkServer&) = delete;
  LinkServer& operator=(const LinkServer&) = delete;

  bool send(ConnectionId connection, Frame frame);
  void drop(ConnectionId connection);
  /// Sets the hello for new connections. If the cluster has changed, all connections are closed.
  void set_local(const Hello& local);
  std::size_t connections() const;
  /// Whether a frame of this type is unfinished on this connection, and some of it has arrived since the loop time `since`.
  bool is_receiving(ConnectionId connection, std::uint8_t type, Duration since) const;
  /// The address of a member of another cluster that has tried to connect in the last seconds. Empty if there is none.
  Address foreign_caller() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace flotilla::net
