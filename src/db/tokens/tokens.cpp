// Creates, lists, rotates and revokes named tokens: see flotilla/model/tokens.hpp.
#include "flotilla/model/tokens.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "client/token_text.hpp"
#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "flotilla/client.hpp"
#include "flotilla/detail/sha.hpp"
#include "flotilla/encoding.hpp"
#include "state/access/suspension.hpp"
#include "state/access/token_rows.hpp"
#include "state/earlier/first_tokens.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla {
namespace {

/// A list of tokens comes in pages of about this size.
constexpr std::size_t token_page_bytes = 1U << 20;
constexpr std::chrono::seconds token_command_timeout{30};

model::TokenInfo info_of(std::string_view name, const state::StoredToken& token) {
  model::TokenInfo info{std::string(name), token.rights, token.created};
  info.expires = token.secrets.back().end;
  if (token.secrets.size() > 1) info.overlap_ends = token.secrets[token.secrets.size() - 2].end;
  return info;
}

/// The query that returns a page of the tokens after the key in its first argument.
Result<Bytes> tokens_after(const ReadTxn& txn, const Args& args) {
  std::vector<model::TokenInfo> page;
  std::size_t bytes = 0;
  const Table tokens = txn.table(state::tokens_table);
  for (const std::string_view prefix : {std::string_view(), state::suspended_prefix}) {
    const std::string low = std::max(std::string(args[0]) + '\0', std::string(prefix));
    const std::string high = std::string(prefix).append(state::token_names_end);
    if (low >= high) continue;
    for (const auto [key, row] : tokens.range(low, high)) {
      auto token = state::decode_token(row);
      if (!token) continue;
      page.push_back(info_of(key.substr(prefix.size()), *token));
      page.back().is_suspended = !prefix.empty();
      bytes += key.size() + row.size();
      if (bytes > token_page_bytes) return encode_value(page);
    }
  }
  return encode_value(page);
}

/// Adds the likely reason to the error of a cluster that lacks the command or the query.
Error with_token_advice(const Error& error) {
  if (error != Errc::unknown_command) return error;
  return {error.code(),
          "named tokens work only once every voter has model::tokens (in Python, tokens=True): " + error.message(),
          error};
}

template <class Database>
Result<void> change_tokens(Database& database, const std::vector<std::string>& args) {
  const auto changed = database.command_until_known(tokens_command, args, {}, token_command_timeout);
  return changed ? Result<void>() : fail(with_token_advice(changed.error()));
}

template <class Database>
Result<void> revoke_on(Database& database, std::string_view name) {
  auto revoked = change_tokens(database, state::revocation_args(name));
  if (revoked || revoked.error() != Errc::unknown_command) return revoked;
  return fail(
      Errc::unknown_command,
      fmt::format(
          "{}. Until then, an existing token can still read. To end that now, remove its row: flotilla del {} {}",
          revoked.error().message(), state::tokens_table, name),
      revoked.error());
}

/// Only the hash leaves this process.
template <class Database>
Result<std::string> create_on(Database& database, std::string_view name, const model::Rights& rights,
                              std::optional<std::chrono::milliseconds> lifetime = {}) {
  std::string token = client::new_token(name);
  const auto args = state::creation_args(name, detail::sha256(token), rights, lifetime);
  return change_tokens(database, args).map([&] { return token; });
}

template <class Database>
Result<std::string> rotate_on(Database& database, std::string_view name, const model::Rotation& rotation) {
  std::string token = client::new_token(name);
  return change_tokens(database, state::rotation_args(name, detail::sha256(token), rotation)).map([&] {
    return token;
  });
}

template <class Database>
Result<std::vector<model::TokenInfo>> list_on(Database& database) {
  std::vector<model::TokenInfo> all;
  while (true) {
    const std::string after = all.empty()               ? ""
                              : all.back().is_suspended ? state::suspended_key(all.back().name)
                                                        : all.back().name;
    const auto answer =
        database.query(tokens_query, std::vector<Bytes>{after}, {.consistency = Consistency::linearizable});
    if (!answer) return fail(with_token_advice(answer.error()));
    std::vector<model::TokenInfo> page;
    if (!decode_value(answer->value, page))
      return fail(Errc::version_unsupported, "this program does not understand the tokens; update it");
    if (page.empty()) return all;
    all.insert(all.end(), page.begin(), page.end());
  }
}

}  // namespace

void detail::TokensDeclaration::add_to(Commands& commands) const {
  static const auto list = std::make_shared<const QueryDeclaration>(QueryDeclaration{tokens_after, {}});
  Declarations::to_change(commands).has_tokens = true;
  add_query(Declarations::to_change(commands), std::string(tokens_query), list);
  // A full database must still be able to revoke a token.
  commands.add_removing(std::string(tokens_command), tokens_command_version, [](WriteTxn& txn, const Args& args) {
    const state::EntryRules rules = rules_in_force();
    return rules.has_token_secrets ? state::change_tokens(txn, args, rules)
                                   : state::earlier::change_first_tokens(txn, args);
  });
}

Result<std::string> model::create_token(DB& db, std::string_view name, const Rights& rights) {
  return create_on(db, name, rights);
}
Result<std::string> model::create_token(Client& client, std::string_view name, const Rights& rights) {
  return create_on(client, name, rights);
}
Result<std::string> model::create_token(DB& db, std::string_view name, const Rights& rights,
                                        std::chrono::milliseconds lifetime) {
  return create_on(db, name, rights, lifetime);
}
Result<std::string> model::create_token(Client& client, std::string_view name, const Rights& rights,
                                        std::chrono::milliseconds lifetime) {
  return create_on(client, name, rights, lifetime);
}
Result<std::string> model::rotate_token(DB& db, std::string_view name, const Rotation& rotation) {
  return rotate_on(db, name, rotation);
}
Result<std::string> model::rotate_token(Client& client, std::string_view name, const Rotation& rotation) {
  return rotate_on(client, name, rotation);
}
Result<void> model::revoke_token(DB& db, std::string_view name) {
  return revoke_on(db, name);
}
Result<void> model::revoke_token(Client& client, std::string_view name) {
  return revoke_on(client, name);
}
Result<void> model::confirm_tokens(DB& db) {
  return change_tokens(db, state::confirmation_args());
}
Result<void> model::confirm_tokens(Client& client) {
  return change_tokens(client, state::confirmation_args());
}
Result<std::vector<model::TokenInfo>> model::list_tokens(DB& db) {
  return list_on(db);
}
Result<std::vector<model::TokenInfo>> model::list_tokens(Client& client) {
  return list_on(client);
}

}  // namespace flotilla
