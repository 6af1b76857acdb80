#include "db/threads/thread_executor.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::db {

void ThreadPool::run() {
  if (settings_.started) settings_.started();
  std::unique_lock lock(mutex_);
  for (;;) {
    has_work_.wait(lock, [this] { return !waiting_.empty() || executors_ == 0; });
    if (waiting_.empty()) return;
    ThreadExecutor& executor = *waiting_.front();
    waiting_.erase(waiting_.begin());
    serve(executor, lock);
  }
}

/// Runs the tasks of `executor` until none is left.
void ThreadPool::serve(ThreadExecutor& executor, std::unique_lock<std::mutex>& lock) {
  Loop* next = nullptr;
  while (!executor.queue_.empty()) {
    executor.batch_.swap(executor.queue_);
    lock.unlock();
    if (next != nullptr) next->release_wakes();  // this thread has more to do, so the loop works beside it
    next = executor.run_batch();
    const Duration pause = std::max<Duration>(settings_.pause, std::exchange(executor.pause_, {}));
    if (pause.count() > 0) std::this_thread::sleep_for(pause);
    lock.lock();
  }
  executor.busy_ = false;
  if (executor.stopping_) became_idle_.notify_all();
  if (next == nullptr) return;
  ++returning_;
  lock.unlock();
  next->take_turn();
  lock.lock();
  --returning_;
}

ThreadExecutor::ThreadExecutor(ThreadPool& pool) : pool_(pool) {
  const std::lock_guard lock(pool_.mutex_);
  pool_.waiting_.reserve(pool_.executors_ + 1);  // so that post() cannot fail half-way
  pool_.threads_.emplace_back(pool_.settings_.name.c_str(), [&pool] { pool.run(); });
  ++pool_.executors_;
}

ThreadExecutor::~ThreadExecutor() {
  stop();
}

void ThreadExecutor::post(Task task) {
  {
    const std::lock_guard lock(pool_.mutex_);
    if (stopping_) return;
    queue_.push_back(std::move(task));
    if (std::exchange(busy_, true)) return;
    pool_.waiting_.push_back(this);
    if (pool_.waiting_.size() <= pool_.returning_) return;
  }
  pool_.has_work_.notify_one();
}

bool ThreadExecutor::is_current() const {
  return std::this_thread::get_id() == thread_id_.load(std::memory_order_relaxed);
}

void ThreadExecutor::continue_with(Loop& loop) {
  FLOTILLA_ASSERT_ON(*this);
  loop.hold_wakes();
  next_ = &loop;
}

void ThreadExecutor::stop() {
  FLOTILLA_ASSERT(!is_current());
  std::vector<detail::Thread> threads;
  {
    std::unique_lock lock(pool_.mutex_);
    if (std::exchange(stopping_, true)) return;
    pool_.became_idle_.wait(lock, [this] { return !busy_; });
    if (--pool_.executors_ > 0) return;
    threads.swap(pool_.threads_);
  }
  pool_.has_work_.notify_all();
  for (detail::Thread& thread : threads) thread.join();
}

Loop* ThreadExecutor::run_batch() {
  thread_id_.store(std::this_thread::get_id(), std::memory_order_relaxed);
  for (Task& task : batch_) {
    if (next_ != nullptr) std::exchange(next_, nullptr)->release_wakes();
    try {
      task();
    } catch (const std::exception& thrown) {
      pool_.settings_.failed(Error(Errc::stopped, std::string("an exception left a task: ") + thrown.what()));
    } catch (...) {
      pool_.settings_.failed(Error(Errc::stopped, "something that is not a std::exception left a task"));
    }
    task = Task();  // destroys what the task captured, without waiting for the rest of the batch
  }
  batch_.clear();
  thread_id_.store(std::thread::id(), std::memory_order_relaxed);
  return std::exchange(next_, nullptr);
}

}  // namespace flotilla::db
