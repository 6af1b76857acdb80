// Finds the steps that lead from the stored schema to what a program declares.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/lmdb/catalog.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/status.hpp"

namespace flotilla::state {

/// Returns the steps for Status::steps. Running steps come first, and those that discard data last. So nothing is gone
/// if another step fails, and a new index is ready before the one that it replaces is dropped. Unless
/// `records_meanings` is set, the plan leaves out the steps that would only record meanings or sequences.
std::vector<Status::Step> plan_steps(const detail::Declarations& program, const Catalog& catalog,
                                     bool records_meanings = false);

/// Returns the first of the needed indexes, layouts and rules that a command cannot use yet, as "table.name". For a
/// move that has not ended, it returns the name of the new table.
std::optional<std::string> first_unmet(const std::vector<model::Needs>& needs, const Catalog& catalog);

}  // namespace flotilla::state
