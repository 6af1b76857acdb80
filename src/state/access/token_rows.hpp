// The rows of named tokens, and the commands that change them. FORMAT.md#tokens
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/command.hpp"
#include "state/access/permissions.hpp"
#include "state/values/entry_rules.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

inline constexpr std::size_t token_hash_bytes = 32;
/// The names of all tokens sort before this key. The table's other rows, such as sign-ins, sort after it.
inline constexpr std::string_view token_names_end = "~";

/// One secret of a token, of which only the hash is stored. During the overlap of a rotation, a token has several.
struct TokenSecret {
  Bytes hash;
  std::optional<LogTime> end = {};  ///< when it expires
  Bytes timer = {};                 ///< the id of the timer that removes it then

  std::uint64_t id() const;
  bool is_valid_at(LogTime time) const { return !end || time < *end; }
};

struct StoredToken {
  std::uint32_t form = 2;  ///< the row format: 1 is that of a FirstToken
  std::uint64_t id = 0;    ///< the id of its first secret, which a rotation does not change
  model::Rights rights = {};
  LogTime created = {};
  std::vector<TokenSecret> secrets = {};  ///< the oldest first; never empty
  std::optional<std::chrono::milliseconds> lifetime = {};
  std::uint64_t generation = 0;  ///< raising it ends all sign-ins that this token has issued
  bool is_declared = false;      ///< a program declared it as an issuer; its hash is random, so nobody has its secret
};
/// The first format of a row, which stored tokens keep until they are rotated.
struct FirstToken {
  struct Rights {
    std::vector<std::string> commands, queries, read, write;
    bool administer = false;

    model::Rights take() {
      return {std::move(commands), std::move(queries), std::move(read), std::move(write), administer};
    }
  };
  Bytes hash;
  Rights rights;
  LogTime created;
};
/// Decodes either row format. Returns nullopt if the row is missing or is not a token.
std::optional<StoredToken> decode_token(std::optional<std::string_view> row);
/// Reads a row of the table of tokens.
using TokenLookup = std::function<std::optional<std::string_view>(std::string_view key)>;
/// Returns the caller's token if the caller's secret is valid at `time`. For a sign-in, it returns the issuer with the
/// permissions that a user inherits. For the errors, see model::is_unknown_token().
Result<StoredToken> token_of(const CallerName& caller, const TokenLookup& row_of, LogTime time);
Error unknown_token();
/// Whether this is one of the last 100 secrets that have expired. It lets a refusal say "expired" instead of "unknown".
bool has_expired_recently(std::uint64_t secret, const TokenLookup& row_of);
Error expired_token();
/// Requires: token_of() has accepted the caller in the same transaction.
model::Rights rights_of_caller(const Table& tokens, std::string_view caller);

/// These build the arguments of change_tokens().
std::vector<std::string> creation_args(std::string_view name, std::string_view hash, const model::Rights& rights,
                                       std::optional<std::chrono::milliseconds> lifetime = {});
std::vector<std::string> rotation_args(std::string_view name, std::string_view hash, const model::Rotation& rotation);
std::vector<std::string> revocation_args(std::string_view name);
std::vector<std::string> declaration_args(std::string_view name, const model::Rights& rights);
/// Checks whether the caller may run change_tokens() with these arguments. An issuer may issue and end its own
/// sign-ins without `administer`, so the name of the command alone cannot decide that.
Result<void> permit_token_change(std::string_view caller, const model::Rights& rights, const Args& args);
/// Returns the token, or fails with not_found if it is missing or has expired.
Result<StoredToken> valid_token(WriteTxn& txn, std::string_view name);
/// Creates an issuer without a secret, or updates its permissions. `rights` is an encoded model::Rights.
Result<StoredToken> declare_token(WriteTxn& txn, std::string_view name, std::string_view rights);
/// Replaces the token at `key` by a version with some of its secrets, which may end earlier. nullopt removes it.
void restrict_token(WriteTxn& txn, std::string_view key, std::optional<StoredToken> restricted);
/// The command.
Result<Bytes> change_tokens(WriteTxn& txn, const Args& args, const EntryRules& rules);

// These parts of it also serve state/earlier.
Error token_usage();
Error unreadable_token();
Result<void> check_creation(std::string_view name, std::string_view hash, std::string_view rights);
Result<Bytes> insert_token(WriteTxn& txn, std::string_view name, const model::Rights& rights, std::string_view row);
Result<Bytes> remove_token_row(WriteTxn& txn, std::string_view name);

}  // namespace flotilla::state
