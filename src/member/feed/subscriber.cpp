#include "member/feed/subscriber.hpp"

#include <exception>
#include <optional>
#include <string>

#include "base/log_sink.hpp"

namespace flotilla {
namespace detail {

bool Subscriber::tell(const News& news, const LogSink& log_sink) {
  FeedHandler last;  // destroyed after the lock is released, because it may own the subscription
  const std::lock_guard lock(running_);
  if (ended_ || ending_) return true;
  caller_ = std::this_thread::get_id();
  std::optional<std::string> thrown;
  try {
    handler_(news);
  } catch (const std::exception& exception) {
    thrown = exception.what();
  } catch (...) {
    thrown = "something that is not a std::exception";
  }
  caller_ = std::thread::id();
  if (ended_) last.swap(handler_);
  if (thrown) log_line(log_sink, LogLevel::error, "a handler of the change feed threw an exception: {}", *thrown);
  return !thrown;
}

FeedHandler Subscriber::end() {
  if (forked_since(fork_generation_)) return {};  // a forked child has no thread that would release the mutex
  if (caller_ == std::this_thread::get_id()) {
    ended_ = true;  // tell() destroys the handler when it has returned
    return {};
  }
  ending_ = true;    // the feed may get the mutex again before this thread does
  FeedHandler last;  // as in tell()
  const std::lock_guard lock(running_);
  ended_ = true;
  last.swap(handler_);
  return last;
}

}  // namespace detail

Subscription::Subscription(std::shared_ptr<detail::Subscriber> subscriber) : subscriber_(std::move(subscriber)) {}

Subscription& Subscription::operator=(Subscription&& other) noexcept {
  if (this != &other) {
    // The old handler is destroyed last, because it may own this object.
    const auto ending = subscriber_;
    const FeedHandler old = ending ? ending->end() : FeedHandler();
    const Subscription renewed(std::move(*this));  // the handler may have subscribed again
    subscriber_ = std::move(other.subscriber_);
  }
  return *this;
}

Subscription::~Subscription() {
  while (const auto ending = subscriber_) {  // the handler may subscribe again before it returns
    ending->end();
    if (subscriber_ == ending) break;
  }
}

FeedPosition Subscription::heard() const {
  return subscriber_ ? subscriber_->heard() : FeedPosition();
}

}  // namespace flotilla
