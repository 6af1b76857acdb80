// How the coroutines of a client call the database, and how its errors reach the client.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "flotilla/asio.hpp"
#include "redis/server/server.hpp"

namespace flotilla::redis {

namespace asio = boost::asio;

/// Whether a command that ended with this error may have taken effect.
bool is_unknown(const Error& error);
bool is_temporary(const Error& error);
/// Returns the error text for a client. Some clients know the code TRYAGAIN, which says that the command may be
/// repeated.
std::string text_of(const Error& error);
/// Refuses the command if a read in this transaction has failed, and so has found nothing.
void require_intact(const ReadTxn& txn);

// The calls are initiated in functions of their own, because GCC 12 cannot compile their lambdas in co_await expressions.
asio::awaitable<Result<Bytes>> async_receive(AsioStream& client, std::size_t bytes_max);
asio::awaitable<Result<Bytes>> async_write(SharedCalls& calls, unsigned database, const std::string& caller,
                                           const Group& group, const asio::any_io_executor& thread);
asio::awaitable<Result<void>> async_barrier(SharedCalls& calls, const asio::any_io_executor& thread);
asio::awaitable<Result<Bytes>> async_run(DB& db, std::string_view name, std::span<const std::string_view> arguments,
                                         SharedSignature signature = {});

// These two throw a Refusal if they fail.
asio::awaitable<void> see_all_writes(Server& server, asio::any_io_executor thread);
asio::awaitable<Bytes> run_or_refuse(DB& db, std::string_view command, const Words& arguments,
                                     SharedSignature signature = {});

}  // namespace flotilla::redis
