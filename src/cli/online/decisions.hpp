// The subcommands with which an operator gets a running cluster past an entry (docs/design.md, "Decisions").
#pragma once

#include <string>
#include <string_view>

#include "cli/common/connection.hpp"
#include "flotilla/survey.hpp"

namespace flotilla::cli {

/// Asks all members, and fails if one could not apply an entry of release 1.3, or none leads. The cluster need not be available.
Result<Health> ask_upgraded_cluster(Survey& survey, std::string_view otherwise);

/// Carries out `flotilla skip` without directories. Returns the exit status.
int skip_in_cluster(ConnectionWords connection, const std::string& entry, bool yes);

}  // namespace flotilla::cli
