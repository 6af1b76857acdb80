#include "member/feed/subscriptions.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::member {
namespace {

constexpr auto retry_after = std::chrono::milliseconds(100);
constexpr std::size_t sweep_min = 64;
/// Subscribers are told at the end of an entry if this many copies of events wait for them.
constexpr std::size_t copies_wanted = 1u << 16;
/// After this many subscribers were told at once, the next changes accumulate for a while. Each round costs a wake-up
/// and a call for each subscriber, however few changes it has.
constexpr std::size_t crowd_min = 100;
constexpr auto crowd_pause = std::chrono::milliseconds(5);
/// How many changes are prefetched together.
constexpr std::size_t prefetched_together = 32;

/// Empties `list`, and gives its memory back unless that is little.
template <class T>
void recycle(std::vector<T>& list) {
  constexpr std::size_t kept_max = 4096;
  list.capacity() > kept_max ? void(std::vector<T>().swap(list)) : list.clear();
}

/// Appends the changes that concern the subscriber, from its position up to the entry `through`.
void collect(const detail::Subscriber& subscriber, const state::Feed::Slice& slice, Index through,
             std::vector<Event>& events) {
  for (const auto& block : slice.blocks) {
    for (std::size_t i = 0; block.last > subscriber.position && i < block.events.size(); ++i) {
      const Event event = block.events[i];
      if (event.index > through) return;
      if (event.index > subscriber.position && concerns(subscriber.wanted, event)) events.push_back(event);
    }
  }
}

/// Requires: it does not begin with a view.
Index start_of(const detail::Subscriber& subscriber) {
  return subscriber.wanted.from ? subscriber.wanted.from->index : *subscriber.wanted.after;
}

/// Whether the slice has the entry after which the subscriber wants to begin.
bool continues(const state::Feed::Slice& slice, const detail::Subscriber& subscriber) {
  const auto& from = subscriber.wanted.from;
  return from ? slice.has({from->index, from->digest}) : !slice.digests_through(start_of(subscriber)).empty();
}

/// A subscriber on its way to the feed thread. It ends if it does not arrive there before the threads end.
struct Added {
  explicit Added(std::shared_ptr<detail::Subscriber> one) : subscriber(std::move(one)) {}
  Added(const Added&) = delete;
  Added& operator=(const Added&) = delete;
  ~Added() {
    if (subscriber) subscriber->end();
  }
  std::shared_ptr<detail::Subscriber> subscriber;
};

}  // namespace

Subscriptions::Subscriptions(Loop& loop, Executor& apply, Executor& feed, state::Store& store,
                             std::function<ClusterId()> cluster_id, Barrier barrier, bool may_forget,
                             const LogSink& log_sink)
    : loop_(loop),
      apply_(apply),
      feed_(feed),
      store_(store),
      cluster_id_(std::move(cluster_id)),
      barrier_(std::move(barrier)),
      may_forget_(may_forget),
      log_sink_(log_sink) {
  store_.feed().set_listener([this] { schedule(); });
}

Subscriptions::~Subscriptions() {
  for (const auto& subscriber : all_) subscriber->end();
}

std::shared_ptr<detail::Subscriber> Subscriptions::add(Subscribe wanted, FeedHandler handler) {
  if (wanted.from) wanted.after.reset();
  if (wanted.from_now && !wanted.from && !wanted.after) wanted.after = store_.applied_index();
  auto subscriber = std::make_shared<Subscriber>(std::move(wanted), std::move(handler), dispatched_);
  const auto added = std::make_shared<Added>(subscriber);
  // The feed must record before the subscriber reads the database, so that it knows all changes after that.
  apply_.post([this, added] {
    store_.feed().begin({store_.applied().index, store_.applied().digest});
    feed_.post([this, added] { admit(std::exchange(added->subscriber, nullptr)); });
  });
  return subscriber;
}

void Subscriptions::stop() {
  feed_.post([this] {
    stopped_ = true;
    for (const auto& subscriber : all_) subscriber->end();
  });
}

/// Thread: any.
void Subscriptions::schedule() {
  if (!any_ || scheduled_.exchange(true)) return;
  feed_.post([this] { dispatch(); });
}

