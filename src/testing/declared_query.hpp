// Runs a query that a program has registered, without the threads and the services of a DB.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "db/queries/query_run.hpp"
#include "db/tokens/end_users.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::testing {

inline Result<model::Answer<Bytes>> run_declared_query(const ReadTxn& txn, const Commands& program,
                                                       std::string_view name, const std::vector<Bytes>& args,
                                                       const model::Caller& caller, const LogSink& log_sink,
                                                       const TypeSignature* signature = nullptr) {
  // Simulated time stands still during a query, so none is ever late.
  db::QueryRun run(
      txn, name, caller, [] { return std::optional<Error>(); }, false);
  const auto invoke = [&]() -> Result<Bytes> {
    const auto& queries = detail::Declarations::of(program).queries;
    const auto query = queries.find(name);
    if (query == queries.end()) return fail(db::unknown_query(name));
    const auto function = [&](const Args& own) { return query->second->run(txn, own); };
    if (signature == nullptr) return run.invoke(function, args);
    return run.invoke(
        [&](const Args& given) { return db::run_for_caller(Interface(program), name, signature, given, function); },
        args);
  };
  const auto allowed = caller.check(txn, {model::Permission::Kind::query, name});
  return db::shown_to(caller, run.finish(allowed.and_then(invoke)), log_sink);
}

}  // namespace flotilla::testing
