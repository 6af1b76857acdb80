#include "db/clients/client_feed.hpp"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <tuple>
#include <utility>

#include "client/protocol.hpp"
#include "db/db_impl.hpp"
#include "db/tokens/client_permissions.hpp"
#include "db/tokens/end_users.hpp"
#include "flotilla/detail/cause.hpp"
#include "member/feed/selected.hpp"

namespace flotilla::db {
namespace {

constexpr std::size_t frame_bytes = 256u << 10;  ///< about the size of one frame
/// A client that hears of no change learns the position this often. Otherwise no member might still have that when it fails over.
constexpr std::chrono::seconds advance_interval{2};

/// Returns the keys that a subscription selects, sorted, and each only once.
std::vector<model::KeyRange> ranges_of(const Subscribe& wanted, const ReadTxn& txn) {
  std::vector<model::KeyRange> all = wanted.ranges;
  if (!wanted.table.empty()) all.push_back(model::KeyRange::with_prefix(wanted.table, wanted.prefix));
  if (member::selects_everything(wanted)) {
    for (std::string& table : txn.tables()) all.push_back({std::move(table)});
  }
  std::ranges::sort(all, {}, [](const model::KeyRange& range) { return std::tie(range.table, range.low); });
  std::vector<model::KeyRange> merged;
  for (model::KeyRange& range : all) {
    if (merged.empty() || merged.back().table != range.table || !merged.back().contains(range.low)) {
      merged.push_back(std::move(range));
    } else if (auto& end = merged.back().high; end && (!range.high || *range.high > *end)) {
      end = std::move(range.high);
    }
  }
  return merged;
}

/// Collects events for one frame.
class FrameBuilder {
 public:
  explicit FrameBuilder(ClientFeed::Conversion conversion) : conversion_(std::move(conversion)) {}

  void add(Event event) {
    const auto converted = conversion_ ? conversion_(event) : std::nullopt;
    if (!converted) return void(error_ = converted.error());
    if (*converted) event.value = **converted;
    client::encode(event, events_);
    ++count_;
  }
  /// Says that a row is missing, because the client's types cannot hold it. No later frame may be sent.
  const std::optional<Error>& error() const { return error_; }
  std::size_t bytes() const { return events_.size(); }
  bool empty() const { return count_ == 0; }
  std::string finish(const FeedPosition& position, bool reset) {
    std::string frame = client::encode_events_head(position, reset, std::exchange(count_, 0));
    frame += std::exchange(events_, {});
    return frame;
  }

 private:
  const ClientFeed::Conversion conversion_;
  std::optional<Error> error_;
  std::string events_;
  std::size_t count_ = 0;
};

/// Several frames if there is much to say. Each ends with the last event of a log entry, so the client can continue from
/// any of them. Ends after about `bytes_max`, and then lowers `position` to the last entry that was encoded.
std::vector<std::string> encode_changes(const News& news, FrameBuilder& frame, std::size_t bytes_max,
                                        FeedPosition& position) {
  std::size_t bytes = 0;
  std::vector<std::string> frames;
  for (std::size_t i = 0; i < news.events.size(); ++i) {
    frame.add(news.events[i]);
    const bool last = i + 1 == news.events.size();
    if (last || frame.bytes() < std::min(frame_bytes, bytes_max) || news.events[i + 1].index == news.events[i].index)
      continue;
    const FeedPosition reached = news.after(news.events[i]);
    bytes += frames.emplace_back(frame.finish(reached, false)).size();
    if (bytes < bytes_max) continue;
    position = reached;
    return frames;
  }
  frames.push_back(frame.finish(news.position, false));
  return frames;
}

}  // namespace

/// The content of the tables that a client wants to hear about, as of one moment.
class ClientFeed::Content {
 public:
  Content(ReadTxn txn, const Subscribe& wanted, const ClusterId& cluster_id, Conversion conversion)
      : txn_(std::move(txn)),
        ranges_(client::wants_contents(wanted) ? ranges_of(wanted, txn_) : std::vector<model::KeyRange>()),
        keys_only_(wanted.keys_only),
        position_{cluster_id, txn_.index(), txn_.digest()},
        frame_(std::move(conversion)) {}