void Subscriptions::dispatch() {
  FLOTILLA_ASSERT_ON(feed_);
  scheduled_ = false;
  if (std::all_of(all_.begin(), all_.end(), [](const auto& subscriber) { return subscriber->ended(); })) {
    any_ = false;  // until admit(), commands need not wake this thread
    return remove_ended();
  }
  const state::Feed::Slice news = store_.feed().after(position_);
  if (!news.complete || news.databases != databases_) {
    for (const auto& subscriber : all_) subscriber->needs_view = true;
    views_due_ = true;
  }
  check_ahead(news);
  // Copies are faster than a search for each subscriber, but their memory must not grow with the number of subscribers.
  copies_max_ = 2 * copies_wanted;
  for (const auto& block : news.blocks) copies_max_ += 2 * block.events.size();
  Index sorted;
  for (const auto& block : news.blocks) {
    for (std::size_t i = 0; i < block.events.size(); ++i) {
      if (i % prefetched_together == 0) {
        const std::size_t end = std::min(i + prefetched_together, block.events.size());
        for (std::size_t ahead = i; ahead < end; ++ahead) index_.prefetch(block.events[ahead]);
      }
      const Event event = block.events[i];
      if (copies_.size() > copies_wanted && event.index != sorted) tell_changed(news, sorted);
      sort(event);
      sorted = event.index;
    }
  }
  databases_ = news.databases;
  tell_changed(news, news.end);
  if (std::exchange(views_due_, false)) show_views();
}

void Subscriptions::show_views() {
  for (std::size_t i = 0; i < all_.size(); ++i) {
    if (all_[i]->needs_view) show(*all_[i]);
  }
}

/// Tells the subscribers what sort() has found for them, up to the entry `through`.
void Subscriptions::tell_changed(const state::Feed::Slice& news, Index through) {
  const bool too_many = copies_.size() > copies_max_;
  const News now = news_at(news, through);
  for (Subscriber* const subscriber : changed_) {
    const std::uint32_t first = std::exchange(subscriber->first_copy, 0);
    events_.clear();  // an exception may have left some
    if (too_many) {
      collect(*subscriber, news, through, events_);
    } else {
      for (std::uint32_t at = first; at != 0; at = copies_[at - 1].next) events_.push_back(copies_[at - 1].event);
    }
    tell(*subscriber, now);
  }
  if (changed_.size() >= crowd_min) feed_.pause(crowd_pause);
  recycle(changed_);
  recycle(copies_);
  position_ = through;
  dispatched_->set(now.position);
}

void Subscriptions::admit(std::shared_ptr<Subscriber> subscriber) {
  FLOTILLA_ASSERT_ON(feed_);
  if (stopped_) subscriber->end();
  if (subscriber->ended()) return;
  any_ = true;  // before the feed is read, so that schedule() does not miss what comes after that
  if (all_.size() >= std::max(sweep_min, 2 * swept_size_)) remove_ended();
  if (all_.empty()) {
    const state::Feed::Slice now = store_.feed().after(Index{std::numeric_limits<std::uint64_t>::max()});
    position_ = now.end;
    databases_ = now.databases;
  }
  Subscriber& added = *subscriber;
  all_.push_back(std::move(subscriber));
  index_.add(added);
  if (added.wanted.from || added.wanted.after) return catch_up(all_.back());
  show(added);
}

/// Tells the subscriber what dispatch() has already passed on to others.
void Subscriptions::catch_up(const std::shared_ptr<Subscriber>& shared) {
  Subscriber& subscriber = *shared;
  const auto& from = subscriber.wanted.from;
  if (from && from->cluster_id != cluster_id_()) return show(subscriber);
  const Index index = start_of(subscriber);
  if (const state::RedoLog* const log = store_.machine().redo_log())
    store_.feed().reach_back(*log, index, from ? std::optional(from->digest) : std::nullopt);
  const state::Feed::Slice missed = store_.feed().after(index);
  const bool is_ahead = index > missed.end;
  if (is_ahead ? may_forget_ : !continues(missed, subscriber)) return show(subscriber);
  subscriber.position = index;
  if (is_ahead) ahead_.emplace(index, shared);
  if (is_ahead) doubt(shared);
  tell_missed(subscriber, missed);
}

/// Requires: `missed` is complete from the subscriber's position on.
void Subscriptions::tell_missed(Subscriber& subscriber, const state::Feed::Slice& missed) {
  events_.clear();
  collect(subscriber, missed, missed.end, events_);
  if (events_.empty()) {
    subscriber.needs_view = false;
  } else {
    tell(subscriber, news_at(missed, missed.end));
  }
  subscriber.position = std::max(subscriber.position, missed.end);
  if (subscriber.needs_view) show(subscriber);  // its handler threw
}

