// The verbs of the program `flotilla`, and what they share. Each verb has a structure with its words. CLI11 reads the words
// of the command line into it, and prints the help.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <CLI/CLI.hpp>

#include "datadir/start.hpp"
#include "flotilla/command.hpp"
#include "flotilla/command_line.hpp"
#include "flotilla/error.hpp"

namespace flotilla::web {
class Routes;
}

namespace flotilla::cli {

enum Exit : int { done = 0, refused = 1, wrong_usage = 64, output_failed = 74 };

/// Marks the words of a verb that asks all members for their status. To it, members that refuse a token would look like an outage.
struct Surveying {};

/// All verbs, and the one that the command line has chosen.
struct Program {
  CLI::App& app;
  const Commands& commands;             ///< those of the application
  const web::Routes* routes = nullptr;  ///< nullptr if it has none
  detail::StartServices services = {};  ///< empty if it has none
  std::string group = {};               ///< of the verbs that are added next, for the help
  std::function<int()> run = {};        ///< the chosen verb; returns the exit status
  std::string tables = {};              ///< the path in --tables. Its tables join `commands` before the verb runs

  /// Gives the option --tables to a verb that uses `commands`.
  void add_tables_option(CLI::App& verb);
  /// Adds a verb. `act` runs after its words were read. `details` are the end of its help.
  template <class Words, class Act>
  std::pair<CLI::App&, Words&> add(std::string name, std::string summary, std::string details, Act act) {
    CLI::App& verb = *app.add_subcommand(std::move(name), std::move(summary));
    verb.group(group);
    verb.footer(std::move(details));
    const auto words = std::make_shared<Words>();
    const auto start = [words, act]() -> int {
      if constexpr (requires { words->connection; }) {
        if (!words->connection.load_token()) return Exit::wrong_usage;
        if (std::is_base_of_v<Surveying, Words> && !words->connection.may_administer()) return Exit::wrong_usage;
      }
      return act(*words);
    };
    verb.callback([this, start] { run = start; });
    return {verb, *words};
  }
};

// Each of these adds one verb, or a few that belong together.
void add_doctor(Program& program);
void add_verify(Program& program);
void add_restore(Program& program);
void add_recover(Program& program);
void add_skip(Program& program);
void add_suspend(Program& program);
void add_replay(Program& program);
void add_explain(Program& program);
void add_secret(Program& program);
void add_log(Program& program);
void add_serve(Program& program);
void add_status(Program& program);
void add_may_stop(Program& program);
void add_top(Program& program);
void add_compare(Program& program);
void add_members(Program& program);
void add_data(Program& program);
void add_watch(Program& program);
void add_consumers(Program& program);
void add_query(Program& program);
void add_sql(Program& program);
void add_timers(Program& program);
void add_token(Program& program);
void add_import(Program& program);
void add_follow(Program& program);
void add_import_rows(Program& program);
void add_export(Program& program);
void add_migrate(Program& program);
void add_interface(Program& program);
void add_upkeep(Program& program);
void add_bench(Program& program);
void add_completion(Program& program);

/// Adds the path of a file or directory. It is required, and may not be empty.
CLI::Option* add_path(CLI::App& verb, const std::string& name, std::string& path, const std::string& description);

inline void print(std::FILE* to, std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), to);
  std::fflush(to);
}
/// Prints the error. Returns Exit::refused.
int refuse(const Error& error);

/// Reads a file or a pipe of at most 1 MiB.
Result<std::string> read_small_file(const std::string& path);
/// Returns the first line of such a file, or an empty text if `path` is empty. `kind` names the secret in errors.
Result<std::string> read_secret(const std::string& path, std::string_view kind);

/// How a new cluster of one member gets its other members.
inline constexpr std::string_view others_join =
    "Then start the others with empty directories, and with a --cluster list or --join that names it.\n"
    "With a list that does not name it, they can form a second, empty cluster.\n"
    "Take a new backup, because older ones belong to the previous cluster.\n";

/// Asks a question, unless the answer was given by --yes.
bool confirmed(std::string_view question, bool yes);

/// Shows on a terminal how much of `bytes` was read.
class ReadProgress {
 public:
  explicit ReadProgress(std::uint64_t bytes) : bytes_(bytes) {}
  void operator()(std::uint64_t read);

 private:
  std::uint64_t bytes_;
  std::uint64_t shown_ = 0;
};

/// What a change of a data directory needs.
datadir::Surroundings surroundings();

}  // namespace flotilla::cli
