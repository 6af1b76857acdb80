// Byte streams as the loop thread sees them. TcpTransport implements them with sockets. The simulator has its own,
// which deliver chunks of any size, stall, break and refuse. The code above them is the same on both.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/executor.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::net {

/// Gets the events of a connection. They never run inside a function of the connection. Each of them may destroy the
/// connection. Thread: loop.
class ConnectionHandler {
 public:
  virtual void on_data(std::string_view bytes) = 0;  ///< valid during the call; at least 1 byte
  virtual void on_end() = 0;                         ///< the other side has finished sending; this side may still send
  virtual void on_closed(const Error& error) = 0;    ///< the connection broke; this is the last event
  virtual void on_drained() {}                       ///< unsent_bytes() has become 0

 protected:
  ~ConnectionHandler() = default;
};

/// What is known about the other side of an accepted connection.
struct Peer {
  bool is_local = false;  ///< it is on this machine
  bool is_owner = false;  ///< the kernel says that it belongs to the user of this process, or to root
  bool is_encrypted = false;
  bool has_secret = false;  ///< it has proved that it knows the secret, or has a certificate of the authority
};

/// One byte stream. Thread: loop.
///
/// The destructor closes the connection, and no event follows. Unsent data still leaves as far as the operating system
/// accepts it at once. The queue of unsent data has no limit, so the owner must limit unsent_bytes().
class Connection {
 public:
  virtual ~Connection() = default;
  /// Delivers events to `handler` from now on, also in place of an earlier handler.
  virtual void start(ConnectionHandler& handler) = 0;
  /// While a connection is paused, it delivers no data. It reads at most one buffer ahead.
  virtual void pause() = 0;
  virtual void resume() = 0;
  /// Queues the parts in order. Everything that one turn of the loop queues leaves in one system call where possible.
  virtual void send(std::vector<SharedBytes> parts) = 0;
  void send(SharedBytes part) {
    std::vector<SharedBytes> parts;
    parts.push_back(std::move(part));
    send(std::move(parts));
  }
  /// Passes bytes straight to the operating system, and returns how many it has taken. That is 0 if others are queued, or if the
  /// connection cannot do this. No event follows. Thread: any, but only within AsioLoop::run_if_asleep().
  virtual std::size_t send_at_once(std::string_view) { return 0; }
  virtual std::size_t unsent_bytes() const = 0;
  /// Sends the end of the stream after all queued data.
  virtual void finish() = 0;
  virtual Address remote() const = 0;
  virtual Peer peer() const { return {}; }
  /// Whether the connection is still being set up, though the other side has sent something.
  virtual bool unfinished() const { return false; }
  /// Breaks the connection if the other side acknowledges no data for this long. The default is a minute, so that slow
  /// readers of an application stay connected.
  virtual void give_up_after(Duration) {}
  /// Gives the connection to another loop, whose thread uses it from now on. Only connections over TCP can move. Call it
  /// between two events, while the connection is paused. start() must follow.
  virtual void move_to(Loop&) { FLOTILLA_ASSERT(false); }
};

/// A listening socket. The destructor stops listening.
class Listener {
 public:
  virtual ~Listener() = default;
  virtual Address address() const = 0;
};

struct AcceptEvents {
  std::function<void(std::unique_ptr<Connection>)> accepted;
  std::function<void(const Error&)>
      failed;                ///< a connection could not be accepted; the listener tries again after a delay
  bool needs_owner = false;  ///< otherwise, Peer::is_owner may be false for everybody
};

class Transport {
 public:
  virtual ~Transport() = default;
  /// Whether members prove who they are, with a secret or with certificates of an authority.
  virtual bool has_secret() const { return false; }
  virtual bool has_certificate() const { return false; }
  [[nodiscard]] virtual Result<std::unique_ptr<Listener>> listen(const Address& address, AcceptEvents events) = 0;
  /// Calls `done` once on the loop thread, after this call has returned. Destroying the handle cancels the dial.
  using DialDone = std::function<void(Result<std::unique_ptr<Connection>>)>;
  [[nodiscard]] virtual std::shared_ptr<void> dial(const Address& address, Duration timeout, DialDone done) = 0;
};

}  // namespace flotilla::net
