// The verb `token`.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/table.hpp"
#include "cli/common/values.hpp"
#include "flotilla/model/functions.hpp"
#include "flotilla/model/import.hpp"
#include "flotilla/model/sign_ins.hpp"
#include "flotilla/standard.hpp"

namespace flotilla::cli {
namespace {

constexpr auto token_details =
    R"(A named token gives another program limited permissions, over HTTP, with a Client, or here with --token. Whatever it is not
granted is refused. docs/tokens.md explains the permissions.

  flotilla token create alice --command bid --query '*' --read lots >alice.token
  flotilla token create prometheus --monitor --lifetime 90d >prometheus.token
  flotilla token rotate alice --overlap 10min >new.token
  flotilla token list
  flotilla token revoke alice
  flotilla token create web --command bid --command flotilla:sign_in >web.token
  flotilla token sign-out web --user 1042

`create` prints the token, and nothing else, on standard output. It cannot be shown again, because the database has only its
hash. Repeat an option to grant several names. A name that ends in * stands for all names that begin like it.

`rotate` prints a new token with the same name and permissions. The old one works until the overlap ends.

After `revoke` or the end of its lifetime, no command of the token runs, and its watches end. To change permissions, revoke the token and create a new one.

A token with the command flotilla:sign_in can issue sign-ins for end users. `sign-out` ends those of one user, or of all users.
`revoke` and `rotate --overlap 0` also end them all.

Exit status: 0 done; 1 refused, the output says why; 64 wrong usage.)";

constexpr Seconds no_span{-1};

struct TokenWords {
  ConnectionWords connection;
  std::string action;
  std::string name;
  std::optional<std::string> user;
  model::Rights rights;
  Seconds lifetime = no_span;
  Seconds overlap = no_span;
  bool json = false;
};

std::optional<std::chrono::milliseconds> given_span(Seconds span) {
  return span == no_span ? std::nullopt : std::optional(std::chrono::round<std::chrono::milliseconds>(span));
}

std::string token_time(std::optional<LogTime> time) {
  return time ? time_text(static_cast<std::uint64_t>(time->time_since_epoch().count())) : "never";
}

/// Such a name is granted nevertheless, because the next program may have it.
void warn_of_unknown(const std::vector<std::string>& granted, const std::vector<model::Function>& known,
                     std::string_view kind) {
  for (const std::string_view name : granted) {
    const auto matches = [name](const model::Function& function) {
      return name.ends_with('*') ? function.name.starts_with(name.substr(0, name.size() - 1)) : function.name == name;
    };
    if (std::ranges::none_of(known, matches))
      print(stderr, fmt::format("warning: {} matches no {}\n", in_quotes(name), kind));
  }
}

int create_named_token(Client& client, const TokenWords& words) {
  const auto lifetime = given_span(words.lifetime);
  const auto token = lifetime ? model::create_token(client, words.name, words.rights, *lifetime)
                              : model::create_token(client, words.name, words.rights);
  if (!token) return refuse(token.error());
  print(stdout, *token + "\n");
  if (words.rights == model::Rights())
    print(stderr, "warning: the token has no permissions. See `flotilla token --help`\n");
  const Commands standard = standard_commands();
  for (const std::string& name : words.rights.commands) {
    if (standard.all().contains(name))
      print(stderr, fmt::format("warning: the standard command {} needs --write TABLE instead\n", in_quotes(name)));
  }
  for (const std::string& name : words.rights.write) {
    if (name.starts_with("consumer:") && words.rights.consume.empty())
      print(stderr, fmt::format("warning: {} grants tables as well as consumers. --consume grants only consumers\n",
                                in_quotes(name)));
  }
  if (auto known = model::functions_of(client)) {
    known->commands.push_back({std::string(detail::sequences_import)});  // which no list shows
    if (std::ranges::count(words.rights.commands, std::string_view(model::sign_in_right)) > 0)
      known->commands.push_back({model::sign_in_right});
    const std::string which = words.connection.token.empty() ? " of this program" : " that your own token may call";
    warn_of_unknown(words.rights.commands, known->commands, "command" + which);
    warn_of_unknown(words.rights.queries, known->queries, "query" + which);
  }
  return Exit::done;
}

int rotate_named_token(Client& client, const TokenWords& words) {
  const model::Rotation rotation{given_span(words.overlap).value_or(model::Rotation().overlap),
                                 given_span(words.lifetime)};
  const auto token = model::rotate_token(client, words.name, rotation);
  if (!token) return refuse(token.error());
  print(stdout, *token + "\n");
  if (words.overlap == no_span)
    print(stderr, "The old token works for up to one more hour. After a leak, use --overlap 0.\n");
  return Exit::done;
}

std::string rights_text(const model::Rights& rights) {
  std::string text = rights.administer ? "administer" : "";
  if (rights.monitor) text += text.empty() ? "monitor" : ", monitor";
  if (rights.sql) text += text.empty() ? "sql" : ", sql";
  const auto add = [&text](std::string_view kind, const std::vector<std::string>& names) {
    for (const std::string& name : names)
      text += fmt::format("{}{} {}", text.empty() ? "" : ", ", kind, printable(name));
  };
  add("command", rights.commands);
  add("query", rights.queries);
  add("read", rights.read);
  add("write", rights.write);
  add("consume", rights.consume);
  return text.empty() ? "none" : text;
}

std::string token_json(const model::TokenInfo& token) {
  const auto names = [](const std::vector<std::string>& all) { return list(all, json_bytes); };
  const auto micros = [](LogTime time) { return fmt::to_string(time.time_since_epoch().count()); };
  return object({{"name", json_text(token.name)},
                 {"created_us", micros(token.created)},
                 {"commands", names(token.rights.commands)},
                 {"queries", names(token.rights.queries)},
                 {"read", names(token.rights.read)},
                 {"write", names(token.rights.write)},
                 {"administer", json(token.rights.administer)},
                 {"consume", names(token.rights.consume)},
                 {"monitor", json(token.rights.monitor)},
                 {"sql", json(token.rights.sql)},
                 {"expires_us", or_null(token.expires, micros)},
                 {"overlap_ends_us", or_null(token.overlap_ends, micros)}});
}

int list_named_tokens(Client& client, const TokenWords& words) {
  const auto tokens = model::list_tokens(client);
  if (!tokens) return refuse(tokens.error());
  if (words.json) return print(stdout, list(*tokens, token_json) + "\n"), Exit::done;
  Table table({{"name"}, {"created"}, {"expires"}, {"rights"}});
  for (const model::TokenInfo& token : *tokens) {
    const std::string overlap =
        token.overlap_ends ? fmt::format(" (the old one: {})", token_time(token.overlap_ends)) : "";
    table.add({token.name, token_time(token.created), token_time(token.expires) + overlap, rights_text(token.rights)});
  }
  table.empty() ? print(stderr, "There are no named tokens.\n") : print(stdout, table.text());
  return Exit::done;
}

std::string_view wrong_usage_of(const TokenWords& words) {
  if (words.action != "create" && words.action != "list" && words.action != "rotate" && words.action != "revoke" &&
      words.action != "sign-out")
    return "ACTION must be create, list, rotate, revoke or sign-out";
  if (words.action != "sign-out" && words.user) return "only `sign-out` takes --user";
  if (words.action != "list" && words.name.empty()) return "NAME is required";
  if (words.action == "list" && !words.name.empty()) return "`list` takes no NAME";
  if (words.action != "create" && words.rights != model::Rights()) return "only `create` takes permissions";
  if (words.action != "rotate" && words.overlap != no_span) return "only `rotate` takes --overlap";
  if (words.action != "rotate" && words.action != "create" && words.lifetime != no_span)
    return "only `create` and `rotate` take --lifetime";
  return words.action != "list" && words.json ? "only `list` takes --json" : "";
}

int run_token(const TokenWords& words) {
  if (const std::string_view why = wrong_usage_of(words); !why.empty()) {
    print(stderr, fmt::format("{}\n`flotilla token --help` explains the usage.\n", why));
    return Exit::wrong_usage;
  }
  auto client = connect(words.connection);
  if (!client) return refuse(client.error());
  if (words.action == "create") return create_named_token(*client, words);
  if (words.action == "list") return list_named_tokens(*client, words);
  if (words.action == "rotate") return rotate_named_token(*client, words);
  const auto revoked = words.action == "revoke" ? model::revoke_token(*client, words.name)
                       : words.user             ? model::end_sign_ins(*client, words.name, *words.user)
                                                : model::end_all_sign_ins(*client, words.name);
  return revoked ? int{Exit::done} : refuse(revoked.error());
}

}  // namespace

