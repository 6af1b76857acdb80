// Writes the messages that a member sends on /live. Every error of a socket leaves through this class, so that an end user
// sees no details. Each message is one JSON object:
//
//     {"id":7,"result":...,"index":42}                          an answer to the request 7
//     {"id":7,"error":...,"code":...,"status":...,"ended":true}   its failure; with "ended", no further message follows
//     {"error":...,"code":...,"status":...}                     why the socket closes
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "http/calls/queries.hpp"
#include "http/calls/unsent_results.hpp"

namespace flotilla::http {

/// Returns an index that includes all commands which this member has answered.
Index applied_index(DB& db);

/// Thread: any.
class LiveMessages {
 public:
  LiveMessages(DB& db, model::Caller caller) : db_(&db), caller_(std::move(caller)) {}

  /// `is_last` says that the query ends with this message, which a denial also does.
  UnsentResults::Message answer(std::uint64_t id, const Result<JsonAnswer>& answer, bool is_last = false) const;
  /// Answers a read or the commit of a transaction, given what run_transaction_step() has returned.
  UnsentResults::Message step(std::uint64_t id, const Result<Bytes>& body, Index index) const;
  UnsentResults::Message failure(std::uint64_t id, const Error& why, bool is_last) const;
  /// Says why the socket is about to close.
  std::string cause(const Error& why) const;

 private:
  std::string fields_of(const Error& why, beast::status status) const;

  DB* db_;
  model::Caller caller_;
};

}  // namespace flotilla::http
