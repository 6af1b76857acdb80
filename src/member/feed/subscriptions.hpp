// Passes the changes of the database to its subscribers.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/executor.hpp"
#include "flotilla/feed.hpp"
#include "flotilla/options.hpp"
#include "member/feed/subscriber.hpp"
#include "member/feed/subscriber_index.hpp"
#include "state/apply/feed.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: feed, unless a function says otherwise.
class Subscriptions {
 public:
  using Subscriber = detail::Subscriber;
  /// Calls its argument once this member has applied all that is committed. Thread: any.
  using Barrier = std::function<void(std::function<void(Result<Index>)>)>;

  /// Constructed on any thread, before `apply` applies anything. Uses the loop only to try again later.
  /// `cluster_id` is called on the feed thread. It is 0 as long as this member belongs to no cluster. `may_forget`: a
  /// power loss may undo commands, which is possible only without other members.
  Subscriptions(Loop& loop, Executor& apply, Executor& feed, state::Store& store, std::function<ClusterId()> cluster_id,
                Barrier barrier, bool may_forget, const LogSink& log_sink);

  /// Ends all subscriptions, and destroys their handlers. Requires: the threads have ended.
  ~Subscriptions();

  /// Thread: any.
  std::shared_ptr<Subscriber> add(Subscribe wanted, FeedHandler handler);
  /// Ends all subscriptions, and those that are added later. Other threads may wait for changes and must not do so for
  /// ever. Thread: any.
  void stop();

 private:
  struct Copy {
    Event event;
    std::uint32_t next = 0;  ///< for the same subscriber; see Subscriber::first_copy
  };

  void schedule();
  void dispatch();
  void tell_changed(const state::Feed::Slice& news, Index through);
  void admit(std::shared_ptr<Subscriber> subscriber);
  void catch_up(const std::shared_ptr<Subscriber>& shared);
  void tell_missed(Subscriber& subscriber, const state::Feed::Slice& missed);
  void check_ahead(const state::Feed::Slice& news);
  void doubt(const std::weak_ptr<Subscriber>& ahead);
  void remove_ended();
  void sort(const Event& event);
  /// News without events, at the entry `through` of the slice.
  News news_at(const state::Feed::Slice& slice, Index through) const;
  void tell(Subscriber& subscriber, News news);
  void show_views();
  void show(Subscriber& subscriber);
  void show_later(Subscriber& subscriber);

  Loop& loop_;
  Executor& apply_;
  Executor& feed_;
  state::Store& store_;
  const std::function<ClusterId()> cluster_id_;
  const Barrier barrier_;
  const bool may_forget_;
  const LogSink& log_sink_;
  // More than ten fields, because five of them only help to sort the changes by subscriber quickly.
  std::atomic<bool> any_ = false;        ///< there are subscribers
  std::atomic<bool> scheduled_ = false;  ///< a dispatch() is queued
  std::atomic<bool> retries_ = false;    ///< a timer will call schedule()

  std::vector<std::shared_ptr<Subscriber>> all_;  ///< may include some that have ended
  bool stopped_ = false;
  std::size_t swept_size_ = 0;        ///< size of all_ after the last remove_ended()
  SubscriberIndex index_;             ///< of all_
  std::vector<Subscriber*> changed_;  ///< those for which sort() has found a change
  std::vector<Copy> copies_;          ///< of these changes, one for each subscriber that wants it
  std::vector<Event> events_;         ///< for the next tell()
  /// Those that continue from an entry that this member has not reached, by its index.
  std::multimap<Index, std::shared_ptr<Subscriber>> ahead_;
  std::size_t copies_max_ = 0;
  bool views_due_ = false;  ///< some `needs_view` is set
  Index position_;          ///< dispatch() has passed on the changes up to here
  const std::shared_ptr<detail::Dispatched> dispatched_ = std::make_shared<detail::Dispatched>();
  std::uint64_t databases_ = 0;  ///< see state::Feed::Slice
};

}  // namespace flotilla::member
