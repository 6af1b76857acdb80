// How an operator gets a running cluster past an entry (docs/design.md, "Decisions").
#pragma once

#include <string>

#include "cli/common/connection.hpp"

namespace flotilla::cli {

/// Carries out `flotilla skip` without directories. Returns the exit status.
int skip_in_cluster(ConnectionWords connection, const std::string& entry, bool yes);

}  // namespace flotilla::cli
