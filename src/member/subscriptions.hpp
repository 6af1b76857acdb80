// Passes the changes of the database to its subscribers.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/executor.hpp"
#include "base/fork.hpp"
#include "flotilla/feed.hpp"
#include "flotilla/options.hpp"
#include "state/feed.hpp"
#include "state/store.hpp"

namespace flotilla::detail {

/// Thread: feed, unless a function says otherwise.
class Subscriber {
 public:
  /// `dispatched`: all subscribers have heard of the changes up to this entry, except those that need a view.
  Subscriber(Subscribe what, FeedHandler handler, std::shared_ptr<const std::atomic<Index>> dispatched)
      : wanted(std::move(what)), handler_(std::move(handler)), dispatched_(std::move(dispatched)) {}

  /// Calls the handler, unless the subscription has ended. Returns false if it threw.
  bool tell(const News& news, const LogSink& log_sink);
  /// Ends the subscription, and waits until the handler is not running. Thread: any.
  void end();
  bool ended() const noexcept { return ended_; }
  /// See Subscription::heard(). Thread: any.
  Index heard() const {
    const Index heard = *dispatched_;  // first: what is missing up to here was noted before
    return needs_view ? Index() : heard;
  }

  const Subscribe wanted;
  Index position;                       ///< it has heard of the changes up to here
  std::atomic<bool> needs_view = true;  ///< the changes after `position` are not known
  std::vector<Event> events;            ///< that it has to hear of

 private:
  const std::uint64_t fork_generation_ = fork_generation();
  std::mutex running_;  ///< held while the handler runs
  FeedHandler handler_;
  const std::shared_ptr<const std::atomic<Index>> dispatched_;
  std::atomic<bool> ended_ = false;
  std::atomic<std::thread::id> caller_;  ///< the thread that runs the handler, if any does
};

}  // namespace flotilla::detail

namespace flotilla::member {

/// Thread: feed, unless a function says otherwise.
class Subscriptions {
 public:
  using Subscriber = detail::Subscriber;

  /// Constructed on any thread, before `apply` applies anything. Uses the loop only to try again later.
  /// `cluster_id` is called on the feed thread. It is 0 as long as this member belongs to no cluster. `run`: see
  /// FeedPosition.
  Subscriptions(Loop& loop, Executor& apply, Executor& feed, state::Store& store, std::function<ClusterId()> cluster_id,
                std::uint64_t run, const LogSink& log_sink);

  /// Ends all subscriptions, and destroys their handlers. Requires: the threads have ended.
  ~Subscriptions();

  /// Thread: any.
  std::shared_ptr<Subscriber> add(Subscribe wanted, FeedHandler handler);
  /// Ends all subscriptions, and those that are added later. Other threads may wait for changes and must not do so for
  /// ever. Thread: any.
  void stop();

 private:
  using Subscribers = std::vector<Subscriber*>;
  struct Hash : std::hash<std::string_view> {
    using is_transparent = void;
  };
  /// By the length of a prefix, then by the prefix.
  using Prefixes = std::map<std::size_t, std::unordered_map<std::string, Subscribers, Hash, std::equal_to<>>>;

  void schedule();
  void dispatch();
  void tell_changed(const state::Feed::Slice& news, Index through);
  void admit(std::shared_ptr<Subscriber> subscriber);
  void catch_up(Subscriber& subscriber);
  void index(Subscriber& subscriber);
  void remove_ended();
  void sort(const Event& event);
  void tell(Subscriber& subscriber, const FeedPosition& now);
  void show(Subscriber& subscriber);

  Loop& loop_;
  Executor& apply_;
  Executor& feed_;
  state::Store& store_;
  FeedPosition position_at(Index index) const { return {cluster_id_(), index, run_}; }

  const std::function<ClusterId()> cluster_id_;
  const std::uint64_t run_;
  const LogSink& log_sink_;
  // More than ten fields, because four of them only help to find subscribers in all_ quickly.
  std::atomic<bool> any_ = false;        ///< there are subscribers
  std::atomic<bool> scheduled_ = false;  ///< a dispatch() is queued

  std::vector<std::shared_ptr<Subscriber>> all_;  ///< may include some that have ended
  bool stopped_ = false;
  std::size_t swept_size_ = 0;  ///< size of all_ after the last remove_ended()
  std::map<std::string, Prefixes, std::less<>> by_table_;
  std::map<std::string, Subscribers, std::less<>> by_topic_;
  Subscribers of_everything_;
  Subscribers changed_;     ///< those whose `events` is not empty
  std::size_t copies_ = 0;  ///< events that sort() has found for them
  std::size_t copies_max_ = 0;
  bool views_due_ = false;  ///< some `needs_view` is set
  Index position_;          ///< dispatch() has passed on the changes up to here
  /// As subscribers see it.
  const std::shared_ptr<std::atomic<Index>> dispatched_ = std::make_shared<std::atomic<Index>>();
  std::uint64_t databases_ = 0;  ///< see state::Feed::Slice
};

}  // namespace flotilla::member
