// Internal: the rules of the running log entry that commands in `lib` depend on. Applications must not use this header.
#pragma once

namespace flotilla::detail {

/// False in an entry of a release that stored such elements of a Redis sorted set in an arbitrary order.
bool refuses_unordered_elements() noexcept;

}  // namespace flotilla::detail
