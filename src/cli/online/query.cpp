// The subcommand `query`.
#include <algorithm>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/connection.hpp"
#include "cli/online/calls.hpp"
#include "cli/online/typed_rows.hpp"
#include "client/internal_calls.hpp"
#include "flotilla/model/function_json.hpp"
#include "flotilla/model/query.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::cli {
namespace {

constexpr auto query_details =
    R"(Without NAME, it lists the queries that you may run, with the types of their parameters and results.

Each argument is JSON, such as 5, true or '{"lot":7}'. A string needs no quotes, even if it looks like a number. The result is
one line of JSON, with the names of its fields:

  flotilla query user_of 7
  flotilla query --watch users_in Oslo

--watch prints a line for each new result, until you end it with Ctrl-C. If a member is lost, it resumes on another one.
Errors of the query go to standard error, and do not end it.

Exit status: 0 done; 1 failed or refused; 64 wrong usage.)";

struct QueryArguments {
  ConnectionWords connection;
  std::string name;
  std::vector<std::string> arguments;
  bool local = false;
  bool watch = false;
  bool json = false;
};

int list_queries(const std::vector<model::Function>& queries) {
  for (const model::Function& query : queries) {
    std::vector<std::string> parameters = query.parameters;
    for (std::size_t at = 0; at < std::min(parameters.size(), query.parameter_names.size()); ++at)
      parameters[at].insert(0, query.parameter_names[at] + ": ");
    const std::string line = query.is_typed
                                 ? fmt::format("{}({}) -> {}", query.name, fmt::join(parameters, ", "), query.result)
                                 : query.name + "(bytes...) -> bytes";
    print(stdout, printable(line) + "\n");
  }
  if (queries.empty()) print(stderr, "The member has no queries that you may run.\n");
  return Exit::done;
}

int print_answer(const QueryArguments& args, const model::Function& query, const Result<model::Answer<>>& answer) {
  const Result<std::string> shown = answer ? model::result_as_json(query, answer->value) : fail(answer.error());
  if (!shown) return refuse(shown.error());
  const std::string line =
      args.json ? fmt::format(R"({{"result":{},"index":{}}})", *shown, answer->index.value) : *shown;
  print(stdout, without_controls(line) + "\n");
  return Exit::done;
}

int follow_query(const QueryArguments& args, Client& client, const model::Function& query, std::vector<Bytes> arguments,
                 const model::QueryOptions& options) {
  std::mutex mutex;
  std::optional<Error> refusal;
  const auto on_answer = [&](const Result<model::Answer<>>& answer) {
    if (answer || !model::is_denied(answer.error())) return static_cast<void>(print_answer(args, query, answer));
    const std::lock_guard lock(mutex);
    refusal = answer.error();
  };
  const auto live = client.live_query(query.name, std::move(arguments), on_answer, options);
  if (!live) return refuse(live.error());
  return keep_following([&] {
    const Result<void> connected = live->connected();
    const std::lock_guard lock(mutex);
    return refusal ? fail(*refusal) : connected;
  });
}

int run_query(const QueryArguments& args) {
  auto client = connect(args.connection, args.local);
  if (!client) return refuse(client.error());
  const auto functions = model::functions_of(*client);
  if (!functions) return refuse(functions.error());
  if (args.name.empty() && (args.watch || args.json || !args.arguments.empty()))
    return refuse(Error(Errc::invalid_argument, "the name of the query is missing. `flotilla query` lists them"));
  if (args.name.empty()) return list_queries(functions->queries);
  // A query that is not listed is sent anyway, so that the member's error says why it cannot be run.
  const auto listed = std::ranges::find(functions->queries, args.name, &model::Function::name);
  const bool is_listed = listed != functions->queries.end();
  const model::Function query = is_listed ? *listed : model::Function{args.name};
  auto arguments = client::encode_words(*client, query, true, args.arguments);
  if (!arguments) return refuse(arguments.error());
  const model::QueryOptions options{.consistency = args.local ? Consistency::local : Consistency::linearizable,
                                    .signature = arguments->shared_signature()};
  if (args.watch && is_listed) return follow_query(args, *client, query, std::move(arguments->args), options);
  const auto answer = client->query(query.name, arguments->args, options);
  if (!answer) return refuse(with_known_names(answer.error(), *functions, args.name, true));
  return print_answer(args, query, answer);
}

}  // namespace

void add_query(Program& program) {
  auto [subcommand, args] =
      program.add<QueryArguments>("query", "run or follow a query, or list them", query_details, run_query);
  add_connection(subcommand, args.connection);
  add_name_and_arguments(subcommand, "query", false, args.name, args.arguments);
  subcommand.add_flag("--local", args.local,
                      "read what the member knows, which may be old. This works without a majority");
  subcommand.add_flag("--watch", args.watch, "print the result again whenever it changes");
  subcommand.add_flag("--json", args.json,
                      "print an object with the result, and the index of the last log entry that it includes");
}

}  // namespace flotilla::cli
