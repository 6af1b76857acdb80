// The subcommands with which an operator gets a running cluster past an entry (docs/design.md, "Decisions").
#pragma once

#include <string>
#include <string_view>

#include "cli/common/connection.hpp"
#include "flotilla/survey.hpp"

namespace flotilla::cli {

/// Carries out `flotilla skip` without directories. Returns the exit status.
int skip_in_cluster(ConnectionWords connection, const std::string& entry, bool yes);

}  // namespace flotilla::cli
