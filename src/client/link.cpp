#include "client/link.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "client/record.hpp"
#include "client/token_text.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/model/tokens.hpp"
#include "net/links/mux.hpp"
#include "net/port/stream_mux.hpp"
#include "net/wire/hello.hpp"
#include "net/wire/known_hosts.hpp"

namespace flotilla::client {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds head_start{500};      ///< of an attempt, before the next address is tried as well
constexpr milliseconds redial_after{1000};   ///< an address is tried again, because an attempt may hang after a failure
constexpr std::size_t attempts_max = 4;      ///< at one address
constexpr milliseconds attempt_max{60'000};  ///< only frees the socket; calls end at their own deadlines
constexpr milliseconds greeting_interval{300};       ///< how often a client asks whether the member still answers
constexpr milliseconds silence_max{1500};            ///< after this, the member counts as lost
constexpr milliseconds busy_max{30'000};             ///< the limit instead, if another member would have to begin again
constexpr unsigned silent_turns_max = 3;             ///< see Link::count_turn()
constexpr std::uint64_t slowest_line = 128;          ///< bytes per millisecond
constexpr milliseconds round_pause{200};             ///< after all addresses were tried in vain
constexpr std::uint64_t greeting_id = 0;             ///< no other request has it
constexpr std::size_t frame_bytes_max = UINT32_MAX;  ///< members are trusted, and the buffer grows with what arrives

}  // namespace

Link::Dropped::~Dropped() {
  for (const Attempt& attempt : attempts) {
    if (attempt.frames) {
      attempt.frames->close();
    } else if (attempt.cancel_dial) {
      attempt.cancel_dial();
    }
  }
}

Link::Link(StreamMux& mux, Options options, Events events)
    : mux_(mux), options_(std::move(options)), events_(std::move(events)), addresses_(options_.addresses) {}

void Link::tick(Clock::time_point now) {
  Dropped dropped;
  std::unique_lock lock(mutex_);
  if (state_ == State::connecting && now >= not_before_) return dial(lock, dropped);
  if (state_ != State::up) return;
  if (now - asked_ > 3 * greeting_interval) heard_ = now;  // nobody has asked the member lately
  // On a slow line, a long request or answer takes its time.
  const milliseconds allowed = stays_ ? busy_max : silence_max;
  const auto patience = allowed + 2 * round_trip_ + milliseconds((sent_ - arrived_) / slowest_line);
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
    greeted_after_.emplace_back(sent_, Clock::now());
  }
  frames.send(static_cast<std::uint8_t>(Ask::hello), encode(RequestHead{greeting_id, protocol_version}));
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
  Dropped dropped;
  std::unique_lock lock(mutex_);
  state_ = State::closed;
  attempt_ = 0;
  drop_attempts(dropped);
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
  return {.addresses = addresses_,
          .only_these = options_.only_these,
          .cluster_id = cluster_id_,
          .has_learned_cluster = options_.has_learned_cluster || !options_.cluster_id,
          .token = newest_token_,
          .token_file = options_.token_file};
}

Address Link::address() const {
  const std::lock_guard lock(mutex_);
  return addresses_[present_];
}

Error Link::reasons() const {
  const std::lock_guard lock(mutex_);
  std::string text;
  detail::CauseSet causes;
  for (std::size_t i = 0; i < addresses_.size(); ++i) {
    const Error reason = reason_of(i);
    causes = causes | reason;
    text += fmt::format("{}{}: {}", text.empty() ? "" : "; ", addresses_[i], reason.message());
  }
  if (!options_.token.empty() && !cluster_id_) text += ". Only members with model::tokens accept a named token";
  return {Errc::no_leader, text, causes};
}

Error Link::reason_of(std::size_t address) const {
  constexpr const char* silent = "it has accepted the connection, but is silent";
  const auto plain = [](std::string text) { return Error(Errc::no_leader, std::move(text)); };
  if (state_ == State::up && address == present_) {
    return plain(has_leader_ ? silent : "it has accepted the connection, but " + obstacle_);
  }
  const auto failure = reasons_.find(addresses_[address]);
  const auto oldest = std::ranges::find(attempts_, address, [](const auto& one) { return one.second.address; });
  if (oldest == attempts_.end()) return failure == reasons_.end() ? plain("not tried yet") : failure->second;
  if (failure != reasons_.end() && Clock::now() - oldest->second.begun < redial_after) return failure->second;
  if (Clock::now() - oldest->second.begun < std::chrono::milliseconds(100)) return plain("not tried yet");
  if (oldest->second.frames) return plain(silent);
  return plain(net::awaits_lookup(addresses_[address]) ? "no answer in time from the name servers"
                                                       : "no answer in time");
}

void Link::dial(std::unique_lock<std::mutex>& lock, Dropped& dropped) {
  const auto now = Clock::now();
  if (tried_ >= addresses_.size()) end_round(now);
  while (true) {
    if (tried_ >= addresses_.size()) {
      end_round(now);
      return lock.unlock();
    }
    ++tried_;
    const std::size_t candidate = next_ % addresses_.size();
    next_ = candidate + 1;
    if (make_room(candidate, now, dropped)) break;
  }
  present_ = next_ - 1;
  not_before_ = now + head_start;
  const std::uint64_t attempt = ++last_attempt_;
  attempts_[attempt] = {.address = present_, .begun = now};
  const Address address = addresses_[present_];
  lock.unlock();
  auto cancel = mux_.impl()->dial(
      address, options_.token.empty() ? net::clients_tag : net::token_clients_tag, attempt_max,
      [self = shared_from_this(), attempt](Result<Stream> stream) { self->dialed(attempt, std::move(stream)); });
  lock.lock();
  const auto running = attempts_.find(attempt);
  Attempt& owner = running == attempts_.end() ? dropped.attempts.emplace_back() : running->second;
  owner.cancel_dial = std::move(cancel);
  lock.unlock();
}

/// Returns whether another attempt at this address is due. If there are too many, the oldest stays, because it is the one
/// that a slow path completes first.
bool Link::make_room(std::size_t address, Clock::time_point now, Dropped& dropped) {
  std::vector<std::uint64_t> running;
  for (const auto& [id, attempt] : attempts_) {
    if (attempt.address == address) running.push_back(id);
  }
  if (running.empty()) return true;
  const Attempt& newest = attempts_.at(running.back());
  if (now - newest.begun < redial_after) return false;
  if (newest.frames) net::note_useless(addresses_[address], newest.frames->remote());
  if (running.size() < attempts_max) return true;
  const bool has_expired = now - attempts_.at(running.front()).begun > attempt_max;
  dropped.attempts.push_back(std::move(attempts_.extract(running[has_expired ? 0 : 1]).mapped()));
  return true;
}

void Link::end_round(Clock::time_point now) {
  tried_ = 0;
  accept_any_ = true;
  not_before_ = now + round_pause;
}

void Link::drop_attempts(Dropped& dropped) {
  for (auto& [id, attempt] : attempts_) dropped.attempts.push_back(std::move(attempt));
  attempts_.clear();
}

void Link::dialed(std::uint64_t attempt, Result<Stream> stream) {
  if (!stream) return lost(attempt, stream.error());
  const std::string token = newest_token();
  const auto frames = FrameStream::start(
      std::move(*stream), frame_bytes_max,
      {.frame = [self = shared_from_this(),
                 attempt](net::ReceivedFrame frame) { self->receive(attempt, std::move(frame)); },
       .closed = [self = shared_from_this(), attempt](const Error& error) { self->lost(attempt, error); }});
  {
    std::unique_lock lock(mutex_);
    const auto running = attempts_.find(attempt);
    if (running == attempts_.end()) {
      lock.unlock();  // close() may call lost()
      return frames->close();
    }
    running->second.frames = frames;
    running->second.greeted = Clock::now();
    running->second.token = token;
  }
  frames->send(static_cast<std::uint8_t>(Ask::hello), encode(RequestHead{greeting_id, protocol_version}), token);
}

/// A file that cannot be used may just be in the middle of a change, so the previous token stays.
std::string Link::newest_token() {
  const std::string token = options_.token_file.empty() ? "" : read_token_file(options_.token_file).value_or("");
  const std::lock_guard lock(mutex_);
  if (!token.empty()) newest_token_ = token;
  return newest_token_;
}

/// Whether the refusal is about a token that the file has replaced. Another connection then cures it.
bool Link::has_newer_token(std::uint64_t attempt, const Error& refusal) {
  if (options_.token_file.empty() || !model::is_unknown_token(refusal)) return false;
  const std::string newest = newest_token();
  const std::lock_guard lock(mutex_);
  const auto running = attempts_.find(attempt);
  return newest != (running == attempts_.end() ? present_token_ : running->second.token);
}

void Link::receive(std::uint64_t attempt, net::ReceivedFrame frame) {
  Decoder in(frame.body.view());
  if (frame.type == answer_frame && in.u64() == greeting_id) return greeted(attempt, frame);
  if (frame.type == answer_frame && !options_.token_file.empty()) {
    const ErrorHead head = decode_error_head(in);
    if (head.code == Errc::invalid_argument) {
      if (const Error refusal = head.with(in.rest()); has_newer_token(attempt, refusal)) return lost(attempt, refusal);
    }
  }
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
  const Result<Bytes> answer = decode_result(in);
  if (!answer && !options_.token.empty()) return turned_away(attempt, answer.error());
  const auto greeting = answer ? decode_record<Greeting>(*answer) : std::nullopt;
  if (!greeting) return lost(attempt, Error(Errc::version_unsupported, "does not understand this client"));
  if (greeting->version < protocol_version)
    return lost(attempt, Error(Errc::version_unsupported,
                               fmt::format("runs an earlier release. {}", net::earlier_major_advice)));
  Dropped dropped;
  std::unique_lock lock(mutex_);
  const bool is_new = attempts_.contains(attempt);
  if (!is_new && attempt != attempt_) return;
  const auto give_up = [&](std::uint64_t which, const Error& why) {
    lock.unlock();
    lost(which, why);
  };
  if (cluster_id_ && greeting->cluster_id != cluster_id_) return give_up(attempt, wrong_cluster(greeting->cluster_id));
  if (greeting->has_leader || greeting->is_formed)
    cluster_id_ = greeting->cluster_id;  // it may change while a cluster forms
  learn(*greeting);
  const std::string obstacle = greeting->obstacle.empty() ? "knows no leader" : "reports: " + greeting->obstacle;
  const bool serves = greeting->has_leader || !options_.needs_leader || addresses_.size() == 1;
  if (is_new && !serves && (!accept_any_ || state_ == State::up))
    return give_up(attempt, Error(Errc::no_leader, obstacle));
  if (is_new && state_ == State::up) {
    // The present member was only faster to answer. It knows no leader, and this one does.
    if (stays_) return give_up(attempt, Error(Errc::closed, "was not needed"));
    give_up(attempt_, Error(Errc::no_leader, obstacle_));
    return greeted(attempt, frame);
  }
  if (is_new) adopt(attempt);
  heard_ = Clock::now();
  if (!greeted_after_.empty()) {
    arrived_ = greeted_after_.front().first;
    round_trip_ = std::min(round_trip_, heard_ - greeted_after_.front().second);
    greeted_after_.pop_front();
  }
  request_bytes_max_ = greeting->request_bytes_max;
  log_time_ = {greeting->time, heard_};
  has_leader_ = greeting->has_leader;
  obstacle_ = obstacle;
  if (serves || is_new) served_ = heard_;
  if (!serves && !stays_ && heard_ - served_ > options_.leaderless_max) {
    accept_any_ = false;
    return give_up(attempt, Error(Errc::no_leader, obstacle));
  }
  if (serves) {
    accept_any_ = false;
    drop_attempts(dropped);
  }
  if (!is_new) return;
  const auto up = events_.up;
  lock.unlock();
  up();
}

void Link::turned_away(std::uint64_t attempt, const Error& why) {
  if (has_newer_token(attempt, why)) return lost(attempt, why);
  std::unique_lock lock(mutex_);
  // While another member serves this client, one that disagrees has the older data.
  const bool counts = model::is_unknown_token(why) && (state_ != State::up || attempt == attempt_);
  const auto denied = counts ? events_.denied : nullptr;
  lock.unlock();
  if (denied) denied(why);
  lost(attempt, why);
}

void Link::adopt(std::uint64_t attempt) {
  Attempt adopted = std::move(attempts_.extract(attempt).mapped());
  state_ = State::up;
  attempt_ = attempt;
  frames_ = std::move(adopted.frames);
  present_ = adopted.address;
  present_token_ = std::move(adopted.token);
  next_ = present_ + 1;
  tried_ = 1;
  asked_ = adopted.greeted;
  sent_ = arrived_ = 0;
  silent_turns_ = 0;
  greeted_after_.clear();
  round_trip_ = Clock::now() - adopted.greeted;
  net::note_useful(addresses_[present_], frames_->remote());
  net::note_round_trip(addresses_[present_], round_trip_);
}

Error Link::wrong_cluster(const ClusterId& found) const {
  const std::string is = found ? "is in the cluster " + found.text() : "is in no cluster yet";
  if (options_.cluster_id && !options_.has_learned_cluster) {
    return Error(Errc::wrong_cluster,
                 fmt::format("{}, but ClientOptions::cluster_id asks for {}. Check the address and the "
                             "id. A recovery or a restore gives a cluster a new id",
                             is, cluster_id_.text()));
  }
  return Error(
      Errc::wrong_cluster,
      fmt::format("{}, but this client has reached the cluster {} first. The member may have lost its disk, or "
                  "there may be two clusters: see `flotilla status`. After a recovery or a restore, stop the "
                  "old members and open a new client",
                  is, cluster_id_.text()));
}

void Link::lost(std::uint64_t attempt, const Error& error) {
  Dropped dropped;
  std::unique_lock lock(mutex_);
  std::function<void(const Error&)> down;
  Attempt ended;
  if (attempt == attempt_) {
    state_ = State::connecting;
    attempt_ = 0;
    ended.address = present_;
    ended.frames = std::exchange(frames_, nullptr);
    down = events_.down;
  } else if (auto running = attempts_.extract(attempt)) {
    ended = std::move(running.mapped());
  } else {
    return;
  }
  reasons_.insert_or_assign(addresses_[ended.address], error);
  if (ended.frames) net::note_useless(addresses_[ended.address], ended.frames->remote());
  if (state_ == State::up) {
    lock.unlock();
  } else if (tried_ < addresses_.size()) {
    dial(lock, dropped);
  } else {
    end_round(Clock::now());
    lock.unlock();
  }
  if (ended.frames) ended.frames->close();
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
