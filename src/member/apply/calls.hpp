// The calls of this process that are not complete yet.
//
// Invariant: every call that begin() admitted is completed exactly once, by the thread that takes it first. The applier
// completes it with its result, and the loop with a refusal, a timeout or `outcome_unknown`.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <future>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/executor.hpp"
#include "base/log_sink.hpp"
#include "base/sequence_map.hpp"
#include "flotilla/db.hpp"
#include "flotilla/error.hpp"
#include "flotilla/metrics.hpp"
#include "flotilla/options.hpp"
#include "member/apply/blocked_calls.hpp"
#include "state/values/payload.hpp"

namespace flotilla::member {

/// Runs a function of the caller that receives a result. An exception must not stop the thread that completes calls, so
/// this only logs it. `sink` may be nullptr.
template <class F>
void complete(const LogSink* sink, F&& function) {
  const auto log = [sink](std::string_view what) {
    if (sink == nullptr) return;
    log_line(*sink, LogLevel::error,
             "a completion of the application threw an exception: {}. The result of its call still holds. Catch "
             "exceptions inside the completion",
             what);
  };
  try {
    function();
  } catch (const std::exception& thrown) {
    log(thrown.what());
  } catch (...) {
    log("something that is not a std::exception");
  }
}

/// Counts the calls that fail, for each reason. Thread: any.
class Failures {
 public:
  void add(const Error& error) noexcept {
    const auto code = static_cast<std::size_t>(error.code().value());
    if (code < counts_.size()) counts_[code].fetch_add(1, std::memory_order_relaxed);
  }
  /// Returns the reasons that have occurred.
  std::vector<FailedCalls> report() const;

 private:
  std::array<std::atomic<std::uint64_t>, 64> counts_{};  ///< by Errc
};

/// Receives the result of a call: a promise, a function or a thread that waits.
class Done {
 public:
  explicit Done(std::promise<Result<Bytes>> promise) : promise_(std::move(promise)) {}
  explicit Done(Completion function) : function_(std::move(function)) {}
  explicit Done(BlockedCalls::Caller& caller) : caller_(&caller) {}

  bool is_blocked() const noexcept { return caller_ != nullptr; }

  /// When the call was made.
  Duration begun{};

  /// Where an exception of the caller's function is logged.
  const LogSink* log_sink = nullptr;
  Failures* failures = nullptr;

  /// `wakes`: see BlockedCalls::Caller::answer().
  void operator()(Result<Bytes> result, bool wakes = true) {
    if (!result && failures != nullptr) failures->add(result.error());
    if (is_blocked()) {
      caller_->answer(std::move(result), wakes);
    } else if (!promise_) {
      complete(log_sink, [&] { function_(std::move(result)); });
    } else {
      promise_->set_value(std::move(result));
    }
  }

 private:
  std::optional<std::promise<Result<Bytes>>> promise_;
  Completion function_;
  BlockedCalls::Caller* caller_ = nullptr;
};

/// Largest distance between the oldest incomplete call and the newest one. All members remember the results of the
/// calls in this range, and a session has room for this many. Beyond it, this member refuses new calls. Otherwise they
/// would be refused only after they went through the log.
inline constexpr std::uint64_t outstanding_max = 16'384;

/// Thread: any.
class Calls {
 public:
  Calls(std::uint64_t session, const Options& options) : session_(session), options_(options) {}

  struct Ticket {
    state::CallId id;
    std::uint64_t acknowledged_below = 0;
  };
  /// Admits a call of `bytes` and gives it an id. Errors: overloaded, or the reason that was given to refuse_new().
  /// After an error, `done` is unchanged.
  [[nodiscard]] Result<Ticket> begin(std::size_t bytes, Done& done);
  /// The caller must run the result. Returns nullopt if the call is already complete.
  [[nodiscard]] std::optional<Done> take(std::uint64_t sequence);
  /// Takes all incomplete calls, so that a member that stops can complete them.
  [[nodiscard]] std::vector<Done> take_all();
  /// Makes every later begin() fail with `why`.
  void refuse_new(Error why);
  std::uint64_t session() const { return session_; }
  std::size_t size() const;
  Failures& failures() { return failures_; }
  const std::shared_ptr<BlockedCalls>& blocked() const { return blocked_; }

 private:
  struct Waiting {
    Done done;
    std::size_t bytes;
  };

  /// Sequence of the oldest incomplete call, or of the next call if all are complete. Requires: mutex_.
  std::uint64_t oldest() const { return waiting_.empty() ? next_sequence_ : waiting_.first(); }

  const std::uint64_t session_;
  const Options& options_;
  mutable std::mutex mutex_;
  std::optional<Error> refused_;
  std::size_t bytes_ = 0;
  std::uint64_t next_sequence_ = 1;
  SequenceMap<Waiting> waiting_;
  Failures failures_;
  const std::shared_ptr<BlockedCalls> blocked_ = std::make_shared<BlockedCalls>();
};

}  // namespace flotilla::member
