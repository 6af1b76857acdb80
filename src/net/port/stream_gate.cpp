#include "net/port/stream_gate.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

namespace flotilla::net {
namespace {

std::atomic<std::uint64_t> last_id{0};
thread_local std::uint64_t port_of_this_thread = 0;

}  // namespace

std::chrono::steady_clock::time_point until(std::chrono::milliseconds deadline) {
  return std::chrono::steady_clock::now() + std::clamp(deadline, std::chrono::milliseconds(0), deadline_max);
}

PortThreads::PortThreads() : id_(++last_id) {}

void PortThreads::join() const {
  port_of_this_thread = id_;
}

bool PortThreads::is_current() const {
  return port_of_this_thread == id_;
}

std::optional<Error> PortThreads::refuse_blocking() const {
  if (!is_current()) return std::nullopt;
  return Error(Errc::would_deadlock,
               "this call would block a thread that serves other streams; use the form with a completion");
}

bool StreamGate::post(Task& task) {
  const std::lock_guard lock(mutex_);
  if (loop_ == nullptr) return false;
  loop_->post(std::move(task));
  return true;
}

void StreamGate::close() {
  const std::lock_guard lock(mutex_);
  loop_ = nullptr;
}

std::shared_ptr<AsioLoop> StreamGate::loop() {
  auto loop = shared_loop_.lock();
  if (loop == nullptr || loop->is_current()) return loop;
  const std::lock_guard lock(mutex_);
  return loop_ == nullptr ? nullptr : loop;
}

}  // namespace flotilla::net
