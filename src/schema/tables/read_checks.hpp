// Makes the checks of a transaction from its reads, and compares them with a later state. The outcome of log entries depends on
// these limits and on the digest, so a release freezes them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "flotilla/detail/attempt.hpp"
#include "flotilla/model/reader.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

inline constexpr std::size_t checks_max = 4096;
/// Of all checks together. The weight of a pair is its size and pair_weight.
inline constexpr std::uint64_t checked_weight_max = 1 << 20;
inline constexpr std::uint64_t pair_weight = 64;

/// Returns the recorded table that has this name, or an index or a total of this name; otherwise nullptr.
const KnownTable* owning_table(const StoredSchema* schema, std::string_view table);
/// Returns the hash of that table; otherwise 0.
std::uint64_t schema_hash(const StoredSchema* schema, std::string_view table);

/// Sets the weight and the digest. It stops reading once the weight exceeds `weight_max`.
void measure(detail::ReadCheck& check, const Table& table, std::uint64_t weight_max);
/// Names the keys for people, such as `the row 7 of accounts`.
std::string keys_text(const StoredSchema* schema, const detail::ReadCheck& check);

/// Whether the checks are within the limits, as those from an Attempt are.
bool are_valid(std::span<const detail::ReadCheck> checks);
/// Fails with a Conflict at the first check that does not hold in `txn`, which is at `index`. It asks `may_read` before it reads a
/// table, because a client could otherwise guess rows with checks of its own. Requires: are_valid().
Result<void> compare(model::Reader txn, const StoredSchema* schema, Index index,
                     std::span<const detail::ReadCheck> checks,
                     const std::function<Result<void>(std::string_view table)>& may_read);
Error schema_conflict(std::string_view table, Index index);

}  // namespace flotilla::state
