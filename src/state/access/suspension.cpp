#include "state/access/suspension.hpp"

#include <utility>

#include "base/assert.hpp"
#include "flotilla/detail/sha.hpp"
#include "flotilla/encoding.hpp"
#include "state/access/consumer_rows.hpp"
#include "state/access/permissions.hpp"

namespace flotilla::state {
namespace {

constexpr std::string_view user_prefix = "~suspended-user ";

struct SuspendedUser {
  std::string name;
  Bytes row;  ///< from before it was switched off
};

/// The rules follow a number, and begin with `on` or `off` (lib/redis/FORMAT.md).
std::size_t start_of_rules(std::string_view row) {
  return std::min(row.find_first_not_of("0123456789 "), row.size());
}

Bytes switched_off(Bytes row) {
  return row.replace(start_of_rules(row), 2, "off");
}

std::vector<std::pair<Bytes, Bytes>> take_rows(WriteTable& tokens, std::string_view prefix) {
  std::vector<std::pair<Bytes, Bytes>> rows;
  for (const auto [key, row] : tokens.prefix(prefix)) rows.emplace_back(key, row);
  for (const auto& [key, row] : rows) tokens.remove(key);
  return rows;
}

void suspend_token(WriteTxn& txn, std::string_view name) {
  WriteTable tokens = txn.table(tokens_table);
  const Bytes row(tokens.get(name).value());
  tokens.put(suspended_key(name), row);
  tokens.remove(name);
}

/// Switches the user off, as `ACL SETUSER NAME off` does.
void suspend_redis_user(WriteTxn& txn, std::string_view name) {
  WriteTable users = txn.table(redis_users_table);
  const SuspendedUser user{std::string(name), Bytes(users.get(name).value())};
  FLOTILLA_ASSERT(is_enabled_user(user.row));
  users.put(name, switched_off(user.row));
  txn.table(tokens_table).put(std::string(user_prefix) + detail::sha256(name), encode_value(user));
}

}  // namespace

std::string suspended_key(std::string_view token) {
  return std::string(suspended_prefix).append(token);
}

std::string_view token_in_key(std::string_view key) {
  if (key.starts_with(suspended_prefix)) key.remove_prefix(suspended_prefix.size());
  return is_token_name(key) ? key : std::string_view();
}

bool is_enabled_user(std::string_view row) {
  return row.substr(start_of_rules(row)).starts_with("on ");
}

Suspension suspension_of(std::string_view table, std::string_view key, std::string_view row) {
  if (table == tokens_table && is_token_name(key)) return suspend_token;
  if (table == redis_users_table && is_enabled_user(row)) return suspend_redis_user;
  if (table == consumers_table && is_token_name(key) && decode_consumer(row)) return mark_restored;
  return nullptr;
}

const CommandFn& after_recovery() {
  static const CommandFn run = [](WriteTxn& txn, const Args& /*args*/) {
    std::vector<std::pair<Suspension, Bytes>> due;
    for (const std::string_view table : {tokens_table, redis_users_table, consumers_table}) {
      for (const auto [key, row] : txn.table(table).all()) {
        if (const Suspension suspend = suspension_of(table, key, row)) due.emplace_back(suspend, key);
      }
    }
    for (const auto& [suspend, key] : due) suspend(txn, key);
    return Bytes();
  };
  return run;
}

std::vector<std::string> confirmation_args() {
  return {"confirm"};
}

void confirm_suspended(WriteTxn& txn) {
  WriteTable tokens = txn.table(tokens_table);
  for (const auto& [key, row] : take_rows(tokens, suspended_prefix)) {
    if (const std::string_view name = token_in_key(key); !name.empty() && !tokens.contains(name)) tokens.put(name, row);
  }
  for (const auto& [key, row] : take_rows(tokens, user_prefix)) {
    WriteTable users = txn.table(redis_users_table);
    if (SuspendedUser user; decode_value(row, user) && users.get(user.name) == switched_off(user.row))
      users.put(user.name, user.row);
  }
}

}  // namespace flotilla::state
