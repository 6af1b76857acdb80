#include "http/socket/socket_calls.hpp"

#include <mutex>
#include <new>
#include <optional>
#include <utility>

#include "flotilla/detail/host.hpp"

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

/// Takes results to the thread of the connection, which then converts many at a time. Thread: any.
class SocketCalls::Inbox {
 public:
  Inbox(const Stream& client, UnsentResults& unsent) : unsent_(&unsent), memory_(std::in_place, client) {}

  void put(Ended call) {
    const std::lock_guard lock(mutex_);
    if (unsent_ == nullptr) return;
    try {
      memory_->set(bytes_ += call.result ? call.result->size() : 0);
      if (memory_->is_expelled()) return unsent_->end();
      ended_.push_back(std::move(call));
      if (ended_.size() == 1) unsent_->wake();
    } catch (const std::bad_alloc&) {
      unsent_->end();
    }
  }
  void give_up() {
    const std::lock_guard lock(mutex_);
    if (unsent_ != nullptr) unsent_->end();
  }
  std::vector<Ended> take() {
    const std::lock_guard lock(mutex_);
    memory_->set(bytes_ = 0);
    return std::exchange(ended_, {});
  }
  void close() {
    const std::lock_guard lock(mutex_);
    unsent_ = nullptr;
    ended_.clear();
    memory_.reset();
  }

 private:
  std::mutex mutex_;
  UnsentResults* unsent_;
  std::optional<detail::HeldMemory> memory_;
  std::vector<Ended> ended_;
  std::size_t bytes_ = 0;
};

SocketCalls::SocketCalls(const Exchange& exchange, UnsentResults& unsent)
    : exchange_(exchange), inbox_(std::make_shared<Inbox>(exchange.client.stream(), unsent)) {}

SocketCalls::~SocketCalls() {
  inbox_->close();
}

void SocketCalls::begin(LiveRequest request, const model::Caller& caller) {
  Ended ended{.id = request.id, .wants_type = request.wants_type, .has_turn = detail::has_turn(request.request_id)};
  ++unanswered_;
  is_exclusive_ = !ended.has_turn;
  CallOptions options{.request_id = std::move(request.request_id), .caller = caller};
  if (request.kind == LiveRequest::Kind::commit) {
    TransactionStep step{TransactionRequest::Kind::commit, std::move(request.body), std::move(options)};
    return asio::co_spawn(exchange_.client.get_executor(), commit(exchange_.db, std::move(step), ended, inbox_),
                          asio::detached);
  }
  ended.function = command_named(exchange_, request.name);
  Result<Call> call = call_from_json(exchange_, caller, ended.function, request.body, request.signature);
  Completion done = [inbox = inbox_, ended = std::move(ended)](Result<Bytes> result) mutable {
    ended.result = std::move(result);
    inbox->put(std::move(ended));
  };
  if (!call) return done(fail(call.error()));
  options.signature = std::move(call->options.signature);
  const std::vector<std::string_view> args(call->args.begin(), call->args.end());
  exchange_.db.command(call->name, std::span(args), std::move(done), options);
}

asio::awaitable<void> SocketCalls::commit(DB& db, TransactionStep step, Ended call, std::shared_ptr<Inbox> inbox) {
  try {
    call.result = co_await run_transaction_step(db, std::move(step));
    inbox->put(std::move(call));
  } catch (const std::bad_alloc&) {
    inbox->give_up();
  }
}

Result<std::vector<std::string>> SocketCalls::take_answers(const LiveMessages& messages) {
  std::vector<std::string> answers;
  const std::vector<Ended> ended = inbox_->take();
  if (ended.empty()) return answers;
  const Index index = applied_index(exchange_.db);
  answers.reserve(ended.size());
  for (const auto& [id, function, wants_type, has_turn, result] : ended) {
    if (!result && !has_turn && is_worth_repeating(result.error())) {
      finish(1);
      return fail(result.error());
    }
    if (!function) {
      answers.push_back(messages.step(id, result, index).text);
      continue;
    }
    Result<std::string> shown = result ? command_result_as_json(*function, *result) : fail(result.error());
    const auto as_answer = [&](std::string&& text) {
      return JsonAnswer{std::move(text), index, type_field(*function, wants_type)};
    };
    answers.push_back(messages.answer(id, std::move(shown).map(as_answer), true).text);
  }
  return answers;
}

void SocketCalls::finish(std::size_t count) {
  unanswered_ -= count;
  if (unanswered_ == 0) is_exclusive_ = false;
}

}  // namespace flotilla::http
