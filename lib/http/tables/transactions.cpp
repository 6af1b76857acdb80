// POST /batch/read and POST /batch/commit: the requests of a transaction. The member keeps nothing between them.
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "flotilla/model/errors.hpp"
#include "http/exchange/exchange.hpp"
#include "http/tables/transaction_request.hpp"

namespace flotilla::http {
namespace {

using SharedRequest = std::shared_ptr<const TransactionRequest>;

bool has_applied(DB& db, Index index) {
  const ReadResult txn = detail::Host(db).read();
  return index && txn && txn->index() >= index;
}

asio::awaitable<Result<Bytes>> async_read_rows(const Exchange& exchange, const SharedRequest& request) {
  auto read = [request, member = detail::Attempt::Member::of(exchange.db), caller = exchange.caller,
               wants_type = exchange.target.flag("with_type")](const ReadTxn& txn, const auto& stop_reason) {
    return request->read({txn, member, caller, wants_type}, stop_reason);
  };
  return detail::initiate<Result<Bytes>>(
      [&db = exchange.db, is_sql = request->is_sql(), read = std::move(read)](auto done) {
        detail::start_attempt_read(db, is_sql, read, [done](Result<Bytes> result) { done(std::move(result)); });
      },
      use_awaitable);
}

asio::awaitable<Result<Bytes>> async_commit(const Exchange& exchange, const SharedRequest& request) {
  CallOptions options = call_options(exchange);
  Result<detail::Commit> commit = exchange.read().and_then([&](const ReadTxn& txn) {
    return request->commit({txn, detail::Attempt::Member::of(exchange.db), exchange.caller},
                           !options.request_id.empty());
  });
  return detail::initiate<Result<Bytes>>(
      [&db = exchange.db, commit = std::move(commit), options = std::move(options)](auto done) {
        if (!commit) return done(Result<Bytes>(fail(commit.error())));
        const auto answer = [done](const Result<Bytes>& result) {
          done(result.map([](const Bytes& json) { return fmt::format(R"({{"result":{}}})", json); }));
        };
        detail::start_commit(db, *commit, answer, options);
      },
      use_awaitable);
}

}  // namespace

asio::awaitable<void> answer_transaction(Exchange& exchange) {
  const bool is_commit = exchange.target.second == "commit";
  if (const auto wrong = exchange.check_parameters(is_commit ? "" : "with_type"))
    co_return co_await exchange.send(*wrong);
  const Result<SharedRequest> request = TransactionRequest::parse(
      is_commit ? TransactionRequest::Kind::commit : TransactionRequest::Kind::read, exchange.request.body());
  if (!request) co_return co_await exchange.send(request.error());
  if (!has_applied(exchange.db, (*request)->seen())) {
    const Result<Index> reached = co_await async_barrier(exchange.db, use_awaitable);
    if (!reached) co_return co_await exchange.send(reached.error());
  }
  asio::awaitable<Result<Bytes>> running =
      is_commit ? async_commit(exchange, *request) : async_read_rows(exchange, *request);
  Result<Bytes> body = co_await std::move(running);
  // With this code, clients try again until the migration has come that far.
  if (!body && model::error_as<model::NotReady>(body.error()))
    body = fail(Errc::unknown_command, body.error().message());
  if (!body && !model::error_as<detail::Conflict>(body.error())) co_return co_await exchange.send(body.error());
  Reply reply =
      body ? make_reply(beast::status::ok, "application/json", std::move(*body) + '\n') : make_reply(body.error());
  if (!body) reply.result(beast::status::conflict);
  exchange.set_index(reply);
  co_await exchange.send(std::move(reply));
}

}  // namespace flotilla::http
