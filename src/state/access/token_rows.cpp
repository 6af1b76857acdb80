#include "state/access/token_rows.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/printable.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/model/sign_ins.hpp"
#include "state/access/sign_in_rows.hpp"
#include "state/access/suspension.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t rights_bytes_max = 64U << 10;
constexpr std::size_t token_secrets_max = 8;
constexpr std::chrono::days token_lifetime_max{36'525};
constexpr std::string_view expired_secrets_key = "~expired";
constexpr std::size_t expired_secrets_max = 100;

Error missing_token(std::string_view name) {
  return {Errc::not_found, fmt::format("there is no token named {}", in_quotes(name))};
}

Result<void> check_patterns(const model::Rights& rights) {
  for (const auto* patterns : {&rights.commands, &rights.queries, &rights.read, &rights.write, &rights.consume}) {
    for (const std::string& pattern : *patterns) {
      if (!pattern.empty() && pattern.find('*') >= pattern.size() - 1) continue;
      return fail(Errc::invalid_argument,
                  fmt::format("{} cannot be granted: a name is not empty, and `*` may stand only at its end",
                              in_quotes(pattern)));
    }
  }
  return {};
}

void cancel_expiry(WriteTxn& txn, const TokenSecret& secret) {
  if (!secret.timer.empty()) txn.cancel(secret.timer);
}

/// Makes the secret expire at `end`, unless it expires earlier. It is refused from then on even if the timer never
/// fires. The timer removes it, which also notifies idle subscriptions of its holder, so that they end.
void set_expiry(WriteTxn& txn, std::string_view name, TokenSecret& secret, LogTime end) {
  if (!secret.is_valid_at(end)) return;
  cancel_expiry(txn, secret);
  secret.end = end;
  secret.timer = txn.schedule(end, tokens_command, {"expire", name, std::to_string(secret.id())});
}

Result<void> add_secret(WriteTxn& txn, std::string_view name, StoredToken& token, std::string_view hash) {
  token.secrets.push_back({Bytes(hash)});
  if (!token.lifetime) return {};
  if (token.lifetime->count() <= 0 || *token.lifetime > token_lifetime_max)
    return fail(Errc::invalid_argument, "the lifetime of a token is 1 ms to 100 years");
  for (TokenSecret& secret : token.secrets) set_expiry(txn, name, secret, txn.time() + *token.lifetime);
  return {};
}

Result<Bytes> create_token(WriteTxn& txn, const Args& args) {
  if (auto valid = check_creation(args[1], args[2], args[3]); !valid) return fail(valid.error());
  StoredToken token{.id = Decoder(args[2]).u64(), .created = txn.time()};
  if (!decode_value(args[3], token.rights) || (args.size() == 5 && !decode_value(args[4], token.lifetime)))
    return fail(unreadable_token());
  if (auto added = add_secret(txn, args[1], token, args[2]); !added) return fail(added.error());
  return insert_token(txn, args[1], token.rights, encode_value(token));
}

std::optional<StoredToken> token_named(WriteTxn& txn, std::string_view name) {
  return is_token_name(name) ? decode_token(txn.table(tokens_table).get(name)) : std::nullopt;
}

Result<Bytes> rotate_secret(WriteTxn& txn, const Args& args) {
  const std::string_view name = args[1];
  auto token = valid_token(txn, name);
  if (!token) return fail(token.error());
  if (token->is_declared) {
    return fail(Errc::invalid_argument,
                fmt::format("a program has declared {0}, so it has no text to rotate. To end its "
                            "sign-ins, run `flotilla token sign-out {0}`",
                            name));
  }
  model::Rotation rotation;
  if (args[2].size() != token_hash_bytes || !decode_value(args[3], rotation.overlap) ||
      !decode_value(args[4], rotation.lifetime))
    return fail(unreadable_token());
  if (rotation.overlap.count() < 0 || rotation.overlap > token_lifetime_max)
    return fail(Errc::invalid_argument, "the overlap of a rotation is 0 to 100 years");
  for (TokenSecret& secret : token->secrets) set_expiry(txn, name, secret, txn.time() + rotation.overlap);
  std::erase_if(token->secrets, [&](const TokenSecret& secret) { return !secret.is_valid_at(txn.time()); });
  if (token->secrets.size() >= token_secrets_max) {
    return fail(Errc::invalid_argument,
                fmt::format("{} texts of the token {} still work. Wait until one ends, or rotate it without an overlap",
                            token_secrets_max, name));
  }
  token->form = StoredToken().form;
  // A rotation without overlap suggests a stolen secret, and the thief may have issued sign-ins.
  if (rotation.overlap.count() == 0) ++token->generation;
  if (rotation.lifetime) token->lifetime = rotation.lifetime;
  if (auto added = add_secret(txn, name, *token, args[2]); !added) return fail(added.error());
  txn.table(tokens_table).put(name, encode_value(*token));
  return Bytes();
}

Result<Bytes> revoke_token(WriteTxn& txn, std::string_view name) {
  const bool is_suspended = is_token_name(name) && txn.table(tokens_table).contains(suspended_key(name));
  if (is_suspended) restrict_token(txn, suspended_key(name), std::nullopt);
  if (const auto token = token_named(txn, name)) {
    for (const TokenSecret& secret : token->secrets) cancel_expiry(txn, secret);
  }
  const auto removed = remove_token_row(txn, name);
  return is_suspended ? Bytes() : removed;
}

std::vector<std::uint64_t> expired_secrets(std::optional<std::string_view> row) {
  std::vector<std::uint64_t> ids;
  if (row && !decode_value(*row, ids)) ids.clear();
  return ids;
}

void remember_expiry(WriteTable tokens, const TokenSecret& secret) {
  std::vector<std::uint64_t> ids = expired_secrets(tokens.get(expired_secrets_key));
  if (ids.size() >= expired_secrets_max) ids.erase(ids.begin());
  ids.push_back(secret.id());
  tokens.put(expired_secrets_key, encode_value(ids));
}

/// Removes a secret when its timer fires, or the whole token if that is its newest secret. It does not check the time,
/// because a restore that sets the log time back moves the timer, but not the expiry in the row.
void expire_secret(WriteTxn& txn, std::string_view key, std::string_view id) {
  const auto has_id = [id](const TokenSecret& secret) { return std::to_string(secret.id()) == id; };
  auto token = token_in_key(key).empty() ? std::nullopt : decode_token(txn.table(tokens_table).get(key));
  if (!token) return;
  for (const TokenSecret& secret : token->secrets) {
    if (has_id(secret)) remember_expiry(txn.table(tokens_table), secret);
  }
  if (has_id(token->secrets.back())) {
    txn.table(tokens_table).remove(key);
  } else if (std::erase_if(token->secrets, has_id) > 0) {
    txn.table(tokens_table).put(key, encode_value(*token));
  }
}

/// The application's routes decide what a visitor may call, so these only keep out what belongs to the library.
model::Rights rights_of_visitor() {
  return {.commands = {"*"}, .queries = {"*"}, .read = {"*"}, .write = {"*"}};
}

/// A signed-in user inherits the issuer's permissions, but can neither administer nor issue sign-ins.
void reduce_for_user(model::Rights& rights) {
  rights.administer = false;
  std::erase(rights.commands, model::sign_in_right);
}

}  // namespace

