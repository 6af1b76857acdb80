// Keeps an old client from erasing a field that it does not know.
//
// A client that reads a row and sends it back has lost the newer fields, and its arguments get their defaults. The library cannot see
// where a command copies them to. So it goes by their names: a stored field with such a name must not fall back to that default.
#pragma once

#include <optional>
#include <string_view>

#include "flotilla/detail/open_table.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla::state {

/// Makes the command fail if this write would erase such a field. That includes removing a row with a value and adding one with the
/// default, in any order, because that is how a row gets another key.
void keep_unknown_fields(detail::WriteTxnState& command, const detail::OpenTable& table, std::string_view key,
                         std::optional<std::string_view> row);

}  // namespace flotilla::state
