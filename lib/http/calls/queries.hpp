// The code that /queries/NAME, /sql and /live share.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "http/exchange/exchange.hpp"

namespace flotilla::http {

struct QueryRequest {
  std::shared_ptr<const model::Function> function;
  std::vector<Bytes> args;
  model::QueryOptions options;
  bool wants_type = false;
};

/// Shares a function that outlives the answer, and so needs no owner.
inline std::shared_ptr<const model::Function> unowned(const model::Function& function) {
  return {std::shared_ptr<void>(), &function};
}

/// Returns the signature from which the client was generated, or an empty text.
std::string_view signature_in(const Target& target);
/// Reads the arguments of a query from their JSON. `function` must outlive the answer.
Result<QueryRequest> query_from_json(DB& db, const model::Function& function, std::string_view body,
                                     std::string_view signature, model::QueryOptions options = {});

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
