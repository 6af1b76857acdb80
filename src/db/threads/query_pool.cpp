#include "db/threads/query_pool.hpp"

#include <system_error>

#include <sys/resource.h>

#include "net/port/stream_gate.hpp"

namespace flotilla::db {
namespace {

constexpr std::chrono::milliseconds late_interval{20};
/// Queries get a third of the processor time of other threads, if both want more than there is.
constexpr int query_niceness = 5;

thread_local const QueryPool* pool_of_this_thread = nullptr;

/// An exception of a completion must not end the thread, and there is no caller left to tell.
void finish(const QueryPool::Work& work, const Error* refusal) {
  static_cast<void>(net::thrown_by([&] { work.run(refusal); }));
}

Error pool_stopped() {
  return {Errc::shutting_down, "the database was closed"};
}

}  // namespace

void QueryPool::submit(Work work) {
  std::unique_lock lock(mutex_);
  if (const auto refusal = make_room()) {
    lock.unlock();
    return finish(work, &*refusal);
  }
  waiting_.push_back(std::move(work));
  const bool must_wait = busy_ + waiting_.size() > threads_.size();
  const bool looks = must_wait && !std::exchange(looks_for_late_, true);
  lock.unlock();
  if (!must_wait) arrived_.notify_one();
  if (looks) later_(late_interval, [this] { end_late(); });
}

/// Requires: mutex_ is held.
std::optional<Error> QueryPool::make_room() {
  if (stopped_) return pool_stopped();
  if (waiting_.size() >= waiting_max_)
    return Error(Errc::overloaded, "too many queries wait on this member; try again later");
  if (threads_.size() == threads_max_ || busy_ + waiting_.size() < threads_.size()) return std::nullopt;
  try {
    threads_.emplace_back("flotilla-query", [this] { serve(); });
  } catch (const std::system_error&) {
    if (threads_.empty())
      return Error(Errc::io_error, "the member could not start a thread. Raise its limit of processes");
  }
  return std::nullopt;
}

void QueryPool::serve() {
  pool_of_this_thread = this;
  // On Linux, this concerns only the calling thread.
  ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + query_niceness);
  std::unique_lock lock(mutex_);
  while (true) {
    arrived_.wait(lock, [this] { return stopped_ || !waiting_.empty(); });
    if (stopped_) return;
    Work work = std::move(waiting_.front());
    waiting_.pop_front();
    ++busy_;
    lock.unlock();
    finish(work, nullptr);
    work = {};  // without the lock, because it may own anything
    lock.lock();
    --busy_;
  }
}

/// All threads may be in queries that read nothing for a long time.
void QueryPool::end_late() {
  std::vector<Work> late;
  std::unique_lock lock(mutex_);
  std::erase_if(waiting_, [&late, now = Clock::now()](Work& work) {
    if (now < work.deadline) return false;
    late.push_back(std::move(work));
    return true;
  });
  const bool looks = looks_for_late_ = !waiting_.empty();
  lock.unlock();
  const Error why(Errc::timeout,
                  "the query did not begin in time, because others kept all Options::query_threads busy");
  for (const Work& work : late) finish(work, &why);
  if (looks) later_(late_interval, [this] { end_late(); });
}

void QueryPool::stop() {
  std::unique_lock lock(mutex_);
  stopped_ = true;
  const std::deque<Work> waiting = std::exchange(waiting_, {});
  const std::vector<detail::Thread> threads = std::exchange(threads_, {});
  lock.unlock();
  arrived_.notify_all();
  const Error why = pool_stopped();
  for (const Work& work : waiting) finish(work, &why);
}

bool QueryPool::is_current() const {
  return pool_of_this_thread == this;
}

}  // namespace flotilla::db
