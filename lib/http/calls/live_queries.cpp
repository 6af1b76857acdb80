// /queries/NAME?watch: the results of a live query as server-sent events.
#include <algorithm>
#include <memory>
#include <mutex>
#include <new>
#include <utility>

#include <fmt/format.h>

#include "http/calls/queries.hpp"
#include "http/exchange/events.hpp"

namespace flotilla::http {
namespace {

/// The newest event that the client has not been sent yet. Each result replaces the one before, so a slow client skips some.
class UnsentResult : public std::enable_shared_from_this<UnsentResult> {
 public:
  explicit UnsentResult(AsioStream& client) : wake_(client.get_executor()), memory_(client.stream()) {}

  /// Runs on a thread for queries.
  void hear(const model::Function& function, const Result<model::Answer<>>& answer, bool is_readable) {
    try {
      const Result<std::string> text = answer ? answer_as_json(function, *answer, is_readable) : fail(answer.error());
      replace(text ? fmt::format("event: result\nid: {}\ndata: {}\n\n", answer->index.value, *text)
                   : failure_event(text.error()),
              !answer && model::is_denied(answer.error()));
    } catch (const std::bad_alloc&) {
      end();  // the client must not take the previous result for the current one
    }
  }
  /// Thread: any.
  void end() { replace({}, true); }

  /// Waits until there is something to send, or for a heartbeat.
  asio::awaitable<void> wait(std::chrono::milliseconds heartbeat) {
    {
      const std::lock_guard lock(mutex_);
      if (!event_.empty() || is_last_) co_return;
    }
    wake_.expires_after(heartbeat);
    boost::system::error_code woken;
    auto token = asio::redirect_error(use_awaitable, woken);
    co_await wake_.async_wait(token);
  }
  /// Returns the event, which may be empty, and whether the stream ends after it.
  std::pair<std::string, bool> take() {
    const std::lock_guard lock(mutex_);
    memory_.set(0);
    return {std::exchange(event_, {}), is_last_};
  }

 private:
  void replace(std::string event, bool is_last) {
    const std::lock_guard lock(mutex_);
    if (is_last_) return;
    const bool was_empty = event_.empty();
    memory_.set(event.size());
    is_last_ = is_last || memory_.is_expelled();
    if (memory_.is_expelled()) std::string().swap(event);
    event_.swap(event);
    if (was_empty) asio::post(wake_.get_executor(), [self = shared_from_this()] { self->wake_.cancel(); });
  }

  asio::steady_timer wake_;  ///< thread: that of the connection
  std::mutex mutex_;
  detail::HeldMemory memory_;  ///< of event_
  std::string event_;
  bool is_last_ = false;
};

}  // namespace

asio::awaitable<void> watch_query(Exchange& exchange, WantedQuery& wanted) {
  if (exchange.is(beast::verb::head)) co_return co_await exchange.refuse_method("GET, POST");
  if (const std::string id = exchange.header("Last-Event-ID"); !id.empty()) {
    const auto index = parse_number(id);
    if (!index) {
      co_return co_await exchange.send(
          Error(Errc::invalid_argument, "Last-Event-ID takes the id of an event of a query, which is a number"));
    }
    wanted.options.at_least = std::max(wanted.options.at_least, Index{*index});
  }
  const auto unsent = std::make_shared<UnsentResult>(exchange.client);
  // The handler does not own `unsent`, because its timer must not outlive this thread. `live` ends first.
  const Result<model::LiveQuery> live = exchange.db.live_query(
      wanted.function->name, std::move(wanted.args),
      [to = unsent.get(), function = wanted.function, is_readable = wanted.is_readable](
          const Result<model::Answer<>>& answer) { to->hear(*function, answer, is_readable); },
      wanted.options);
  if (!live) co_return co_await refuse_events(exchange, live.error());
  asio::awaitable<void> beginning = begin_events(exchange, [unsent] { unsent->end(); });
  co_await std::move(beginning);
  Standstill standstill;
  for (bool is_last = false; !is_last;) {
    co_await unsent->wait(exchange.options.heartbeat);
    std::string event;
    std::tie(event, is_last) = unsent->take();
    // Without a leader, a linearizable query may fail more often than heartbeats are due.
    if (!event.starts_with("event: result")) is_last = is_last || standstill.is_reached(exchange);
    if (event.empty() && !is_last) event = ": still here\n\n";
    co_await exchange.write(std::move(event));
  }
  co_await exchange.end_stream();
}

}  // namespace flotilla::http
