// The subcommand `token`.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/pipes.hpp"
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

A restore suspends the tokens that may have been revoked since. Revoke the unwanted ones, and then `confirm` the rest.

Exit status: 0 done; 1 refused, the output says why; 64 wrong usage.)";

constexpr Seconds duration_not_given{-1};

struct TokenArguments {
  ConnectionWords connection;
  std::string action;
  std::string name;
  std::optional<std::string> user;
  model::Rights rights;
  Seconds lifetime = duration_not_given;
  Seconds overlap = duration_not_given;
  bool json = false;
};

std::optional<std::chrono::milliseconds> given_duration(Seconds duration) {
  return duration == duration_not_given ? std::nullopt
                                        : std::optional(std::chrono::round<std::chrono::milliseconds>(duration));
}

std::string token_time(std::optional<LogTime> time) {
  return time ? time_text(static_cast<std::uint64_t>(time->time_since_epoch().count())) : "never";
}

/// Warns of each granted name that matches no command or query. It is granted anyway, because a later version of the
/// program may have it.
void warn_of_unknown_functions(const std::vector<std::string>& granted, const std::vector<model::Function>& known,
                               std::string_view kind) {
  for (const std::string_view name : granted) {
    const auto matches = [name](const model::Function& function) {
      return name.ends_with('*') ? function.name.starts_with(name.substr(0, name.size() - 1)) : function.name == name;
    };
    if (std::ranges::none_of(known, matches))
      print(stderr, fmt::format("warning: {} matches no {}\n", in_quotes(name), kind));
  }
}

/// The shell has created the file after `>`, usually so that everybody can read it.
void print_token(const std::string& token) {
  make_private(stdout);
  print(stdout, token + "\n");
}

int create_named_token(Client& client, const TokenArguments& args) {
  const auto lifetime = given_duration(args.lifetime);
  const auto token = lifetime ? model::create_token(client, args.name, args.rights, *lifetime)
                              : model::create_token(client, args.name, args.rights);
  if (!token) return refuse(token.error());
  print_token(*token);
  if (args.rights == model::Rights())
    print(stderr, "warning: the token has no permissions. See `flotilla token --help`\n");
  const Commands standard = standard_commands();
  for (const std::string& name : args.rights.commands) {
    if (standard.all().contains(name))
      print(stderr, fmt::format("warning: the standard command {} needs --write TABLE instead\n", in_quotes(name)));
  }
  for (const std::string& name : args.rights.write) {
    if (name.starts_with("consumer:") && args.rights.consume.empty())
      print(stderr, fmt::format("warning: {} grants tables as well as consumers. --consume grants only consumers\n",
                                in_quotes(name)));
  }
  if (auto known = model::functions_of(client)) {
    known->commands.push_back({std::string(detail::sequences_import)});  // the member never lists this command
    if (std::ranges::count(args.rights.commands, std::string_view(model::sign_in_right)) > 0)
      known->commands.push_back({model::sign_in_right});
    const std::string which = args.connection.token.empty() ? " of this program" : " that your own token may call";
    warn_of_unknown_functions(args.rights.commands, known->commands, "command" + which);
    warn_of_unknown_functions(args.rights.queries, known->queries, "query" + which);
  }
  return Exit::done;
}

int rotate_named_token(Client& client, const TokenArguments& args) {
  const model::Rotation rotation{given_duration(args.overlap).value_or(model::Rotation().overlap),
                                 given_duration(args.lifetime)};
  const auto token = model::rotate_token(client, args.name, rotation);
  if (!token) return refuse(token.error());
  print_token(*token);
  if (args.overlap == duration_not_given)
    print(stderr, "The old token works for up to one more hour. After a leak, use --overlap 0.\n");
  return Exit::done;
}

std::string permissions_text(const model::Rights& rights) {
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
                 {"overlap_ends_us", or_null(token.overlap_ends, micros)},
                 {"suspended", json(token.is_suspended)}});
}

int list_named_tokens(Client& client, const TokenArguments& args) {
  const auto tokens = model::list_tokens(client);
  if (!tokens) return refuse(tokens.error());
  if (args.json) return print(stdout, list(*tokens, token_json) + "\n"), Exit::done;
  Table table({{"name"}, {"created"}, {"expires"}, {"rights"}});
  for (const model::TokenInfo& token : *tokens) {
    const std::string overlap =
        token.overlap_ends ? fmt::format(" (the old one: {})", token_time(token.overlap_ends)) : "";
    table.add({token.name + (token.is_suspended ? " (suspended)" : ""), token_time(token.created),
               token_time(token.expires) + overlap, permissions_text(token.rights)});
  }
  table.empty() ? print(stderr, "There are no named tokens.\n") : print(stdout, table.text());
  return Exit::done;
}

