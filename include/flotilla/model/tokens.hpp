// Named tokens give other programs limited permissions, over HTTP and with a Client. docs/tokens.md teaches them.
//
//   commands.add(model::tokens);
//   const std::string token = model::create_token(db, "alice", {.commands = {"bid"}, .queries = {"*"}}).value();
//   auto client = Client::open({.addresses = {address}, .token = token}).value();  // txn.caller() is now "alice"
//
// The database stores only a hash of each token, in the table `flotilla:tokens`.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/caller.hpp"
#include "flotilla/completion.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/feed.hpp"
#include "flotilla/txn.hpp"

namespace flotilla {
class Client;
class Commands;
class DB;
}  // namespace flotilla

namespace flotilla::detail {

struct TokensDeclaration {
  const TokensDeclaration& flotilla_declaration() const { return *this; }
  void add_to(Commands& commands) const;
};

/// Whether the text has the form of a named token.
bool is_named_token(std::string_view text);

}  // namespace flotilla::detail

namespace flotilla::model {

/// Pass this to Commands::add() on all members. Without it, a member accepts no named tokens. `flotilla serve` adds it.
inline constexpr auto tokens = detail::TokensDeclaration();

/// What a token may do. Anything else is refused. A name that ends in `*` stands for all names that begin like it.
struct Rights {
  /// A command or a query may use all tables, so check in its function what txn.caller() may see or change.
  std::vector<std::string> commands = {};
  std::vector<std::string> queries = {};
  /// Tables that it may read, list and watch, with their indexes; and topics that it may follow.
  std::vector<std::string> read = {};
  /// Tables that it may read, and change with the standard commands. The list `commands` has no effect on those.
  std::vector<std::string> write = {};
  /// Status, metrics, members, backups, migrations and tokens. Its holder can therefore obtain all other permissions.
  bool administer = false;
  /// Durable consumers whose events it may read and acknowledge. It needs no permission for their tables.
  std::vector<std::string> consume = {};
  /// Status, metrics, and the lists of members and consumers.
  bool monitor = false;
  /// SQL statements of its own, on the tables that it may read. No other permission includes this one.
  bool sql = false;

  friend bool operator==(const Rights&, const Rights&) = default;
};

struct TokenInfo {
  std::string name;
  Rights rights;
  LogTime created;
  std::optional<LogTime> expires = {};
  std::optional<LogTime> overlap_ends = {};  ///< until then, a text from before the last rotation works too
  bool is_suspended = false;                 ///< after a restore, until confirm_tokens()
};

struct Rotation {
  /// For how long the earlier texts of the token still work, unless they expire sooner.
  std::chrono::milliseconds overlap = std::chrono::hours(1);
  /// How long the new text is valid. Default: the lifetime that the previous text had.
  std::optional<std::chrono::milliseconds> lifetime = {};
};

/// Returns the new token, which cannot be shown again. A name has 1 to 64 letters, digits or characters of `-_.@`.
/// Errors: invalid_argument, also if the name is in use; unknown_command, if a voter lacks model::tokens; those of
/// command_until_known().
[[nodiscard]] Result<std::string> create_token(DB& db, std::string_view name, const Rights& rights);
[[nodiscard]] Result<std::string> create_token(Client& client, std::string_view name, const Rights& rights);
/// These create a token that expires after `lifetime` of log time, as if it were revoked then.
[[nodiscard]] Result<std::string> create_token(DB& db, std::string_view name, const Rights& rights,
                                               std::chrono::milliseconds lifetime);
[[nodiscard]] Result<std::string> create_token(Client& client, std::string_view name, const Rights& rights,
                                               std::chrono::milliseconds lifetime);
/// Returns a new text for the token, which keeps its name, permissions and request ids. Errors: not_found; and as above.
[[nodiscard]] Result<std::string> rotate_token(DB& db, std::string_view name, const Rotation& rotation = {});
[[nodiscard]] Result<std::string> rotate_token(Client& client, std::string_view name, const Rotation& rotation = {});
/// After this, no command of the token runs, and its watches end. A member that is cut off accepts it for local reads until it
/// catches up. Errors: not_found; and as above.
[[nodiscard]] Result<void> revoke_token(DB& db, std::string_view name);
[[nodiscard]] Result<void> revoke_token(Client& client, std::string_view name);
/// A restore suspends the tokens and Redis users that may have been revoked since. This lets all of them work again, so revoke
/// the unwanted ones first.
[[nodiscard]] Result<void> confirm_tokens(DB& db);
[[nodiscard]] Result<void> confirm_tokens(Client& client);
/// These return all tokens, sorted by name and with the suspended ones last, from a linearizable read.
[[nodiscard]] Result<std::vector<TokenInfo>> list_tokens(DB& db);
[[nodiscard]] Result<std::vector<TokenInfo>> list_tokens(Client& client);

/// Whether a call was refused because its token lacks a permission, or is unknown, revoked or expired.
bool is_denied(const Error& error);
/// Whether a call was refused because its token is unknown, revoked or expired.
bool is_unknown_token(const Error& error);

// ---- For services of your own, which act for their clients as the HTTP server does.

/// Finds the holder of a token, for CallOptions::caller and QueryOptions::caller. If this member does not know the token, it
/// first catches up with the leader. `done` runs as a Completion does. Errors: see is_unknown_token(); those of DB::barrier().
void authenticate_token(DB& db, std::string_view token, CompletionOf<Caller> done);
/// Calls `revoked` when this member learns that the token is revoked or expired, possibly more than once. It runs as a FeedHandler does.
[[nodiscard]] Result<Subscription> on_revocation(DB& db, const Caller& caller, std::function<void()> revoked);

}  // namespace flotilla::model

/// The last fields are optionals, because stored tokens may lack them.
template <>
struct flotilla::detail::Conversion<flotilla::model::Rights> {
  struct Stored {
    std::vector<std::string> commands, queries, read, write;
    bool administer = false;
    std::optional<std::vector<std::string>> consume = {};
    std::optional<bool> monitor = {};
    std::optional<bool> sql = {};
  };
  static Stored to(const model::Rights& rights);
  static model::Rights from(const Stored& stored);
};
