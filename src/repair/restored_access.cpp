#include "repair/restored_access.hpp"

#include <algorithm>
#include <utility>

#include "base/printable.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "flotilla/encoding.hpp"
#include "repair/amendment.hpp"
#include "state/access/consumer_rows.hpp"
#include "state/access/sign_in_rows.hpp"
#include "state/access/suspension.hpp"
#include "state/copies/stored_tree.hpp"

namespace flotilla::repair {
namespace {

using OpKind = state::EffectOp::Kind;

constexpr std::size_t changes_per_entry = 100;

/// A `*` does not grant the names of the library, so only an equal pattern is sure to include those.
bool includes(std::string_view pattern, std::string_view other) {
  const bool is_special =
      other.starts_with("redis") || other.starts_with("flotilla:") || other.starts_with("consumer:");
  return pattern == other ||
         (!is_special && pattern.ends_with('*') && other.starts_with(pattern.substr(0, pattern.size() - 1)));
}

void intersect(std::vector<std::string>& patterns, const std::vector<std::string>& others) {
  std::vector<std::string> both;
  for (const std::string& own : patterns) {
    if (std::ranges::any_of(others, [&](const std::string& other) { return includes(other, own); })) {
      both.push_back(own);
    } else {
      std::ranges::copy_if(others, std::back_inserter(both),
                           [&](const std::string& other) { return includes(own, other); });
    }
  }
  patterns = std::move(both);
}

/// Returns what both versions of a token allow, or nullopt if no text works in both.
std::optional<state::StoredToken> intersection(state::StoredToken token, const state::StoredToken& later) {
  using model::Rights;
  for (const auto list : {&Rights::commands, &Rights::queries, &Rights::read, &Rights::write, &Rights::consume})
    intersect(token.rights.*list, later.rights.*list);
  for (const auto flag : {&Rights::administer, &Rights::monitor, &Rights::sql})
    token.rights.*flag = token.rights.*flag && later.rights.*flag;
  token.generation = std::max(token.generation, later.generation);
  for (state::TokenSecret& secret : std::exchange(token.secrets, {})) {
    const auto same = std::ranges::find(later.secrets, secret.hash, &state::TokenSecret::hash);
    if (same == later.secrets.end()) continue;
    if (same->end && secret.is_valid_at(*same->end)) secret.end = same->end;
    token.secrets.push_back(std::move(secret));
  }
  return token.id == later.id && !token.secrets.empty() ? std::optional(std::move(token)) : std::nullopt;
}

}  // namespace

Result<RestoredAccess> RestoredAccess::of(files::FileSystem& files, const std::filesystem::path& database,
                                          RestrictUser restrict_user) {
  const auto checkpoint = state::read_checkpoint(database, files);
  if (!checkpoint) return fail(checkpoint.error());
  const auto file = state::open_pages(database, *checkpoint, files);
  if (!file) return fail(file.error());
  const auto tree = [&](std::string_view record, bool has_checksums) {
    return state::StoredTree(**file, checkpoint->meta.page_bytes(), state::TreeRecord::of(record), has_checksums);
  };
  state::StoredTree tables = tree(checkpoint->meta.main_tree(), false);
  const auto each_row = [&](std::string_view table, const state::StoredTree::Visit& visit) {
    return tables.get(table).and_then(
        [&](const auto& record) { return record ? tree(*record, true).each(visit) : Result<void>(); });
  };
  RestoredAccess access;
  access.restrict_user_ = std::move(restrict_user);
  const auto add_token = [&](std::string_view key, std::string_view row) {
    if (auto token = state::token_in_key(key).empty() ? std::nullopt : state::decode_token(row))
      access.tokens_[std::string(key)].value = std::move(token);
    if (const auto sign_in = state::issuer_in_key(key) ? state::decode_sign_in(row) : std::nullopt)
      access.sign_ins_.emplace(key, sign_in->end);
    return true;
  };
  const auto add_user = [&](std::string_view name, std::string_view row) {
    access.users_[std::string(name)].value = row;
    return true;
  };
  const auto add_consumer = [&](std::string_view name, std::string_view row) {
    if (state::suspension_of(state::consumers_table, name, row) != nullptr) access.consumers_.emplace_back(name);
    return true;
  };
  return each_row(state::tokens_table, add_token)
      .and_then([&] { return each_row(state::redis_users_table, add_user); })
      .and_then([&] { return each_row(state::consumers_table, add_consumer); })
      .map([&] { return std::move(access); });
}

void RestoredAccess::restrict_by(const state::EffectRecord& later) {
  // An entry that suspends or confirms a token removes one row and puts another.
  std::map<std::string_view, std::optional<state::StoredToken>> changed;
  std::string_view rest = later.ops;
  for (state::EffectOp op; state::take_op(rest, op);) {
    if (op.kind > OpKind::clear) continue;
    if (op.table == state::redis_users_table) restrict_user(op);
    if (op.table != state::tokens_table) continue;
    if (op.kind == OpKind::clear) {
      for (const auto& [key, row] : tokens_) changed[state::token_in_key(key)].reset();
    } else if (const std::string_view name = state::token_in_key(op.key); !name.empty()) {
      auto& token = changed[name];
      if (op.kind == OpKind::put) token = state::decode_token(op.value);
    } else if (const auto sign_in = sign_ins_.find(op.key); op.kind == OpKind::remove && sign_in != sign_ins_.end()) {
      // Expired ones need no help, and the result then depends less on where an archive ends.
      if (LogTime(std::chrono::microseconds(later.time)) < sign_in->second) ended_sign_ins_.insert(sign_in->first);
    }
  }
  for (const auto& [name, token] : changed) restrict_token(name, token);
}

void RestoredAccess::restrict_token(std::string_view name, const std::optional<state::StoredToken>& later) {
  for (const std::string& key : {std::string(name), state::suspended_key(name)}) {
    const auto found = tokens_.find(key);
    if (found == tokens_.end() || !found->second.value) continue;
    auto both = later ? intersection(*found->second.value, *later) : std::nullopt;
    if (encode_value(both) != encode_value(found->second.value)) found->second = {std::move(both), true};
  }
}

void RestoredAccess::restrict_user(const state::EffectOp& later) {
  if (later.kind == OpKind::clear) {
    for (auto& [name, row] : users_) row = {std::nullopt, true};
  }
  const auto found = users_.find(later.key);
  if (found == users_.end() || !found->second.value) return;
  std::optional<Bytes> both;
  if (later.kind == OpKind::put && restrict_user_) both = restrict_user_(*found->second.value, later.value);
  if (both != found->second.value) found->second = {std::move(both), true};
}

std::vector<RestoredAccess::Change> RestoredAccess::changes() const {
  std::vector<Change> all;
  const auto add_suspension = [&](std::string_view table, std::string_view key, std::string_view row) {
    if (const state::Suspension suspend = state::suspension_of(table, key, row))
      all.emplace_back([suspend, key](WriteTxn& txn) { suspend(txn, key); });
  };
  for (const auto& token : tokens_) {
    if (token.second.is_restricted)
      all.emplace_back([&token](WriteTxn& txn) { state::restrict_token(txn, token.first, token.second.value); });
    if (suspends_ && token.second.value)
      add_suspension(state::tokens_table, token.first, encode_value(*token.second.value));
  }
  for (const std::string& key : ended_sign_ins_) {
    all.emplace_back([this, &key](WriteTxn& txn) {
      WriteTable tokens = txn.table(state::tokens_table);
      state::remove_sign_in(tokens, key, sign_ins_.at(key));
    });
  }
  for (const auto& user : users_) {
    if (user.second.is_restricted) {
      all.emplace_back([&user](WriteTxn& txn) {
        WriteTable users = txn.table(state::redis_users_table);
        user.second.value ? void(users.put(user.first, *user.second.value)) : void(users.remove(user.first));
      });
    }
    if (suspends_ && user.second.value) add_suspension(state::redis_users_table, user.first, *user.second.value);
  }
  for (const std::string& name : consumers_)
    all.emplace_back([&name](WriteTxn& txn) { state::mark_restored(txn, name); });
  return all;
}

Result<std::optional<DigestAt>> RestoredAccess::apply(files::FileSystem& files, const std::filesystem::path& data_dir,
                                                      const std::filesystem::path& database) const {
  const std::vector<Change> all = changes();
  if (all.empty()) return std::nullopt;
  Index first;
  // The batch follows from the entry, because a command may run twice.
  const auto next_batch = [&](WriteTxn& txn) -> Result<bool> {
    if (!first) first = txn.index();
    const std::size_t begin = (txn.index() - first) * changes_per_entry;
    const std::size_t end = std::min(begin + changes_per_entry, all.size());
    for (std::size_t at = begin; at < end; ++at) all[at](txn);
    return end < all.size();
  };
  return amend(files, data_dir, database, next_batch).map([](const DigestAt& last) { return std::optional(last); });
}

std::vector<std::string> RestoredAccess::restricted() const {
  std::vector<std::string> names;
  const auto add = [&](std::string_view kind, std::string_view name, const auto& row) {
    if (row.is_restricted) names.push_back(std::string(kind) + printable(name) + (row.value ? "" : " (removed)"));
  };
  for (const auto& [key, row] : tokens_) add("the token ", state::token_in_key(key), row);
  for (const auto& [name, row] : users_) add("the Redis user ", name, row);
  return names;
}

std::vector<std::string> RestoredAccess::suspended_tokens() const {
  std::vector<std::string> names;
  for (const auto& [key, row] : tokens_) {
    if (!state::is_token_name(key)) names.emplace_back(state::token_in_key(key));
  }
  return names;
}

std::vector<std::string> RestoredAccess::disabled_users() const {
  std::vector<std::string> names;
  for (const auto& [name, row] : users_) {
    if (row.value && !state::is_enabled_user(*row.value)) names.push_back(printable(name));
  }
  return names;
}

Result<std::optional<DigestAt>> suspend_access(files::FileSystem& files, const std::filesystem::path& data_dir,
                                               const std::filesystem::path& database) {
  return RestoredAccess::of(files, database).and_then([&](RestoredAccess access) {
    access.suspend();
    return access.apply(files, data_dir, database);
  });
}

}  // namespace flotilla::repair
