// On whose behalf a call runs. model/tokens.hpp explains these classes.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"

namespace flotilla {
class ReadTxn;
namespace detail {
struct Callers;
}
}  // namespace flotilla

namespace flotilla::model {

/// What txn.caller() returns for a client without a token, on a route that admits those. No token can have this name.
inline constexpr std::string_view visitor = "(visitor)";

/// An action for which a named token needs permission. model::Rights says which ones a token has.
struct Permission {
  enum class Kind : std::uint8_t {
    nothing,  ///< asks only whether the token is valid
    command,
    query,
    read,  ///< a table with its indexes, or a topic of WriteTxn::notify()
    write,
    administer,
    monitor,
    consume,
  };
  Kind kind = Kind::administer;
  /// The name of the command, query, table or consumer. For `administer` and `monitor`, it describes the action for the error message,
  /// such as "make a backup".
  std::string_view name = {};
};

/// The holder of a named token, from model::authenticate_token(). Without a token, it is the application itself, which has all permissions.
/// Copies are cheap. Thread: any.
class Caller {
 public:
  Caller() = default;

  /// The name of the token; empty for the application.
  std::string_view name() const noexcept { return token_ ? std::string_view(token_->name) : std::string_view(); }
  /// Succeeds if the token is valid in `txn`, and has the permission. Pass the transaction from which you then read. Error:
  /// invalid_argument, for which model::is_denied() is true, and whose message says what is missing.
  [[nodiscard]] Result<void> check(const ReadTxn& txn, const Permission& wanted) const;

 private:
  friend struct detail::Callers;
  struct Token {
    std::string name;
    std::uint64_t id = 0;  ///< distinguishes it from earlier and later tokens of this name
    /// Identifies the text that the caller presented, because a rotation gives a token a new one.
    std::uint64_t secret = 0;
  };
  std::shared_ptr<const Token> token_;
};

}  // namespace flotilla::model
