// Commands for the connection: who the client is, and how it talks.
#include <algorithm>

#include <fmt/format.h>

#include "access.hpp"
#include "redis/session.hpp"
#include "redis/text.hpp"

namespace flotilla::redis {

const std::map<std::string_view, Session::Own>& Session::own_commands() {
  static const std::map<std::string_view, Own> all = {
      {"multi", {1, &Session::multi, Own::at_once}},
      {"exec", {1, &Session::exec, Own::at_once}},
      {"discard", {1, &Session::discard, Own::at_once}},
      {"watch", {-2, &Session::watch, Own::at_once}},
      {"unwatch", {1, &Session::unwatch, Own::at_exec}},
      {"subscribe", {-2, &Session::subscribe, Own::while_subscribed}},
      {"psubscribe", {-2, &Session::subscribe, Own::while_subscribed}},
      {"unsubscribe", {-1, &Session::unsubscribe, Own::while_subscribed}},
      {"punsubscribe", {-1, &Session::unsubscribe, Own::while_subscribed}},
      {"publish", {3, &Session::publish}},
      {"pubsub", {-2, &Session::pubsub, Own::at_exec}},
      {"hello", {-1, &Session::hello}},
      {"auth", {-2, &Session::auth}},
      {"select", {2, &Session::select}},
      {"quit", {-1, &Session::quit, Own::at_once | Own::while_subscribed}},
      {"reset", {1, &Session::reset, Own::at_once | Own::while_subscribed}},
      {"client", {-2, &Session::client, Own::at_exec}},
      {"command", {-1, &Session::command, Own::at_exec}},
      {"config", {-2, &Session::config, Own::at_exec}},
      {"info", {-1, &Session::info, Own::at_exec}},
      {"role", {1, &Session::role, Own::at_exec}},
      {"save", {1, &Session::save}},
      {"bgsave", {-1, &Session::save, Own::at_exec}},
      {"lastsave", {1, &Session::save, Own::at_exec}},
      {"bgrewriteaof", {1, &Session::save, Own::at_exec}},
      {"raftsnapshot", {-1, &Session::save}},
      {"wait", {3, &Session::wait, Own::at_exec}},
      {"slowlog", {-2, &Session::slow_log, Own::at_exec}},
      {"latency", {-2, &Session::slow_log, Own::at_exec}},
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

bool Session::sign_in(std::string_view user, std::string_view password) {
  if (server_->options.password.empty()) {
    if (user == "default") return true;  // this user has no password
    refuse(
        "ERR AUTH <password> called without any password configured for the default user. Are you sure your "
        "configuration is correct?");
    return false;
  }
  authenticated_ = user == "default" && is_equal_secret(password, server_->options.password);
  if (!authenticated_) refuse("WRONGPASS invalid username-password pair or user is disabled.");
  return authenticated_;
}

asio::awaitable<void> Session::auth(const Words& words) {
  if (words.size() > 3) {
    refuse(syntax_error);
  } else if (sign_in(words.size() == 3 ? words[1] : server_->options.password.empty() ? "" : "default", words.back())) {
    status("OK");
  }
  co_return;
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
      if (!sign_in(words[i + 1], words[i + 2])) co_return;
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
  if (name) server_->change(id_, [&](Server::Client& client) { client.name = *name; });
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
  text("role", "master");
  out.bulk("modules");
  out.array(0);
  append(out);
}

asio::awaitable<void> Session::select(const Words& words) {
  const auto database = integer_of(words[1]);
  if (!database) {
    refuse(not_an_integer);
  } else if (*database < 0 || *database >= databases_max) {
    refuse("ERR DB index is out of range");
  } else {
    database_ = static_cast<unsigned>(*database);
    status("OK");
  }
  co_return;
}

asio::awaitable<void> Session::quit(const Words&) {
  status("OK");
  open_ = false;
  co_return;
}

asio::awaitable<void> Session::reset(const Words&) {
  end_transaction();
  unsubscribe_all();
  database_ = 0;
  protocol_ = 2;
  authenticated_ = server_->options.password.empty();
  server_->change(id_, [](Server::Client& client) { client.name.clear(); });
  status("RESET");
  co_return;
}

asio::awaitable<void> Session::client(const Words& words) {
  Writer out;
  const auto at = [&](std::size_t i, std::string_view word) { return i < words.size() && is(words[i], word); };
  note_state();
  const std::int64_t now = local_time();
  const std::string listen = db_.status().listen;
  const auto describe = [&](const Server::Client& one) {
    const Server::Activity& does = *one.activity;
    std::string flags = does.channels + does.patterns > 0 ? "P" : "";
    flags += does.waits ? "b" : "";
    flags += does.queued >= 0 ? "x" : "";
    return fmt::format(
        "id={} addr={} laddr={} fd=0 name={} age={} idle={} flags={} db={} sub={} psub={} ssub=0 multi={} qbuf=0 "
        "qbuf-free=0 "
        "argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd={} user=default redir=-1 resp={}",
        one.id, one.address, listen, one.name, (now - one.since) / 1000, (now - does.at) / 1000,
        flags.empty() ? "N" : flags, does.database, does.channels, does.patterns, does.queued, does.command,
        does.protocol);
  };
  const auto all = server_->clients();
  const auto self = std::find_if(all.begin(), all.end(), [this](const Server::Client& one) { return one.id == id_; });
  if (at(1, "ID") && words.size() == 2) {
    out.integer(static_cast<std::int64_t>(id_));
  } else if (at(1, "GETNAME") && words.size() == 2) {
    self == all.end() || self->name.empty() ? out.null() : out.bulk(self->name);
  } else if (at(1, "SETNAME") && words.size() == 3) {
    if (std::any_of(words[2].begin(), words[2].end(), [](char c) { return c < '!' || c > '~'; })) {
      out.error("ERR Client names cannot contain spaces, newlines or special characters.");
    } else {
      server_->change(id_, [&](Server::Client& one) { one.name = words[2]; });
      out.status("OK");
    }
  } else if (at(1, "INFO") && words.size() == 2) {
    out.bulk(self == all.end() ? "" : describe(*self) + "\n");
  } else if (at(1, "LIST")) {
    const bool some = at(2, "ID") && words.size() > 3;
    std::string lines;
    for (const Server::Client& one : all) {
      const bool asked = !some || std::find(words.begin() + 3, words.end(), std::to_string(one.id)) != words.end();
      if (asked) lines += describe(one) + "\n";
    }
    out.bulk(lines);
  } else if (at(1, "UNBLOCK") && (words.size() == 3 || (words.size() == 4 && (at(3, "TIMEOUT") || at(3, "ERROR"))))) {
    const auto id = integer_of(words[2]);
    const auto other = std::find_if(all.begin(), all.end(), [&](const Server::Client& one) {
      return id && one.id == static_cast<std::uint64_t>(*id);
    });
    id ? out.integer(other != all.end() && other->unblock(at(3, "ERROR")) ? 1 : 0) : out.error(not_an_integer);
  } else if (at(1, "KILL") && words.size() >= 3) {
    std::int64_t killed = 0;
    const bool by_id = words.size() == 4 && at(2, "ID");
    const std::string_view wanted = words.back();
    for (const Server::Client& one : all) {
      if (by_id ? std::to_string(one.id) != wanted : one.address != wanted) continue;
      ++killed;
      one.close();
    }
    if (words.size() > 3) {
      out.integer(killed);
    } else {
      killed > 0 ? out.status("OK") : out.error("ERR No such client");
    }
  } else if (at(1, "SETINFO") || at(1, "NO-EVICT") || at(1, "NO-TOUCH") || (at(1, "REPLY") && at(2, "ON")) ||
             (at(1, "TRACKING") && at(2, "OFF"))) {
    out.status("OK");
  } else {
    out.error(fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try CLIENT HELP.", words[1]));
  }
  append(out);
  co_return;
}

}  // namespace flotilla::redis
