// ClientSubscription of flotilla/client.hpp.
#include <utility>

#include "base/fork.hpp"
#include "client/errands.hpp"
#include "flotilla/client.hpp"

namespace flotilla {

model::KeyRange model::KeyRange::with_prefix(std::string table, std::string_view prefix) {
  model::KeyRange range{std::move(table), Bytes(prefix)};
  const std::size_t last = prefix.find_last_not_of('\xff');
  if (last == std::string_view::npos) return range;
  char& raised = range.high.emplace(prefix.substr(0, last + 1)).back();
  raised = static_cast<char>(static_cast<unsigned char>(raised) + 1);
  return range;
}

ClientSubscription::ClientSubscription(std::shared_ptr<detail::RemoteFeed> feed) : feed_(std::move(feed)) {}
ClientSubscription& ClientSubscription::operator=(ClientSubscription&& other) noexcept {
  if (this != &other) {
    // The old handler may use this object, so it has to return first. It is destroyed last, because it may own this object.
    if (feed_ && !feed_->forked()) feed_->silence();
    const ClientSubscription old(std::move(*this));
    feed_ = std::move(other.feed_);
  }
  return *this;
}
ClientSubscription::~ClientSubscription() {
  if (!feed_) return;
  feed_->forked() ? abandon(std::move(feed_)) : feed_->end();
}
Result<void> ClientSubscription::connected() const {
  if (!feed_) return fail(Errc::closed, "this subscription was moved from; use the one that it was moved to");
  if (feed_->forked()) return fail(Error(Errc::forked));
  return feed_->connected();
}

}  // namespace flotilla
