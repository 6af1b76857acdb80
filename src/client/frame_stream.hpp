// Frames (net/wire/frame.hpp) on a public Stream, for both sides of the service for clients.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "base/task.hpp"
#include "flotilla/stream.hpp"
#include "net/port/stream_impl.hpp"
#include "net/wire/frame.hpp"
#include "net/wire/hello.hpp"

namespace flotilla::client {

/// Thread: any. The events run on the thread that serves the stream, one at a time.
class FrameStream : public std::enable_shared_from_this<FrameStream> {
 public:
  struct Events {
    std::function<void(net::ReceivedFrame)> frame;
    /// The operating system has accepted everything that was sent.
    std::function<void()> drained = [] {};
    /// The connection has ended. No event follows, and all events are destroyed.
    std::function<void(const Error&)> closed;
  };

  /// A member counts unfinished and unsent frames as memory that it holds for the client.
  enum class Side { client, member };

  static std::shared_ptr<FrameStream> start(Stream stream, std::size_t frame_bytes_max, Events events,
                                            Side side = Side::client);

  /// Frames usually leave on the thread of the stream, many in one system call. A `lone` one is unlikely to get company, so the
  /// calling thread tries to write it, which saves waking the other. If that succeeds, Events::drained does not follow.
  enum class Traffic { usual, lone };
  void send(std::uint8_t type, std::string_view head, std::string_view payload = {}, Traffic traffic = Traffic::usual);
  /// Bytes that the operating system has not accepted yet.
  std::size_t unsent_bytes() const;
  /// Stops reading, until release() is called. No frame comes until then, except the present one.
  void hold();
  void release();
  bool is_open() const { return open_ && !unsent_memory_.is_expelled(); }
  /// Ends the connection. `closed` is called later, or within this call if the port is closing.
  void close() { stream_.close(); }
  /// Runs `task` on the thread that serves the stream, unless that thread has ended.
  void post(Task task) { stream_.impl()->post(std::move(task)); }
  /// When bytes last arrived.
  std::chrono::steady_clock::time_point heard() const { return heard_; }
  Address remote() const { return stream_.remote(); }
  const Stream& stream() const { return stream_; }

 private:
  FrameStream(Stream stream, std::size_t frame_bytes_max, Events events, Side side)
      : stream_(std::move(stream)),
        reader_(frame_bytes_max),
        events_(std::move(events)),
        reader_memory_(memory_of(side)),
        unsent_memory_(memory_of(side)) {}
  detail::HeldMemory memory_of(Side side) const {
    return side == Side::member ? detail::HeldMemory(stream_) : detail::HeldMemory();
  }
  void read();
  void received(const Result<Bytes>& bytes);
  void take();
  bool is_held() const {
    const std::lock_guard lock(mutex_);
    return held_;
  }
  void write(Bytes bytes);
  void written(const Result<void>& done);
  void end(const Error& error);

  Stream stream_;
  net::FrameReader reader_;           ///< only events use it
  std::string waiting_;               ///< only events use it: bytes that have arrived
  Events events_;                     ///< only events use it
  bool ended_ = false;                ///< only events use it
  net::HelloReader refusal_;          ///< only events use it
  bool begun_ = false;                ///< only events use it: the other side has sent something
  detail::HeldMemory reader_memory_;  ///< only events use it
  std::atomic<bool> open_ = true;
  std::atomic<std::chrono::steady_clock::time_point> heard_ = std::chrono::steady_clock::now();

  mutable std::mutex mutex_;
  detail::HeldMemory unsent_memory_;
  std::string unsent_;
  std::size_t writing_ = 0;  ///< bytes of the outstanding write
  bool held_ = false;
  bool reading_ = false;
};

}  // namespace flotilla::client
