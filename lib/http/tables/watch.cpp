// Changes of a table as server-sent events, which a browser's EventSource understands.
#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <mutex>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "http/exchange/events.hpp"
#include "http/exchange/exchange.hpp"
#include "http/request/input.hpp"
#include "http/tables/rows.hpp"

namespace flotilla::http {
namespace {

constexpr std::size_t waiting_bytes_max = 4u << 20;

/// If a row does not fit, a step may have changed the layout, so this reads the stored schema again.
std::string typed_change(DB& db, TypedRows& typed, const Event& event) {
  const auto row = event.operation == Write::Operation::put ? std::optional(event.value) : std::nullopt;
  model::JsonRow shown = typed.table.json(event.key, row);
  if (!shown.error.empty()) {
    const Result<ReadTxn> txn = detail::Host(db).read();
    const auto newer = txn ? typed_table(*txn, typed.table.name()) : fail(txn.error());
    if (newer && newer->json(event.key, row).error.empty()) typed.table = *newer;
    shown = typed.table.json(event.key, row);
  }
  return typed.objects.object(typed.table, shown);
}

/// `id`: empty, unless this is the last event of its log entry.
std::string text_of(DB& db, std::optional<TypedRows>& typed, const Event& event, const std::string& id) {
  const auto head = [&](std::string_view name) {
    return fmt::format("event: {}\n{}data: ", name, id.empty() ? id : "id: " + id + "\n");
  };
  // A value can have megabytes, and all other watchers wait meanwhile. So its text is written only once.
  const auto with_value = [&](std::string_view name) {
    constexpr std::string_view end = "}\n\n";
    std::string text = fmt::format("{}{{\"key\":{},\"value\":", head(name), json(event.key));
    encoding::JsonPieces value(event.value);
    text.reserve(text.size() + value.size_max() + end.size());
    value.append_to(text, SIZE_MAX);
    text += end;
    return text;
  };
  const bool is_put = event.operation == Write::Operation::put;
  if (typed && (is_put || event.operation == Write::Operation::remove)) {
    // The subscription also has the longer texts that begin with a key.
    if (!typed->range.contains(event.key)) return id.empty() ? id : fmt::format("id: {}\n\n", id);
    return fmt::format("{}{}\n\n", head(is_put ? "put" : "remove"), typed_change(db, *typed, event));
  }
  switch (event.operation) {
    case Write::Operation::put: return with_value("put");
    case Write::Operation::remove: return fmt::format("{}{{\"key\":{}}}\n\n", head("remove"), json(event.key));
    case Write::Operation::remove_pair: return with_value("remove_pair");
    case Write::Operation::clear: return head("clear") + "{}\n\n";
    default: return {};
  }
}

/// An upper bound for the texts of one log entry. JSON needs up to six bytes for each byte.
std::size_t largest_entry_bytes(const flotilla::News& news) {
  std::size_t largest = 0;
  std::size_t bytes = 0;
  Index index;
  for (const Event& event : news.events) {
    if (std::exchange(index, event.index) != event.index) bytes = 0;
    bytes += 64 + 6 * (event.key.size() + event.value.size());
    largest = std::max(largest, bytes);
  }
  return largest;
}

/// What the subscription has heard and the client has not been sent yet.
class News : public std::enable_shared_from_this<News> {
 public:
  /// `from`: what the client knows already.
  News(AsioStream& client, Listings listings, const std::optional<FeedPosition>& from, std::optional<TypedRows> typed)
      : listings_(std::move(listings)),
        typed_(std::move(typed)),
        wake_(client.get_executor()),
        memory_(client.stream()),
        position_(from.value_or(FeedPosition())) {}

