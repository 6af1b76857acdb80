#include "cli/online/calls.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

namespace flotilla::cli {
namespace {

/// The parser leaves an unknown option after the name of a command among its arguments, and also the "--" before them.
std::vector<std::string> without_options(std::vector<std::string> words, std::string_view kind) {
  if (words.empty()) return words;
  const std::string& first = words.front();
  if (first == "--") return {words.begin() + 1, words.end()};
  if (first.size() > 1 && first[0] == '-' && (first[1] < '0' || first[1] > '9')) {
    throw CLI::ValidationError(
        first, fmt::format("there is no such option. If it is an argument of the {}, put -- before NAME", kind));
  }
  return words;
}

/// Options after the first argument are data. But with a token that is taken for data, the call would have other rights.
/// Programs for 1.0 may pass any other word to a command.
void refuse_late_options(const CLI::App& verb, const std::vector<std::string>& words, std::string_view kind) {
  if (words.empty() || words.front() == "--") return;
  for (std::size_t at = 0; at < words.size(); ++at) {
    const std::string name = words[at].substr(0, words[at].find('='));
    if (!name.starts_with('-') || verb.get_option_no_throw(name) == nullptr) continue;
    const std::string value = name != words[at]       ? words[at].substr(name.size() + 1)
                              : at + 1 < words.size() ? words[at + 1]
                                                      : "";
    std::error_code ignored;
    if (kind != "query" && (name != "--token" || !std::filesystem::exists(value, ignored))) continue;
    throw CLI::ValidationError(
        name, fmt::format("put options before NAME. If this is an argument of the {}, put -- before NAME", kind));
  }
}

}  // namespace

void add_name_and_arguments(CLI::App& verb, const std::string& kind, bool is_required, std::string& name,
                            std::vector<std::string>& arguments) {
  CLI::Option* const option = verb.add_option(
      "NAME", name,
      fmt::format("the {}, followed by its arguments. Put options before it, because every word after the first "
                  "argument is an argument too. If the first argument looks like an option, put -- before NAME",
                  kind));
  // An unknown option before NAME would become the first argument. This check first runs when the parser reaches NAME.
  option->check([&verb, option](const std::string&) {
    if (option->count() == 0 && verb.remaining_size() > 0) throw CLI::ExtrasError(verb.remaining());
    return std::string();
  });
  verb.validate_positionals()->prefix_command();
  verb.parse_complete_callback([&verb, &name, &arguments, option, kind, is_required] {
    refuse_late_options(verb, verb.remaining(), kind);
    arguments = without_options(verb.remaining(), kind);
    if (option->count() > 0) return;
    // Newer versions of the parser also leave NAME among the arguments, if it follows "--".
    if (arguments.empty() && is_required) throw CLI::RequiredError("NAME");
    if (arguments.empty()) return;
    name = arguments.front();
    arguments.erase(arguments.begin());
  });
}

Result<model::Functions> functions_at(Client& client, std::string_view what) {
  auto functions = model::functions_of(client);
  if (functions || functions.error() != Errc::version_unsupported) return functions;
  return fail(Errc::version_unsupported,
              fmt::format("{} only with a member of version 1.1 or newer: {}", what, functions.error().message()));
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
