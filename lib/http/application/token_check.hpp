// Keeps a handler from using the application's permissions for a client whose token or sign-in has ended.
//
// A member admits a request with its own copy of the data, which may lag. Calls as the client are checked in the log, or in the
// transaction of their query. Calls as the application have no caller, so they are checked here.
#pragma once

#include <cstdint>

#include "flotilla/db.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::http {

/// A handler may sign its own user out, for example when it changes a password, and then go on. So a token that has ended is
/// accepted if the handler has run a command since the token was last seen to be valid. Thread: that of the handler.
class TokenCheck {
 public:
  /// Declares that no command which this thread has run so far has ended the token.
  void exclude_earlier_commands();
  /// Checks the token in this member's data. After a linearizable read, that includes each sign-out which the read has seen.
  [[nodiscard]] Result<void> check_here(DB& db, const model::Caller& caller);
  /// Catches up with the leader first.
  [[nodiscard]] Result<void> check_with_leader(DB& db, const model::Caller& caller);

 private:
  std::uint64_t commands_when_valid_ = 0;
  bool was_ended_by_handler_ = false;
};

}  // namespace flotilla::http
