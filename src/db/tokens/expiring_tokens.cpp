#include "db/tokens/expiring_tokens.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>

#include "state/access/token_rows.hpp"
#include "state/txn/database.hpp"

namespace flotilla::db {
namespace {

constexpr std::chrono::days token_warning_max{14};
constexpr std::size_t expiring_tokens_max = 20;

}  // namespace

// This avoids a ReadTxn, which would make a follower believe that the application reads from it.
std::vector<Status::ExpiringToken> find_expiring_tokens(const state::Store& store, LogTime now) {
  std::vector<Status::ExpiringToken> found;
  const auto database = store.fenced() ? nullptr : store.databases().get();
  if (!database) return found;
  const auto catalog = database->catalog();
  const auto table = catalog->find(state::tokens_table);
  if (table == catalog->end()) return found;
  const auto add = [&](const KeyValue& pair) {
    if (pair.first >= state::token_names_end) return false;
    const auto token = state::decode_token(pair.second);
    if (!token || !token->lifetime) return true;
    const LogTime end = token->secrets.back().end.value_or(LogTime::max());
    if (end <= now || end > now + token_warning_max || end > now + *token->lifetime / 5) return true;
    found.push_back({std::string(pair.first), std::chrono::ceil<std::chrono::milliseconds>(end - now)});
    return true;
  };
  state::buffer::MergedPairs pairs;
  if (const auto txn = database->read_applied(pairs);
      !txn || state::CheckedPairs(pairs, *catalog).each(table->second.dbi, {}, add) != 0)
    return {};
  std::ranges::sort(found, {}, &Status::ExpiringToken::left);
  found.resize(std::min(found.size(), expiring_tokens_max));
  return found;
}

}  // namespace flotilla::db
