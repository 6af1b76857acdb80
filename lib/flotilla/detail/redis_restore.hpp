// Internal: the part of `flotilla restore` that knows the Redis data. Applications must not use this header.
#pragma once

#include <chrono>
#include <string_view>

#include "flotilla/command.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::detail {

/// Makes some of the Redis keys expire earlier by `span`. `from` is empty at first, and then the previous result. The
/// result is empty after the last key.
Result<Bytes> move_redis_expiries(WriteTxn& txn, std::chrono::microseconds span, std::string_view from);

/// Whether the Redis commands start timers with this command. Such timers still work if their ids change.
bool is_redis_timer(std::string_view command);

/// Returns the row of an ACL user without the passwords and permissions that a later row of that user lacks.
Bytes restrict_redis_user(std::string_view row, std::string_view later);

}  // namespace flotilla::detail
