// What the public streams have in common: their way to the loop, deadlines, and calls of the application's functions.
#pragma once

#include <chrono>
#include <cstdint>
#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/task.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "net/tcp/asio_loop.hpp"

namespace flotilla::net {

/// A deadline further away counts as this one, because a later time would overflow the clock.
inline constexpr std::chrono::milliseconds deadline_max = std::chrono::hours(24 * 365);

std::chrono::steady_clock::time_point until(std::chrono::milliseconds deadline);

/// Runs a function of the application. Returns what it threw, if it threw.
template <class F>
std::optional<std::string> thrown_by(F&& function) {
  try {
    function();
    return std::nullopt;
  } catch (const std::exception& thrown) {
    return thrown.what();
  } catch (...) {
    return "something that is not a std::exception";
  }
}

/// The threads of one port. None of them may wait for a stream, because it may be the one that serves that stream.
class PortThreads {
 public:
  PortThreads();
  /// Makes the calling thread one of them.
  void join() const;
  bool is_current() const;
  /// would_deadlock if the caller is one of them.
  std::optional<Error> refuse_blocking() const;

 private:
  std::uint64_t id_;
};

/// Posts tasks to the thread that serves a stream, for objects that may outlive it. Thread: any.
class StreamGate {
 public:
  StreamGate(AsioLoop& loop, const PortThreads& of_port, LogSink sink)
      : log_sink(std::move(sink)), threads(of_port), shared_loop_(loop.weak_from_this()), loop_(&loop) {}

  const LogSink log_sink;
  const PortThreads threads;
  /// Returns false if the gate is closed. Then the caller still has `task`.
  bool post(Task& task);
  void post_or_drop(Task task) { post(task); }
  /// For completions, which must run in any case. They run on the thread, or in this call if the gate is closed.
  void post_or_run(Task task) {
    if (!post(task)) task();
  }
  void close();
  /// For flotilla/asio.hpp. Returns nullptr if the gate is closed, unless the caller still runs on that loop.
  std::shared_ptr<AsioLoop> loop();

 private:
  const std::weak_ptr<AsioLoop> shared_loop_;
  std::recursive_mutex mutex_;  ///< recursive, because a stopped loop destroys a task inside post(), which may post too
  AsioLoop* loop_;
};

}  // namespace flotilla::net
