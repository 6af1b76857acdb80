// Holds back a write that could break a declared constraint whose migration step has not come far enough to judge it.
//
// A constraint counts once all voters declare it. Until then, the cluster behaves as the older program does, and the step
// will list what that has written.
#pragma once

#include <optional>
#include <string_view>

#include "flotilla/detail/open_table.hpp"

namespace flotilla::state {

/// To be called before each write to a declared table. Without a `row`, it removes one or all. Throws model::NotReady.
void check_enforced(const detail::OpenTable& table, std::string_view key, std::optional<std::string_view> row);

}  // namespace flotilla::state
