// Completion of verbs and options in bash. It is made from the verbs, so it is never out of date.
#include <string>

#include <fmt/format.h>

#include "cli/common/verb.hpp"

namespace flotilla::cli {
namespace {

constexpr auto completion_details = R"TEXT(Add this line to ~/.bashrc:
  eval "$(flotilla completion)"

Exit status: 0 done; 64 wrong usage.)TEXT";

constexpr auto script = R"TEXT(_flotilla() {{
  local word=${{COMP_WORDS[COMP_CWORD]}} words=
  if [ "$COMP_CWORD" -eq 1 ]; then
    words="{verbs}"
  elif [[ $word == -* ]]; then
    case ${{COMP_WORDS[1]}} in
{options}    esac
  elif [ "$COMP_CWORD" -eq 2 ] && [ "${{COMP_WORDS[1]}}" = token ]; then
    words="create list revoke"
  fi
  COMPREPLY=($(compgen -W "$words" -- "$word"))
}}
complete -o default -F _flotilla flotilla
)TEXT";

struct NoWords {};

int run_completion(const CLI::App& app) {
  std::string verbs;
  std::string options;
  for (const CLI::App* verb : app.get_subcommands({})) {
    verbs += (verbs.empty() ? "" : " ") + verb->get_name();
    std::string names;
    for (const CLI::Option* option : verb->get_options()) {
      for (const std::string& name : option->get_lnames()) names += (names.empty() ? "--" : " --") + name;
    }
    options += fmt::format("      {}) words=\"{}\" ;;\n", verb->get_name(), names);
  }
  print(stdout, fmt::format(script, fmt::arg("verbs", verbs), fmt::arg("options", options)));
  return Exit::done;
}

}  // namespace

void add_completion(Program& program) {
  program.add<NoWords>("completion", "print a script that lets bash complete subcommands and options",
                       completion_details, [&app = program.app](const NoWords&) { return run_completion(app); });
}

}  // namespace flotilla::cli
