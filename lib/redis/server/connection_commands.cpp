// Commands for the connection: who the client is, and how it talks.
#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/server/session.hpp"

namespace flotilla::redis {

const std::map<std::string_view, Session::Own>& Session::own_commands() {
  // Never destroyed, because threads may outlive static objects.
  static const auto& all = *new std::map<std::string_view, Own>{
      {"multi", {1, &Session::multi, Own::at_once}},
      {"exec", {1, &Session::exec, Own::at_once}},
      {"discard", {1, &Session::discard, Own::at_once}},
      {"watch", {-2, &Session::watch, Own::at_once}},
      {"unwatch", {1, &Session::unwatch, Own::at_exec}},
      {"subscribe", {-2, &Session::subscribe, Own::while_subscribed}},
      {"psubscribe", {-2, &Session::subscribe, Own::while_subscribed}},
      {"unsubscribe", {-1, &Session::unsubscribe, Own::while_subscribed}},
      {"punsubscribe", {-1, &Session::unsubscribe, Own::while_subscribed}},
      {"ssubscribe", {-2, &Session::subscribe, Own::while_subscribed}},
      {"sunsubscribe", {-1, &Session::unsubscribe, Own::while_subscribed}},
      {"monitor", {1, &Session::monitor}},
      {"pubsub", {-2, &Session::pubsub, Own::at_exec | Own::has_subcommands}},
      {"hello", {-1, &Session::hello, Own::for_strangers}},
      {"auth", {-2, &Session::auth, Own::for_strangers}},
      {"acl", {-2, &Session::acl, Own::at_exec | Own::has_subcommands}},
      {"select", {2, &Session::select}},
      {"quit", {-1, &Session::quit, Own::for_strangers | Own::at_once | Own::while_subscribed}},
      {"reset", {1, &Session::reset, Own::for_strangers | Own::at_once | Own::while_subscribed}},
      {"client", {-2, &Session::client, Own::at_exec | Own::has_subcommands}},
      {"command", {-1, &Session::command, Own::at_exec}},
      {"config", {-2, &Session::config, Own::at_exec | Own::has_subcommands}},
      {"info", {-1, &Session::info, Own::at_exec}},
      {"role", {1, &Session::role, Own::at_exec}},
      {"save", {1, &Session::save}},
      {"bgsave", {-1, &Session::save, Own::at_exec}},
      {"lastsave", {1, &Session::save, Own::at_exec}},
      {"bgrewriteaof", {1, &Session::save, Own::at_exec}},
      {"raftsnapshot", {-1, &Session::save}},
      {"wait", {3, &Session::wait, Own::at_exec}},
      {"slowlog", {-2, &Session::slow_log, Own::at_exec | Own::has_subcommands}},
      {"latency", {-2, &Session::latency, Own::at_exec | Own::has_subcommands}},
      {"sentinel", {-2, &Session::sentinel}},
      {"raftaddpeer", {2, &Session::raft}},
      {"raftremovepeer", {2, &Session::raft}},
      {"raftpeers", {1, &Session::raft, Own::at_exec}},
      {"raftleader", {1, &Session::raft, Own::at_exec}},
      {"raftstate", {1, &Session::raft, Own::at_exec}},
      {"raftstats", {1, &Session::raft, Own::at_exec}},
      {"cluster", {-2, &Session::refuse_to, Own::at_exec}},
      {"replicaof", {3, &Session::refuse_to}},
      {"slaveof", {3, &Session::refuse_to}},
      {"shutdown", {-1, &Session::refuse_to}},
      {"debug", {-2, &Session::refuse_to}},
      {"module", {-2, &Session::refuse_to}},
      {"sync", {1, &Session::refuse_to}},
      {"psync", {-3, &Session::refuse_to}},
      {"migrate", {-6, &Session::refuse_to}},
  };
  return all;
}

asio::awaitable<void> Session::hello(const Words& words) {
  int protocol = protocol_;
  if (words.size() > 1) {
    const auto wanted = integer_of(words[1]);
    if (!wanted) {
      refuse("ERR Protocol version is not an integer or out of range");
      co_return;
    }
    if (*wanted != 2 && *wanted != 3) {
      refuse("NOPROTO unsupported protocol version");
      co_return;
    }
    protocol = static_cast<int>(*wanted);
  }
  std::optional<std::string_view> name;
  for (std::size_t i = 2; i < words.size(); ++i) {
    if (is(words[i], "AUTH") && i + 2 < words.size()) {
      co_await sign_in(words[i + 1], words[i + 2]);
      i += 2;
    } else if (is(words[i], "SETNAME") && i + 1 < words.size()) {
      name = words[++i];
    } else {
      refuse(fmt::format("ERR Syntax error in HELLO option '{}'", words[i]));
      co_return;
    }
  }
  if (!authenticated_) {
    refuse(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> "
        "<pass> option can be used to authenticate the client and select the RESP protocol version at the same time");
    co_return;
  }
  if (name) set_name(*name);
  protocol_ = protocol;
  Writer out;
  out.map(7);
  const auto text = [&out](std::string_view key, std::string_view value) {
    out.bulk(key);
    out.bulk(value);
  };
  text("server", "redis");
  text("version", redis_version);
  out.bulk("proto");
  out.integer(protocol_);
  out.bulk("id");
  out.integer(static_cast<std::int64_t>(id_));
  text("mode", "standalone");
  text("role", db_.leader() ? "master" : "replica");
  out.bulk("modules");
  out.array(0);
  append(out);
}

void Session::select(const Words& words, Writer& out) {
  const auto database = integer_of(words[1]);
  if (!database) {
    out.error(not_an_integer);
  } else if (*database < 0 || *database >= databases_max) {
    out.error("ERR DB index is out of range");
  } else {
    database_ = static_cast<unsigned>(*database);
    out.status("OK");
  }
}

void Session::quit(const Words&, Writer& out) {
  out.status("OK");
  open_ = false;
  mailbox_->close();
}

void Session::reset(const Words&, Writer& out) {
  end_transaction();
  unsubscribe_all();
  stop_tracking();
  mailbox_->take();
  user_.reset();
  set_name("");
  replies_ = Replies::on;
  database_ = 0;
  protocol_ = 2;
  authenticated_ = server_->options.password.empty();
  detail::set_stranger(client_.stream(), !authenticated_);
  server_->change(id_, [](Server::Client& client) { client.user = default_user; });
  out.status("RESET");
}

}  // namespace flotilla::redis