  /// Runs on the feed's thread.
  void hear(DB& db, const flotilla::News& news) {
    const std::lock_guard lock(mutex_);
    if (lost_) return;
    position_ = news.position;
    // A client that is expelled for these changes would come back and ask for the same ones.
    const std::size_t limit = detail::client_memory_limit(db.streams());
    const std::size_t waiting_max = std::min(waiting_bytes_max, limit / 8);
    if (news.view != nullptr || largest_entry_bytes(news) > limit / 2) {
      content_ = listings_.hold(detail::Host(db).read()).value_or(nullptr);  // the view ends with this call
      lost_ = !content_;
      if (content_) shown_ = {position_.cluster_id, content_->index(), content_->digest()};
      texts_.clear();
      bytes_ = 0;
      if (typed_) typed_->objects.forget();
    }
    if (shown_.index >= position_.index) position_ = shown_;
    for (std::size_t i = 0; !lost_ && i < news.events.size(); ++i) {
      const Event& event = news.events[i];
      if (event.index <= shown_.index) continue;  // the content has it already
      // A client that was cut off within an entry hears all of the entry again.
      const bool last = i + 1 == news.events.size() || news.events[i + 1].index != event.index;
      texts_.push_back(text_of(db, typed_, event, last ? id_of(news.after(event)) : std::string()));
      bytes_ += texts_.back().size();
      memory_.set(bytes_);
      if ((last && bytes_ > waiting_max) || memory_.is_expelled()) break;
    }
    memory_.set(bytes_);
    if (memory_.is_expelled()) texts_.clear();
    lost_ = lost_ || bytes_ > waiting_max || memory_.is_expelled();
    asio::post(wake_.get_executor(), [self = shared_from_this()] { self->wake_.cancel(); });
  }

  /// Waits until there is something to send, or for a heartbeat.
  asio::awaitable<void> wait(std::chrono::milliseconds heartbeat) {
    {
      const std::lock_guard lock(mutex_);
      if (content_ || !texts_.empty() || lost_) co_return;
    }
    wake_.expires_after(heartbeat);
    boost::system::error_code woken;
    auto token = asio::redirect_error(use_awaitable, woken);
    co_await wake_.async_wait(token);
  }
  std::shared_ptr<const ReadTxn> take_content() {
    const std::lock_guard lock(mutex_);
    return std::move(content_);
  }
  std::string take_texts() {
    const std::lock_guard lock(mutex_);
    std::string all;
    // Content that has just arrived comes first, because these changes follow it.
    while (!content_ && !texts_.empty() && all.size() < piece_bytes) {
      std::string& next = texts_.front();
      if (!all.empty() && next.size() >= piece_bytes) break;  // a large text goes alone, so that it is not copied
      bytes_ -= next.size();
      all = all.empty() ? std::move(next) : std::move(all) + next;
      texts_.pop_front();
    }
    memory_.set(bytes_);
    return all;
  }
  FeedPosition position() {
    const std::lock_guard lock(mutex_);
    return position_;
  }
  /// Returns the position of a client that was sent everything, or nullopt if something waits to be sent. `heard`: see
  /// Subscription::heard(), read before.
  std::optional<FeedPosition> move_to(const FeedPosition& heard) {
    const std::lock_guard lock(mutex_);
    if (!position_.cluster_id || !heard.index || content_ || !texts_.empty() || lost_) return std::nullopt;
    if (heard.index > position_.index) position_ = heard;
    return position_;
  }
  /// The client has gone, or its token was revoked.
  void end() {
    const std::lock_guard lock(mutex_);
    lost_ = true;
    asio::post(wake_.get_executor(), [self = shared_from_this()] { self->wake_.cancel(); });
  }
  /// Whether the client has gone, or was too slow, so that it has to begin again.
  bool lost() {
    const std::lock_guard lock(mutex_);
    return lost_;
  }

