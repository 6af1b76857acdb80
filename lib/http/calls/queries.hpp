// The code that /queries/NAME, /sql and /live share.
#pragma once

#include <string>
#include <vector>

#include "http/exchange/exchange.hpp"

namespace flotilla::http {

struct QueryRequest {
  const model::Function* function = nullptr;  ///< outlives the answer
  std::vector<Bytes> args;
  model::QueryOptions options;
  bool wants_type = false;
};

/// Fails with unknown_command if this member has no such query.
Result<const model::Function*> query_named(const Exchange& exchange, const std::string& name);

/// The answer to a query or a command, whose result is already JSON.
struct JsonAnswer {
  std::string result;
  Index index;
  std::string type = {};  ///< see type_field()

  /// Returns {"result":...,"index":...}.
  std::string text() const;
};

/// Returns a comma and the field `type`, by which a client converts the result. It is empty unless that is wanted and known.
std::string type_field(const model::Function& function, bool is_wanted);

/// Fails if JSON cannot carry the result.
Result<JsonAnswer> answer_as_json(const model::Function& function, const model::Answer<>& answer,
                                  bool wants_type = false);

/// Works like answer_as_json(), but converts a large answer on another thread.
asio::awaitable<Result<JsonAnswer>> async_answer_as_json(DB& db, const model::Function& function,
                                                         model::Answer<> answer, bool wants_type);

Result<std::string> sql_result_as_json(const model::Answer<>& answer);

asio::awaitable<void> answer_query_request(Exchange& exchange, Result<QueryRequest>& wanted);
/// Sends each new result as a server-sent event, until the client disconnects.
asio::awaitable<void> watch_query(Exchange& exchange, QueryRequest& wanted);

}  // namespace flotilla::http
