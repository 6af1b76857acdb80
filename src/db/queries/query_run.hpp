// One run of a query's function in a read transaction. A member and the testing library share it.
#pragma once

#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/interface.hpp"
#include "flotilla/answer.hpp"
#include "flotilla/command.hpp"
#include "state/txn/query_scope.hpp"

namespace flotilla::db {

/// Thread: that of the transaction.
class QueryRun {
 public:
  /// The arguments must outlive this. See detail::QueryScope for the last two.
  QueryRun(const ReadTxn& txn, std::string_view name, const model::Caller& caller,
           detail::QueryScope::StopReason stop_reason, bool records)
      : txn_(txn), name_(name), scope_(txn, caller.name(), std::move(stop_reason), records) {}

  detail::QueryScope& scope() { return scope_; }
  /// Runs the function, and turns whatever it throws into an error.
  Result<Bytes> invoke(const std::function<Result<Bytes>(const Args&)>& function, const std::vector<Bytes>& args) const;
  /// Returns what the caller gets for the result of invoke(), or for a refusal.
  Result<model::Answer<Bytes>> finish(Result<Bytes> result) const;

 private:
  const ReadTxn& txn_;
  const std::string_view name_;
  detail::QueryScope scope_;
};

/// Runs a query for a caller that may have other types than the program.
Result<Bytes> run_for_caller(const Interface& interface, std::string_view name, const TypeSignature* caller,
                             const Args& args, const std::function<Result<Bytes>(const Args&)>& query);

Error unknown_query(std::string_view name);

}  // namespace flotilla::db
