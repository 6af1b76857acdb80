#include "net/tcp/asio_loop.hpp"

#include <cerrno>
#include <exception>
#include <system_error>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::net {
namespace {

// Largest numbers of handlers and of rounds of posted tasks in one turn. They keep a flood of either from delaying
// writes.
constexpr int handlers_per_turn = 64;
constexpr int rounds_per_turn = 4;
/// A few slow handlers would delay writes too, so a turn begins no handler after this time.
constexpr std::chrono::milliseconds turn_time_max{5};
/// Rounds of handlers when the loop ends. Coroutines need a few to notice the end.
constexpr int last_rounds = 100;

thread_local const AsioLoop* held_by_this_thread = nullptr;
thread_local bool owed_by_this_thread = false;

/// The first timer makes Asio register its own descriptors with epoll. Asio ignores a failure, after which the loop would
/// sleep forever, so only errno shows it. ENOMEM proves nothing, because a malloc() that succeeds may set it too.
boost::asio::steady_timer first_timer(boost::asio::io_context& io) {
  errno = 0;
  boost::asio::steady_timer timer(io);
  if (errno == ENOSPC) throw std::system_error(ENOSPC, std::generic_category(), "fs.epoll.max_user_watches is reached");
  return timer;
}

}  // namespace

AsioLoop::AsioLoop(std::function<void(const Error&)> failed, const char* name)
    : failed_(std::move(failed)),
      name_(name),
      sleeping_(false),
      timer_(first_timer(io_)),
      scratch_(new char[scratch_bytes]) {}

AsioLoop::~AsioLoop() {
  stop();
}

template <class F>
void AsioLoop::guarded(F&& function) {
  try {
    function();
  } catch (const std::exception& thrown) {
    if (failed_) failed_(Error(Errc::stopped, thrown.what()));
  } catch (...) {
    if (failed_) failed_(Error(Errc::stopped, "a task threw something that is not a std::exception"));
  }
}

void AsioLoop::post(Task task) {
  {
    const std::lock_guard lock(mutex_);
    if (stopped_) return;  // the caller's frame destroys the task, after the lock is released
    posted_.push_back(std::move(task));
  }
  if (held_by_this_thread == this) {
    owed_by_this_thread = true;
  } else {
    wake();
  }
}

/// The loop sets sleeping_ before it looks at posted_ for the last time. So either the loop sees this task, or this
/// function sees sleeping_. Only the first of many posting threads pays for the wake-up.
void AsioLoop::wake() {
  if (sleeping_.exchange(false)) boost::asio::post(io_, [] {});
}

void AsioLoop::hold_wakes() {
  FLOTILLA_ASSERT(held_by_this_thread == nullptr);
  held_by_this_thread = this;
}

void AsioLoop::release_wakes() {
  held_by_this_thread = nullptr;
  if (std::exchange(owed_by_this_thread, false)) wake();
}

void AsioLoop::take_turn() {
  FLOTILLA_ASSERT(held_by_this_thread == this);
  if (const std::unique_lock turn(turn_mutex_, std::try_to_lock); turn && owed_by_this_thread && !stopping_) {
    const std::thread::id own = thread_id_.exchange(std::this_thread::get_id(), std::memory_order_relaxed);
    end_turn();
    guarded([this] { arm_timer(); });
    owed_by_this_thread = !is_idle();
    thread_id_.store(own, std::memory_order_relaxed);
  }
  release_wakes();
}

bool AsioLoop::is_current() const {
  return thread_id_.load(std::memory_order_relaxed) == std::this_thread::get_id();
}

Duration AsioLoop::now() const {
  return std::chrono::steady_clock::now().time_since_epoch();
}

Loop::TimerId AsioLoop::after(Duration delay, Task task) {
  FLOTILLA_ASSERT(is_current());
  const TimerId id = ++last_timer_;
  const Duration at = now() + std::max(delay, Duration::zero());
  timers_.emplace(TimerKey{at, id}, std::move(task));
  deadlines_.emplace(id, at);
  return id;
}

void AsioLoop::cancel(TimerId id) {
  const auto at = deadlines_.find(id);
  if (at == deadlines_.end()) return;
  const auto timer = timers_.find(TimerKey{at->second, id});
  deadlines_.erase(at);
  const Task task = std::move(timer->second);  // destroyed last: it may own something that cancels a timer too
  timers_.erase(timer);
}

void AsioLoop::start_thread() {
  const std::lock_guard lock(stop_mutex_);
  FLOTILLA_ASSERT(!thread_.joinable());
  thread_ = detail::Thread(name_, [this] { run(); });
}

