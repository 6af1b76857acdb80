// CLIENT and its subcommands.
#include <algorithm>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/server/handlers.hpp"

namespace flotilla::redis {
namespace {

using ClientList = std::vector<Server::Client>;

bool has_subscriptions(const Server::Activity& does) {
  return does.channels[Channel::plain] + does.channels[Channel::pattern] + does.channels[Channel::shard] > 0;
}

std::string client_lines(const ClientList& clients, const Address& listen) {
  const std::int64_t now = local_time();
  std::string lines;
  for (const Server::Client& one : clients) {
    const Server::Activity& does = *one.activity;
    std::string flags = does.channels[Channel::monitor] > 0 ? "O" : "";
    flags += has_subscriptions(does) ? "P" : "";
    flags += does.queued >= 0 ? "x" : "";
    flags += does.waits ? "b" : "";
    flags += does.redirect >= 0 ? "t" : "";
    lines += fmt::format(
        "id={} addr={} laddr={} fd=0 name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} multi={} qbuf={} "
        "qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd={} user={} redir={} "
        "resp={}\n",
        one.id, one.address, listen, one.name, (now - one.since) / 1000, (now - does.at) / 1000,
        flags.empty() ? "N" : flags, does.database.load(), does.channels[Channel::plain].load(),
        does.channels[Channel::pattern].load(), does.channels[Channel::shard].load(), does.queued.load(),
        does.input_bytes.load(), does.command.load(), one.user, does.redirect.load(), does.protocol.load());
  }
  return lines;
}

/// Removes the clients that do not pass a filter of CLIENT KILL.
void filter_clients(const Server& server, ClientList& clients, std::string_view filter, std::string_view value) {
  std::function<bool(const Server::Client&)> passes;
  if (is(filter, "ID")) {
    if (integer_of(value).value_or(0) < 1) refuse("ERR client-id should be greater than 0");
    passes = [value](const Server::Client& one) { return std::to_string(one.id) == value; };
  } else if (is(filter, "TYPE")) {
    const bool known =
        is(value, "NORMAL") || is(value, "PUBSUB") || is(value, "MASTER") || is(value, "REPLICA") || is(value, "SLAVE");
    if (!known) refuse(fmt::format("ERR Unknown client type '{}'", value.substr(0, 128)));
    passes = [value](const Server::Client& one) {
      return is(value, has_subscriptions(*one.activity) ? "PUBSUB" : "NORMAL");
    };
  } else if (is(filter, "USER")) {
    if (!server.rules_of(value)) refuse(fmt::format("ERR No such user '{}'", value.substr(0, 128)));
    passes = [value](const Server::Client& one) { return one.user == value; };
  } else if (is(filter, "ADDR")) {
    passes = [value](const Server::Client& one) { return one.address == value; };
  } else if (is(filter, "LADDR")) {
    passes = [same = server.db.status().listen == value](const Server::Client&) { return same; };
  } else {
    refuse(syntax_error);
  }
  std::erase_if(clients, std::not_fn(passes));
}

ClientList listed_clients(const Server& server, const Words& words) {
  ClientList clients = server.clients();
  if (words.size() > 3 && is(words[2], "ID")) {
    const std::set<std::string_view> ids(words.begin() + 3, words.end());
    std::erase_if(clients, [&ids](const Server::Client& one) { return !ids.contains(std::to_string(one.id)); });
  } else if (words.size() == 4 && is(words[2], "TYPE")) {
    filter_clients(server, clients, words[2], words[3]);
  } else if (words.size() > 2) {
    refuse(syntax_error);
  }
  return clients;
}

/// Returns whether the word is `yes`. It must be one of the two.
bool is_first_of(std::string_view word, std::string_view yes, std::string_view no) {
  if (!is(word, yes) && !is(word, no)) refuse(syntax_error);
  return is(word, yes);
}

/// Returns the number of PAUSE or UNBLOCK, after which one more word may follow.
std::int64_t number_before_option(const Words& words) {
  if (words.size() > 4) refuse(syntax_error);
  const auto number = integer_of(words[2]);
  if (!number) refuse(not_an_integer);
  return *number;
}

bool unblock_client(const Server& server, const Words& words) {
  const auto other = server.client(static_cast<std::uint64_t>(number_before_option(words)));
  const bool fails = words.size() == 4 && is_first_of(words[3], "ERROR", "TIMEOUT");
  return other && other->unblock(fails);
}

void pause_clients(Server& server, const Words& words) {
  const std::int64_t milliseconds = number_before_option(words);
  if (milliseconds < 0) refuse("ERR timeout is negative");
  const std::chrono::milliseconds time(std::min(milliseconds, std::int64_t{1} << 40));
  server.pause(Clock::now() + time, words.size() == 3 || is_first_of(words[3], "ALL", "WRITE"));
}

void kill_clients(Session& session, const Words& words, Writer& out) {
  ClientList clients = session.server->clients();
  const bool by_address = words.size() == 3;
  if (by_address) filter_clients(*session.server, clients, "ADDR", words[2]);
  if (!by_address && words.size() % 2 != 0) throw Refusal{std::string(syntax_error)};
  bool spared = !by_address;
  for (std::size_t i = 2; i + 1 < words.size(); i += 2) {
    if (is(words[i], "SKIPME")) {
      spared = is_first_of(words[i + 1], "YES", "NO");
    } else {
      filter_clients(*session.server, clients, words[i], words[i + 1]);
    }
  }
  std::erase_if(clients, [&](const Server::Client& one) { return spared && one.id == session.listing.id(); });
  for (const Server::Client& one : clients) {
    session.server->remove(one.id);
    if (one.id != session.listing.id()) one.mailbox->expel();
    if (one.id == session.listing.id()) session.connection.close();  // this client still gets its reply
  }
  !by_address ? out.integer(std::ssize(clients)) : clients.empty() ? out.error("ERR No such client") : out.status("OK");
}

void set_replies(Session& session, std::string_view word) {
  using Replies = Connection::Replies;
  if (session.transaction.is_running()) throw Refusal{"ERR Command not allowed inside a transaction"};
  if (!is(word, "SKIP")) {
    session.connection.set_replies(is_first_of(word, "ON", "OFF") ? Replies::on : Replies::off);
  } else if (session.connection.replies() != Replies::off) {
    session.connection.set_replies(Replies::skip_next);
  }
}

void answer_client(Session& session, const Words& words, Writer& out) {
  session.note_state();
  const std::string what = lower(words[1]);
  if (what == "id") return out.integer(static_cast<std::int64_t>(session.listing.id()));
  if (what == "getname") return session.listing.name().empty() ? out.null() : out.bulk(session.listing.name());
  if (what == "getredir") return out.integer(session.tracker.redirect());
  if (what == "trackinginfo") return session.tracker.write(out);
  if (what == "kill") return kill_clients(session, words, out);
  if (what == "unblock") return out.integer(unblock_client(*session.server, words) ? 1 : 0);
  if (what == "list")
    return out.bulk(client_lines(listed_clients(*session.server, words), session.server->db.status().listen));
  if (what == "info") {
    const auto self = session.server->client(session.listing.id());
    return out.bulk(self ? client_lines({*self}, session.server->db.status().listen) : "");
  }
  if (what == "setname") session.listing.set_name(words[2]);
  if (what == "reply") set_replies(session, words[2]);
  if (what == "tracking")
    is_first_of(words[2], "ON", "OFF") ? session.tracker.turn_on(words) : session.tracker.turn_off();
  if (what == "caching") session.tracker.set_caching(is_first_of(words[2], "YES", "NO"));
  if (what == "pause") pause_clients(*session.server, words);
  if (what == "unpause") session.server->unpause();
  out.status("OK");  // SETINFO and NO-EVICT have no effect
}

}  // namespace

asio::awaitable<void> handlers::client(Session& session, const Words& words) {
  if (is(words[1], "TRACKING") && is(words[2], "ON"))
    co_await session.subscriber.begin_feed(session.server->tracking.feed());
  Writer out;
  answer_client(session, words, out);
  session.connection.append(out);
}

}  // namespace flotilla::redis
