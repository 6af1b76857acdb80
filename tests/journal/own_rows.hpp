// The library's own rows of a store, for comparisons with another store.
#pragma once

#include <map>
#include <string>

#include "state/rows/requests.hpp"
#include "state/store.hpp"
#include "state/txn/database.hpp"

namespace flotilla::test {

/// The rows of tables have their checksums, so these stand for all data. Each member removes expired requests at its own pace,
/// and their index depends on its batches.
inline std::map<std::string, std::string> own_rows(const state::Store& store) {
  std::map<std::string, std::string> rows;
  state::buffer::MergedPairs pairs;
  const auto txn = store.databases().get()->read_applied(pairs).value();
  state::Rows(pairs, store.databases().get()->environment().reserved())
      .each("", [&](std::string_view key, std::string_view value) {
        std::uint64_t expires = UINT64_MAX;
        if (key.starts_with(state::request_log_prefix) || key.starts_with(state::request_chunk_prefix)) return true;
        if (key == state::request_index_key) value = {};
        if (key.starts_with(state::named_prefix))
          expires = state::decode_request(value).value_or(state::Request()).expires;
        if (expires > store.machine().applied_time()) rows.emplace(key, value);
        return true;
      });
  return rows;
}

}  // namespace flotilla::test
