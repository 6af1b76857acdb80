// The subcommand `consumer`.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/table.hpp"
#include "flotilla/model/consumers.hpp"

namespace flotilla::cli {
namespace {

constexpr auto consumer_details =
    R"(A durable consumer gets every change and every message that comes after its creation, in order and at least once. The members
need --journal. docs/consumers.md explains it.

  flotilla consumer create warehouse --table orders --topic shipped
  flotilla follow warehouse >>events.jsonl
  flotilla consumer list
  flotilla consumer remove warehouse

Without --table and --topic, it gets everything. The archive keeps what a consumer has not read, so remove those that you no
longer use. After a restore, its reads fail until `reset`, because its receiver may have changes that the database has lost.

Exit status: 0 done; 1 refused, the output says why; 64 wrong usage.)";

struct ConsumerArguments {
  ConnectionWords connection;
  std::string action;
  std::string name;
  model::Interest interest;
  bool json = false;
};

int print_consumers(Client& client, bool as_json) {
  const auto all = model::list_consumers(client);
  if (!all) return refuse(all.error());
  if (as_json) return print(stdout, model::consumers_json(*all) + "\n"), Exit::done;
  Table table({{"name"}, {"at entry", true}, {"behind", true}, {"acknowledged"}, {"gets"}});
  for (const model::ConsumerInfo& one : *all) {
    std::string gets;
    for (const std::string& name : one.interest.tables) gets += ", table " + printable(name);
    for (const std::string& name : one.interest.topics) gets += ", topic " + printable(name);
    table.add({one.name, json(one.index), json(one.behind),
               time_text(static_cast<std::uint64_t>(one.acknowledged.time_since_epoch().count())),
               gets.empty() ? "everything" : gets.substr(2)});
  }
  table.empty() ? print(stderr, "There are no consumers.\n") : print(stdout, table.text());
  return Exit::done;
}

std::string_view consumer_usage_error(const ConsumerArguments& args) {
  if (args.action != "create" && args.action != "list" && args.action != "reset" && args.action != "remove")
    return "ACTION must be create, list, reset or remove";
  if (args.name.empty() != (args.action == "list"))
    return args.name.empty() ? "NAME is required" : "`list` takes no NAME";
  if (args.action != "create" && args.interest != model::Interest()) return "only `create` takes --table and --topic";
  return args.action != "list" && args.json ? "only `list` takes --json" : "";
}

int run_consumer(const ConsumerArguments& args) {
  if (const std::string_view why = consumer_usage_error(args); !why.empty()) {
    print(stderr, fmt::format("{}\n`flotilla consumer --help` explains the usage.\n", why));
    return Exit::wrong_usage;
  }
  auto client = connect(args.connection);
  if (!client) return refuse(client.error());
  if (args.action == "list") return print_consumers(*client, args.json);
  const model::Consumer consumer(*client, args.name);
  const auto done = args.action == "create"  ? consumer.create(args.interest)
                    : args.action == "reset" ? consumer.reset()
                                             : consumer.remove();
  if (!done) return refuse(done.error());
  const auto tables = client->tables().value_or(args.interest.tables);
  for (const std::string& table : args.interest.tables) {
    if (std::ranges::count(tables, table) == 0)
      print(stderr, fmt::format("warning: there is no table {} yet\n", in_quotes(table)));
  }
  return Exit::done;
}

}  // namespace

void add_consumers(Program& program) {
  auto [subcommand, args] = program.add<ConsumerArguments>(
      "consumer", "create, list, reset or remove durable consumers", consumer_details, run_consumer);
  subcommand.add_option("ACTION", args.action, "create, list, reset or remove")->required();
  subcommand.add_option("NAME", args.name, "1 to 64 letters, digits or characters of -_.@");
  subcommand.add_option("--table", args.interest.tables, "it gets the changes of this table. Repeat it for several")
      ->option_text("TABLE")
      ->allow_extra_args(false);
  subcommand.add_option("--topic", args.interest.topics, "it gets the messages on this topic. Repeat it for several")
      ->option_text("TOPIC")
      ->allow_extra_args(false);
  subcommand.add_flag("--json", args.json, "with `list`: print JSON");
  add_connection(subcommand, args.connection);
}

}  // namespace flotilla::cli