Error unreadable_token() {
  return {Errc::invalid_argument, "this member does not understand the token; update it"};
}

Error token_usage() {
  return {Errc::invalid_argument, "use `flotilla token`, or flotilla/model/tokens.hpp"};
}

Result<void> check_creation(std::string_view name, std::string_view hash, std::string_view rights) {
  if (!is_token_name(name)) {
    return fail(Errc::invalid_argument,
                fmt::format("the name of a token has 1 to {} letters, digits or characters of `-_.@`, unlike {}",
                            token_name_bytes_max, in_quotes(name)));
  }
  if (rights.size() > rights_bytes_max)
    return fail(Errc::invalid_argument, "the rights of a token have at most 64 KiB");
  return hash.size() == token_hash_bytes ? Result<void>() : fail(unreadable_token());
}

Result<Bytes> insert_token(WriteTxn& txn, std::string_view name, const model::Rights& rights, std::string_view row) {
  if (auto valid = check_patterns(rights); !valid) return fail(valid.error());
  if (txn.table(tokens_table).insert(name, row)) return Bytes();
  return fail(Errc::invalid_argument,
              fmt::format("there is already a token named {}. Revoke it, or choose another name", name));
}

Result<Bytes> remove_token_row(WriteTxn& txn, std::string_view name) {
  if (is_token_name(name) && txn.table(tokens_table).remove(name)) return Bytes();
  return fail(missing_token(name));
}

