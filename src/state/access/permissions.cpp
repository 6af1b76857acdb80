#include "state/access/permissions.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "flotilla/detail/cause.hpp"
#include "state/access/consumer_rows.hpp"

namespace flotilla::state {
namespace {

bool fits_pattern(std::string_view name, std::string_view pattern) {
  return pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1)) : name == pattern;
}

/// The commands and tables of the Redis server, which hold its users, are granted only by a pattern that begins with `redis`.
/// So `*` does not grant "redis:users", but `redis*` does. Log entries depend on this, so it must never come to include a
/// name that an application could use before.
bool is_granted(const std::vector<std::string>& patterns, std::string_view name) {
  const auto matches = [name](std::string_view pattern) { return fits_pattern(name, pattern); };
  const std::string_view owner = matches("redis") || matches("redis_*") || matches("redis:*") ? "redis" : "";
  return std::ranges::any_of(patterns,
                             [&](std::string_view pattern) { return pattern.starts_with(owner) && matches(pattern); });
}

}  // namespace

Result<void> permit(std::string_view token, const model::Rights& rights, model::Permission wanted,
                    const StoredSchema* schema) {
  using Kind = model::Permission::Kind;
  const auto require = [&](bool is_allowed, std::string_view action, std::string_view permission) -> Result<void> {
    if (is_allowed) return {};
    const bool is_about_name = wanted.kind != Kind::administer && wanted.kind != Kind::monitor;
    return fail(Errc::invalid_argument,
                fmt::format("{}: {} may not {}{}. That needs the right `{}`",
                            detail::row_of(detail::Cause::missing_right).phrase, token, action,
                            is_about_name ? " " + in_quotes(wanted.name, table_name_bytes_max) : "", permission),
                detail::Cause::missing_right);
  };
  // Built-in names and the table of tokens need `administer`, whatever the patterns say.
  const auto granted = [&](const std::vector<std::string>& patterns, std::string_view action,
                           std::string_view permission) {
    const bool is_internal =
        wanted.name.starts_with("__") || (wanted.kind == Kind::read && wanted.name == tokens_table);
    return is_internal ? require(rights.administer, action, "administer")
                       : require(is_granted(patterns, wanted.name), action, permission);
  };
  const bool is_call = wanted.kind == Kind::command || wanted.kind == Kind::query;
  if (is_call && is_tokens_command(wanted.name)) wanted = {Kind::administer, "list, create or revoke tokens"};
  if (wanted.kind == Kind::query && wanted.name == sql_query) {
    wanted = {};  // so that the error names no query
    return require(rights.sql, "run SQL", "sql");
  }
  switch (wanted.kind) {
    case Kind::nothing: return {};
    case Kind::command: return granted(rights.commands, "call the command", "command");
    case Kind::query: return granted(rights.queries, "run the query", "query");
    case Kind::read:
      if (const auto* const owner = schema == nullptr ? nullptr : schema->owner_of(wanted.name)) wanted.name = *owner;
      // Permission to write to a table includes permission to read it.
      return granted(is_granted(rights.write, wanted.name) ? rights.write : rights.read, "read", "read");
    case Kind::write:
      if (wanted.name == tokens_table)
        return require(false, "write directly to", "administer`, and the verb `flotilla token");
      if (wanted.name == consumers_table)
        return require(false, "write directly to", "administer`, and the verb `flotilla consumer");
      if (wanted.name == jobs_table || wanted.name == leases_table)
        return require(false, "write directly to", "administer`, and the verb `flotilla timers");
      return require(is_granted(rights.write, wanted.name), "write to", "write");
    case Kind::monitor:
      return require(rights.monitor || rights.administer, wanted.name.empty() ? "monitor" : wanted.name,
                     "administer` or `monitor");
    case Kind::consume: {
      const auto matches = [&](std::string_view pattern) { return fits_pattern(wanted.name, pattern); };
      return require(std::ranges::any_of(rights.consume, matches), "use the consumer", "consume");
    }
    case Kind::administer: break;
  }
  return require(rights.administer, wanted.name.empty() ? "administer" : wanted.name, "administer");
}

bool is_token_name(std::string_view name) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.@";
  return !name.empty() && name.size() <= token_name_bytes_max &&
         name.find_first_not_of(allowed) == std::string_view::npos;
}

bool has_legacy_consumer_grant(const model::Rights& rights, std::string_view name) {
  const std::string prefix = "consumer:";
  return rights.consume.empty() && std::ranges::any_of(rights.write, [&](std::string_view pattern) {
           return (pattern.starts_with(prefix) || rights.administer) &&
                  fits_pattern(prefix + std::string(name), pattern);
         });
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
  if (rights.sql) stored.sql = true;
  return stored;
}

model::Rights Conversion<model::Rights>::from(const Stored& stored) {
  model::Rights rights{stored.commands, stored.queries, stored.read, stored.write, stored.administer};
  if (stored.consume) rights.consume = *stored.consume;
  rights.monitor = stored.monitor.value_or(false);
  rights.sql = stored.sql.value_or(false);
  return rights;
}

}  // namespace flotilla::detail
