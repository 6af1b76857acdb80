// What the verbs `call` and `query` share.
#pragma once

#include <string>
#include <vector>

#include "cli/common/verb.hpp"

namespace flotilla::cli {

/// Adds NAME, and passes the words after it on as they are. `kind` is "command" or "query".
void add_name_and_arguments(CLI::App& verb, const std::string& kind, bool is_required, std::string& name,
                            std::vector<std::string>& arguments);

}  // namespace flotilla::cli
