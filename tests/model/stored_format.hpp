// The format of a simulated member's database.
#pragma once

#include <doctest/doctest.h>

#include "flotilla/testing.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/change_rows.hpp"
#include "state/txn/database.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::model_test {

inline std::uint32_t format_of(const ReadTxn& txn) {
  detail::ReadTxnState& state = detail::ReadTxnState::of(txn);
  return state::decode_format(state.get(state.database().environment().reserved(), state::format_key).value()).value();
}

/// Gives the first member the format that release 1.2 would have left. Requires: no call has had a request id.
inline void use_format_of_1_2(testing::Cluster& cluster) {
  cluster.run_for(std::chrono::seconds(1));  // empties the write buffer
  const auto downgrade = [](const state::Rows& rows) {
    const auto schema = state::read_schema(rows).value();
    const int code = rows.put(state::format_key, state::encode_format(!schema                       ? 5
                                                                      : schema->needs_release_1_2() ? 7
                                                                                                    : 6));
    return code != 0 ? code : rows.remove(state::request_index_key);
  };
  REQUIRE(state::change_rows(detail::ReadTxnState::of(cluster.read(0).value()).database().environment(), "downgrade",
                             downgrade));
  cluster.close(0);
  REQUIRE(cluster.start(0));
  cluster.run_for(std::chrono::seconds(5));
}

}  // namespace flotilla::model_test