  const FeedPosition& position() const { return position_; }
  /// Returns the next frame. Only the last one has a position from which the client can continue.
  /// Returns nullopt if the frame needs another turn.
  std::optional<std::string> next(const Turn& turn) {
    while (frame_.bytes() < frame_bytes && (range_ || open_table())) {
      if (*at_ == std::default_sentinel) {
        at_.reset();
        range_.reset();
        continue;
      }
      const auto [key, value] = **at_;
      frame_.add({position_.index, LogTime(), Write::Operation::put, ranges_[next_range_ - 1].table, key,
                  keys_only_ ? "" : value});
      ++*at_;
      if (frame_.bytes() < frame_bytes && turn.is_over()) return std::nullopt;
    }
    done_ = !range_ && next_range_ == ranges_.size();
    return frame_.finish(done_ ? position_ : FeedPosition(), std::exchange(first_, false));
  }
  bool done() const { return done_; }
  const std::optional<Error>& error() const { return txn_.error() ? txn_.error() : frame_.error(); }

 private:
  bool open_table() {
    if (next_range_ == ranges_.size()) return false;
    const model::KeyRange& keys = ranges_[next_range_++];
    range_ = std::make_unique<Range>(txn_.table(keys.table).range(keys.low, keys.high));
    at_ = range_->begin();
    return true;
  }

  ReadTxn txn_;
  std::vector<model::KeyRange> ranges_;
  bool keys_only_;
  FeedPosition position_;
  std::size_t next_range_ = 0;
  std::unique_ptr<Range> range_;
  std::optional<Range::Iterator> at_;
  FrameBuilder frame_;
  bool first_ = true;
  bool done_ = false;
};

/// What a subscription has found: the whole content, or changes.
struct ClientFeed::Found {
  explicit Found(const Stream& stream) : memory(stream) {}

  detail::HeldMemory memory;  ///< of the frames
  FeedPosition position;
  std::optional<Error> error;
  std::unique_ptr<Content> content;
  std::vector<std::string> frames;
};

/// A subscription for the next changes only. Any thread may use it.
struct ClientFeed::Wait {
  std::mutex mutex;
  bool over = false;
  Subscription subscription;

  /// Returns false if it was over before.
  bool end() {
    Subscription ended;  // ends after the lock is released, because it waits for its handler
    const std::lock_guard lock(mutex);
    ended = std::move(subscription);
    return !std::exchange(over, true);
  }
  /// See Subscription::heard(). Its index is 0 once there are news, because those may not have been sent yet.
  FeedPosition heard() {
    const std::lock_guard lock(mutex);
    return subscription.heard();
  }
  void hold(Subscription begun) {
    const std::lock_guard lock(mutex);
    if (!over) subscription = std::move(begun);
  }
};

Result<ClientFeed::Conversion> ClientFeed::conversion_for(const Interface& interface, const Subscribe& wanted) {
  using Converted = Result<std::optional<Bytes>>;
  const auto some = [](Bytes&& value) { return std::optional(std::move(value)); };
  if (wanted.table.empty()) {
    return interface.messages_of(wanted.topic, wanted.signature.get())
        .map([&](const Interface::Calls& calls) -> Conversion {
          if (!calls) return {};
          return [calls, some, topic = wanted.topic](const Event& event) -> Converted {
            if (event.operation != Write::Operation::notify || event.table != topic) return std::nullopt;
            return Interface::result(FunctionKind::query, *calls, event.value).map(some);
          };
        });
  }
  return interface.rows_of(wanted.table, wanted.signature.get()).map([&](const Interface::Rows& rows) -> Conversion {
    if (!rows || wanted.keys_only) return {};
    return [rows, some, table = wanted.table](const Event& event) -> Converted {
      if (event.operation != Write::Operation::put || event.table != table) return std::nullopt;
      return Interface::row(*rows, event.value).map(some);
    };
  });
}

ClientFeed::ClientFeed(detail::DbImpl& db, std::shared_ptr<client::FrameStream> frames, std::uint64_t request_id,
                       Subscribe wanted, bool must_continue, model::Caller caller, Conversion conversion)
    : db_(db),
      frames_(std::move(frames)),
      request_id_(request_id),
      wanted_(std::move(wanted)),
      caller_(std::move(caller)),
      must_continue_(must_continue),
      conversion_(std::move(conversion)) {
  wanted_.signature = nullptr;  // the conversion serves it
}

ClientFeed::~ClientFeed() = default;

void ClientFeed::go_on() {
  if (ended_ || wait_ || awaits_turn_) return;
  ++steps_;
  if (!std::exchange(reports_advance_, true)) report_advance();
  if (wanted_.from_now && !wanted_.from && !wanted_.after) return begin_now();
  content_ ? send_content() : wait();
}

void ClientFeed::begin_now() {
  const auto txn = db_.read_local();
  if (!txn) return frames_->close();  // the client tries again
  wanted_.from = {db_.cluster_id(), txn->index(), txn->digest()};
  frames_->send(client::news_frame, client::encode_advance(*wanted_.from));
}

void ClientFeed::report_advance() {
  db_.later(advance_interval, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    self->frames_->post([self] {
      if (self->ended_) return;
      self->report_advance();
      const FeedPosition heard = self->wait_ ? self->wait_->heard() : FeedPosition();
      const auto& from = self->wanted_.from;
      if (heard.index <= (from ? from->index : self->wanted_.after.value_or(heard.index))) return;
      self->wanted_.from = heard;
      self->frames_->send(client::news_frame, client::encode_advance(heard));
    });
  });
}

