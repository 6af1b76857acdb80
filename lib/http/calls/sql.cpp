// POST /sql: runs a statement once or as a live query, through the query that model::sql registers.
#include "flotilla/sql.hpp"

#include "flotilla/detail/value_text.hpp"
#include "http/calls/queries.hpp"

namespace flotilla::http {
namespace {

Result<QueryRequest> parse_sql_request(const Exchange& exchange, const model::Function& function) {
  using namespace std::chrono_literals;
  auto options = read_options(exchange, "consistency, timeout, watch");
  if (!options) return fail(options.error());
  if (const auto timeout = exchange.target.value("timeout")) {
    const Result<std::int64_t> count = detail::read_duration(*timeout, 1ms, 1s);
    if (!count || *count <= 0)
      return fail(Errc::invalid_argument, "the parameter `timeout` takes a duration such as 30s or 500ms");
    options->timeout = std::chrono::milliseconds(std::min<std::int64_t>(*count, INT32_MAX));
  }
  auto call = detail::sql_call_of_json(exchange.request.body());
  if (!call) return fail(call.error());
  return QueryRequest{unowned(function), std::move(call->args), std::move(*options)};
}

}  // namespace

Result<std::string> sql_result_as_json(const model::Answer<>& answer) {
  return model::QueryCall<sql::DescribedRows>::result(answer).map(sql::described_json);
}

asio::awaitable<void> answer_sql(Exchange& exchange) {
  const model::Function function{std::string(detail::sql_query)};
  Result<QueryRequest> wanted = parse_sql_request(exchange, function);
  co_await answer_query_request(exchange, wanted);
}

}  // namespace flotilla::http
