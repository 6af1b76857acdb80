#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>

#include "flotilla/stream.hpp"
#include "net/port/stream_gate.hpp"

namespace flotilla::detail {

/// Keeps the streams of one tag until the application accepts them. Thread: any.
class StreamListenerImpl {
 public:
  StreamListenerImpl(std::weak_ptr<StreamMuxImpl> mux, const net::PortThreads& threads, Tag tag, std::size_t backlog)
      : mux_(std::move(mux)), threads_(threads), tag_(tag), backlog_(backlog) {}

  Tag tag() const { return tag_; }
  Result<Stream> accept(std::chrono::milliseconds deadline);
  /// False if the backlog is full. The stream is then closed.
  bool add(Stream stream);
  /// Ends the service of this tag.
  void close();
  /// Like close(), but for the mux itself, which then removes the service. False if it had ended before.
  bool end();

 private:
  const std::weak_ptr<StreamMuxImpl> mux_;
  const net::PortThreads threads_;
  const Tag tag_;
  const std::size_t backlog_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Stream> waiting_;
  bool closed_ = false;
};

}  // namespace flotilla::detail
