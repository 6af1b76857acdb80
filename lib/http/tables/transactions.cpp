// POST /batch/read and POST /batch/commit: the requests of a transaction. The member keeps nothing between them.
#include "http/tables/transactions.hpp"

#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "flotilla/model/errors.hpp"

namespace flotilla::http {
namespace {

using SharedRequest = std::shared_ptr<const TransactionRequest>;

bool has_applied(DB& db, Index index) {
  const ReadResult txn = detail::Host(db).read();
  return index && txn && txn->index() >= index;
}

asio::awaitable<Result<Bytes>> async_read_rows(DB& db, const TransactionStep& step, const SharedRequest& request) {
  auto read = [request, member = detail::Attempt::Member::of(db), caller = step.options.caller,
               wants_type = step.wants_type](const ReadTxn& txn, const auto& stop_reason) {
    return request->read({txn, member, caller, wants_type}, stop_reason);
  };
  return detail::initiate<Result<Bytes>>(
      [&db, is_sql = request->is_sql(), read = std::move(read)](auto done) {
        detail::start_attempt_read(db, is_sql, read, [done](Result<Bytes> result) { done(std::move(result)); });
      },
      use_awaitable);
}

asio::awaitable<Result<Bytes>> async_commit(DB& db, const TransactionStep& step, const SharedRequest& request) {
  const CallOptions& options = step.options;
  Result<detail::Commit> commit =
      read_as(db, options.caller, {model::Permission::Kind::nothing}).and_then([&](const ReadTxn& txn) {
        return request->commit({txn, detail::Attempt::Member::of(db), options.caller}, !options.request_id.empty());
      });
  return detail::initiate<Result<Bytes>>(
      [&db, commit = std::move(commit), options](auto done) {
        if (!commit) return done(Result<Bytes>(fail(commit.error())));
        const auto answer = [done](const Result<Bytes>& result) {
          done(result.map([](const Bytes& json) { return fmt::format(R"({{"result":{}}})", json); }));
        };
        detail::start_commit(db, *commit, answer, options);
      },
      use_awaitable);
}

}  // namespace

asio::awaitable<Result<Bytes>> run_transaction_step(DB& db, TransactionStep step) {
  const Result<SharedRequest> request = TransactionRequest::parse(step.kind, std::move(step.body));
  if (!request) co_return fail(request.error());
  if (!has_applied(db, (*request)->seen())) {
    const Result<Index> reached = co_await async_barrier(db, use_awaitable);
    if (!reached) co_return fail(reached.error());
  }
  asio::awaitable<Result<Bytes>> running = step.kind == TransactionRequest::Kind::commit
                                               ? async_commit(db, step, *request)
                                               : async_read_rows(db, step, *request);
  Result<Bytes> body = co_await std::move(running);
  // With this code, clients try again until the migration has come that far.
  if (!body && model::error_as<model::NotReady>(body.error()))
    co_return fail(Errc::unknown_command, body.error().message());
  co_return body;
}

beast::status status_of_step(const Error& error) {
  return model::error_as<detail::Conflict>(error) ? beast::status::conflict : status_of(error);
}

asio::awaitable<void> answer_transaction(Exchange& exchange) {
  const bool is_commit = exchange.target.second == "commit";
  if (const auto wrong = exchange.check_parameters(is_commit ? "" : "with_type"))
    co_return co_await exchange.send(*wrong);
  TransactionStep step{is_commit ? TransactionRequest::Kind::commit : TransactionRequest::Kind::read,
                       exchange.request.body(), call_options(exchange), exchange.target.flag("with_type")};
  Result<Bytes> body = co_await run_transaction_step(exchange.db, std::move(step));
  if (!body && status_of_step(body.error()) != beast::status::conflict) co_return co_await exchange.send(body.error());
  Reply reply =
      body ? make_reply(beast::status::ok, "application/json", std::move(*body) + '\n') : make_reply(body.error());
  if (!body) reply.result(beast::status::conflict);
  exchange.set_index(reply);
  co_await exchange.send(std::move(reply));
}

}  // namespace flotilla::http
