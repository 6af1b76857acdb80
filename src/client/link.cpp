#include "client/link.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "client/record.hpp"
#include "net/links/mux.hpp"

namespace flotilla::client {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds dial_timeout{1000};
constexpr milliseconds greeting_interval{300};       ///< how often a client asks whether the member still answers
constexpr milliseconds silence_max{1500};            ///< after this, the member counts as lost
constexpr milliseconds busy_max{30'000};             ///< the limit instead, if another member would have to begin again
constexpr unsigned silent_turns_max = 3;             ///< see Link::count_turn()
constexpr std::uint64_t slowest_line = 128;          ///< bytes per millisecond
constexpr milliseconds round_pause{200};             ///< after all addresses were tried in vain
constexpr std::uint64_t greeting_id = 0;             ///< no other request has it
constexpr std::size_t frame_bytes_max = UINT32_MAX;  ///< members are trusted, and the buffer grows with what arrives

}  // namespace

Link::Link(StreamMux& mux, Options options, Events events)
    : mux_(mux), options_(std::move(options)), events_(std::move(events)), addresses_(options_.addresses) {}

void Link::tick(Clock::time_point now) {
  std::unique_lock lock(mutex_);
  if (state_ == State::idle && now >= not_before_) return dial(lock);
  if (state_ != State::greeting && state_ != State::up) return;
  if (now - asked_ > 3 * greeting_interval) heard_ = now;  // nobody has asked the member lately
  // On a slow line, a long request or answer takes its time.
  const milliseconds allowed = stays_ && state_ == State::up ? busy_max : silence_max;
  const milliseconds patience = allowed + milliseconds((sent_ - arrived_) / slowest_line);
  const bool is_silent = now - std::max(heard_, frames_->heard()) > patience;
  if (!is_silent) silent_turns_ = 0;
  if (silent_turns_ >= silent_turns_max) {
    const std::uint64_t attempt = attempt_;
    lock.unlock();
    return lost(attempt, Error(Errc::io_error, fmt::format("has not answered for {} ms", allowed.count())));
  }
  const bool counts_turn = is_silent && !std::exchange(awaits_turn_, true);
  const bool greets = now - asked_ >= greeting_interval;
  if (greets) asked_ = now;
  const auto frames = frames_;
  lock.unlock();
  if (counts_turn) frames->post([self = shared_from_this(), now] { self->count_turn(now); });
  if (greets) greet(*frames);
}

/// The thread that reads also runs the application's handlers and writes backups. While it is busy, the member only seems
/// silent. So that thread must have had some turns before the member counts as lost.
void Link::count_turn(Clock::time_point posted) {
  const std::lock_guard lock(mutex_);
  awaits_turn_ = false;
  ++silent_turns_;
  // The greetings of that time have not left either, so the member gets its full time to answer them.
  if (const auto now = Clock::now(); now - posted > greeting_interval) heard_ = now;
}

void Link::greet(FrameStream& frames) {
  {
    const std::lock_guard lock(mutex_);
    greeted_after_.push_back(sent_);
  }
  frames.send(static_cast<std::uint8_t>(Ask::hello), encode(RequestHead{greeting_id}));
}

void Link::send(Ask ask, const RequestHead& head, std::string_view body) {
  std::shared_ptr<FrameStream> frames;
  {
    const std::lock_guard lock(mutex_);
    if (state_ != State::up) return;
    frames = frames_;
    sent_ += body.size();
  }
  frames->send(static_cast<std::uint8_t>(ask), encode(head), body);
}

void Link::leave(const Error& why) {
  std::unique_lock lock(mutex_);
  if (state_ != State::up) return;
  const std::uint64_t attempt = attempt_;
  lock.unlock();
  lost(attempt, why);
}

void Link::close() {
  std::unique_lock lock(mutex_);
  state_ = State::closed;
  ++attempt_;
  const Events events = std::exchange(events_, {});
  const auto frames = std::exchange(frames_, nullptr);
  lock.unlock();
  if (frames) frames->close();
}

std::uint64_t Link::request_bytes_max() const {
  const std::lock_guard lock(mutex_);
  return request_bytes_max_;
}

std::uint64_t Link::log_time() const {
  const std::lock_guard lock(mutex_);
  const auto [time, at] = log_time_;
  return time == 0 ? 0 : time + static_cast<std::uint64_t>((Clock::now() - at) / std::chrono::microseconds(1));
}

std::chrono::steady_clock::time_point Link::greeted_at() const {
  const std::lock_guard lock(mutex_);
  return log_time_.second;
}

bool Link::is_up() const {
  const std::lock_guard lock(mutex_);
  return state_ == State::up;
}

bool Link::has_leader() const {
  const std::lock_guard lock(mutex_);
  return state_ == State::up && has_leader_;
}

Link::Options Link::known() const {
  const std::lock_guard lock(mutex_);
  return {addresses_, options_.only_these, true, cluster_id_};
}

Address Link::address() const {
  const std::lock_guard lock(mutex_);
  return addresses_[next_];
}

std::string Link::reasons() const {
  const std::lock_guard lock(mutex_);
  std::string text;
  for (const Address& address : addresses_) {
    const auto found = reasons_.find(address);
    const bool present = frames_ && address == addresses_[next_];
    text +=
        fmt::format("{}{}: {}", text.empty() ? "" : "; ", address,
                    present && state_ == State::up && !has_leader_ ? "it has accepted the connection, but " + obstacle_
                    : present                                      ? "it has accepted the connection, but is silent"
                    : found == reasons_.end()                      ? "not tried yet"
                                                                   : found->second);
  }
  return text;
}

void Link::dial(std::unique_lock<std::mutex>& lock) {
  state_ = State::dialing;
  const std::uint64_t attempt = ++attempt_;
  const Address address = addresses_[next_];
  lock.unlock();
  mux_.async_dial(address, net::clients_tag, dial_timeout, [self = shared_from_this(), attempt](Result<Stream> stream) {
    self->dialed(attempt, std::move(stream));
  });
}

void Link::dialed(std::uint64_t attempt, Result<Stream> stream) {
  if (!stream) return lost(attempt, stream.error());
  const auto frames = FrameStream::start(
      std::move(*stream), frame_bytes_max,
      {.frame = [self = shared_from_this(),
                 attempt](net::ReceivedFrame frame) { self->receive(attempt, std::move(frame)); },
       .closed = [self = shared_from_this(), attempt](const Error& error) { self->lost(attempt, error); }});
  {
    std::unique_lock lock(mutex_);
    if (attempt != attempt_) {
      lock.unlock();  // close() may call lost()
      return frames->close();
    }
    state_ = State::greeting;
    heard_ = asked_ = Clock::now();
    frames_ = frames;
    sent_ = arrived_ = 0;
    greeted_after_.clear();
  }
  greet(*frames);
}

void Link::receive(std::uint64_t attempt, net::ReceivedFrame frame) {
  Decoder in(frame.body.view());
  if (frame.type == answer_frame && in.u64() == greeting_id) return greeted(attempt, frame);
  std::function<void(net::ReceivedFrame)> tell;
  {
    const std::lock_guard lock(mutex_);
    if (attempt != attempt_ || state_ != State::up) return;
    heard_ = Clock::now();
    tell = events_.frame;
  }
  tell(std::move(frame));
}

void Link::greeted(std::uint64_t attempt, const net::ReceivedFrame& frame) {
  Decoder in(frame.body.view());
  in.u64();
  const auto greeting = in.u32() == 0 ? decode_record<Greeting>(in.rest()) : std::nullopt;
  if (!greeting) return lost(attempt, Error(Errc::version_unsupported, "does not understand this client"));
  std::unique_lock lock(mutex_);
  if (attempt != attempt_) return;
  if (cluster_id_ && greeting->cluster_id != cluster_id_) {
    lock.unlock();
    return lost(attempt, Error(Errc::wrong_cluster,
                               "is not in the cluster that this client has reached first. It may have lost its disk, "
                               "or there may be two clusters: see `flotilla status`. After a recovery or a restore, "
                               "stop the old members and open a new client"));
  }
  if (greeting->has_leader || greeting->is_formed)
    cluster_id_ = greeting->cluster_id;  // it may change while a cluster forms
  heard_ = Clock::now();
  if (!greeted_after_.empty()) {
    arrived_ = greeted_after_.front();
    greeted_after_.pop_front();
  }
  request_bytes_max_ = greeting->request_bytes_max;
  log_time_ = {greeting->time, heard_};
  has_leader_ = greeting->has_leader;
  const std::string obstacle = greeting->obstacle.empty() ? "knows no leader" : "reports: " + greeting->obstacle;
  obstacle_ = obstacle;
  learn(*greeting);
  const bool serves = greeting->has_leader || !options_.needs_leader || addresses_.size() == 1;
  const bool is_new = state_ != State::up;
  if (!serves && (is_new ? !accept_any_ : !stays_ && heard_ - served_ > options_.leaderless_max)) {
    accept_any_ = false;
    lock.unlock();
    return lost(attempt, Error(Errc::no_leader, obstacle));
  }
  if (serves) accept_any_ = false;
  if (serves || is_new) served_ = heard_;
  if (!is_new) return;
  state_ = State::up;
  tried_ = 0;
  const auto up = events_.up;
  lock.unlock();
  up();
}

void Link::lost(std::uint64_t attempt, const Error& error) {
  std::unique_lock lock(mutex_);
  if (attempt != attempt_ || state_ == State::closed) return;
  const auto down = std::exchange(state_, State::idle) == State::up ? events_.down : nullptr;
  const auto ended = std::exchange(frames_, nullptr);
  ++attempt_;
  reasons_[addresses_[next_]] = error.message();
  next_ = (next_ + 1) % addresses_.size();
  if (++tried_ < addresses_.size()) {
    dial(lock);
  } else {
    tried_ = 0;
    accept_any_ = true;
    not_before_ = Clock::now() + round_pause;
    lock.unlock();
  }
  if (ended) ended->close();
  if (down) down(error);
}

void Link::learn(const Greeting& greeting) {
  if (options_.only_these) return;
  for (const std::string& address : greeting.addresses) {
    if (!address.empty() && std::find(addresses_.begin(), addresses_.end(), address) == addresses_.end()) {
      addresses_.push_back(address);
    }
  }
}

}  // namespace flotilla::client
