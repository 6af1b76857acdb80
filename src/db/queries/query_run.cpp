#include "db/queries/query_run.hpp"

#include <fmt/format.h>

#include "base/printable.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/model/errors.hpp"
#include "net/port/stream_gate.hpp"
#include "state/rows/sessions.hpp"
#include "state/txn/txn_state.hpp"

namespace flotilla::db {
namespace {

/// Limits a query to the error codes that a command can return. The caller would mistake any other code for a problem
/// of this member, and would try another member.
Error error_of_query(const Error& error) {
  constexpr std::size_t text_bytes_max = 4096;
  const bool is_kept = error == Errc::invalid_argument || error == Errc::not_found;
  return {is_kept ? error.errc() : Errc::command_failed, error.message().substr(0, text_bytes_max), error};
}

}  // namespace

Result<Bytes> QueryRun::invoke(const std::function<Result<Bytes>(const Args&)>& function,
                               const std::vector<Bytes>& args) const {
  Result<Bytes> result;
  const detail::ThrowingReads throwing(detail::ReadTxnState::of(txn_));
  const auto thrown = net::thrown_by([&] {
    const std::vector<std::string_view> views(args.begin(), args.end());
    try {
      result = function(Args(views));
    } catch (const model::Rejected& rejected) {
      result = fail(rejected.error());
    }
  });
  if (thrown) {
    result = fail(Errc::command_failed, fmt::format("the query {} threw an exception: {}", name_, *thrown),
                  detail::Cause::quotes_data);
  }
  return result ? std::move(result) : fail(error_of_query(result.error()));
}

Result<model::Answer<Bytes>> QueryRun::finish(Result<Bytes> result) const {
  // An interruption or a read error takes precedence, because it may have caused whatever the query returned or threw.
  if (scope_.interruption()) return fail(*scope_.interruption());
  if (txn_.error()) return fail(*txn_.error());
  if (!result) return fail(std::move(result.error()));
  if (result->size() > state::Sessions::result_bytes_max) {
    return fail(Errc::command_failed,
                fmt::format("the result of the query {} has {} bytes, over the limit of {}. Return it in pages",
                            printable(name_), result->size(), state::Sessions::result_bytes_max));
  }
  return model::Answer<Bytes>{std::move(*result), txn_.index()};
}

Result<Bytes> run_for_caller(const Interface& interface, std::string_view name, const TypeSignature* caller,
                             const Args& args, const std::function<Result<Bytes>(const Args&)>& query) {
  const auto calls = interface.calls_of(FunctionKind::query, name, caller);
  if (!calls) return fail(calls.error());
  if (!*calls) return query(args);
  const auto own = Interface::arguments(**calls, {args.begin(), args.end()});
  if (!own) return fail(own.error());
  const std::vector<std::string_view> views(own->begin(), own->end());
  return query(Args(views)).and_then([&](const Bytes& result) {
    return Interface::result(FunctionKind::query, **calls, result);
  });
}

Error unknown_query(std::string_view name) {
  return {Errc::unknown_command, fmt::format("the program of this member has no query {}", in_quotes(name))};
}

}  // namespace flotilla::db
