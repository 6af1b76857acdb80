// What the console's views Calls and Timers show.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "encoding/error_text.hpp"
#include "flotilla/detail/failed_timer.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/json.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {
namespace {

constexpr std::size_t shown_timers = 100;
constexpr std::size_t shown_argument_bytes = 64U << 10;
constexpr std::size_t read_argument_bytes = 4U << 20;  ///< of all waiting timers together

std::size_t argument_bytes(const ReadTxn::Timer& timer) {
  std::size_t bytes = 0;
  for (const Bytes& argument : timer.args) bytes += sizeof(std::uint32_t) + argument.size();
  return bytes;
}

/// Returns the fields of a JSON object. `arguments` is null if they are too large.
std::string timer_fields(const ReadTxn::Timer& timer, std::string_view parameters) {
  std::string arguments = "null";
  if (argument_bytes(timer) <= shown_argument_bytes) {
    std::vector<std::string> plain;
    for (const Bytes& argument : timer.args) plain.push_back(json(argument));
    arguments = fmt::format("[{}]", fmt::join(detail::typed_arguments(timer, parameters).value_or(plain), ","));
  }
  return fmt::format(R"("id":"{}","due_us":{},"command":{},"arguments":{})", detail::hex_of(timer.id),
                     timer.time.time_since_epoch().count(), json_text(timer.command), arguments);
}

std::string parameters_of(const DB& db, std::string_view command) {
  const auto known = std::ranges::find(db.commands(), command, &CommandInfo::name);
  if (known == db.commands().end() || !known->types) return {};
  return fmt::format("tuple({})", fmt::join(known->types->parameter_meanings, ","));
}

Reply console_timers(const Exchange& exchange, const ReadTxn& txn) {
  std::vector<std::string> waiting;
  std::size_t bytes = 0;
  auto next = txn.timers(1);
  for (; !next.empty() && waiting.size() < shown_timers && bytes < read_argument_bytes;
       next = txn.timers(1, next[0].id)) {
    bytes += argument_bytes(next[0]);
    waiting.push_back("{" + timer_fields(next[0], parameters_of(exchange.db, next[0].command)) + "}");
  }
  const auto answer = exchange.db.query(detail::failed_timers_query, {Bytes(), Bytes()});
  if (!answer) return make_reply(answer.error());
  detail::FailedTimerPage page;
  if (!decode_value(answer->value, page)) return make_reply(Error(Errc::damaged, "the failed timers cannot be read"));
  std::vector<std::string> failed;
  for (const detail::FailedTimer& one : page.timers) {
    if (failed.size() == shown_timers) break;
    failed.push_back(fmt::format(R"({{{},"failed_us":{},"message":{}}})", timer_fields(one.timer, one.parameters),
                                 one.failed_at.time_since_epoch().count(),
                                 json_text(encoding::without_cut_character(one.message))));
  }
  return make_reply(
      beast::status::ok, "application/json",
      fmt::format(R"({{"waiting":[{}],"more_waiting":{},"failed":[{}],"more_failed":{}}})", fmt::join(waiting, ","),
                  !next.empty(), fmt::join(failed, ","), failed.size() < page.timers.size() || !page.next.empty()));
}

}  // namespace

asio::awaitable<void> answer_page_calls(Exchange& exchange) {
  return exchange.send(make_reply(beast::status::ok, "application/json", to_json(exchange.db.metrics())));
}

asio::awaitable<void> answer_page_timers(Exchange& exchange) {
  Result<ReadTxn> txn = exchange.read();
  return exchange.send(read_reply(exchange, txn, console_timers));
}

}  // namespace flotilla::http
