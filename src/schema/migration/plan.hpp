// Finds the steps that lead from the stored schema to what a program declares.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/lmdb/catalog.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/status.hpp"

namespace flotilla::state {

/// Whether steps of this kind drop something.
bool only_removes(Status::Step::Kind kind);

/// Returns the first of the planned steps that can run, or nullptr. A step that `is_stuck` holds up only those that need
/// it, so that one bad row does not leave all other constraints unenforced. It also holds up all destructive ones.
const Status::Step* next_step(const std::vector<Status::Step>& steps, bool may_destroy,
                              const std::function<bool(const Status::Step&)>& is_stuck);

/// Returns the steps for Status::steps. Running steps come first, and those that discard data last. So nothing is gone
/// if another step fails, and a new index is ready before the one that it replaces is dropped. Unless
/// `records_meanings` is set, the plan leaves out the steps that would only record meanings or sequences.
std::vector<Status::Step> plan_steps(const detail::Declarations& program, const Catalog& catalog,
                                     bool records_meanings = false);

}  // namespace flotilla::state