/// Those whose position this member has now reached need a view if they have heard of other changes than it made.
void Subscriptions::check_ahead(const state::Feed::Slice& news) {
  for (auto at = ahead_.begin(); at != ahead_.end() && at->first <= news.end; at = ahead_.erase(at)) {
    if (continues(news, *at->second)) continue;
    at->second->needs_view = true;
    views_due_ = true;
  }
}

/// A position beyond all that is committed comes from another history, for example because an old copy of the data
/// directory was started. Its subscriber would hear nothing until the log reaches that index. Thread: any.
void Subscriptions::doubt(const std::weak_ptr<Subscriber>& ahead) {
  const auto still_ahead = [this, ahead] {
    const auto one = ahead.lock();
    return one && !one->ended() && start_of(*one) > store_.applied_index() ? one : nullptr;
  };
  if (!still_ahead()) return;
  barrier_([this, ahead, still_ahead](const Result<Index>& reached) {
    if (!reached && (reached.error() == Errc::shutting_down || reached.error() == Errc::stopped)) return;
    if (!reached) return loop_.post([this, ahead] { loop_.after(retry_after, [this, ahead] { doubt(ahead); }); });
    feed_.post([this, still_ahead] {
      const auto subscriber = still_ahead();
      if (!subscriber) return;
      std::erase_if(ahead_, [&](const auto& one) { return one.second == subscriber; });
      subscriber->position = {};
      show(*subscriber);
    });
  });
}

void Subscriptions::remove_ended() {
  std::erase_if(all_, [](const auto& subscriber) { return subscriber->ended(); });
  std::erase_if(ahead_, [](const auto& ahead) { return ahead.second->ended(); });
  swept_size_ = all_.size();
  index_ = {};
  for (const auto& subscriber : all_) index_.add(*subscriber);
}

/// Gives the change to all who want it. Beyond `copies_max_`, it only notes who they are.
void Subscriptions::sort(const Event& event) {
  if (is_timer(event)) return;
  index_.find(event, [&](Subscriber& subscriber) {
    if (subscriber.needs_view || event.index <= subscriber.position || subscriber.ended()) return;
    const bool is_first = subscriber.first_copy == 0;
    if (!is_first && copies_.size() > copies_max_) return;
    copies_.push_back({event});
    if (is_first) changed_.push_back(&subscriber);
    std::uint32_t& link = is_first ? subscriber.first_copy : copies_[subscriber.last_copy - 1].next;
    link = subscriber.last_copy = static_cast<std::uint32_t>(copies_.size());
  });
}

News Subscriptions::news_at(const state::Feed::Slice& slice, Index through) const {
  const auto digests = slice.digests_through(through);
  FLOTILLA_ASSERT(!digests.empty());
  return {.position = {cluster_id_(), through, digests.back()}, .view = nullptr, .events = {}, .digests = digests};
}

/// Tells the subscriber `events_`, after which it knows everything up to the position of `news`.
void Subscriptions::tell(Subscriber& subscriber, News news) {
  subscriber.position = std::max(subscriber.position, news.position.index);
  if (subscriber.wanted.keys_only) {
    for (Event& event : events_) {
      if (event.operation != Write::Operation::notify) event.value = {};
    }
  }
  news.events = events_;
  subscriber.needs_view = !subscriber.tell(news, log_sink_);
  recycle(events_);
  if (subscriber.needs_view) views_due_ = true;
}

/// Shows the subscriber the newest state, or makes it wait while this member cannot be read.
void Subscriptions::show(Subscriber& subscriber) {
  if (subscriber.ended()) return;
  if (store_.unreadable()) return show_later(subscriber);
  auto view = store_.read();
  if (view && view->index() < subscriber.position) {
    // It comes from a member that is ahead of this one, and must not hear the same changes again.
    subscriber.needs_view = true;
    views_due_ = true;
    return;
  }
  if (view) subscriber.position = view->index();
  const FeedPosition position{cluster_id_(), subscriber.position, view ? view->digest() : 0};
  view = detail::for_application(std::move(view));
  const bool told = view && subscriber.tell({.position = position, .view = &*view, .events = {}}, log_sink_);
  subscriber.needs_view = !told;
  if (told || subscriber.ended()) return;
  // The database is fenced, the system is short of something, or the handler threw.
  show_later(subscriber);
}

void Subscriptions::show_later(Subscriber& subscriber) {
  subscriber.needs_view = true;
  views_due_ = true;
  if (retries_.exchange(true)) return;
  loop_.post([this] {
    loop_.after(retry_after, [this] {
      retries_ = false;
      schedule();
    });
  });
}

}  // namespace flotilla::member
