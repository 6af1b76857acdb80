// The consumers for which a member keeps its journal.
#pragma once

#include <optional>
#include <vector>

#include "flotilla/status.hpp"
#include "state/store.hpp"

namespace flotilla::journal {

/// Whether the database has ever had one. Thread: any.
bool has_had_consumers(const state::Store& store);
/// Returns nullopt if they cannot be read now. Thread: apply.
std::optional<std::vector<Status::Consumer>> consumers_of(const state::Store& store);

}  // namespace flotilla::journal
