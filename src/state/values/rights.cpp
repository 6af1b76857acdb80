#include "state/values/rights.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/command_label.hpp"
#include "base/printable.hpp"
#include "flotilla/cause.hpp"
#include "flotilla/command.hpp"
#include "flotilla/encoding.hpp"
#include "state/values/consumer_rows.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t token_name_bytes_max = 64;
constexpr std::size_t token_hash_bytes = 32;
constexpr std::size_t rights_bytes_max = 64U << 10;
constexpr std::string_view create_word = "create";
constexpr std::string_view revoke_word = "revoke";

bool is_granted(const std::vector<std::string>& patterns, std::string_view name) {
  const auto matches = [name](std::string_view pattern) {
    return pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1)) : name == pattern;
  };
  std::string_view owner;
  for (const BuiltIn& one : built_ins) {
    if (!name.empty() && std::ranges::any_of(one.reserved, matches)) owner = one.label;
  }
  return std::ranges::any_of(patterns,
                             [&](std::string_view pattern) { return pattern.starts_with(owner) && matches(pattern); });
}

Result<void> check_patterns(const model::Rights& rights) {
  for (const auto* patterns : {&rights.commands, &rights.queries, &rights.read, &rights.write}) {
    for (const std::string& pattern : *patterns) {
      if (!pattern.empty() && pattern.find('*') >= pattern.size() - 1) continue;
      return fail(Errc::invalid_argument,
                  fmt::format("{} cannot be granted: a name is not empty, and `*` may stand only at its end",
                              in_quotes(pattern)));
    }
  }
  return {};
}

Result<Bytes> create_token(WriteTxn& txn, std::string_view name, std::string_view hash, std::string_view rights) {
  if (!is_token_name(name)) {
    return fail(Errc::invalid_argument,
                fmt::format("the name of a token has 1 to {} letters, digits or characters of `-_.@`, unlike {}",
                            token_name_bytes_max, in_quotes(name)));
  }
  StoredToken token{Bytes(hash), {}, txn.time()};
  if (rights.size() > rights_bytes_max)
    return fail(Errc::invalid_argument, "the rights of a token have at most 64 KiB");
  if (hash.size() != token_hash_bytes || !decode_value(rights, token.rights))
    return fail(Errc::invalid_argument, "this member does not understand the token; update it");
  if (auto valid = check_patterns(token.rights); !valid) return fail(valid.error());
  if (txn.table(tokens_table).insert(name, encode_value(token))) return Bytes();
  return fail(Errc::invalid_argument,
              fmt::format("there is already a token named {}. Revoke it, or choose another name", name));
}

}  // namespace

std::uint64_t StoredToken::id() const {
  return Decoder(hash).u64();
}

std::optional<StoredToken> decode_token(std::optional<std::string_view> row) {
  StoredToken token;
  if (!row || !decode_value(*row, token) || token.hash.size() != token_hash_bytes) return std::nullopt;
  return token;
}

Result<model::Rights> rights_in(std::optional<std::string_view> row, std::uint64_t id) {
  auto token = decode_token(row);
  if (!token || token->id() != id) return fail(unknown_token());
  return std::move(token->rights);
}

Error unknown_token() {
  return {Errc::invalid_argument, std::string(detail::row_of(detail::Cause::unknown_token).phrase),
          detail::Cause::unknown_token};
}

Result<void> permit(std::string_view token, const model::Rights& rights, model::Permission wanted,
                    const StoredSchema* schema) {
  using Kind = model::Permission::Kind;
  const auto unless = [&](bool is_allowed, std::string_view verb, std::string_view right) -> Result<void> {
    if (is_allowed) return {};
    const bool is_about_name = wanted.kind != Kind::administer;
    return fail(Errc::invalid_argument,
                fmt::format("{}: {} may not {}{}. That needs the right `{}`",
                            detail::row_of(detail::Cause::missing_right).phrase, token, verb,
                            is_about_name ? " " + in_quotes(wanted.name, table_name_bytes_max) : "", right),
                detail::Cause::missing_right);
  };
  const auto granted = [&](const std::vector<std::string>& patterns, std::string_view verb, std::string_view right) {
    const bool is_ours = wanted.name.starts_with("__") || (wanted.kind == Kind::read && wanted.name == tokens_table);
    return is_ours ? unless(rights.administer, verb, "administer")
                   : unless(is_granted(patterns, wanted.name), verb, right);
  };
  const bool is_call = wanted.kind == Kind::command || wanted.kind == Kind::query;
  if (is_call && wanted.name == tokens_command) wanted = {Kind::administer, "list, create or revoke tokens"};
  switch (wanted.kind) {
    case Kind::nothing: return {};
    case Kind::command: return granted(rights.commands, "call the command", "command");
    case Kind::query: return granted(rights.queries, "run the query", "query");
    case Kind::read:
      if (const auto* const owner = schema == nullptr ? nullptr : schema->owner_of(wanted.name)) wanted.name = *owner;
      return granted(is_granted(rights.write, wanted.name) ? rights.write : rights.read, "read", "read");
    case Kind::write:
      if (wanted.name == tokens_table)
        return unless(false, "write directly to", "administer`, and the verb `flotilla token");
      if (wanted.name == consumers_table)
        return unless(false, "write directly to", "administer`, and the verb `flotilla consumer");
      return unless(is_granted(rights.write, wanted.name), "write to", "write");
    case Kind::monitor:
    case Kind::consume:
    case Kind::administer: break;
  }
  return unless(rights.administer, wanted.name.empty() ? "administer" : wanted.name, "administer");
}

bool is_token_name(std::string_view name) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.@";
  return !name.empty() && name.size() <= token_name_bytes_max &&
         name.find_first_not_of(allowed) == std::string_view::npos;
}

std::vector<std::string> creation_args(std::string_view name, std::string_view hash, const model::Rights& rights) {
  return {std::string(create_word), std::string(name), std::string(hash), encode_value(rights)};
}

std::vector<std::string> revocation_args(std::string_view name) {
  return {std::string(revoke_word), std::string(name)};
}

Result<Bytes> change_tokens(WriteTxn& txn, const Args& args) {
  if (args.size() == 4 && args[0] == create_word) return create_token(txn, args[1], args[2], args[3]);
  if (args.size() != 2 || args[0] != revoke_word)
    return fail(Errc::invalid_argument, "use `flotilla token`, or flotilla/model/tokens.hpp");
  if (is_token_name(args[1]) && txn.table(tokens_table).remove(args[1])) return Bytes();
  return fail(Errc::not_found, fmt::format("there is no token named {}", in_quotes(args[1])));
}

}  // namespace flotilla::state

bool flotilla::model::is_unknown_token(const Error& error) {
  return detail::cause_of(error).has(detail::Cause::unknown_token);
}

bool flotilla::model::is_denied(const Error& error) {
  return is_unknown_token(error) || detail::cause_of(error).has(detail::Cause::missing_right);
}

namespace flotilla::detail {

auto Conversion<model::Rights>::to(const model::Rights& rights) -> Stored {
  Stored stored{rights.commands, rights.queries, rights.read, rights.write, rights.administer};
  if (!rights.consume.empty()) stored.consume = rights.consume;
  if (rights.monitor) stored.monitor = true;
  return stored;
}

model::Rights Conversion<model::Rights>::from(const Stored& stored) {
  model::Rights rights{stored.commands, stored.queries, stored.read, stored.write, stored.administer};
  if (stored.consume) rights.consume = *stored.consume;
  rights.monitor = stored.monitor.value_or(false);
  return rights;
}

}  // namespace flotilla::detail
