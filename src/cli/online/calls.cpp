#include "cli/online/calls.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

namespace flotilla::cli {
namespace {

/// CLI11 leaves an unknown option that follows NAME among the arguments, and also a "--" before them. This refuses the
/// option, and removes the "--".
std::vector<std::string> without_options(std::vector<std::string> args, std::string_view kind) {
  if (args.empty()) return args;
  const std::string& first = args.front();
  if (first == "--") return {args.begin() + 1, args.end()};
  if (first.size() > 1 && first[0] == '-' && (first[1] < '0' || first[1] > '9')) {
    throw CLI::ValidationError(
        first, fmt::format("there is no such option. If it is an argument of the {}, put -- before NAME", kind));
  }
  return args;
}

/// Whatever follows the first argument is an argument too, even if it looks like an option. That is probably a mistake,
/// so a query refuses it. A command accepts it, because its arguments may be any text. The exception is --token with an existing
/// file: as an argument, it would let the call run with other permissions than the user meant.
void refuse_late_options(const CLI::App& subcommand, const std::vector<std::string>& args, std::string_view kind) {
  if (args.empty() || args.front() == "--") return;
  for (std::size_t at = 0; at < args.size(); ++at) {
    const std::string name = args[at].substr(0, args[at].find('='));
    if (!name.starts_with('-') || subcommand.get_option_no_throw(name) == nullptr) continue;
    const std::string value = name != args[at]       ? args[at].substr(name.size() + 1)
                              : at + 1 < args.size() ? args[at + 1]
                                                     : "";
    std::error_code ignored;
    if (kind != "query" && (name != "--token" || !std::filesystem::exists(value, ignored))) continue;
    throw CLI::ValidationError(
        name, fmt::format("put options before NAME. If this is an argument of the {}, put -- before NAME", kind));
  }
}

}  // namespace

void add_name_and_arguments(CLI::App& subcommand, const std::string& kind, bool is_required, std::string& name,
                            std::vector<std::string>& arguments) {
  CLI::Option* const option = subcommand.add_option(
      "NAME", name,
      fmt::format("the {}, followed by its arguments. Put options before it, because every word after the first "
                  "argument is an argument too. If the first argument looks like an option, put -- before NAME",
                  kind));
  // An unknown option before NAME would become the first argument. This check first runs when the parser reaches NAME.
  option->check([&subcommand, option](const std::string&) {
    if (option->count() == 0 && subcommand.remaining_size() > 0) throw CLI::ExtrasError(subcommand.remaining());
    return std::string();
  });
  subcommand.validate_positionals()->prefix_command();
  subcommand.parse_complete_callback([&subcommand, &name, &arguments, option, kind, is_required] {
    refuse_late_options(subcommand, subcommand.remaining(), kind);
    arguments = without_options(subcommand.remaining(), kind);
    if (option->count() > 0) return;
    // Newer versions of the parser also leave NAME among the arguments, if it follows "--".
    if (arguments.empty() && is_required) throw CLI::RequiredError("NAME");
    if (arguments.empty()) return;
    name = arguments.front();
    arguments.erase(arguments.begin());
  });
}

Error with_known_names(const Error& error, const model::Functions& functions, std::string_view name, bool is_query) {
  const auto has_name = [name](const std::vector<model::Function>& list) {
    return std::ranges::count(list, name, &model::Function::name) > 0;
  };
  const std::vector<model::Function>& wanted = is_query ? functions.queries : functions.commands;
  if (error != Errc::unknown_command || has_name(wanted)) return error;
  if (has_name(is_query ? functions.commands : functions.queries)) {
    return {Errc::unknown_command, fmt::format("{} is a {}. Run it with `flotilla {}`", name,
                                               is_query ? "command" : "query", is_query ? "call" : "query")};
  }
  std::string names;
  for (const model::Function& function : wanted) names += (names.empty() ? "" : ", ") + function.name;
  if (names.empty()) return error;
  return {Errc::unknown_command, fmt::format("{}. You may run: {}", error.message(), names)};
}

}  // namespace flotilla::cli
