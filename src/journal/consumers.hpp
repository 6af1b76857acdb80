// The consumers for which a member keeps its journal.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "flotilla/status.hpp"
#include "journal/lineage.hpp"
#include "state/store.hpp"

namespace flotilla::journal {

/// Whether the database has ever had one. Thread: any.
bool has_had_consumers(const state::Store& store);
/// Returns nullopt if they cannot be read now. Thread: apply.
std::optional<std::vector<Status::Consumer>> consumers_of(const state::Store& store, const Lineage& lineage = {});
/// Says why a consumer cannot go on if it has acknowledged events that a changed replay has replaced.
std::optional<Error> why_stranded(std::string_view name, Index position, LogTime acknowledged, const Lineage& lineage);

}  // namespace flotilla::journal
