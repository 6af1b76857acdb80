// Authenticates the holders of named tokens and sign-ins, and checks their permissions before a command reaches the
// log.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <tuple>

#include "flotilla/caller.hpp"
#include "flotilla/detail/declaration.hpp"
#include "member/leader/agreed_time.hpp"
#include "state/access/token_rows.hpp"

namespace flotilla {
class DB;
}

namespace flotilla::detail {

/// Requires: `db` was not moved from.
std::shared_ptr<const member::AgreedTime> agreed_time_of(DB& db);

struct Callers {
  /// `end` is the expiry of a sign-in. `time` is that of the member which has authenticated the caller. Without it, only
  /// the time of the log counts.
  static model::Caller make(std::string_view name, std::uint64_t id, std::uint64_t secret, LogTime end = LogTime::max(),
                            std::shared_ptr<const member::AgreedTime> time = {});
  /// Callers with the same identity have the same name and rights in every transaction.
  static std::tuple<std::string_view, std::uint64_t, std::uint64_t> identity_of(const model::Caller& caller) {
    if (!caller.token_) return {};
    return {caller.token_->name, caller.token_->id, caller.token_->secret};
  }
  /// flotilla/detail/host.hpp describes these two.
  static bool is_end_user(const model::Caller& caller);
  static model::Caller through_application(const model::Caller& caller);
  /// Returns the caller's token, if it is valid. Fails with no_leader if this member cannot tell whether it has expired.
  /// Requires: the caller has a name.
  static Result<state::StoredToken> token_of(const model::Caller& caller, const ReadTxn& txn);

  /// Returns the caller as the log entry of this command names it. Fails early if applying the entry would refuse the
  /// caller anyway. Requires: the caller has a name.
  static Result<state::CallerName> admit(const model::Caller& caller, const ReadTxn& txn, const Declarations& program,
                                         std::string_view command, std::span<const std::string_view> args);
  /// Prefixes the request id with the caller's name, so that no caller can occupy or probe the ids of another. An empty
  /// or overlong id is returned unchanged, and so is that of a caller without a name.
  static std::string own_request_id(const model::Caller& caller, const std::string& id);

 private:
  /// What each Caller with a name points to.
  struct Held : model::Caller::Token {
    LogTime end;
    std::shared_ptr<const member::AgreedTime> time;
    bool is_through_application = false;
  };
};

}  // namespace flotilla::detail
