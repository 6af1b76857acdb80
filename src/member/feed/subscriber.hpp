// One subscription to the change feed.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include "base/fork.hpp"
#include "flotilla/feed.hpp"
#include "flotilla/options.hpp"

namespace flotilla::detail {

/// All subscribers have heard of the changes up to here, except those that need a view. Thread: any.
class Dispatched {
 public:
  FeedPosition get() const {
    const std::lock_guard lock(mutex_);
    return position_;
  }
  void set(const FeedPosition& position) {
    const std::lock_guard lock(mutex_);
    position_ = position;
  }

 private:
  mutable std::mutex mutex_;
  FeedPosition position_;
};

/// Thread: feed, unless a function says otherwise.
class Subscriber {
 public:
  Subscriber(Subscribe what, FeedHandler handler, std::shared_ptr<const Dispatched> dispatched)
      : wanted(std::move(what)), handler_(std::move(handler)), dispatched_(std::move(dispatched)) {}

  /// Calls the handler, unless the subscription has ended. Returns false if it threw.
  bool tell(const News& news, const LogSink& log_sink);
  /// Ends the subscription, and waits until the handler is not running. Thread: any.
  /// Returns the handler, unless it is running, so that the caller decides when it is destroyed.
  FeedHandler end();
  bool ended() const noexcept { return ended_; }
  /// See Subscription::heard(). Thread: any.
  FeedPosition heard() const {
    if (forked_since(fork_generation_)) return {};  // as in end()
    const FeedPosition heard = dispatched_->get();  // first: what is missing up to here was noted before
    return needs_view ? FeedPosition() : heard;
  }

  const Subscribe wanted;
  Index position;                       ///< it has heard of the changes up to here
  std::atomic<bool> needs_view = true;  ///< the changes after `position` are not known
  /// The changes that it has to hear of, as a list in Subscriptions::copies_. Positions count from 1; 0 means none.
  std::uint32_t first_copy = 0, last_copy = 0;
  Subscriber* next_with_prefix = nullptr;  ///< see SubscriberIndex

 private:
  const std::uint64_t fork_generation_ = fork_generation();
  std::mutex running_;  ///< held while the handler runs
  FeedHandler handler_;
  const std::shared_ptr<const Dispatched> dispatched_;
  std::atomic<bool> ended_ = false;
  std::atomic<bool> ending_ = false;     ///< another thread waits in end(), and destroys the handler
  std::atomic<std::thread::id> caller_;  ///< the thread that runs the handler, if any does
};

}  // namespace flotilla::detail
