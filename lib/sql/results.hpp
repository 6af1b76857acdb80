// The part of model::sql that needs SQLite.
#pragma once

#include "flotilla/sql.hpp"

namespace flotilla::sql {

/// Returns the encoded Rows of a statement from outside, which may read only what its caller may.
Result<Bytes> answer(const ReadTxn& txn, std::string_view text, std::span<const Value> parameters,
                     const Limits& limits);

}  // namespace flotilla::sql
