// Converts the result of a live query to JSON once, and compares it with the one before once, however many sockets follow it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "http/calls/queries.hpp"
#include "http/socket/patches.hpp"

namespace flotilla::http {

/// The subscribers that make the same call. It keeps no result alive, so the sockets account for all memory. Thread: any.
class SharedResults {
 public:
  /// `signature` is that of the client, and `query` has the types which follow from it.
  static std::shared_ptr<SharedResults> of(const DB& db, const model::Caller& caller, const QueryRequest& query,
                                           const std::string& signature);

  SharedResults(std::shared_ptr<const model::Function> function, bool wants_type)
      : function_(std::move(function)), wants_type_(wants_type) {}

  /// Fails if JSON cannot carry the result.
  Result<std::shared_ptr<const ResultText>> convert(const model::Answer<>& answer);

 private:
  const std::shared_ptr<const model::Function> function_;
  const bool wants_type_;
  std::mutex mutex_;
  std::weak_ptr<const ResultText> last_;
};

}  // namespace flotilla::http
