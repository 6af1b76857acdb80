#include "http/exchange/presence.hpp"

#include <atomic>
#include <bit>

namespace flotilla::http {

struct PresenceWatch::Shared {
  std::atomic<bool> has_gone = false;
  std::atomic<bool> is_writing = false;
  bool is_watching = true;  ///< the watch exists, and has not finished
};

PresenceWatch::PresenceWatch(Exchange& exchange)
    : exchange_(exchange), timer_(exchange.client.get_executor()), shared_(std::make_shared<Shared>()) {
  look_later();
}

PresenceWatch::~PresenceWatch() {
  shared_->is_watching = false;
  shared_->has_gone = true;
}

detail::Abandoned PresenceWatch::abandoned() const {
  return [shared = shared_] { return shared->has_gone.load(); };
}

asio::awaitable<void> PresenceWatch::finish() {
  shared_->is_watching = false;
  while (shared_->is_writing) {
    timer_.expires_after(std::chrono::milliseconds(1));
    co_await timer_.async_wait(use_awaitable);
  }
}

void PresenceWatch::look_later() {
  timer_.expires_after(std::chrono::milliseconds(50));
  timer_.async_wait([this, shared = shared_](const boost::system::error_code& cancelled) {
    if (!cancelled && shared->is_watching) look();
  });
}

void PresenceWatch::look() {
  Stream& stream = exchange_.client.stream();
  const detail::PeerState state = detail::state_of_peer(stream);
  if (state == detail::PeerState::gone) shared_->has_gone = true;
  if (shared_->has_gone) return;
  look_later();
  // There are only a few bytes to probe with, so the pauses between them double.
  if (state != detail::PeerState::silent || !std::has_single_bit(++silent_rounds_) || shared_->is_writing) return;
  const std::string_view probe = exchange_.take_probe();
  if (probe.empty()) return;
  shared_->is_writing = true;
  stream.async_write(Bytes(probe), [shared = shared_](const Result<void>& written) {
    if (!written) shared->has_gone = true;
    shared->is_writing = false;
  });
}

}  // namespace flotilla::http
