// A subscription to the change feed that begins when the first client needs it.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <utility>

#include "flotilla/db.hpp"

namespace flotilla::redis {

/// Thread: any. The handlers run on the database's thread for subscribers.
class LazyFeed {
 public:
  /// `missed` runs if events are lost, because this member has received a snapshot or was too slow.
  LazyFeed(DB& db, Subscribe wanted, std::function<void(std::span<const Event>)> hear, std::function<void()> missed)
      : db_(db), wanted_(std::move(wanted)), hear_(std::move(hear)), missed_(std::move(missed)) {}

  void begin() {
    const std::lock_guard lock(mutex_);
    if (subscription_) return;
    auto begun = db_.subscribe(wanted_, [this, first = true](const News& news) mutable {
      if (news.view == nullptr) return hear_(news.events);
      if (!std::exchange(first, false)) missed_();
    });
    if (begun) subscription_ = std::move(*begun);
  }
  /// Whether events up to this log entry may still be on their way.
  bool is_behind(Index index) const {
    const std::lock_guard lock(mutex_);
    return subscription_ && subscription_->heard().index < index;
  }

 private:
  DB& db_;
  const Subscribe wanted_;
  const std::function<void(std::span<const Event>)> hear_;
  const std::function<void()> missed_;
  mutable std::mutex mutex_;
  std::optional<Subscription> subscription_;  // last: it ends before the rest is destroyed
};

}  // namespace flotilla::redis
