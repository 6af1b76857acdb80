// The part of model::sql that needs SQLite.
#pragma once

#include "flotilla/sql.hpp"

namespace flotilla::sql {

/// Configures SQLite, which is not safe while other threads use it. So this is called when SQL is registered.
void prepare_library();

/// Runs a client's statement, which may read only what its caller may, and returns the encoded Rows, or
/// DescribedRows. If the caller takes parts, it gets all rows as such, each a DescribedRows, and the result is empty.
Result<Bytes> answer(const ReadTxn& txn, std::string_view text, std::span<const Value> parameters, const Limits& limits,
                     bool wants_types);

}  // namespace flotilla::sql
