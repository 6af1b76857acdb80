// The subcommand `follow`.
#include <spawn.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "flotilla/model/consumers.hpp"
#include "net/tcp/socket.hpp"

namespace flotilla::cli {
namespace {

constexpr auto follow_details = R"(  flotilla follow warehouse >>events.jsonl
  flotilla follow warehouse -- ./load --into warehouse

It writes one JSON object per line, with id, index, time_us and operation, and then table, key and value, or topic and message. It
acknowledges lines only when they are safe. If the output is a file, that is once it is synced. With PROGRAM, it runs that for each page of
events, with the lines as its input, and acknowledges them if it exits with 0. A pipe or a terminal gets the lines too, but nothing is
acknowledged, so they come again the next time.

After an interruption, the last lines may come again: drop those whose id you have seen.

Exit status: 0 with --once, all is written; 1 refused, or events are lost; 64 wrong usage; 74 the output or PROGRAM has failed.)";

struct FollowArguments {
  ConnectionWords connection;
  std::string name;
  std::vector<std::string> program;
  bool once = false;
};

/// If the output file ends in half a line, as after an interruption, this ends that line. Otherwise, the first new
/// event would be appended to it, and could not be parsed.
void end_torn_line(std::uint64_t size) {
  const auto last =
      files::posix_file_system().open("/proc/self/fd/1", files::FileSystem::Mode::read).and_then([&](const auto& file) {
        return file->read_at(size - 1, 1);
      });
  if (!last || *last == "\n") return;
  print(stdout, "\n");
  print(stderr, "warning: the last line of the output was incomplete. Its event comes again, so ignore that line\n");
}

Result<void> print_lines(const std::string& lines, bool syncs) {
  print(stdout, lines);
  if (std::ferror(stdout) != 0 || (syncs && ::fdatasync(STDOUT_FILENO) != 0))
    return fail(Errc::io_error, "the last events were not written, so they were not acknowledged");
  if (struct stat output{}; syncs && ::fstat(STDOUT_FILENO, &output) == 0 && output.st_nlink == 0)
    return fail(Errc::io_error, "the output file has been removed, so the last events were not acknowledged");
  return {};
}

/// The input is a file in memory, so that the program can take its time, and a short read cannot block this one.
Result<void> run_program(std::vector<std::string> words, const std::string& lines) {
  const auto failure = [&](const std::string& what) {
    return fail(Errc::io_error, fmt::format("{} {}, so the last events were not acknowledged", words.front(), what));
  };
  const net::Descriptor input(::memfd_create("events", MFD_CLOEXEC));
  if (::pwrite(input.get(), lines.data(), lines.size(), 0) != std::ssize(lines))
    return failure("could not be given its input: " + net::errno_text(errno));
  std::vector<char*> arguments(words.size() + 1);
  for (std::size_t at = 0; at < words.size(); ++at) arguments[at] = words[at].data();
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, input.get(), STDIN_FILENO);
  pid_t child = 0;
  const int error = ::posix_spawnp(&child, words.front().c_str(), &actions, nullptr, arguments.data(), environ);
  ::posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return failure("could not be started: " + net::errno_text(error));
  int status = 0;
  if (TEMP_FAILURE_RETRY(::waitpid(child, &status, 0)) < 0)
    return failure("has an unknown result: " + net::errno_text(errno));
  if (WIFSIGNALED(status)) return failure(fmt::format("was ended by the signal {}", WTERMSIG(status)));
  return WEXITSTATUS(status) == 0 ? Result<void>() : failure(fmt::format("has exited with {}", WEXITSTATUS(status)));
}

int run_follow(const FollowArguments& args) {
  auto client = connect(args.connection);
  if (!client) return refuse(client.error());
  struct stat output {};
  const bool is_file = args.program.empty() && ::fstat(STDOUT_FILENO, &output) == 0 && S_ISREG(output.st_mode);
  if (is_file && output.st_size > 0) end_torn_line(static_cast<std::uint64_t>(output.st_size));
  const bool acknowledges = is_file || !args.program.empty();
  if (!acknowledges)
    print(stderr, "Nothing is acknowledged. For that, append to a file, or name a program after --.\n");
  Result<void> delivered;
  const auto deliver = [&](const model::EventPage& page) {
    const std::string lines = model::json_lines(page);
    return delivered = args.program.empty() ? print_lines(lines, is_file) : run_program(args.program, lines);
  };
  std::string last_error;
  const auto retry = [&](const Error& why) {
    if (std::exchange(last_error, why.message()) != why.message() && !args.once)
      print(stderr, fmt::format("trying again: {}\n", printable(last_error)));
  };
  const auto gives_up = [&] { return args.once && !last_error.empty(); };
  const auto done =
      model::Consumer(*client, args.name)
          .follow(deliver,
                  {.stop = gives_up, .on_retry = retry, .until_last = args.once, .acknowledges = acknowledges});
  if (done && !gives_up()) return Exit::done;
  refuse(done ? Error(Errc::timeout, last_error) : done.error());
  return delivered ? Exit::refused : Exit::output_failed;
}

}  // namespace

void add_follow(Program& program) {
  auto [subcommand, args] = program.add<FollowArguments>(
      "follow", "deliver the events of a durable consumer as JSON lines", follow_details, run_follow);
  subcommand.add_option("NAME", args.name, "a consumer that `flotilla consumer create` has made")->required();
  subcommand.add_option("PROGRAM", args.program,
                        "after --, a program and its arguments, which gets the lines as its input");
  subcommand.add_flag("--once", args.once, "end as soon as it has caught up, or at the first error");
  add_connection(subcommand, args.connection);
}

}  // namespace flotilla::cli