void add_token(Program& program) {
  auto [verb, words] =
      program.add<TokenWords>("token", "create, list, rotate or revoke named tokens", token_details, run_token);
  verb.add_option("ACTION", words.action, "create, list, rotate, revoke or sign-out")->required();
  verb.add_option("NAME", words.name, "1 to 64 letters, digits or characters of -_.@");
  const auto grant = [&verb = verb](const char* option, std::vector<std::string>& names, const char* kind,
                                    const char* description) {
    verb.add_option(option, names, description)->option_text(kind)->allow_extra_args(false);
  };
  grant("--command", words.rights.commands, "NAME", "it may call this command, which may use any table");
  grant("--query", words.rights.queries, "NAME", "it may run and follow this query, which may read any table");
  grant("--read", words.rights.read, "TABLE", "it may read, list and watch this table, or follow this topic");
  grant("--write", words.rights.write, "TABLE", "it may read this table, and change it with the standard commands");
  grant("--consume", words.rights.consume, "NAME", "it may read and acknowledge the events of this consumer");
  verb.add_flag("--sql", words.rights.sql, "it may run SQL statements on the tables that it may read");
  verb.add_flag("--monitor", words.rights.monitor,
                "it may see the status and the metrics, and list members and consumers");
  verb.add_flag("--administer", words.rights.administer,
                "it may see the status, change members, make backups, migrate, and create tokens with any permissions");
  add_duration(verb, "--lifetime", words.lifetime,
               "it expires after this time. Default: never, or with `rotate` the lifetime that it had",
               std::chrono::milliseconds(1));
  add_duration(verb, "--overlap", words.overlap, "with `rotate`: for how long the old token still works. Default: 1h");
  // An empty name must not count as none, which means all users.
  verb.add_option_function<std::string>(
          "--user", [&user = words.user](const std::string& name) { user = name; },
          "with `sign-out`: only this user's sign-ins end")
      ->option_text("USER");
  verb.add_flag("--json", words.json, "with `list`: print JSON");
  add_connection(verb, words.connection);
}

}  // namespace flotilla::cli
