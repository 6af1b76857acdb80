// Repeats the attempts of a transaction until one has no conflict: see flotilla/detail/attempt.hpp.
#pragma once

#include <chrono>
#include <optional>

#include "flotilla/detail/attempt.hpp"
#include "flotilla/options.hpp"

namespace flotilla::detail {

/// What a transaction needs of a member, which is real or simulated. Thread: the caller's, which all of these may block.
class TransactionHost {
 public:
  using Clock = std::chrono::steady_clock;

  TransactionHost() = default;
  TransactionHost(const TransactionHost&) = delete;
  TransactionHost& operator=(const TransactionHost&) = delete;
  virtual ~TransactionHost() = default;

  virtual const Declarations& program() const = 0;
  virtual const Options& options() const = 0;
  virtual Result<ReadTxn> read_local() = 0;
  virtual Result<ReadTxn> read_linearizable(std::chrono::milliseconds timeout) = 0;
  virtual Result<Bytes> commit(const Commit& call, const CallOptions& options) = 0;

  virtual bool is_closing() const = 0;
  virtual Clock::time_point now() const = 0;
  /// Waits for a random time of at most `longest`.
  virtual void back_off(Clock::duration longest) = 0;
};

/// Returns why an attempt must stop reading, if it must.
std::optional<Error> reason_to_stop(bool is_closing, bool is_late);
/// Fails unless the program has the commands that commit.
Result<void> check_commits(const Declarations& program);

}  // namespace flotilla::detail
