// The options and the results of queries. model/query.hpp explains them.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/caller.hpp"
#include "flotilla/completion.hpp"
#include "flotilla/error.hpp"
#include "flotilla/signature.hpp"
#include "flotilla/types.hpp"

namespace flotilla {
enum class Consistency : std::uint8_t;  // db.hpp
}

namespace flotilla::model {

struct QueryOptions {
  /// Default: local on a DB or with `at_least`; otherwise linearizable. For a live query, it applies to the first result.
  std::optional<Consistency> consistency = {};
  /// A local query first waits until the member has applied this entry, such as Answer::index from another member.
  Index at_least = {};
  /// Includes all waiting. A query that exceeds it ends with `timeout` at one of its next reads. For a live query, it limits each
  /// run. Default: as for commands.
  std::optional<std::chrono::milliseconds> timeout = {};
  /// See CallOptions::caller.
  Caller caller = {};
  /// See CallOptions::signature.
  SharedSignature signature = {};
};

template <class R = Bytes>
struct Answer {
  R value;
  Index index;  ///< the query saw all log entries up to this one
};
template <class R>
using AnswerHandler = std::function<void(const Result<Answer<R>>&)>;

/// A live query, which ends when this object is destroyed. Move-only.
class [[nodiscard]] LiveQuery {
 public:
  /// For the library. A DB and a Client each implement this.
  class State {
   public:
    virtual ~State() = default;
    virtual void end() = 0;
    virtual Result<void> connected() const = 0;
  };

  LiveQuery() = default;
  explicit LiveQuery(std::shared_ptr<State> state) : state_(std::move(state)) {}
  LiveQuery(LiveQuery&&) noexcept = default;
  LiveQuery& operator=(LiveQuery&& other) noexcept {
    const LiveQuery old(std::exchange(state_, std::move(other.state_)));
    return *this;
  }
  /// Waits until the handler is not running, unless the handler itself is the caller. The handler is not called again.
  ~LiveQuery() {
    if (state_) state_->end();
  }

  /// Succeeds if a member that knows a leader serves the query. Otherwise the last result may be stale, and the error says why.
  [[nodiscard]] Result<void> connected() const {
    return state_ ? state_->connected() : fail(Errc::closed, "this live query is empty, or was moved from");
  }

 private:
  std::shared_ptr<State> state_;
};

// model/query.hpp defines these.
template <class Signature>
class Query;
template <class R>
struct QueryCall;

}  // namespace flotilla::model

namespace flotilla::detail {

using AnswerCompletion = CompletionOf<model::Answer<Bytes>>;

/// asio.hpp specialises this for all queries.
template <class Call>
struct AsyncQuery {
  static void start(const auto&...) {
    static_assert(sizeof(Call) == 0, "async_query() needs #include <flotilla/asio.hpp>");
  }
};

}  // namespace flotilla::detail
