// The query that tells `flotilla put` and `flotilla del` how to encode a correction (flotilla/model/corrections.hpp).
#pragma once

#include <string_view>

#include "flotilla/detail/declaration.hpp"

namespace flotilla::state {

inline constexpr std::string_view correction_types_query = "__correction_types";

/// Returns a schema row with the key type and the format in which every voter can read a correction of this table.
/// Error: invalid_argument, if no such types are known.
Result<Bytes> correction_types(const ReadTxn& txn, const detail::Declarations& program, std::string_view table);

}  // namespace flotilla::state
