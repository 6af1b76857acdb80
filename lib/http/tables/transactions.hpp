// The code that /batch/read, /batch/commit and /live share.
#pragma once

#include <string>

#include "http/exchange/exchange.hpp"
#include "http/tables/transaction_request.hpp"

namespace flotilla::http {

struct TransactionStep {
  TransactionRequest::Kind kind = TransactionRequest::Kind::read;
  std::string body;
  CallOptions options;  ///< a read uses only the caller
  bool wants_type = false;
};

/// Returns {"result":...}.
asio::awaitable<Result<Bytes>> run_transaction_step(DB& db, TransactionStep step);
/// Like status_of(), but a conflict has a status of its own.
beast::status status_of_step(const Error& error);

}  // namespace flotilla::http
