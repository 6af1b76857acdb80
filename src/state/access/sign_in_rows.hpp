// The sign-ins of end users (FORMAT.md#sign-ins). Their rows are in the table of tokens, so every check that protects
// the tokens also protects them.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "state/access/token_rows.hpp"

namespace flotilla::state {

/// The parts of a caller's name. "web:1042" is the user 1042, signed in by the token "web". A plain token has no user.
struct CallerParts {
  std::string_view token;
  std::optional<std::string_view> user = {};

  static CallerParts of(std::string_view caller);
};
std::string caller_name(std::string_view issuer, std::string_view user);
bool is_user_name(std::string_view user);
/// Returns an error if the caller has a sign-in. Permissions are for whole tables, so one user could change the rows of all others.
std::optional<Error> refuse_transaction(std::string_view caller);

struct StoredSignIn {
  Bytes hash;
  std::uint64_t issuer_id = 0;
  std::uint64_t generation = 0;  ///< of the issuer when it issued this; see StoredToken::generation
  LogTime issued = {};
  LogTime end = {};

  bool is_valid_at(LogTime time, const StoredToken& issuer) const;
};
std::string sign_in_key(std::string_view caller, std::uint64_t id);
/// Returns nullopt if the key is not that of a sign-in.
std::optional<std::string_view> issuer_in_key(std::string_view key);
std::optional<StoredSignIn> decode_sign_in(std::optional<std::string_view> row);

/// Returns the token that issued the caller's sign-in. Fails unless the sign-in is valid at `time`.
Result<StoredToken> issuer_of(const CallerName& caller, const TokenLookup& row_of, LogTime time);
Error unknown_sign_in();
Error expired_sign_in();

/// These two build arguments for change_tokens(). With `rights`, the command first declares the issuer.
std::vector<std::string> sign_in_args(std::string_view issuer, std::string_view user, std::string_view hash,
                                      std::chrono::milliseconds lifetime,
                                      const std::optional<model::Rights>& rights = {});
std::vector<std::string> sign_out_args(const CallerParts& whom, std::optional<std::uint64_t> id = {});
/// Whether this log entry issues a sign-in. A full database still accepts the token command, so that tokens can be
/// revoked. It must not accept sign-ins, which would use up the space that is reserved for removals.
bool is_sign_in_call(std::string_view payload);

/// These three are actions of change_tokens(). add_sign_in() returns the time at which the sign-in expires.
Result<Bytes> add_sign_in(WriteTxn& txn, const Args& args, const EntryRules& rules);
Result<Bytes> sign_out(WriteTxn& txn, const Args& args);
void sweep_sign_ins(WriteTxn& txn);

/// `end` is that of the row at `key`.
void remove_sign_in(WriteTable& tokens, std::string_view key, LogTime end);
/// Removes all sign-ins of one user of this issuer.
void remove_sign_ins(WriteTable tokens, std::string_view issuer, std::string_view user);

}  // namespace flotilla::state
