// /queries/NAME?watch: the results of a live query as server-sent events.
#include <algorithm>
#include <memory>
#include <new>
#include <utility>

#include <fmt/format.h>

#include "http/calls/queries.hpp"
#include "http/calls/unsent_results.hpp"
#include "http/exchange/events.hpp"

namespace flotilla::http {
namespace {

/// Runs on a thread for queries.
void put_event(UnsentResults& unsent, const model::Function& function, const Result<model::Answer<>>& answer,
               bool wants_type) {
  try {
    const Result<JsonAnswer> shown = answer ? answer_as_json(function, *answer, wants_type) : fail(answer.error());
    unsent.put({.text = shown ? fmt::format("event: result\nid: {}\ndata: {}\n\n", answer->index.value, shown->text())
                              : failure_event(shown.error()),
                .is_last = !answer && model::is_denied(answer.error())});
  } catch (const std::bad_alloc&) {
    unsent.end();
  }
}

}  // namespace

asio::awaitable<void> watch_query(Exchange& exchange, QueryRequest& wanted) {
  if (exchange.is(beast::verb::head)) co_return co_await exchange.refuse_method("GET, POST");
  if (const std::string id = exchange.header("Last-Event-ID"); !id.empty()) {
    const auto index = parse_number(id);
    if (!index) {
      co_return co_await exchange.send(
          Error(Errc::invalid_argument, "Last-Event-ID takes the id of an event of a query, which is a number"));
    }
    wanted.options.at_least = std::max(wanted.options.at_least, Index{*index});
  }
  const auto unsent = std::make_shared<UnsentResults>(exchange.client);
  // The handler gets a plain pointer to `unsent`, because the timer in it must not outlive this thread. The pointer
  // stays valid, because `live` is destroyed first.
  const Result<model::LiveQuery> live = exchange.db.live_query(
      wanted.function->name, std::move(wanted.args),
      [to = unsent.get(), function = wanted.function, wants_type = wanted.wants_type](
          const Result<model::Answer<>>& answer) { put_event(*to, *function, answer, wants_type); },
      wanted.options);
  if (!live) co_return co_await refuse_events(exchange, live.error());
  asio::awaitable<void> beginning = begin_events(exchange, [unsent] { unsent->end(); });
  co_await std::move(beginning);
  StallDetector stall_detector;
  using Clock = std::chrono::steady_clock;
  Clock::time_point next_heartbeat =
      exchange.header("Flotilla-Heartbeats") == "true" ? Clock::now() : Clock::time_point::max();
  for (bool is_last = false; !is_last;) {
    co_await unsent->wait_until(std::min<Clock::time_point>(next_heartbeat, Clock::now() + exchange.options.heartbeat));
    UnsentResults::Message next = unsent->take().value_or(UnsentResults::Message());
    std::string& event = next.text;
    is_last = next.is_last || unsent->has_ended();
    // Failures also trigger this check, because without a leader a linearizable query may fail more often than
    // heartbeats are due.
    if (!event.starts_with("event: result")) is_last = is_last || stall_detector.is_stalled(exchange);
    if (Clock::now() >= next_heartbeat) {
      event.insert(0, fmt::format("event: heartbeat\ndata: {}\n\n", heartbeat_of(exchange.db.status())));
      next_heartbeat = Clock::now() + heartbeat_interval(exchange.options);
    }
    if (event.empty() && !is_last) event = ": still here\n\n";
    co_await exchange.write(std::move(event));
  }
  co_await exchange.end_stream();
}

}  // namespace flotilla::http