void AsioLoop::stop() {
  std::vector<Task> left;  // destroyed after the lock is released, because destructors of tasks take other locks
  const std::lock_guard one(stop_mutex_);
  if (thread_.joinable()) {
    FLOTILLA_ASSERT(!is_current());
    post([this] { stopping_ = true; });
    thread_.join();
  }
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    left.swap(posted_);
  }
}

void AsioLoop::run() {
  awake_.lock();
  thread_id_.store(std::this_thread::get_id(), std::memory_order_relaxed);
  while (!stopping_) {
    guarded([this] { wait(); });
    end_sleep();
    end_turn();
    bool more = false;
    const Duration end = now() + turn_time_max;
    for (int count = 0; count < handlers_per_turn; ++count) {
      std::size_t ran = 1;  // also after an exception, because more may be ready
      guarded([&] { ran = io_.poll_one(); });
      if (ran == 0) break;
      more = true;
      if (now() >= end) break;
    }
    if (more) end_turn();
  }
  shut_endpoints();
  thread_id_.store(std::thread::id(), std::memory_order_relaxed);
  awake_.unlock();
}

bool AsioLoop::is_idle() {
  if (!unflushed_.empty() || !listening_.empty()) return false;
  const std::lock_guard lock(mutex_);
  return posted_.empty();
}

void AsioLoop::end_sleep() {
  sleeping_.store(false, std::memory_order_relaxed);
  if (!awake_) awake_.lock();
}

void AsioLoop::wait() {
  arm_timer();
  sleeping_.store(true);
  if (is_idle()) {
    awake_.unlock();
    io_.run_one();
  } else {
    end_sleep();
    io_.poll_one();
  }
}

void AsioLoop::run_posted() {
  for (int round = 0; round < rounds_per_turn && !stopping_; ++round) {
    {
      const std::lock_guard lock(mutex_);
      running_.swap(posted_);
    }
    if (running_.empty()) return;
    for (Task& posted : running_) {
      Task task = std::move(posted);  // destroyed before the next task runs, and after guarded() reported an exception
      guarded([&] { task(); });
    }
    running_.clear();
  }
}

void AsioLoop::end_turn() {
  run_posted();
  drain(unflushed_, [](Endpoint& endpoint) { endpoint.flush(); });
  drain(listening_, [](Endpoint& endpoint) { endpoint.listen_on(); });
}

/// Calls each endpoint once. Endpoints that these calls add wait for the next turn.
template <class F>
void AsioLoop::drain(std::vector<std::shared_ptr<Endpoint>>& endpoints, F&& call) {
  if (endpoints.empty()) return;
  std::vector<std::shared_ptr<Endpoint>> now;
  now.swap(endpoints);
  for (const std::shared_ptr<Endpoint>& endpoint : now) guarded([&] { call(*endpoint); });
  now.clear();
  if (endpoints.empty()) endpoints.swap(now);  // keeps the capacity
}

void AsioLoop::arm_timer() {
  if (timers_.empty()) return;
  const Duration first = timers_.begin()->first.first;
  if (first >= armed_) return;  // the timer fires early enough; after a cancelled timer it fires once in vain
  armed_ = first;
  timer_.expires_at(std::chrono::steady_clock::time_point(first));
  timer_.async_wait(handler([this](const boost::system::error_code& error) {
    if (error) return;  // armed again for an earlier time
    armed_ = Duration::max();
    run_timers();
  }));
}

void AsioLoop::run_timers() {
  const Duration due = now();
  while (!timers_.empty() && timers_.begin()->first.first <= due) {
    auto node = timers_.extract(timers_.begin());
    deadlines_.erase(node.key().second);
    guarded([&] { node.mapped()(); });
  }
}

void AsioLoop::shut_endpoints() {
  while (!endpoints_.empty()) {
    Endpoint* endpoint = *endpoints_.begin();
    endpoints_.erase(endpoints_.begin());
    endpoint->shut();
  }
  unflushed_.clear();
  listening_.clear();
  deadlines_.clear();
  // The destructor of a task may cancel a timer, so the map is emptied before any task is destroyed.
  std::map<TimerKey, Task> timers;
  timers.swap(timers_);
  timers.clear();
  timer_.cancel();
  // Outstanding operations own their endpoint, and the endpoint owns the loop. So they must run to their end. Otherwise
  // neither is ever freed. An application may answer each failure with another attempt, so the rounds are limited.
  for (int round = 0; round < last_rounds; ++round) run_ready_handlers();
}

/// Runs the handlers that are ready now. Any that they post wait for the next call.
void AsioLoop::run_ready_handlers() {
  guarded([this] {
    const auto ended = std::make_shared<bool>(false);
    boost::asio::post(io_, [ended] { *ended = true; });
    while (!*ended && !io_.stopped()) guarded([this] { io_.poll_one(); });
  });
}

}  // namespace flotilla::net
