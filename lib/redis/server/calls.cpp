#include "redis/server/calls.hpp"

#include <memory>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "redis/resp/refusal.hpp"

namespace flotilla::redis {
namespace {

/// Starts an operation that normally completes on this thread, but never before this function returns. The coroutine
/// can therefore resume directly in the completion, without a post. A completion on another thread is posted instead,
/// and if this thread has ended, the coroutine is destroyed with its executor.
template <class Value, class Start>
auto initiate_here(Start start, const asio::any_io_executor& executor) {
  return asio::async_initiate<const asio::use_awaitable_t<>&, void(Value)>(
      [](auto handler, Start begin, const asio::any_io_executor& thread) {
        const auto kept = std::make_shared<decltype(handler)>(std::move(handler));
        begin([kept, thread, id = std::this_thread::get_id()](Value value) {
          if (id == std::this_thread::get_id()) return std::move(*kept)(std::move(value));
          asio::post(thread, [kept, value = std::move(value)]() mutable { std::move (*kept)(std::move(value)); });
        });
      },
      asio::use_awaitable, std::move(start), executor);
}

bool lacks_space(const Error& error) {
  return error == Errc::map_full || error == Errc::disk_full;
}

}  // namespace

bool is_unknown(const Error& error) {
  return error == Errc::outcome_unknown || error == Errc::already_applied;
}

bool is_temporary(const Error& error) {
  return error == Errc::no_leader || error == Errc::overloaded || error == Errc::timeout ||
         error == Errc::shutting_down || error == Errc::diverged || error == Errc::damaged || error == Errc::stopped ||
         error == Errc::proposal_dropped;
}

void require_intact(const ReadTxn& txn) {
  if (txn.error()) refuse(text_of(*txn.error()));
}

std::string text_of(const Error& error) {
  const std::string& message = error.message();
  if (is_unknown(error)) return fmt::format("UNKNOWN the command may have taken effect: {}", message);
  if (lacks_space(error)) return fmt::format("OOM {}", message);
  return fmt::format("{} {}", is_temporary(error) ? "TRYAGAIN" : "ERR", message);
}

asio::awaitable<Result<Bytes>> async_receive(AsioStream& client, std::size_t bytes_max) {
  return initiate_here<Result<Bytes>>(
      [&client, bytes_max](auto done) { client.stream().async_read(bytes_max, std::move(done)); },
      client.get_executor());
}

asio::awaitable<Result<Bytes>> async_write(SharedCalls& calls, unsigned database, const std::string& caller,
                                           const Group& group, const asio::any_io_executor& thread) {
  return initiate_here<Result<Bytes>>(
      [&calls, database, &caller, &group](auto done) { calls.write(database, caller, group, std::move(done)); },
      thread);
}

asio::awaitable<Result<void>> async_barrier(SharedCalls& calls, const asio::any_io_executor& thread) {
  return initiate_here<Result<void>>([&calls](auto done) { calls.barrier(std::move(done)); }, thread);
}

asio::awaitable<Result<Bytes>> async_run(DB& db, std::string_view name, std::span<const std::string_view> arguments,
                                         SharedSignature signature) {
  return detail::initiate<Result<Bytes>>(
      [&db, name, arguments, signature = std::move(signature)](auto done) {
        db.command(name, arguments, [done](Result<Bytes> result) { done(std::move(result)); },
                   {.signature = signature});
      },
      asio::use_awaitable);
}

asio::awaitable<void> see_all_writes(Server& server, asio::any_io_executor thread) {
  const Result<void> reached = co_await async_barrier(server.shared_calls(thread), thread);
  if (!reached) throw Refusal{text_of(reached.error())};
}

asio::awaitable<Bytes> run_or_refuse(DB& db, std::string_view command, const Words& arguments,
                                     SharedSignature signature) {
  Result<Bytes> result = co_await async_run(db, command, arguments, std::move(signature));
  if (!result) throw Refusal{text_of(result.error())};
  co_return std::move(*result);
}

}  // namespace flotilla::redis
