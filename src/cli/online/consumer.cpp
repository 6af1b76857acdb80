// The verbs `consumer` and `follow`.
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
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
longer use.

Exit status: 0 done; 1 refused, the output says why; 64 wrong usage.)";

constexpr auto follow_details =
    R"(It prints one JSON object per line, with id, index, time_us and operation, and then table, key and value, or topic and message. It
acknowledges lines once it has written them, and synced them if the output is a file. After an interruption, the last lines may
come again: drop those whose id you have seen.

A pipe takes lines before its reader has stored them. If that reader must lose none, let it send the acknowledgements, over HTTP or
in C++; see docs/consumers.md.

Exit status: 0 with --once, all is printed; 1 refused, or events are lost; 64 wrong usage; 74 the output has failed.)";

struct ConsumerWords {
  ConnectionWords connection;
  std::string action;
  std::string name;
  model::Interest interest;
  bool json = false;
  bool once = false;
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

std::string_view wrong_usage_of(const ConsumerWords& words) {
  if (words.action != "create" && words.action != "list" && words.action != "remove")
    return "ACTION must be create, list or remove";
  if (words.name.empty() != (words.action == "list"))
    return words.name.empty() ? "NAME is required" : "`list` takes no NAME";
  if (words.action != "create" && words.interest != model::Interest()) return "only `create` takes --table and --topic";
  return words.action != "list" && words.json ? "only `list` takes --json" : "";
}

int run_consumer(const ConsumerWords& words) {
  if (const std::string_view why = wrong_usage_of(words); !why.empty()) {
    print(stderr, fmt::format("{}\n`flotilla consumer --help` explains the usage.\n", why));
    return Exit::wrong_usage;
  }
  auto client = connect(words.connection);
  if (!client) return refuse(client.error());
  if (words.action == "list") return print_consumers(*client, words.json);
  const model::Consumer consumer(*client, words.name);
  const auto done = words.action == "create" ? consumer.create(words.interest) : consumer.remove();
  if (!done) return refuse(done.error());
  const auto tables = client->tables().value_or(words.interest.tables);
  for (const std::string& table : words.interest.tables) {
    if (std::ranges::count(tables, table) == 0)
      print(stderr, fmt::format("warning: there is no table {} yet\n", in_quotes(table)));
  }
  return Exit::done;
}

/// An interruption may have left half a line in the file. It must not spoil the repetition of that line.
void end_torn_line() {
  struct stat output {};
  if (::fstat(STDOUT_FILENO, &output) != 0 || !S_ISREG(output.st_mode) || output.st_size == 0) return;
  const auto last =
      files::posix_file_system().open("/proc/self/fd/1", files::FileSystem::Mode::read).and_then([&](const auto& file) {
        return file->read_at(static_cast<std::uint64_t>(output.st_size) - 1, 1);
      });
  if (!last || *last == "\n") return;
  print(stdout, "\n");
  print(stderr, "warning: the last line of the output was incomplete. Its event comes again, so ignore that line\n");
}

int run_follow(const ConsumerWords& words) {
  auto client = connect(words.connection);
  if (!client) return refuse(client.error());
  end_torn_line();
  bool is_written = true;
  const auto write = [&](const model::EventPage& page) -> Result<void> {
    print(stdout, model::json_lines(page));
    is_written = std::ferror(stdout) == 0 && (::fdatasync(STDOUT_FILENO) == 0 || errno == EINVAL);
    if (is_written) return {};
    return fail(Errc::io_error, "the last events were not written, so they were not acknowledged");
  };
  std::string trouble;
  const auto retry = [&](const Error& why) {
    if (std::exchange(trouble, why.message()) != why.message() && !words.once)
      print(stderr, fmt::format("trying again: {}\n", printable(trouble)));
  };
  const auto gives_up = [&] { return words.once && !trouble.empty(); };
  const auto done = model::Consumer(*client, words.name)
                        .follow(write, {.stop = gives_up, .on_retry = retry, .until_last = words.once});
  if (done && !gives_up()) return Exit::done;
  refuse(done ? Error(Errc::timeout, trouble) : done.error());
  return is_written ? Exit::refused : Exit::output_failed;
}

}  // namespace

void add_consumers(Program& program) {
  auto [verb, words] = program.add<ConsumerWords>("consumer", "create, list or remove durable consumers",
                                                  consumer_details, run_consumer);
  verb.add_option("ACTION", words.action, "create, list or remove")->required();
  verb.add_option("NAME", words.name, "1 to 64 letters, digits or characters of -_.@");
  verb.add_option("--table", words.interest.tables, "it gets the changes of this table. Repeat it for several")
      ->option_text("TABLE")
      ->allow_extra_args(false);
  verb.add_option("--topic", words.interest.topics, "it gets the messages on this topic. Repeat it for several")
      ->option_text("TOPIC")
      ->allow_extra_args(false);
  verb.add_flag("--json", words.json, "with `list`: print JSON");
  add_connection(verb, words.connection);

  auto [follow, wanted] = program.add<ConsumerWords>("follow", "print the events of a durable consumer as JSON lines",
                                                     follow_details, run_follow);
  follow.add_option("NAME", wanted.name, "a consumer that `flotilla consumer create` has made")->required();
  follow.add_flag("--once", wanted.once, "end as soon as it has caught up, or at the first error");
  add_connection(follow, wanted.connection);
}

}  // namespace flotilla::cli