std::uint64_t TokenSecret::id() const {
  return Decoder(hash).u64();
}

std::optional<StoredToken> decode_token(std::optional<std::string_view> row) {
  if (!row) return std::nullopt;
  StoredToken token;
  if (FirstToken first; decode_value(*row, first)) {
    token = {1, Decoder(first.hash).u64(), first.rights.take(), first.created, {{first.hash}}};
  } else if (!decode_value(*row, token) || token.form != StoredToken().form) {
    return std::nullopt;
  }
  const auto has_valid_hash = [](const TokenSecret& secret) { return secret.hash.size() == token_hash_bytes; };
  if (token.secrets.empty() || !std::ranges::all_of(token.secrets, has_valid_hash)) return std::nullopt;
  return token;
}

Result<StoredToken> token_of(const CallerName& caller, const TokenLookup& row_of, LogTime time) {
  if (caller.name == model::visitor) return StoredToken{.rights = rights_of_visitor()};
  if (CallerParts::of(caller.name).user) {
    auto issuer = issuer_of(caller, row_of, time);
    if (issuer) reduce_for_user(issuer->rights);
    return issuer;
  }
  auto token = decode_token(row_of(caller.name));
  if (token && token->id != caller.id) token.reset();
  // Only old entries lack the secret, and they could use no other format.
  if (!caller.secret) return token && token->form == 1 ? Result<StoredToken>(std::move(*token)) : fail(unknown_token());
  if (token) {
    const auto is_presented = [&](const TokenSecret& secret) { return secret.id() == caller.secret; };
    if (const auto presented = std::ranges::find_if(token->secrets, is_presented); presented != token->secrets.end())
      return presented->is_valid_at(time) ? Result<StoredToken>(std::move(*token)) : fail(expired_token());
  }
  return fail(has_expired_recently(*caller.secret, row_of) ? expired_token() : unknown_token());
}

bool has_expired_recently(std::uint64_t secret, const TokenLookup& row_of) {
  return std::ranges::count(expired_secrets(row_of(expired_secrets_key)), secret) > 0;
}

model::Rights rights_of_caller(const Table& tokens, std::string_view caller) {
  if (caller == model::visitor) return rights_of_visitor();
  const auto parts = CallerParts::of(caller);
  model::Rights rights = decode_token(tokens.get(parts.token)).value_or(StoredToken()).rights;
  if (parts.user) reduce_for_user(rights);
  return rights;
}

Error expired_token() {
  return {Errc::invalid_argument, "the named token has expired", detail::Cause::unknown_token};
}

Error unknown_token() {
  return {Errc::invalid_argument, std::string(detail::row_of(detail::Cause::unknown_token).phrase),
          detail::Cause::unknown_token};
}

std::vector<std::string> creation_args(std::string_view name, std::string_view hash, const model::Rights& rights,
                                       std::optional<std::chrono::milliseconds> lifetime) {
  std::vector<std::string> args{"create", std::string(name), std::string(hash), encode_value(rights)};
  if (lifetime) args.push_back(encode_value(*lifetime));
  return args;
}

std::vector<std::string> rotation_args(std::string_view name, std::string_view hash, const model::Rotation& rotation) {
  return {"rotate", std::string(name), std::string(hash), encode_value(rotation.overlap),
          encode_value(rotation.lifetime)};
}

std::vector<std::string> revocation_args(std::string_view name) {
  return {"revoke", std::string(name)};
}

std::vector<std::string> declaration_args(std::string_view name, const model::Rights& rights) {
  return {"declare", std::string(name), encode_value(rights)};
}

Result<void> permit_token_change(std::string_view caller, const model::Rights& rights, const Args& args) {
  const bool issues = args.size() == 5 && args[0] == "sign_in";
  const bool ends = args.size() >= 2 && args[0] == "sign_out";
  if (rights.administer || (!issues && !ends))
    return permit(caller, rights, {model::Permission::Kind::command, tokens_command}, nullptr);
  const auto own = CallerParts::of(caller);
  const bool is_own_user = ends && args.size() > 2 && own.user == args[2];
  const bool has_permission = std::ranges::count(rights.commands, std::string_view(model::sign_in_right)) > 0;
  if (own.token == args[1] && (has_permission || is_own_user)) return {};
  return fail(
      Errc::invalid_argument,
      fmt::format(
          "{}: {} may not {} these sign-ins. That needs the token {} with the command `{}`, or the right `administer`",
          detail::row_of(detail::Cause::missing_right).phrase, caller, issues ? "issue" : "end", in_quotes(args[1]),
          model::sign_in_right),
      detail::Cause::missing_right);
}

