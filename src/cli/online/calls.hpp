// What the subcommands `call` and `query` share.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/common/verb.hpp"
#include "flotilla/model/functions.hpp"

namespace flotilla::cli {

/// Adds the positional argument NAME, and stores all that follows it in `arguments` without parsing it. `kind` is
/// "command" or "query".
void add_name_and_arguments(CLI::App& subcommand, const std::string& kind, bool is_required, std::string& name,
                            std::vector<std::string>& arguments);

/// If `error` says that the member lacks this command or query, the returned error suggests what the user may have
/// meant.
Error with_known_names(const Error& error, const model::Functions& functions, std::string_view name, bool is_query);

}  // namespace flotilla::cli
