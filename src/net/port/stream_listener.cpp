#include "net/port/stream_listener.hpp"

#include <utility>

#include "net/port/stream_mux.hpp"

namespace flotilla::detail {

Result<Stream> StreamListenerImpl::accept(std::chrono::milliseconds deadline) {
  if (auto blocking = threads_.refuse_blocking()) return fail(std::move(*blocking));
  std::unique_lock lock(mutex_);
  const bool ready = changed_.wait_until(lock, net::until(deadline), [this] { return closed_ || !waiting_.empty(); });
  if (closed_) return fail(Errc::closed, "the listener is closed");
  if (!ready) return fail(Errc::timeout, "no stream arrived in time");
  Stream stream = std::move(waiting_.front());
  waiting_.pop_front();
  return stream;
}

bool StreamListenerImpl::add(Stream stream) {
  const std::lock_guard lock(mutex_);
  if (closed_) return true;
  if (waiting_.size() >= backlog_) return false;
  waiting_.push_back(std::move(stream));
  changed_.notify_one();
  return true;
}

void StreamListenerImpl::close() {
  if (!end()) return;
  if (const auto mux = mux_.lock()) mux->remove(tag_);
}

bool StreamListenerImpl::end() {
  std::deque<Stream> dropped;  // their destructors run after the lock is released
  const std::lock_guard lock(mutex_);
  dropped.swap(waiting_);
  changed_.notify_all();
  return !std::exchange(closed_, true);
}

}  // namespace flotilla::detail
