// The loop thread runs an Asio io_context in turns.
//
// A turn runs handlers, then posted tasks. Then each connection with unsent data writes it in one system call, and only
// after that do connections wait for new data. So everything that one turn queues for a connection leaves together, and
// a task that a handler posts runs in the same turn. The handler that ends a sleep has a turn of its own, so that its
// answer leaves first. Everything else that became ready during the sleep shares the next turn.
//
// While the thread sleeps, another one may take a turn in its place (Loop::take_turn()). A lock keeps the two apart.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/executor.hpp"
#include "flotilla/detail/thread.hpp"
#include "flotilla/error.hpp"
#include "net/tcp/asio.hpp"

namespace flotilla::net {

/// An object of the loop that holds a descriptor. Thread: loop.
class Endpoint {
 public:
  /// Writes unsent data. Runs at the end of a turn, after AsioLoop::flush_later().
  virtual void flush() {}
  /// Waits for the next bytes. Runs after the writes of a turn, after AsioLoop::listen_later().
  virtual void listen_on() {}
  /// Closes the descriptor, which ends every operation on it. No event follows. Runs when the loop ends.
  virtual void shut() = 0;

 protected:
  ~Endpoint() = default;
};

class AsioLoop final : public Loop, public std::enable_shared_from_this<AsioLoop> {
 public:
  /// Calls `failed` on the loop thread if a task throws. `name`: of the thread.
  explicit AsioLoop(std::function<void(const Error&)> failed, const char* name = "flotilla-loop");
  ~AsioLoop() override;

  void post(Task task) override;
  bool is_current() const override;
  Duration now() const override;
  TimerId after(Duration delay, Task task) override;
  /// Wakes the loop, even while this thread holds wakes back.
  void wake();
  void hold_wakes() override;
  void release_wakes() override;
  void take_turn() override;
  void cancel(TimerId id) override;
  /// Calls `function` if the loop's thread sleeps, and keeps that thread waiting meanwhile. Unlike take_turn(), this runs no
  /// tasks, so it suits a loop whose handlers may be slow.
  template <class F>
  void run_if_asleep(F&& function) {
    if (is_current()) return;
    if (const std::unique_lock turn(turn_mutex_, std::try_to_lock); turn && !stopping_) function();
  }

  void start_thread();
  /// Ends the thread, shuts every endpoint and destroys all posted tasks. Idempotent. Requires: not on the loop thread.
  void stop();

  // Thread: loop. After stop(), any thread, because the loop does not run any more.
  boost::asio::io_context& io() { return io_; }
  /// Makes a handler for an operation on io(). It waits for the end of a turn that another thread takes.
  template <class F>
  auto handler(F function) {
    return [this, function = std::move(function)](const boost::system::error_code& error) {
      end_sleep();
      function(error);
    };
  }
  void add(Endpoint& endpoint) { endpoints_.insert(&endpoint); }
  void remove(Endpoint& endpoint) { endpoints_.erase(&endpoint); }
  void flush_later(std::shared_ptr<Endpoint> endpoint) { unflushed_.push_back(std::move(endpoint)); }
  void listen_later(std::shared_ptr<Endpoint> endpoint) { listening_.push_back(std::move(endpoint)); }
  /// A buffer that connections share. The bytes of a read must be delivered before the next read.
  char* scratch() { return scratch_.get(); }
  static constexpr std::size_t scratch_bytes = 256u << 10;

 private:
  using TimerKey = std::pair<Duration, TimerId>;

  void run();
  void wait();
  bool is_idle();
  void end_sleep();
  void end_turn();
  void run_posted();
  template <class F>
  void drain(std::vector<std::shared_ptr<Endpoint>>& endpoints, F&& call);
  void arm_timer();
  void run_timers();
  void shut_endpoints();
  void run_ready_handlers();
  template <class F>
  void guarded(F&& function);

  std::function<void(const Error&)> failed_;
  const char* const name_;
  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{io_.get_executor()};

  // Shared with every thread.
  std::mutex mutex_;
  std::vector<Task> posted_;    // under mutex_
  bool stopped_ = false;        // under mutex_: the thread has ended
  std::atomic<bool> sleeping_;  // the loop may be asleep, so post() must wake it
  std::atomic<std::thread::id> thread_id_;
  std::mutex turn_mutex_;  // held by the thread that takes a turn
  std::mutex stop_mutex_;
  detail::Thread thread_;  // under stop_mutex_

  std::unique_lock<std::mutex> awake_{turn_mutex_, std::defer_lock};  // used by thread_ only

  // Thread: loop.
  bool stopping_ = false;
  std::vector<Task> running_;
  std::vector<std::shared_ptr<Endpoint>> unflushed_;
  std::vector<std::shared_ptr<Endpoint>> listening_;
  std::unordered_set<Endpoint*> endpoints_;
  std::map<TimerKey, Task> timers_;
  std::unordered_map<TimerId, Duration> deadlines_;
  TimerId last_timer_ = 0;
  boost::asio::steady_timer timer_;
  Duration armed_ = Duration::max();
  std::unique_ptr<char[]> scratch_;
};

}  // namespace flotilla::net
