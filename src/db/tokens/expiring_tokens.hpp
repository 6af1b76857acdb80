// Finds the named tokens that expire soon, for Status::expiring_tokens.
#pragma once

#include <vector>

#include "flotilla/status.hpp"
#include "state/store.hpp"

namespace flotilla::db {

/// Reads all tokens, but no sign-ins. Thread: apply.
std::vector<Status::ExpiringToken> find_expiring_tokens(const state::Store& store, LogTime now);

}  // namespace flotilla::db
