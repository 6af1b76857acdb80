// DB::command_until_known(): repeats a call under one request id.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "flotilla/db.hpp"

namespace flotilla::client {

/// How a DB or a Client makes one attempt, and its defaults.
struct RepeatedCall {
  std::function<Result<Bytes>(const CallOptions&)> attempt;
  std::chrono::milliseconds timeout;         ///< of an attempt, unless the call has its own
  std::chrono::milliseconds request_memory;  ///< the default for a call that brings its own request id
};

/// Decides when a call is repeated, and how it ends.
class Repetition {
 public:
  /// `database` gives only the defaults.
  Repetition(const RepeatedCall& database, CallOptions call, std::chrono::milliseconds patience);

  /// The options of the next attempt.
  const CallOptions& call() const { return call_; }
  bool may_take_effect() const { return may_take_effect_; }
  /// Takes the result of an attempt. Returns the pause before the next one, or nullopt if there is none.
  std::optional<std::chrono::milliseconds> pause_after(const Result<Bytes>& attempt);
  /// Returns the result of the whole call, given that of its last attempt.
  Result<Bytes> conclude(Result<Bytes> last) const;

 private:
  CallOptions call_;
  std::chrono::milliseconds timeout_;
  std::chrono::steady_clock::time_point deadline_;
  std::chrono::milliseconds pause_{5};
  bool may_take_effect_ = false;
};

bool is_worth_repeating(const Error& error);
std::string new_request_id();

[[nodiscard]] Result<Bytes> until_known(const RepeatedCall& database, CallOptions call,
                                        std::chrono::milliseconds patience);

}  // namespace flotilla::client