void ClientFeed::end() {
  ended_ = true;
  content_.reset();
  if (const auto waiting = std::exchange(wait_, nullptr)) waiting->end();
}

void ClientFeed::wait() {
  const auto wait = std::make_shared<Wait>();
  wait_ = wait;
  // Runs on the feed thread, which all subscriptions share.
  const auto tell = [self = shared_from_this(), wait, wanted = wanted_](const News& news) {
    if (!wait->end()) return;
    auto found = std::make_shared<Found>(self->frames_->stream());
    found->position = news.position;
    // A client that is expelled for these frames would come back and ask for the same ones.
    const std::size_t limit = detail::client_memory_limit(self->db_.streams());
    FrameBuilder builder(self->conversion_);
    if (news.view == nullptr) found->frames = encode_changes(news, builder, limit / 16, found->position);
    found->error = builder.error();
    std::size_t bytes = 0;
    for (const std::string& frame : found->frames) bytes += frame.size();
    if (news.view != nullptr && self->must_continue_) {
      found->error.emplace(Errc::not_found, "it does not have the changes with which the subscription must continue",
                           detail::Cause::missed_changes);
    } else if (news.view != nullptr || bytes > limit / 2) {
      found->frames.clear();
      auto txn = self->db_.read_local();
      if (!txn) return self->frames_->close();  // the client tries again
      found->content = std::make_unique<Content>(std::move(*txn), wanted, news.position.cluster_id, self->conversion_);
    } else {
      found->memory.set(bytes);
      if (found->memory.is_expelled()) return;
    }
    // After the news were collected, so that they have nothing from after a revocation.
    const auto is_valid = [&](const ReadTxn& txn) { return check_subscription(self->caller_, txn, wanted); };
    if (!self->caller_.name().empty() && !self->db_.read_local().and_then(is_valid)) return self->frames_->close();
    self->frames_->post([self, found] { self->take(*found); });
  };
  auto subscription = db_.subscribe(wanted_, tell);
  if (!subscription) return frames_->close();
  wait->hold(std::move(*subscription));
}

void ClientFeed::take(Found& found) {
  if (ended_) return;
  wait_ = nullptr;
  if (found.error) return end_with(*found.error);
  if (found.content) {
    content_ = std::move(found.content);
    watch(steps_);
    return send_content();
  }
  wanted_.from = found.position;
  found.memory.set(0);  // the stream counts them from now on
  for (const std::string& frame : found.frames) frames_->send(client::news_frame, frame);
}

void ClientFeed::end_with(const Error& error) {
  client::send_answer(*frames_, request_id_,
                      shown_to(caller_, Result<std::string>(fail(error)), db_.options().log_sink));
  end();
}

void ClientFeed::send_content() {
  const auto frame = content_->next(Turn());
  if (const std::optional<Error> error = content_->error()) return end_with(*error);
  if (!frame) {
    awaits_turn_ = true;
    return frames_->post([self = shared_from_this()] {
      self->awaits_turn_ = false;
      self->go_on();
    });
  }
  if (content_->done()) {
    wanted_.from = content_->position();
    content_.reset();
  }
  frames_->send(client::news_frame, *frame);
}

void ClientFeed::watch(std::uint64_t steps) {
  db_.later(stall_max, [weak = weak_from_this(), steps] {
    const auto self = weak.lock();
    if (!self) return;
    self->frames_->post([self, steps] {
      if (!self->content_) return;
      self->steps_ == steps ? self->frames_->close() : self->watch(self->steps_);
    });
  });
}

}  // namespace flotilla::db
