// DB::command_until_known(): repeats a call under one request id.
#pragma once

#include <chrono>
#include <functional>

#include "flotilla/db.hpp"

namespace flotilla::client {

struct Repeating {
  std::function<Result<Bytes>(const CallOptions&)> attempt;
  std::chrono::milliseconds timeout;         ///< of an attempt, unless the call has its own
  std::chrono::milliseconds request_memory;  ///< for the caller's own request id, unless the call has its own
};

[[nodiscard]] Result<Bytes> until_known(const Repeating& database, CallOptions call,
                                        std::chrono::milliseconds patience);

}  // namespace flotilla::client