Result<StoredToken> valid_token(WriteTxn& txn, std::string_view name) {
  auto token = token_named(txn, name);
  if (!token || !token->secrets.back().is_valid_at(txn.time())) return fail(missing_token(name));
  return std::move(*token);
}

Result<StoredToken> declare_token(WriteTxn& txn, std::string_view name, std::string_view rights) {
  TokenSecret secret;
  while (secret.hash.size() < token_hash_bytes) Encoder(secret.hash).u64(txn.random());
  if (auto valid = check_creation(name, secret.hash, rights); !valid) return fail(valid.error());
  StoredToken token = token_named(txn, name).value_or(
      StoredToken{.id = secret.id(), .created = txn.time(), .secrets = {secret}, .is_declared = true});
  if (!token.is_declared) {
    return fail(Errc::invalid_argument,
                fmt::format("there is already a token named {}, whose holder would get these rights. "
                            "Revoke it, or leave out Issuer::rights",
                            name));
  }
  if (!decode_value(rights, token.rights)) return fail(unreadable_token());
  if (auto valid = check_patterns(token.rights); !valid) return fail(valid.error());
  // An unchanged row is not written, because a write would wake the subscriptions and live queries of all its users.
  WriteTable tokens = txn.table(tokens_table);
  if (const Bytes row = encode_value(token); tokens.get(name) != row) tokens.put(name, row);
  return token;
}

void restrict_token(WriteTxn& txn, std::string_view key, std::optional<StoredToken> restricted) {
  WriteTable tokens = txn.table(tokens_table);
  const std::vector<TokenSecret> wanted =
      restricted ? std::exchange(restricted->secrets, {}) : std::vector<TokenSecret>();
  StoredToken stored = decode_token(tokens.get(key)).value_or(StoredToken());
  for (TokenSecret& secret : stored.secrets) {
    const auto same = std::ranges::find(wanted, secret.hash, &TokenSecret::hash);
    if (same == wanted.end()) {
      cancel_expiry(txn, secret);
      continue;
    }
    if (same->end) set_expiry(txn, token_in_key(key), secret, *same->end);
    restricted->secrets.push_back(secret);
  }
  if (!restricted) return void(tokens.remove(key));
  restricted->form = StoredToken().form;
  tokens.put(key, encode_value(*restricted));
}

Result<Bytes> change_tokens(WriteTxn& txn, const Args& args, const EntryRules& rules) {
  if (const std::string_view caller = txn.caller(); !caller.empty()) {
    const auto allowed = permit_token_change(caller, rights_of_caller(txn.table(tokens_table), caller), args);
    if (!allowed) return fail(allowed.error());
  }
  if ((args.size() == 5 || args.size() == 6) && args[0] == "sign_in") return add_sign_in(txn, args, rules);
  if (args.size() >= 2 && args.size() <= 4 && args[0] == "sign_out") return sign_out(txn, args);
  if (args.size() == 1 && args[0] == "sweep") return sweep_sign_ins(txn), Bytes();
  if (args.size() == 1 && args[0] == "confirm") return confirm_suspended(txn), Bytes();
  if (args.size() == 3 && args[0] == "declare")
    return declare_token(txn, args[1], args[2]).map([](const StoredToken&) { return Bytes(); });
  if ((args.size() == 4 || args.size() == 5) && args[0] == "create") return create_token(txn, args);
  if (args.size() == 5 && args[0] == "rotate") return rotate_secret(txn, args);
  if (args.size() == 2 && args[0] == "revoke") return revoke_token(txn, args[1]);
  if (args.size() != 3 || args[0] != "expire") return fail(token_usage());
  expire_secret(txn, args[1], args[2]);
  expire_secret(txn, suspended_key(args[1]), args[2]);
  return Bytes();
}

}  // namespace flotilla::state
