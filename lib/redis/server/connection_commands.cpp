// Commands for the connection: who the client is, and how it talks.
#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/server/handlers.hpp"

namespace flotilla::redis {

asio::awaitable<void> handlers::hello(Session& session, const Words& words) {
  int protocol = session.connection.protocol();
  if (words.size() > 1) {
    const auto wanted = integer_of(words[1]);
    if (!wanted) {
      session.connection.refuse("ERR Protocol version is not an integer or out of range");
      co_return;
    }
    if (*wanted != 2 && *wanted != 3) {
      session.connection.refuse("NOPROTO unsupported protocol version");
      co_return;
    }
    protocol = static_cast<int>(*wanted);
  }
  std::optional<std::string_view> name;
  for (std::size_t i = 2; i < words.size(); ++i) {
    if (is(words[i], "AUTH") && i + 2 < words.size()) {
      co_await session.sign_in.attempt(words[i + 1], words[i + 2]);
      session.tracker.change_user();
      i += 2;
    } else if (is(words[i], "SETNAME") && i + 1 < words.size()) {
      name = words[++i];
    } else {
      session.connection.refuse(fmt::format("ERR Syntax error in HELLO option '{}'", words[i]));
      co_return;
    }
  }
  if (!session.sign_in.is_authenticated()) {
    session.connection.refuse(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> "
        "<pass> option can be used to authenticate the client and select the RESP protocol version at the same time");
    co_return;
  }
  if (name) session.listing.set_name(*name);
  session.connection.set_protocol(protocol);
  Writer out;
  out.map(7);
  const auto text = [&out](std::string_view key, std::string_view value) {
    out.bulk(key);
    out.bulk(value);
  };
  text("server", "redis");
  text("version", redis_version);
  out.bulk("proto");
  out.integer(session.connection.protocol());
  out.bulk("id");
  out.integer(static_cast<std::int64_t>(session.listing.id()));
  text("mode", "standalone");
  text("role", session.server->db.leader() ? "master" : "replica");
  out.bulk("modules");
  out.array(0);
  session.connection.append(out);
}

void handlers::select(Session& session, const Words& words, Writer& out) {
  const auto database = integer_of(words[1]);
  if (!database) {
    out.error(not_an_integer);
  } else if (*database < 0 || *database >= databases_max) {
    out.error("ERR DB index is out of range");
  } else {
    session.runner.select(static_cast<unsigned>(*database));
    out.status("OK");
  }
}

void handlers::quit(Session& session, const Words&, Writer& out) {
  out.status("OK");
  session.connection.close();
  session.connection.mailbox()->close();
}

void handlers::reset(Session& session, const Words&, Writer& out) {
  session.transaction.end();
  session.subscriber.unsubscribe_all();
  session.tracker.turn_off();
  session.connection.mailbox()->take();
  session.listing.set_name("");
  session.connection.set_replies(Connection::Replies::on);
  session.connection.set_protocol(2);
  session.runner.select(0);
  session.sign_in.reset();
  out.status("RESET");
}

}  // namespace flotilla::redis
