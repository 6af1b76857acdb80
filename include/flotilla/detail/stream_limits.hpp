// Internal: the limits that the built-in servers on a port share. Applications must not use this header.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "flotilla/stream.hpp"

namespace flotilla::detail {

class MemoryAccount;

/// Counts memory that a server holds for a client, until this object is destroyed. If all clients of the port together
/// hold too much, the port expels some of them, which closes their streams. Thread: any, one at a time.
class HeldMemory {
 public:
  /// Counts nothing.
  HeldMemory() = default;
  explicit HeldMemory(const Stream& stream);
  HeldMemory(const HeldMemory&) = delete;
  HeldMemory& operator=(const HeldMemory&) = delete;
  ~HeldMemory() { set(0); }

  void set(std::size_t bytes) {
    constexpr std::size_t unit = 4096;  // small requests do not touch the sum that all threads share
    if (const std::size_t rounded = bytes / unit * unit; account_ && rounded != bytes_) change(rounded);
  }
  /// If this is true after set(), free the memory at once. The stream is closed later, on its own thread.
  bool is_expelled() const;

 private:
  friend class StreamImpl;
  void change(std::size_t bytes);

  std::shared_ptr<MemoryAccount> account_;
  std::size_t bytes_ = 0;
};

/// The limit on the HeldMemory of all clients of a port. Thread: any.
std::size_t client_memory_limit(const StreamMux& port);
void limit_client_memory(StreamMux& port, std::size_t bytes_max);

/// See Options::hold_early_connections. Thread: any.
bool holds_early_connections(const StreamMux& port);

/// Makes the service that has claimed this byte the port's HTTP server. It then also gets requests with any other method, and silent
/// connections unless there is a default service. Thread: any.
void mark_http_service(StreamMux& port, Tag first_byte);

// Call these functions on the thread that serves the stream.

/// A stranger is a client that has not authenticated yet. The port expels strangers when it runs out of connections
/// or memory.
void set_stranger(const Stream& stream, bool stranger);
/// `handler` runs on the same thread when the port has expelled the client.
void on_expulsion(const Stream& stream, std::function<void()> handler);
/// Moves the stream to the port's default service, which reads `consumed` first. Returns false, and does nothing, if there is none that admits it.
bool pass_to_default_service(StreamMux& port, Stream& stream, std::string_view consumed);

enum class PeerState : std::uint8_t {
  present,
  silent,  ///< it has closed the connection, or only its own direction. Only a write shows which
  gone
};
/// Takes no bytes from the stream. Thread: any.
PeerState state_of_peer(const Stream& stream);

}  // namespace flotilla::detail
