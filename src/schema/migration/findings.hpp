// Takes what one member has found into the stored schema of all (values/logged_findings.hpp).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// Returns the indexes and rules that this member has seen differ from their rows, and that are not logged yet. It
/// leaves out those that the program drops.
LoggedFindings unlogged_differences(const detail::Declarations& program, const StoredSchema& schema);
/// Adds the findings of an entry to the stored ones, as far as they still concern something in use. Runs in a command.
void log_findings(const LoggedFindings& found);
/// Removes the findings about the indexes and rules of a table, which is gone. Runs in a command.
void forget_findings(const std::string& table);

/// Describes the numbers that were cut off while the table was stored in this layout.
std::vector<std::string> truncations_in(const StoredSchema& schema, std::string_view table, std::string_view layout);

}  // namespace flotilla::state
