// POST /batch: several changes that take effect together.
#include <utility>

#include <fmt/format.h>

#include "flotilla/standard.hpp"
#include "http/exchange.hpp"
#include "http/input.hpp"

namespace flotilla::http {

asio::awaitable<void> answer_batch(Exchange& exchange) {
  if (!exchange.is(beast::verb::post)) co_return co_await exchange.refuse_method("POST");
  if (const auto wrong = exchange.check_parameters("")) co_return co_await exchange.send(*wrong);
  auto steps = parse_batch(exchange.request.body());
  if (!steps) co_return co_await exchange.send(steps.error());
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
