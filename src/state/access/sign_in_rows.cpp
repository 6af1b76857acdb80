#include "state/access/sign_in_rows.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/printable.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/unicode.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t user_bytes_max = 255;
constexpr std::size_t sign_ins_per_user_max = 100;
constexpr std::chrono::days sign_in_lifetime_max{366};

constexpr std::string_view sign_in_prefix = "~user ";
constexpr std::string_view sign_in_end_prefix = "~end ";
constexpr std::string_view sweep_key = "~sweep";

/// The timer for the next removal of expired sign-ins. All sign-ins share it, so that they neither crowd out the
/// application's timers nor cost a log entry each.
struct PlannedSweep {
  Bytes timer;
  LogTime due;
};
constexpr std::size_t swept_per_entry_max = 256;
constexpr std::chrono::seconds sweep_interval{1};
/// A sweep that is this late may have had its timer cancelled, so the next sign-in sweeps instead.
constexpr std::chrono::minutes sweep_delay_max{1};

/// Returns the prefix of the keys of this caller's sign-ins. No user's name contains a tab, so it matches no other
/// user.
std::string sign_in_keys_of(std::string_view caller) {
  return fmt::format("{}{}\t", sign_in_prefix, caller);
}

/// These keys index the sign-ins by their time of expiry, for the sweep.
std::string sign_in_end_key(LogTime end, std::string_view key) {
  return fmt::format("{}{:016x}{}", sign_in_end_prefix, end.time_since_epoch().count(), key);
}

struct KeyedSignIn {
  std::string key;
  StoredSignIn row;
};

std::vector<KeyedSignIn> sign_ins_at(const Table& tokens, std::string_view prefix) {
  std::vector<KeyedSignIn> found;
  for (const auto [key, row] : tokens.prefix(prefix))
    found.push_back({std::string(key), decode_sign_in(row).value_or(StoredSignIn())});
  return found;
}

std::optional<PlannedSweep> planned_sweep(WriteTxn& txn) {
  const auto row = txn.table(tokens_table).get(sweep_key);
  PlannedSweep planned;
  return row && decode_value(*row, planned) ? std::optional(planned) : std::nullopt;
}

/// Replaces the timer of the sweep. Without `due`, it only cancels it.
void plan_sweep(WriteTxn& txn, std::optional<LogTime> due) {
  if (const auto planned = planned_sweep(txn)) txn.cancel(planned->timer);
  WriteTable tokens = txn.table(tokens_table);
  if (due) {
    tokens.put(sweep_key, encode_value(PlannedSweep{txn.schedule(*due, tokens_command, {"sweep"}), *due}));
  } else {
    tokens.remove(sweep_key);
  }
}

Error wrong_user(std::string_view user) {
  return {Errc::invalid_argument,
          fmt::format("the name of a user is 1 to {} bytes of UTF-8 without control characters, unlike {}",
                      user_bytes_max, in_quotes(user))};
}

}  // namespace

CallerParts CallerParts::of(std::string_view caller) {
  const std::size_t colon = caller.find(':');
  if (colon == std::string_view::npos) return {caller};
  return {caller.substr(0, colon), caller.substr(colon + 1)};
}

std::string caller_name(std::string_view issuer, std::string_view user) {
  return fmt::format("{}:{}", issuer, user);
}

std::optional<Error> refuse_transaction(std::string_view caller) {
  if (!CallerParts::of(caller).user) return std::nullopt;
  return Error(Errc::invalid_argument,
               fmt::format("{}: a sign-in may not use transactions. They are for servers, so call a command or a query",
                           detail::row_of(detail::Cause::missing_right).phrase),
               detail::Cause::missing_right);
}

bool is_user_name(std::string_view user) {
  const auto is_control = [](char byte) { return static_cast<unsigned char>(byte) < ' ' || byte == '\x7f'; };
  return !user.empty() && user.size() <= user_bytes_max && std::ranges::none_of(user, is_control) &&
         detail::is_utf8(user);
}

bool StoredSignIn::is_valid_at(LogTime time, const StoredToken& issuer) const {
  // A restore can set the time back, which must not prolong a sign-in.
  return issued <= time && time < end && issuer.id == issuer_id && issuer.generation == generation &&
         issuer.secrets.back().is_valid_at(time);
}

std::string sign_in_key(std::string_view caller, std::uint64_t id) {
  return fmt::format("{}{:016x}", sign_in_keys_of(caller), id);
}

std::optional<std::string_view> issuer_in_key(std::string_view key) {
  if (!key.starts_with(sign_in_prefix)) return std::nullopt;
  return CallerParts::of(key.substr(sign_in_prefix.size())).token;
}

std::optional<StoredSignIn> decode_sign_in(std::optional<std::string_view> row) {
  StoredSignIn stored;
  if (!row || !decode_value(*row, stored)) return std::nullopt;
  return stored;
}

Result<StoredToken> issuer_of(const CallerName& caller, const TokenLookup& row_of, LogTime time) {
  const auto own = caller.secret ? decode_sign_in(row_of(sign_in_key(caller.name, *caller.secret))) : std::nullopt;
  if (!own) return fail(unknown_sign_in());
  auto issuer = decode_token(row_of(CallerParts::of(caller.name).token));
  if (issuer && own->is_valid_at(time, *issuer)) return std::move(*issuer);
  return fail(own->end <= time ? expired_sign_in() : unknown_sign_in());
}

Error unknown_sign_in() {
  return {Errc::invalid_argument, "the sign-in is unknown or revoked", detail::Cause::unknown_token};
}

Error expired_sign_in() {
  return {Errc::invalid_argument, "the sign-in has expired", detail::Cause::unknown_token};
}

