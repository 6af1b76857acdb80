// Makes damaged data count as right, for `flotilla recover --salvage`.
#pragma once

#include <string>
#include <vector>

#include "flotilla/error.hpp"
#include "state/txn/database.hpp"

namespace flotilla::state {

/// Gives these tables, and the reserved one, the checksums and mirrors of what they now contain. Requires: nothing else writes.
[[nodiscard]] Result<void> accept_tables(const Database& database, const std::vector<std::string>& tables);

}  // namespace flotilla::state