 private:
  const Listings listings_;
  std::optional<TypedRows> typed_;  ///< thread: that of the feed
  asio::steady_timer wake_;         ///< thread: that of the connection
  std::mutex mutex_;
  detail::HeldMemory memory_;  ///< of texts_
  FeedPosition position_;
  std::shared_ptr<const ReadTxn> content_;
  FeedPosition shown_;  ///< of the last content
  std::deque<std::string> texts_;
  std::size_t bytes_ = 0;
  bool lost_ = false;
};

asio::awaitable<void> send_content(Exchange& exchange, std::shared_ptr<const ReadTxn> txn, const std::string& prefix,
                                   const std::optional<TypedRows>& typed, const std::string& id) {
  WantedRows wanted{.table = exchange.target.second,
                    .from = prefix,
                    .to = encoding::end_of_prefix(prefix),
                    .before = "event: put\ndata: ",
                    .after = "\n\n"};
  if (typed) wanted.use({typed_table(*txn, typed->table.name()).value_or(typed->table), typed->range, typed->objects});
  // This id makes a client that reconnects begin again. After an empty one, it would use the `from` of its URL.
  const auto rows = std::make_shared<RowJsonWriter>(txn, std::move(wanted), "event: reset\nid: reset\ndata: {}\n\n");
  co_await send_rows(exchange, rows);
  if (txn->error()) co_return;  // a part of the content is missing
  std::string text = rows->take();
  text += fmt::format("event: complete\nid: {}\ndata: {{}}\n\n", id);  // only now can the client continue from here
  co_await exchange.write(std::move(text));
}

}  // namespace

asio::awaitable<void> watch(Exchange& exchange) {
  if (!exchange.target.rest.empty() && exchange.target.value("prefix")) {
    co_return co_await exchange.send(
        Error(Errc::invalid_argument, "the path and the query both have a prefix. Use only one"));
  }
  Subscribe wanted;
  wanted.table = exchange.target.second;
  wanted.prefix = exchange.target.value("prefix").value_or(exchange.target.rest);
  std::string from = exchange.header("Last-Event-ID");
  if (from.empty()) {
    from = exchange.target.value("from").value_or("");
    if (!from.empty() && from != "reset" && !parse_id(from)) {
      co_return co_await exchange.send(
          Error(Errc::invalid_argument, "with `watch`, `from` is the id of an event. To select keys, use `prefix`"));
    }
  }
  wanted.from = parse_id(from);
  // A member that is behind, or has just lost its disk, must not call its old table complete.
  std::optional<TypedRows> typed;
  {
    const bool is_typed = exchange.target.flag("typed");
    const std::string_view parameters = is_typed ? "watch, prefix, from, consistency, typed, key, with_type"
                                                 : "watch, prefix, from, consistency, typed";
    const Result<ReadTxn> current = co_await open_read(exchange, parameters);
    if (!current) co_return co_await refuse_events(exchange, current.error());
    if (is_typed) {
      const Result<TypedRows> selected = select_typed(*current, exchange.target, false);
      if (!selected) co_return co_await refuse_events(exchange, selected.error());
      typed = *selected;
      wanted.prefix = typed->range.low;
    }
  }
  const auto news = std::make_shared<News>(exchange.client, exchange.listings, wanted.from, typed);
  const auto subscription =
      exchange.db.subscribe(wanted, [&db = exchange.db, news](const flotilla::News& heard) { news->hear(db, heard); });
  if (!subscription) co_return co_await exchange.send(subscription.error());
  Result<Subscription> revocation;
  if (exchange.is_named()) revocation = model::on_revocation(exchange.db, exchange.caller, [news] { news->end(); });
  if (!revocation) co_return co_await exchange.send(revocation.error());
  asio::awaitable<void> beginning = begin_events(exchange, [news] { news->end(); });
  co_await std::move(beginning);
  StallDetector stall_detector;
  while (!news->lost()) {
    co_await news->wait(exchange.options.heartbeat);
    if (const auto content = news->take_content()) {
      const std::string id = id_of({news->position().cluster_id, content->index(), content->digest()});
      co_await send_content(exchange, content, wanted.prefix, typed, id);
      if (content->error()) co_return exchange.client.close();
      continue;
    }
    const FeedPosition heard = subscription->heard();
    std::string text = news->take_texts();
    if (text.empty()) {
      if (stall_detector.is_stalled(exchange)) break;
      // The client can continue from here, even if it hears of no change until this member has forgotten the old ones.
      const auto position = news->move_to(heard);
      text = position ? fmt::format("id: {}\n\n", id_of(*position)) : ": still here\n\n";
    }
    co_await exchange.write(std::move(text));
  }
  co_await exchange.end_if_refused();
  // Without these changes, the client would come back with the same id, and be too far behind again.
  const bool needs_content = news->take_content() != nullptr;
  while (!needs_content) {
    std::string text = news->take_texts();
    if (text.empty()) break;
    co_await exchange.write(std::move(text));
  }
  co_await exchange.end_stream();  // the client connects again by itself, and continues or begins again
}

}  // namespace flotilla::http
