// AUTH and ACL.
#include <openssl/rand.h>

#include <algorithm>

#include <fmt/format.h>

#include "flotilla/detail/hex.hpp"
#include "flotilla/detail/host.hpp"
#include "redis/resp/text.hpp"
#include "redis/server/handlers.hpp"
#include "redis/table/catalogue.hpp"

namespace flotilla::redis {
namespace {

const std::set<std::string_view>& all_categories() {
  static const auto categories = [] {
    std::set<std::string_view> all;
    for (const auto& [name, command] : catalogue()) all.insert(command.categories.begin(), command.categories.end());
    return all;
  }();
  return categories;
}

void list_category(const Words& words, Writer& out) {
  if (words.size() == 2) return write_all(out, all_categories());
  Words found;
  for (const auto& [name, command] : catalogue()) {
    if (command.is_in(lower(words[2]))) found.push_back(name);
  }
  if (found.empty()) refuse(fmt::format("ERR Unknown category '{}'", words[2].substr(0, 128)));
  write_all(out, found);
}

std::string new_password(const Words& words) {
  const std::int64_t bits = words.size() > 2 ? integer_of(words[2]).value_or(0) : 256;
  if (bits <= 0 || bits > 4096)
    refuse("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096");
  unsigned char bytes[512];
  if (RAND_bytes(bytes, sizeof(bytes)) != 1) refuse("ERR the system has no random numbers");
  return detail::hex_of({reinterpret_cast<const char*>(bytes), sizeof(bytes)})
      .substr(0, static_cast<std::size_t>(bits + 3) / 4);
}

/// Only this member can check the names of commands, because a log entry does not know those of the application.
std::string checked_rule(const Server& server, std::string_view rule) {
  if (!rule.starts_with('+') && !rule.starts_with('-')) return User::without_password(rule);
  const std::string name = lower(rule.substr(1));
  const bool known = name.starts_with('@') ? name == "@all" || all_categories().contains(name.substr(1))
                                           : catalogue().contains(name) || server.table->find(name) != nullptr ||
                                                 server.other_command(name) != nullptr;
  if (!known) refuse_rule(rule, "Unknown command or category name in ACL");
  return std::string(rule);
}

void list_users(const Server& server, bool with_rules, Writer& out) {
  const ReadResult txn = detail::Host(server.db).read();
  if (!txn) refuse(text_of(txn.error()));
  const Table users = txn->table(users_table);
  const auto write = [&](std::string_view name, std::string_view rules) {
    out.bulk(with_rules ? fmt::format("user {} {}", name, rules) : std::string(name));
  };
  out.array(1 + users.size());
  write(default_user, *server.rules_of(default_user));
  for (auto [name, row] : users.all()) write(name, row.substr(User::origin_of(row).size()));
  require_intact(*txn);
}

void describe_users(const Server& server, const std::string& what, const Words& words, Writer& out) {
  if (what == "list" || what == "users") return list_users(server, what == "list", out);
  if (what == "cat") return list_category(words, out);
  if (what == "genpass") return out.bulk(new_password(words));
  if (what == "save") return out.status("OK");  // each change is durable already
  if (what != "getuser" && what != "dryrun") refuse("ERR this server has no ACL " + upper(what));
  const std::optional<std::string> rules = server.rules_of(words[2]);
  if (what == "getuser") return rules ? User(*rules).write(out) : out.null();
  if (!rules) refuse(fmt::format("ERR User '{}' not found", words[2].substr(0, 128)));
  const auto objection = User(*rules).objection(std::span(words).subspan(3), *server.table);
  objection ? out.bulk(*objection) : out.status("OK");
}

}  // namespace

asio::awaitable<void> handlers::auth(Session& session, const Words& words) {
  if (words.size() > 3) throw Refusal{std::string(syntax_error)};
  if (words.size() == 2 && session.server->options.password.empty()) {
    throw Refusal{
        "ERR AUTH <password> called without any password configured for the default user. Are you sure your "
        "configuration is correct?"};
  }
  const std::string_view name = words.size() == 3 ? words[1] : default_user;
  co_await session.sign_in.attempt(name, words.back());
  session.tracker.change_user();
  session.connection.status("OK");
}

asio::awaitable<void> handlers::acl(Session& session, const Words& words) {
  const std::string what = lower(words[1]);
  Writer out;
  if (what == "whoami") {
    out.bulk(session.sign_in.user_name());
  } else if (what != "setuser" && what != "deluser") {
    co_await see_all_writes(*session.server, session.connection.executor());
    session.sign_in.require_rights(words);
    describe_users(*session.server, what, words, out);
  } else {
    const bool sets = what == "setuser";
    std::vector<std::string> arguments = {session.runner.caller()};
    std::size_t rules_bytes = 0;
    for (std::size_t i = 2; i < words.size(); ++i) {
      if (words[i] == default_user)
        throw Refusal{"ERR The 'default' user cannot be changed or removed. Its password is an option of the member"};
      arguments.push_back(sets && i > 2 ? checked_rule(*session.server, words[i]) : std::string(words[i]));
      if (sets && i > 2) rules_bytes += arguments.back().size() + 1;
      if (rules_bytes > 2 * User::rules_bytes_max)  // one call may remove all rules and add as many
        throw Refusal{
            "ERR the rules of a user have at most 16 KiB, and those of one call 32 KiB. The user is unchanged"};
    }
    const Words views(arguments.begin(), arguments.end());
    const std::string_view name = sets ? User::change_command : User::remove_command;
    const Bytes reply = co_await run_or_refuse(session.server->db, name, views);
    out.append(reply);
  }
  session.connection.append(out);
}

}  // namespace flotilla::redis
