#include "http/socket/socket_calls.hpp"

#include <new>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "http/calls/commands.hpp"

namespace flotilla::http {
namespace {

/// Whether a client repeats the call after this error, on another member or with a new token. The map has the same size
/// everywhere, and a command that no member knows does not appear soon.
bool is_worth_repeating(const Error& error) {
  if (error == Errc::unknown_command || error == Errc::map_full) return false;
  const beast::status status = status_of(error);
  return status == beast::status::unauthorized || beast::to_status_class(status) == beast::status_class::server_error;
}

}  // namespace

void SocketCalls::begin(const LiveRequest& request, const model::Caller& caller) {
  running_ =
      std::make_shared<Running>(Running{request.id, command_named(exchange_.db, request.name), request.wants_type});
  auto call = call_from_json(exchange_, caller, running_->function, request.body, request.signature);
  if (!call) {
    running_->result = Result<Bytes>(fail(call.error()));
    return;
  }
  call->options.request_id = request.request_id;
  call->options.caller = caller;
  asio::co_spawn(exchange_.client.get_executor(), run(exchange_.db, std::move(*call), running_, unsent_),
                 asio::detached);
}

asio::awaitable<void> SocketCalls::run(DB& db, Call call, std::shared_ptr<Running> running,
                                       std::shared_ptr<UnsentResults> unsent) {
  try {
    Result<Bytes> result = co_await async_command(db, std::move(call), use_awaitable);
    running->result = std::move(result);
    unsent->wake();
  } catch (const std::bad_alloc&) {
    unsent->end();
  }
}

Result<std::string> SocketCalls::take_answer(const LiveMessages& messages) {
  const Result<JsonAnswer> answer = answer_of(*running_);
  if (answer || !is_worth_repeating(answer.error())) return messages.answer(running_->id, answer, true).text;
  finish();
  return fail(answer.error());
}

Result<JsonAnswer> SocketCalls::answer_of(const Running& call) const {
  if (!*call.result) return fail(call.result->error());
  Result<std::string> result = command_result_as_json(call.function, **call.result);
  if (!result) return fail(result.error());
  const Result<ReadTxn> txn = detail::Host(exchange_.db).read();
  return JsonAnswer{std::move(*result), txn ? txn->index() : Index(), type_field(call.function, call.wants_type)};
}

}  // namespace flotilla::http
