// `flotilla suspend` and `flotilla resume`.
#include <string>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/verb.hpp"
#include "client/internal_calls.hpp"

namespace flotilla::cli {
namespace {

constexpr auto suspend_details =
    R"(Calls of the command then fail with command_failed, and its timers wait. This lasts until `flotilla resume`, also across
restarts and new builds. With several voters, calls in the log fail too, unless they may have been answered.

A member that is already inside the command stays there. If it hangs, also run the `flotilla skip` that the status shows.

Exit status: 0 done; 1 refused, and the output says why; 64 wrong usage.)";

constexpr auto resume_details =
    R"(This ends a suspension by `flotilla suspend`, and also one that followed repeated crashes. The cluster forgets which
arguments have crashed it, so they can do so again.

Exit status: 0 done; 1 refused, and the output says why; 64 wrong usage.)";

struct SuspendArguments {
  std::string command;
  ConnectionWords connection;
};

template <bool suspends>
int run_suspension(const SuspendArguments& args) {
  ConnectionWords connection = args.connection;
  if (!connection.load_token() || !connection.may_administer()) return Exit::wrong_usage;
  auto client = connect(connection);
  if (!client) return refuse(client.error());
  if (const auto done = client::set_suspended(*client, args.command, suspends); !done) return refuse(done.error());
  print(stdout,
        fmt::format("The command {} is {}.\n", printable(args.command), suspends ? "suspended" : "not suspended"));
  return Exit::done;
}

}  // namespace

void add_suspend(Program& program) {
  const auto add = [&](const char* name, const char* summary, const char* details, auto run) {
    auto [subcommand, args] = program.add<SuspendArguments>(name, summary, details, run);
    subcommand.add_option("COMMAND", args.command, "the name of the command")->required();
    add_connection(subcommand, args.connection);
  };
  add("suspend", "refuse all calls of a command", suspend_details, run_suspension<true>);
  add("resume", "accept the calls of a suspended command again", resume_details, run_suspension<false>);
}

}  // namespace flotilla::cli
