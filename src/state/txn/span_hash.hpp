// A hash of all pairs within a read set. If it is the same in two transactions, a command reads the same in both.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "state/txn/txn_state.hpp"
#include "state/values/read_set.hpp"

namespace flotilla::state {

/// Returns nullopt if the spans have too much data, belong to a log-structured index, or cannot be read.
std::optional<std::uint64_t> hash_of_spans(detail::TxnState& txn, std::span<const KeySpan> spans);

}  // namespace flotilla::state
