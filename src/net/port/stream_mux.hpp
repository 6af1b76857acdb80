#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "flotilla/stream.hpp"
#include "net/port/client_memory.hpp"
#include "net/port/port.hpp"
#include "net/port/stream_gate.hpp"

namespace flotilla::detail {

/// Calls the completion of a dial exactly once, on a service thread. If nothing else does, its destructor reports
/// `closed`.
class DialDone {
 public:
  DialDone(std::shared_ptr<net::Port> port, CompletionOf<Stream> done)
      : port_(std::move(port)), done_(std::move(done)) {}
  DialDone(const DialDone&) = delete;
  DialDone& operator=(const DialDone&) = delete;
  ~DialDone();
  /// Thread: that of the stream.
  void succeed(const std::shared_ptr<StreamImpl>& stream);
  void fail(const Error& error);

 private:
  const std::shared_ptr<net::Port> port_;
  CompletionOf<Stream> done_;
};

/// Thread: any, where a function does not say otherwise.
class StreamMuxImpl : public std::enable_shared_from_this<StreamMuxImpl> {
 public:
  StreamMuxImpl(std::shared_ptr<net::Port> port, bool owns_port, bool database_tags_reserved);

  Result<void> open(const Address& address);
  Result<void> also_listen(const Address& address);
  Result<void> add(Tag tag, StreamHandler handler, Admit admit);
  Result<void> add_peeked(std::string_view first_bytes, StreamHandler handler, Admit admit);
  Result<void> add_default(StreamHandler handler, Admit admit);
  void mark_http_service(Tag first_byte);
  /// nullptr if there is no default service, or if it does not admit this peer.
  std::shared_ptr<const StreamHandler> default_handler(const net::Peer& peer);
  net::AccessRule& access_rule() const { return port_->mux().access_rule(); }
  /// Gets the streams with one of the tags of clients, which applications cannot claim. Requires: the tag is free.
  void serve_clients(Tag tag, StreamHandler handler);
  ClientMemory& client_memory() const { return *client_memory_; }
  Result<StreamListener> listen(Tag tag, std::size_t backlog, Admit admit);
  void remove(Tag tag);
  /// Returns a function that ends the dial with `closed`, unless it has ended. That function may outlive the mux.
  std::function<void()> dial(const Address& address, Tag tag, std::chrono::milliseconds deadline,
                             CompletionOf<Stream> done);
  Result<Stream> dial_and_wait(const Address& address, Tag tag, std::chrono::milliseconds deadline);
  Address address();
  void hold_early_connections(bool holds);
  bool holds_early_connections() const { return holds_early_; }
  StreamMuxStats stats();
  void close();

 private:
  struct Dial {
    std::shared_ptr<void> handle;
    std::shared_ptr<DialDone> done;
  };

  template <class F>
  void on_loop(F&& function);
  template <class F>
  Result<void> claim(std::string_view first_bytes, F&& add);
  /// Gets a new stream on its service thread.
  using Serve = std::function<void(const std::shared_ptr<StreamImpl>&)>;
  Result<void> add(Tag tag, Serve serve, Admit admit);
  net::ServiceHandler handler_of(Serve serve);
  void stop_port();
  std::shared_ptr<StreamImpl> make_stream(const std::shared_ptr<net::StreamGate>& gate,
                                          std::unique_ptr<net::Connection> connection, std::string initial);
  // Thread: loop.
  void hand_over(std::unique_ptr<net::Connection> connection, std::string initial, Serve serve);
  void cancel_dial(std::uint64_t id);
  void dial_now(std::uint64_t id, const Address& address, Tag tag, std::chrono::milliseconds deadline,
                const std::shared_ptr<DialDone>& done);

  const std::shared_ptr<net::Port> port_;
  const bool owns_port_;
  const bool database_tags_reserved_;
  const std::shared_ptr<ClientMemory> client_memory_ = std::make_shared<ClientMemory>();

  // Thread: loop.
  std::vector<Tag> claimed_;
  std::unordered_map<std::uint64_t, Dial> dials_;

  std::mutex mutex_;
  std::vector<std::weak_ptr<StreamImpl>> streams_;
  std::size_t streams_alive_ = 16;  ///< of streams_, when those that had ended were last removed from it
  std::vector<std::weak_ptr<StreamListenerImpl>> listeners_;
  std::weak_ptr<const StreamHandler> default_;
  Admit default_admits_ = Admit::trusted;
  StreamMuxStats last_stats_;
  bool closed_ = false;
  std::atomic<std::uint64_t> backlog_full_{0};
  std::atomic<std::uint64_t> last_dial_{0};
  std::atomic<bool> holds_early_{false};
};

}  // namespace flotilla::detail
