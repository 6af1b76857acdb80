// The functions that answer the commands of table/session_commands.hpp. Those that may wait append their replies
// themselves. All may throw a Refusal before they reply.
#pragma once

#include "redis/server/session.hpp"

namespace flotilla::redis {
void write_map(Writer& out, std::initializer_list<std::pair<std::string_view, std::string_view>> fields);
}

namespace flotilla::redis::handlers {

// transaction.cpp
void multi(Session& session, const Words& words, Writer& out);
asio::awaitable<void> exec(Session& session, const Words& words);
void discard(Session& session, const Words& words, Writer& out);
asio::awaitable<void> watch(Session& session, const Words& words);
void unwatch(Session& session, const Words& words, Writer& out);

// subscriber.cpp
asio::awaitable<void> subscribe(Session& session, const Words& words);
asio::awaitable<void> unsubscribe(Session& session, const Words& words);
asio::awaitable<void> monitor(Session& session, const Words& words);
asio::awaitable<void> pubsub(Session& session, const Words& words);

// connection_commands.cpp
asio::awaitable<void> hello(Session& session, const Words& words);
void select(Session& session, const Words& words, Writer& out);
void quit(Session& session, const Words& words, Writer& out);
void reset(Session& session, const Words& words, Writer& out);

// client_commands.cpp
asio::awaitable<void> client(Session& session, const Words& words);

// user_commands.cpp
asio::awaitable<void> auth(Session& session, const Words& words);
asio::awaitable<void> acl(Session& session, const Words& words);

// config.cpp
asio::awaitable<void> config(Session& session, const Words& words);

// member_commands.cpp
void command(Session& session, const Words& words, Writer& out);
asio::awaitable<void> info(Session& session, const Words& words);
void role(Session& session, const Words& words, Writer& out);
void save(Session& session, const Words& words, Writer& out);
void wait(Session& session, const Words& words, Writer& out);
void refuse_to(Session& session, const Words& words, Writer& out);
void slow_log(Session& session, const Words& words, Writer& out);
void latency(Session& session, const Words& words, Writer& out);
asio::awaitable<void> raft(Session& session, const Words& words);

// sentinel.cpp
asio::awaitable<void> sentinel(Session& session, const Words& words);

/// Calls a command that the application has registered in the database itself. It throws no Refusal.
asio::awaitable<void> call_other(Session& session, const Words& words);

}  // namespace flotilla::redis::handlers
