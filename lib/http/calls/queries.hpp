// What the forms of /queries/NAME and /sql share.
#pragma once

#include <string>
#include <vector>

#include "http/exchange/exchange.hpp"

namespace flotilla::http {

struct WantedQuery {
  const model::Function* function = nullptr;  ///< outlives the answer
  std::vector<Bytes> args;
  model::QueryOptions options;
  bool is_readable = false;
};

/// Error: unknown_command.
Result<const model::Function*> query_named(const Exchange& exchange, const std::string& name);

/// Returns {"result":...,"index":...}, or why JSON cannot carry the result.
Result<std::string> answer_as_json(const model::Function& function, const model::Answer<>& answer,
                                   bool is_readable = false);

Result<std::string> sql_result_as_json(const model::Answer<>& answer);

asio::awaitable<void> answer_wanted(Exchange& exchange, Result<WantedQuery>& wanted);
/// Sends each new result as an event, until the client goes.
asio::awaitable<void> watch_query(Exchange& exchange, WantedQuery& wanted);

}  // namespace flotilla::http
