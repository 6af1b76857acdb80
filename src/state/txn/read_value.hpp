// Reads one value in a transaction of its own.
#pragma once

#include <optional>
#include <string_view>

#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"

namespace flotilla::state {

/// Returns nullopt if the table or the key does not exist.
inline Result<std::optional<Bytes>> read_value(const ReadResult& txn, std::string_view table, std::string_view key) {
  if (!txn) return fail(txn.error());
  const std::optional<std::string_view> found = txn->table(table).get(key);
  if (txn->error()) return fail(*txn->error());
  if (!found) return std::optional<Bytes>();
  return std::optional<Bytes>(*found);
}

}  // namespace flotilla::state