std::string_view token_usage_error(const TokenArguments& args) {
  if (args.action != "create" && args.action != "list" && args.action != "rotate" && args.action != "revoke" &&
      args.action != "sign-out" && args.action != "confirm")
    return "ACTION must be create, list, rotate, revoke, sign-out or confirm";
  if (args.action != "sign-out" && args.user) return "only `sign-out` takes --user";
  const bool is_for_all = args.action == "list" || args.action == "confirm";
  if (!is_for_all && args.name.empty()) return "NAME is required";
  if (is_for_all && !args.name.empty()) return "`list` and `confirm` take no NAME";
  if (args.action != "create" && args.rights != model::Rights()) return "only `create` takes permissions";
  if (args.action != "rotate" && args.overlap != duration_not_given) return "only `rotate` takes --overlap";
  if (args.action != "rotate" && args.action != "create" && args.lifetime != duration_not_given)
    return "only `create` and `rotate` take --lifetime";
  return args.action != "list" && args.json ? "only `list` takes --json" : "";
}

int run_token(const TokenArguments& args) {
  if (const std::string_view why = token_usage_error(args); !why.empty()) {
    print(stderr, fmt::format("{}\n`flotilla token --help` explains the usage.\n", why));
    return Exit::wrong_usage;
  }
  auto client = connect(args.connection);
  if (!client) return refuse(client.error());
  if (args.action == "create") return create_named_token(*client, args);
  if (args.action == "list") return list_named_tokens(*client, args);
  if (args.action == "rotate") return rotate_named_token(*client, args);
  const auto revoked = args.action == "revoke"    ? model::revoke_token(*client, args.name)
                       : args.action == "confirm" ? model::confirm_tokens(*client)
                       : args.user                ? model::end_sign_ins(*client, args.name, *args.user)
                                                  : model::end_all_sign_ins(*client, args.name);
  return revoked ? int{Exit::done} : refuse(revoked.error());
}

}  // namespace

void add_token(Program& program) {
  auto [subcommand, args] =
      program.add<TokenArguments>("token", "create, list, rotate or revoke named tokens", token_details, run_token);
  subcommand.add_option("ACTION", args.action, "create, list, rotate, revoke, sign-out or confirm")->required();
  subcommand.add_option("NAME", args.name, "1 to 64 letters, digits or characters of -_.@");
  const auto grant = [&subcommand = subcommand](const char* option, std::vector<std::string>& names, const char* kind,
                                                const char* description) {
    subcommand.add_option(option, names, description)->option_text(kind)->allow_extra_args(false);
  };
  grant("--command", args.rights.commands, "NAME", "it may call this command, which may use any table");
  grant("--query", args.rights.queries, "NAME", "it may run and follow this query, which may read any table");
  grant("--read", args.rights.read, "TABLE", "it may read, list and watch this table, or follow this topic");
  grant("--write", args.rights.write, "TABLE", "it may read this table, and change it with the standard commands");
  grant("--consume", args.rights.consume, "NAME", "it may read and acknowledge the events of this consumer");
  subcommand.add_flag("--sql", args.rights.sql, "it may run SQL statements on the tables that it may read");
  subcommand.add_flag("--monitor", args.rights.monitor,
                      "it may see the status and the metrics, and list members and consumers");
  subcommand.add_flag(
      "--administer", args.rights.administer,
      "it may see the status, change members, make backups, migrate, and create tokens with any permissions");
  add_duration(subcommand, "--lifetime", args.lifetime,
               "it expires after this time. Default: never, or with `rotate` the lifetime that it had",
               std::chrono::milliseconds(1));
  add_duration(subcommand, "--overlap", args.overlap,
               "with `rotate`: for how long the old token still works. Default: 1h");
  // The callback tells an empty --user from a missing one, which would sign out all users.
  subcommand
      .add_option_function<std::string>(
          "--user", [&user = args.user](const std::string& name) { user = name; },
          "with `sign-out`: only this user's sign-ins end")
      ->option_text("USER");
  subcommand.add_flag("--json", args.json, "with `list`: print JSON");
  add_connection(subcommand, args.connection);
}

}  // namespace flotilla::cli
