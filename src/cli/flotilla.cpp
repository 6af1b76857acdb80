// The `flotilla` program, for work on members from the command line.
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iostream>
#include <random>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "base/file_access.hpp"
#include "base/printable.hpp"
#include "cli/common/report.hpp"
#include "cli/common/verb.hpp"
#include "datadir/start.hpp"
#include "flotilla/command_line.hpp"
#include "flotilla/model/consumers.hpp"
#include "flotilla/model/tokens.hpp"
#include "flotilla/routes.hpp"
#include "flotilla/sql.hpp"
#include "flotilla/table_file.hpp"
#include "flotilla/version.h"

namespace flotilla::cli {
namespace {

/// Help with lines of at most 100 columns, in which an option names its value in capitals.
class HelpFormatter : public CLI::Formatter {
 public:
  /// The parser's own layout differs between its versions.
  std::string make_help(const CLI::App* app, std::string name, CLI::AppFormatMode mode) const override {
    const auto arguments = app->get_options([](const CLI::Option* option) { return option->get_positional(); });
    const auto options = app->get_options([](const CLI::Option* option) { return option->nonpositional(); });
    std::string text = fmt::format("{}\nUsage: {} [OPTION...]", app->get_description(), name);
    for (const CLI::Option* argument : arguments) {
      // `call` checks itself that it has its argument.
      text += " " + (app->get_prefix_command() ? argument->get_name() : make_option_usage(argument));
    }
    text += app->get_parent() == nullptr ? " SUBCOMMAND ...\n" : "\n";
    if (!arguments.empty()) text += make_group("Arguments", true, arguments);
    return text + make_group("Options", false, options) + make_subcommands(app, mode) + "\n" + make_footer(app);
  }
  std::string make_option(const CLI::Option* option, bool is_positional) const override {
    std::string name = make_option_name(option, is_positional);
    if (!option->get_option_text().empty()) name += " " + option->get_option_text();
    return wrapped(fmt::format("  {:<26}  {}", name, option->get_description()), std::string(30, ' '));
  }
  /// Joins the lines of a paragraph, and breaks them again. Lines that begin with a space stay as they are.
  std::string make_footer(const CLI::App* app) const override {
    std::string text;
    std::string paragraph;
    const auto end_paragraph = [&] {
      if (!paragraph.empty()) text += wrapped(std::exchange(paragraph, ""), "");
    };
    std::istringstream lines(app->get_footer());
    for (std::string line; std::getline(lines, line);) {
      if (line.empty() || line.starts_with(" ")) {
        end_paragraph();
        text += line + "\n";
      } else {
        paragraph += (paragraph.empty() ? "" : " ") + line;
      }
    }
    end_paragraph();
    return text;
  }
  std::string make_subcommand(const CLI::App* verb) const override {
    return fmt::format("  {:<10}  {}\n", verb->get_name(), verb->get_description());
  }
};

/// An unset shell variable leaves an option without its value. The parser would accept an empty value, or take the next
/// option for it. `words` begin with the verb.
std::optional<std::string> find_option_without_value(const CLI::App& app, const std::vector<std::string>& words) {
  const auto verbs =
      app.get_subcommands([&](const CLI::App* verb) { return !words.empty() && verb->get_name() == words[0]; });
  if (verbs.empty()) return std::nullopt;
  const auto find = [&](const std::string& name) {
    return name.starts_with('-') ? verbs[0]->get_option_no_throw(name) : nullptr;
  };
  int arguments = 0;
  for (std::size_t i = 1; i < words.size() && words[i] != "--"; ++i) {
    // For `call` and `query`, every word after the name and its first argument is data.
    if (!words[i].starts_with('-') && ++arguments == 2 && verbs[0]->get_prefix_command()) break;
    const std::string name = words[i].substr(0, words[i].find('='));
    const CLI::Option* const option = find(name);
    if (option == nullptr) continue;
    if (words[i] == name + "=") return option->get_name();
    if (words[i] != name || option->get_items_expected_min() == 0) continue;
    if (++i == words.size()) break;  // the parser reports that
    const std::string& value = words[i];
    if (value.empty() || value.starts_with("--") || find(value.substr(0, 2)) != nullptr) return option->get_name();
  }
  return std::nullopt;
}

Result<void> add_table_file(const std::string& path, Commands& commands) {
  const auto text = read_small_file(path);
  if (!text) return fail(text.error());
  const auto tables = model::table_file(*text);
  if (!tables) return fail(tables.error().errc(), fmt::format("{}, {}", path, tables.error().message()));
  return commands.add(*tables).check();
}

int run(int count, char** words, Commands commands, const web::Routes* routes,
        const detail::StartServices& services = {}) {
  commands.add(model::tokens).add(model::consumers).add(model::sql);
  CLI::App app("Runs, watches and repairs members of a Flotilla cluster.", "flotilla");
  app.formatter(std::make_shared<HelpFormatter>());
  app.set_help_flag("-h,--help", "print this help");
  app.set_version_flag("--version", "flotilla " FLOTILLA_VERSION_STRING, "print the version");
  app.require_subcommand(1);
  app.footer(
      "`flotilla SUBCOMMAND --help` explains a subcommand.\n\n"
      "Exit status: 0 done; 1 refused or damaged, the output says why; 64 wrong usage.\n"
      "Any subcommand but serve exits with 74 if it cannot write its output.");
  Program program{app, commands, routes, services};
  program.group = "A cluster";
  for (const auto add : {add_serve, add_status, add_top, add_may_stop, add_members, add_compare, add_bench})
    add(program);
  program.group = "Data";
  for (const auto add :
       {add_data, add_query, add_sql, add_watch, add_consumers, add_follow, add_import_rows, add_export, add_import})
    add(program);
  program.group = "Upkeep";
  for (const auto add :
       {add_migrate, add_interface, add_timers, add_upkeep, add_verify, add_secret, add_token, add_completion})
    add(program);
  program.group = "A cluster that is stuck at a command";
  for (const auto add : {add_skip, add_suspend}) add(program);
  program.group = "Files of members that do not run";
  for (const auto add : {add_doctor, add_recover, add_restore, add_log, add_explain, add_replay}) add(program);
  if (const auto option = find_option_without_value(app, {words + 1, words + count})) {
    print(stderr, fmt::format("{0} has no value, so nothing was done. Set it, or leave the option out.\nFor a value "
                              "that begins with a dash, write {0}=VALUE.\n",
                              *option));
    return Exit::wrong_usage;
  }
  try {
    app.parse(count, words);
  } catch (const CLI::CallForHelp&) {
    print(stdout, app.help());
    return Exit::done;
  } catch (const CLI::CallForVersion&) {
    print(stdout, app.version() + "\n");
    return Exit::done;
  } catch (const CLI::ParseError& error) {
    const auto verbs = app.get_subcommands();  // the chosen one
    const std::string verb = verbs.empty() ? "" : " " + verbs.front()->get_name();
    std::string why = error.what();
    if (count > 1 && (verbs.empty() || words[1] != verbs.front()->get_name())) {
      why = words[1][0] == '-' ? "a subcommand must come first, and its options after it"
                               : fmt::format("there is no subcommand {}", words[1]);
    }
    print(stderr, fmt::format("{}\n`flotilla{} --help` explains the usage.\n", why, verb));
    return Exit::wrong_usage;
  }
  try {
    if (const auto added = program.tables.empty() ? Result<void>() : add_table_file(program.tables, commands); !added)
      return refuse(added.error());
    const int status = program.run();
    if (std::ferror(stdout) == 0) return status;
    print(stderr, "The output could not be written, so it is incomplete. Nothing was undone because of that.\n");
    return status == Exit::done ? Exit::output_failed : status;
  } catch (const std::bad_alloc&) {
    return refuse(Error(Errc::disk_full, "there is not enough memory, so this work is not complete"));
  }
}

}  // namespace

void Program::add_tables_option(CLI::App& verb) {
  add_path(verb, "--tables", tables, "the table file of the cluster; see docs/transactions.md")
      ->required(false)
      ->option_text("FILE");
}

CLI::Option* add_path(CLI::App& verb, const std::string& name, std::string& path, const std::string& description) {
  const auto not_empty = [](const std::string& text) { return text.empty() ? "the path is empty" : ""; };
  return verb.add_option(name, path, description)->required()->check(not_empty);
}

int refuse(const Error& error) {
  // The message may quote a key, or another server.
  std::istringstream lines(error.message());
  for (std::string line; std::getline(lines, line);) print(stderr, printable(line) + "\n");
  return Exit::refused;
}

Result<std::string> read_small_file(const std::string& path) {
  // Such a path is no secret that was given instead of a file, so the error may show it.
  if (const std::string why = why_unreadable(path); !why.empty()) return fail(Errc::io_error, why);
  std::ifstream file(path);
  std::string text((1u << 20) + 1, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (file.good())
    return fail(Errc::invalid_argument, fmt::format("{} has more than 1 MiB. Is it the right file?", path));
  if (!file.eof()) return fail(Errc::not_found, fmt::format("{} cannot be read", path));
  auto checked = detail::utf8_text(text.substr(0, static_cast<std::size_t>(file.gcount())));
  if (!checked) return fail(Errc::invalid_argument, fmt::format("{}, {}", path, checked.error().message()));
  return checked;
}

Result<std::string> read_secret(const std::string& path, std::string_view kind) {
  if (path.empty()) return std::string();
  const auto text = read_small_file(path);
  if (!text && text.error() == Errc::not_found) {  // the path is not shown, because it may be the secret itself
    return fail(Errc::not_found,
                fmt::format("the file with the {} cannot be read. The option takes the name of a file", kind));
  }
  if (!text) return text;
  std::string secret = text->substr(0, text->find('\n'));
  if (secret.ends_with('\r')) secret.pop_back();
  if (secret.find_first_not_of(" \t") == std::string::npos)
    return fail(Errc::invalid_argument, fmt::format("{} has no {} in its first line", path, kind));
  if (secret[secret.find_first_not_of(" \t")] == '#' &&
      text->find_first_not_of(" \t\r\n", text->find('\n')) != std::string::npos)
    return fail(Errc::invalid_argument,
                fmt::format("{} seems to begin with a comment. Leave only the {} in it", path, kind));
  if (secret.size() > 8192)
    return fail(Errc::invalid_argument, fmt::format("the {} in {} is too long. Use at most 8,192 bytes", kind, path));
  return secret;
}

bool confirmed(std::string_view question, bool yes) {
  if (yes) return true;
  print(stdout, fmt::format("{} [y/N] ", question));
  std::string answer;
  if (!std::getline(std::cin, answer)) print(stdout, "\nNobody has answered. In a script, pass --yes.\n");
  return answer == "y" || answer == "Y" || answer == "yes";
}

void ReadProgress::operator()(std::uint64_t read) {
  const std::uint64_t percent = read * 100 / std::max<std::uint64_t>(bytes_, 1);
  if (percent == shown_ || ::isatty(STDERR_FILENO) == 0) return;
  shown_ = percent;
  print(stderr, percent < 100 ? fmt::format("\r{:3} % read", percent) : "\r100 % read, now checking every page\n");
}

datadir::Surroundings surroundings() {
  std::random_device device;
  return {.files = files::posix_file_system(),
          .random = (std::uint64_t{device()} << 32) | device(),
          .prepare_ahead = false};
}

}  // namespace flotilla::cli

int flotilla::run_command_line(int argc, char** argv, const Commands& commands) {
  return cli::run(argc, argv, commands, nullptr);
}

int flotilla::run_command_line(int argc, char** argv, const Commands& commands, const web::Routes& routes) {
  return cli::run(argc, argv, commands, &routes);
}

int flotilla::detail::run_with_services(int argc, char** argv, const Commands& commands, const StartServices& start) {
  return cli::run(argc, argv, commands, nullptr, start);
}

int flotilla::detail::run_with_services(int argc, char** argv, const Commands& commands, const web::Routes& routes,
                                        const StartServices& start) {
  return cli::run(argc, argv, commands, &routes, start);
}
