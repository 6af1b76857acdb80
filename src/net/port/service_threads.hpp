// The threads that serve the streams of applications, so that these never hold up the work of a member.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "base/rare_line.hpp"
#include "flotilla/options.hpp"
#include "net/port/stream_gate.hpp"
#include "net/tcp/asio_loop.hpp"

namespace flotilla::net {

struct ServiceThread {
  std::shared_ptr<AsioLoop> loop;
  std::shared_ptr<StreamGate> gate;
};

/// Each stream belongs to one thread. The threads start when the first streams need them. Thread: any.
class ServiceThreads {
 public:
  ServiceThreads(unsigned count, const PortThreads& of_port, LogSink log_sink);
  ~ServiceThreads() { stop(); }

  /// The thread for the next stream. Returns nullptr after stop(), and if the system allows no thread.
  std::shared_ptr<const ServiceThread> next();
  /// Ends all streams and joins the threads. Idempotent. Requires: not on one of the threads.
  void stop();

 private:
  std::shared_ptr<const ServiceThread> start_thread();

  const std::size_t count_;
  const PortThreads of_port_;
  const LogSink log_sink_;
  std::mutex mutex_;
  std::vector<std::shared_ptr<const ServiceThread>> threads_;
  std::size_t next_ = 0;
  bool stopped_ = false;
  RareLine failures_;
};

}  // namespace flotilla::net
