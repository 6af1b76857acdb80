// Whether the stored schema has what a command, a query or a feature needs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/lmdb/catalog.hpp"
#include "flotilla/model/needs.hpp"

namespace flotilla::state {

/// Returns the first of the needed indexes, layouts and rules that cannot be used yet, as "table.name". For a
/// move that has not ended, it returns the name of the new table.
std::optional<std::string> first_unmet(const std::vector<model::Needs>& needs, const Catalog& catalog);

}  // namespace flotilla::state
