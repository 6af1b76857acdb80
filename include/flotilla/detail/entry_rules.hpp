// Lets the standard commands follow the rules of the entry that runs them. Applications must not use this header.
#pragma once

#include <string_view>

#include "flotilla/txn.hpp"

namespace flotilla::detail {

/// See state::EntryRules.
bool guards_redis_tables();
/// Like WriteTable::insert(), but returns its error. Without EntryRules::classifies_errors, an exception would hide it.
Result<bool> insert_or_fail(WriteTable& table, std::string_view key, std::string_view value);

}  // namespace flotilla::detail