std::vector<std::string> sign_in_args(std::string_view issuer, std::string_view user, std::string_view hash,
                                      std::chrono::milliseconds lifetime, const std::optional<model::Rights>& rights) {
  std::vector<std::string> args{"sign_in", std::string(issuer), std::string(user), std::string(hash),
                                encode_value(lifetime)};
  if (rights) args.push_back(encode_value(*rights));
  return args;
}

std::vector<std::string> sign_out_args(const CallerParts& whom, std::optional<std::uint64_t> id) {
  std::vector<std::string> args{"sign_out", std::string(whom.token)};
  if (whom.user) args.emplace_back(*whom.user);
  if (whom.user && id) args.push_back(encode_value(*id));
  return args;
}

bool is_sign_in_call(std::string_view payload) {
  const auto call = decode_command(payload);
  return call && call->name == tokens_command && !call->args.empty() && call->args[0] == "sign_in";
}

Result<Bytes> add_sign_in(WriteTxn& txn, const Args& args, const EntryRules& rules) {
  const std::string_view user = args[2];
  const std::string_view hash = args[3];
  std::chrono::milliseconds lifetime{};
  if (!is_user_name(user)) return fail(wrong_user(user));
  if (!decode_value(args[4], lifetime) || lifetime.count() <= 0 || lifetime > sign_in_lifetime_max)
    return fail(Errc::invalid_argument, "the lifetime of a sign-in is 1 ms to 366 days");
  const auto issuer = args.size() > 5 ? declare_token(txn, args[1], args[5]) : valid_token(txn, args[1]);
  if (!issuer) return fail(issuer.error());

  WriteTable tokens = txn.table(tokens_table);
  const std::string caller = caller_name(args[1], user);
  const std::string key = sign_in_key(caller, Decoder(hash).u64());
  if (hash.size() != token_hash_bytes || tokens.contains(key))
    return fail(Errc::invalid_argument, "each sign-in needs a hash of its own. Use flotilla/model/sign_ins.hpp");
  if (const auto others = sign_ins_at(tokens, sign_in_keys_of(caller)); others.size() >= sign_ins_per_user_max) {
    // A sign-in that is no longer valid goes first.
    const auto evicted = std::ranges::min_element(others, {}, [&](const KeyedSignIn& one) {
      return std::pair(one.row.is_valid_at(txn.time(), *issuer),
                       rules.evicts_first_to_expire ? one.row.end : one.row.issued);
    });
    remove_sign_in(tokens, evicted->key, evicted->row.end);
  }
  const StoredSignIn added{Bytes(hash), issuer->id, issuer->generation, txn.time(), txn.time() + lifetime};
  tokens.put(key, encode_value(added));
  tokens.put(sign_in_end_key(added.end, key), encode_value(added.end));

  if (const auto planned = planned_sweep(txn); !planned || added.end < planned->due) {
    plan_sweep(txn, added.end);
  } else if (planned->due < txn.time() - sweep_delay_max) {
    sweep_sign_ins(txn);
  }
  return encode_value(added.end);
}

Result<Bytes> sign_out(WriteTxn& txn, const Args& args) {
  if (args.size() > 2 && !is_user_name(args[2])) return fail(wrong_user(args[2]));
  WriteTable tokens = txn.table(tokens_table);
  if (args.size() == 4) {
    std::uint64_t id = 0;
    if (!is_token_name(args[1]) || !decode_value(args[3], id))
      return fail(Errc::invalid_argument, "this is no sign-in");
    const std::string key = sign_in_key(caller_name(args[1], args[2]), id);
    if (const auto own = decode_sign_in(tokens.get(key))) remove_sign_in(tokens, key, own->end);
    return Bytes();
  }
  auto issuer = valid_token(txn, args[1]);
  if (!issuer) return fail(issuer.error());
  if (args.size() == 3) {
    remove_sign_ins(tokens, args[1], args[2]);
  } else {
    // A new generation ends all sign-ins of the issuer at once. The first row format cannot store it.
    issuer->form = StoredToken().form;
    ++issuer->generation;
    tokens.put(args[1], encode_value(*issuer));
  }
  return Bytes();
}

/// Removes expired sign-ins. They are refused even without this. The removal frees their space, and notifies idle
/// subscriptions of their users, which then end.
void sweep_sign_ins(WriteTxn& txn) {
  WriteTable tokens = txn.table(tokens_table);
  std::vector<std::string> ended;
  std::optional<LogTime> next;
  for (const auto [key, row] : tokens.prefix(sign_in_end_prefix)) {
    if (LogTime end; decode_value(row, end) && end > txn.time()) {
      next = std::max(end, txn.time() + sweep_interval);
    } else if (ended.size() == swept_per_entry_max) {
      next = txn.time();
    }
    if (next) break;
    ended.emplace_back(key);
  }
  for (const std::string& key : ended) {
    if (const std::size_t own = key.find(sign_in_prefix); own != std::string::npos) tokens.remove(key.substr(own));
    tokens.remove(key);
  }
  plan_sweep(txn, next);
}

void remove_sign_in(WriteTable& tokens, std::string_view key, LogTime end) {
  tokens.remove(key);
  tokens.remove(sign_in_end_key(end, key));
}

void remove_sign_ins(WriteTable tokens, std::string_view issuer, std::string_view user) {
  if (!is_token_name(issuer) || !is_user_name(user)) return;
  for (const KeyedSignIn& one : sign_ins_at(tokens, sign_in_keys_of(caller_name(issuer, user))))
    remove_sign_in(tokens, one.key, one.row.end);
}

}  // namespace flotilla::state
