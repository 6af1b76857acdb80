// What the permissions of a named token allow (FORMAT.md#tokens). The outcome of log entries depends on these rules, so
// they cannot change once they are released.
#pragma once

#include <cstddef>
#include <string_view>

#include "commands/command_label.hpp"
#include "flotilla/model/tokens.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

inline constexpr std::string_view tokens_table = "flotilla:tokens";
inline constexpr std::string_view jobs_table = "flotilla:jobs";
inline constexpr std::string_view leases_table = "flotilla:leases";

/// Fails with invalid_argument, naming the missing permission, unless `rights` allow `wanted`. `token` is the name for
/// that message. Unless `schema` is nullptr, reading an index needs the permission for the table that owns it.
Result<void> permit(std::string_view token, const model::Rights& rights, model::Permission wanted,
                    const StoredSchema* schema);

inline constexpr std::size_t token_name_bytes_max = 64;
bool is_token_name(std::string_view name);

/// Whether the token is granted this consumer by the permission `write` for "consumer:NAME".
/// Such a token also needs permission to read everything that the consumer delivers.
bool has_legacy_consumer_grant(const model::Rights& rights, std::string_view name);

}  // namespace flotilla::state
