// After a restore or a recovery, the tokens and Redis users that may have been revoked since wait for the operator.
// FORMAT.md#suspension
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

inline constexpr std::string_view redis_users_table = "redis:users";
/// The row of a suspended token moves to a key with this prefix, where no check of a caller finds it.
inline constexpr std::string_view suspended_prefix = "~suspended ";

std::string suspended_key(std::string_view token);
/// Returns the name of the token whose row has this key, suspended or not. It is empty for other rows.
std::string_view token_in_key(std::string_view key);

/// Whether a row of redis_users_table lets its user sign in.
bool is_enabled_user(std::string_view row);

/// Takes the row with this key out of use.
using Suspension = void (*)(WriteTxn& txn, std::string_view key);
/// Returns what suspends a token, switches a Redis user off, or marks a consumer. Returns nullptr for any other row, and for
/// a token or a user that is out of use already.
Suspension suspension_of(std::string_view table, std::string_view key, std::string_view row);

/// The command of the entry that ends a recovery. Every program has it, but no caller can run it.
inline constexpr std::string_view after_recovery_command = "__after_recovery";
/// Suspends all tokens and Redis users, and marks all consumers, because the recovery may have lost entries.
const CommandFn& after_recovery();

std::vector<std::string> confirmation_args();
/// Lets all of them work again, except for a token whose name is in use, and a user that has been changed.
void confirm_suspended(WriteTxn& txn);

}  // namespace flotilla::state
