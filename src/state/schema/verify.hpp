// Compares indexes with their rows, also while they are built.
#pragma once

#include "flotilla/error.hpp"
#include "flotilla/model/declaration.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

/// See model::verify().
[[nodiscard]] Result<void> verify_indexes(const ReadTxn& txn, const detail::Declarations& program);

/// Checks a program before it starts: its types, and with a few rows, that its layouts lose nothing and its indexes still
/// have the same keys. Errors: version_unsupported; damaged, if that is why an index differs.
[[nodiscard]] Result<void> check_program(const ReadTxn& txn, const detail::Declarations& program);

}  // namespace flotilla::state
