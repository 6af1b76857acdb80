// Internal: how the built-in servers of different members ask each other. Applications must not use this header.
#pragma once

#include <memory>
#include <string>

#include "flotilla/db.hpp"

namespace flotilla::detail {

/// Registers a query on this member only, so it may answer from the member's memory. Lists of queries leave it out. `name` begins
/// with "__", so a token needs the permission `administer`. Destroying the result removes the query, and waits until `run` is not
/// running.
[[nodiscard]] std::shared_ptr<void> offer_query(DB& db, const std::string& name, model::QueryFn run);

}  // namespace flotilla::detail
