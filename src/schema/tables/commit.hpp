// The command that commits a transaction (FORMAT.md#transactions).
#pragma once

#include <span>
#include <string_view>

#include "flotilla/detail/attempt.hpp"

namespace flotilla::state {

/// `ending` is what the transaction's function has returned. The command returns it too, unless there is a conflict.
detail::Commit commit_call(std::string_view label, const std::vector<detail::ReadCheck>& checks,
                           const std::vector<detail::RowWrite>& writes, const Result<Bytes>& ending);

}  // namespace flotilla::state
