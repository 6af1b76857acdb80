// Caveats: what went wrong in a named request that succeeded, for the callers that retry it.
//
// While the voters' programs differ, a command can store a number that only the newer program knows to be cut off. The
// row of its request must be the same on all members, because it decides the digest of a retry. So a member keeps its
// caveat in a row of its own, which changes only what this member answers. The others learn of it from the
// LoggedFindings.
//
// Thread: apply.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "flotilla/types.hpp"
#include "state/rows/requests.hpp"
#include "state/rows/rows.hpp"

namespace flotilla::state {

bool is_sound_caveat(std::string_view key, std::string_view value);

// These functions return LMDB's code.

/// `index` is that of the entry that ran the request.
int store_caveat(const Rows& rows, Index index, std::string_view request_id, std::string_view text);
/// Leaves `text` as it is if the request has no caveat. `schema` may be nullptr.
int find_caveat(const Rows& rows, const StoredSchema* schema, Index index, std::string& text);
/// Removes at most `count` of the oldest caveats, as far as their requests are forgotten.
int remove_caveats(const Rows& rows, Requests& requests, std::uint64_t time, std::size_t count);

}  // namespace flotilla::state
