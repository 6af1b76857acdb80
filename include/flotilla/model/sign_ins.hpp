// A sign-in is a short-lived token for an end user, whom your program has verified. docs/tokens.md teaches them.
//
//   const model::Issuer web{"web", model::Rights{.commands = {"bid"}, .queries = {"board"}}};
//   commands.add(web);
//   const model::SignIn alice = model::issue_sign_in(db, web, "1042", std::chrono::hours(1)).value();
//   // In calls with alice.token, txn.caller() is "web:1042", and model::user_of(txn, "web") is "1042".
//
// Every voter needs model::tokens. The functions that take a DB or a Client block, and retry through a failover.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/model/tokens.hpp"

namespace flotilla::model {

/// A named token may issue and end its own sign-ins if Rights::commands has exactly this name. No pattern grants it.
inline constexpr const char* sign_in_right = "flotilla:sign_in";

/// The named token whose permissions a sign-in has, except those to administer and to issue sign-ins. All users of an
/// issuer have the same permissions, so each role needs its own. Pass it to Commands::add(), which also adds model::tokens. A
/// member then gives this name no other permissions.
struct Issuer {
  std::string name;
  /// issue_sign_in() stores these, or else those that were passed to Commands::add(). Without either, the token must exist.
  std::optional<Rights> rights = {};

  // For the library:
  const Issuer& flotilla_declaration() const { return *this; }
  void add_to(Commands& commands) const;
};

struct SignIn {
  std::string token;  ///< cannot be shown again
  LogTime expires;
  std::string caller;  ///< as txn.caller() returns it
};

/// Creates the issuer as a token that has no text, or updates its permissions, also for existing sign-ins. All members may call this at
/// once. It needs full access or the permission `administer`. Errors: invalid_argument, also if create_token() has taken the name or
/// Commands::add() got other permissions; unknown_command, if a voter lacks sign-ins; those of command_until_known().
[[nodiscard]] Result<void> declare_issuer(DB& db, const Issuer& issuer);
[[nodiscard]] Result<void> declare_issuer(Client& client, const Issuer& issuer);

/// `user` is 1 to 255 bytes of UTF-8 without control characters, and `lifetime` is at most 366 days. If the user already has 100
/// sign-ins, the one that expires first ends. Errors: not_found, if there is no such issuer; invalid_argument, if this DB or
/// Client has used other permissions for the issuer before; and as above.
[[nodiscard]] Result<SignIn> issue_sign_in(DB& db, const Issuer& issuer, std::string_view user,
                                           std::chrono::milliseconds lifetime);
[[nodiscard]] Result<SignIn> issue_sign_in(Client& client, const Issuer& issuer, std::string_view user,
                                           std::chrono::milliseconds lifetime);

/// Ends one sign-in, as revoke_token() ends a token. It is no error if it has already ended.
[[nodiscard]] Result<void> end_sign_in(DB& db, std::string_view token);
[[nodiscard]] Result<void> end_sign_in(Client& client, std::string_view token);
/// Ends all sign-ins of a user, who need not have any. Errors: as for issue_sign_in().
[[nodiscard]] Result<void> end_sign_ins(DB& db, std::string_view issuer, std::string_view user);
[[nodiscard]] Result<void> end_sign_ins(Client& client, std::string_view issuer, std::string_view user);
/// Does the same within a command of your own, such as one that changes a password. It works for any caller.
void end_sign_ins(WriteTxn& txn, std::string_view issuer, std::string_view user);
/// Ends the sign-ins of all users of an issuer, in constant time. Errors: as for issue_sign_in().
[[nodiscard]] Result<void> end_all_sign_ins(DB& db, std::string_view issuer);
[[nodiscard]] Result<void> end_all_sign_ins(Client& client, std::string_view issuer);

/// Returns the user if the caller has a sign-in of this issuer. Returns nullopt for users of other issuers, named tokens,
/// timers, and callers with full access.
std::optional<std::string> user_of(std::string_view caller, std::string_view issuer);
template <class Txn>
requires requires(const Txn& txn) {
  txn.caller();
}
std::optional<std::string> user_of(const Txn& txn, std::string_view issuer) {
  return user_of(txn.caller(), issuer);
}
inline std::optional<std::string> user_of(const Caller& caller, std::string_view issuer) {
  return user_of(caller.name(), issuer);
}

}  // namespace flotilla::model

namespace flotilla::detail {

/// The command behind a function above, for the built-in servers, which must not block.
struct SignInCall {
  static SignInCall issue(const model::Issuer& issuer, std::string_view user, std::chrono::milliseconds lifetime);
  static SignInCall end(std::string_view issuer, std::string_view user);
  /// Fails if the caller has no sign-in.
  static Result<SignInCall> end(const model::Caller& caller);

  static std::string_view command();
  /// Returns the error with a clearer message if it means that a voter lacks the command.
  static Error explained(const Error& error);
  /// Makes the sign-in from the result of the command that issue() has described.
  Result<model::SignIn> issued(std::string_view result) const;

  std::vector<std::string> args;
  std::string digits = {};  ///< the secret part of the new token. Only its hash leaves this process
};

}  // namespace flotilla::detail
