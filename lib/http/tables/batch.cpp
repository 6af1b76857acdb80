// POST /batch: several changes that take effect together.
#include <utility>

#include <fmt/format.h>

#include "flotilla/standard.hpp"
#include "http/exchange/exchange.hpp"
#include "http/request/input.hpp"

namespace flotilla::http {
namespace {

/// The command checks this too, but a refusal here costs no log entry.
Result<void> check_tables(const Exchange& exchange, const Steps& steps) {
  using Kind = model::Permission::Kind;
  if (!exchange.is_named()) return {};
  const Result<ReadTxn> txn = exchange.read();
  if (!txn) return fail(txn.error());
  for (const auto& [table, is_changed] : steps.tables) {
    if (auto allowed = exchange.caller.check(*txn, {is_changed ? Kind::write : Kind::read, table}); !allowed)
      return allowed;
  }
  return {};
}

}  // namespace

asio::awaitable<void> answer_batch(Exchange& exchange) {
  if (const auto wrong = exchange.check_parameters("")) co_return co_await exchange.send(*wrong);
  auto steps = parse_batch(exchange.request.body());
  if (!steps) co_return co_await exchange.send(steps.error());
  if (const auto allowed = check_tables(exchange, *steps); !allowed) co_return co_await exchange.send(allowed.error());
  Call call(steps->command);
  call.args = std::move(steps->args);
  call.options = call_options(exchange);
  Result<Bytes> answer = co_await async_command(exchange.db, std::move(call), use_awaitable);
  const auto result = decode_batch(std::move(answer));
  if (!result) co_return co_await exchange.send(result.error());
  if (result->done) co_return co_await exchange.send_changed();
  std::string body =
      fmt::format("{{\"error\":\"the condition of step {0} does not hold, so nothing was changed\",\"step\":{0}}}\n",
                  result->failed_step);
  co_await exchange.send(beast::status::precondition_failed, "application/json", std::move(body));
}

}  // namespace flotilla::http
