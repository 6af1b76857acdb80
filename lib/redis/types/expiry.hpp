// Times at which keys expire, as commands name them.
#pragma once

#include <cstdint>
#include <string_view>

#include "redis/table/call.hpp"

namespace flotilla::redis {

/// Reads a time in seconds or milliseconds, from now or from 1970 on. Returns milliseconds since 1970. `command` is
/// named in the error.
std::int64_t expiry_of(const Call& call, std::size_t position, bool seconds, bool from_now, std::string_view command);

/// Reads `EX n`, `PX n`, `EXAT n` or `PXAT n` at `position`. nullopt: something else is there.
std::optional<std::int64_t> expiry_option(const Call& call, std::size_t position, std::string_view command);

}  // namespace flotilla::redis
