// The queue of requests from other threads to the loop. The loop takes all of them at its next turn. Once the loop has
// ended, each request ends with an error instead.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "flotilla/error.hpp"
#include "member/requests/proposals.hpp"
#include "member/requests/reads.hpp"

namespace flotilla::member {

/// Thread: any for add(), queue() and send(); the rest on the loop, or after it has ended.
class Inbox {
 public:
  /// Called exactly once: with nullptr, or with the reason why this member can no longer carry out the request.
  using Request = std::function<void(const Error* stopped)>;
  struct Contents {
    std::vector<Proposals::Call> calls;
    std::vector<Reads::Barrier> barriers;
    std::vector<Request> others;
  };
  /// `wake` makes the loop call take() soon. `end` ends requests that arrive after the loop has ended.
  Inbox(std::function<void()> wake, std::function<void(Contents)> end) : wake_(std::move(wake)), end_(std::move(end)) {}

  void add(Proposals::Call call) { add_to(&Contents::calls, std::move(call)); }
  void add(Reads::Barrier barrier) { add_to(&Contents::barriers, std::move(barrier)); }
  void add(Request request) { add_to(&Contents::others, std::move(request)); }
  /// Like add(), but the loop may sleep on until send().
  void queue(Proposals::Call call) {
    const std::lock_guard lock(mutex_);
    contents_.calls.push_back(std::move(call));
  }
  void send() {
    std::unique_lock lock(mutex_);
    if (contents_.calls.empty() || std::exchange(is_scheduled_, true)) return;
    lock.unlock();
    wake();
  }

  /// Passes all requests that have arrived to `use`, and keeps their memory for the next call.
  template <class Use>
  void take(Use use) {
    Contents contents = std::exchange(spare_, {});  // `use` may call take() again
    {
      const std::lock_guard lock(mutex_);
      std::swap(contents, contents_);
      is_scheduled_ = false;
    }
    use(contents);
    contents.calls.clear();
    contents.barriers.clear();
    contents.others.clear();
    spare_ = std::move(contents);
  }
  /// Requires: the loop runs no more tasks.
  void loop_ended() {
    loop_ended_.store(true, std::memory_order_release);
    end_all();
  }

 private:
  template <class Item>
  void add_to(std::vector<Item> Contents::*list, Item item) {
    bool wakes = false;
    {
      const std::lock_guard lock(mutex_);
      (contents_.*list).push_back(std::move(item));
      wakes = !std::exchange(is_scheduled_, true);
    }
    if (wakes) wake();
  }
  void wake() {
    if (!loop_ended_.load(std::memory_order_acquire)) wake_();
    // The loop may have ended after the check above. Then no other thread looks at the contents any more.
    if (loop_ended_.load(std::memory_order_acquire)) end_all();
  }
  void end_all() {
    Contents contents;
    {
      const std::lock_guard lock(mutex_);
      contents = std::exchange(contents_, {});
      is_scheduled_ = false;
    }
    end_(std::move(contents));
  }

  const std::function<void()> wake_;
  const std::function<void(Contents)> end_;
  std::mutex mutex_;
  Contents contents_;          // guarded by mutex_
  bool is_scheduled_ = false;  // guarded by mutex_
  std::atomic<bool> loop_ended_ = false;
  Contents spare_;  ///< empty lists that keep their memory; belongs to the loop
};

}  // namespace flotilla::member
