// The options of DB::call_waiting().
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "flotilla/caller.hpp"

namespace flotilla::model {

/// Cancels the waiting calls that were given a copy of it, also later ones. Any thread may use it.
class Canceller {
 public:
  Canceller();
  Canceller(const Canceller&) = default;  // also instead of a move, which would leave an unusable object
  Canceller& operator=(const Canceller&) = default;
  ~Canceller() = default;

  void cancel() const;
  bool is_cancelled() const;

  /// For the library. cancel() calls `notify` for as long as the result exists.
  [[nodiscard]] std::shared_ptr<void> listen(std::function<void()> notify) const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

struct WaitOptions {
  /// How long to wait for a change that lets the command succeed. Default: without a limit.
  std::optional<std::chrono::milliseconds> timeout = {};
  std::optional<Canceller> canceller = {};
  /// See CallOptions::caller.
  Caller caller = {};
};

}  // namespace flotilla::model

namespace flotilla::detail {

/// asio.hpp specialises this for all calls.
template <class Call>
struct AsyncResult {
  static void start(const auto&...) {
    static_assert(sizeof(Call) == 0, "this function needs #include <flotilla/asio.hpp>");
  }
};

}  // namespace flotilla::detail
