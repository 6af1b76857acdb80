#include "db/tokens/callers.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "client/token_text.hpp"
#include "flotilla/db.hpp"
#include "flotilla/detail/applied_time.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/host.hpp"
#include "flotilla/detail/sha.hpp"
#include "flotilla/model/tokens.hpp"
#include "state/access/sign_in_rows.hpp"
#include "state/access/suspension.hpp"
#include "state/txn/txn_state.hpp"

namespace flotilla {
namespace {

using SharedTime = std::shared_ptr<const member::AgreedTime>;

/// The time against which reads check expiry. The time of the log alone would stand still on a partitioned member.
member::AgreedTime::Bounds time_for_reads(const SharedTime& time, const ReadTxn& txn) {
  const auto [earliest, latest] = time ? time->now() : member::AgreedTime::Bounds();
  const LogTime applied = detail::applied_time(txn);
  return {std::max(earliest, applied), std::max(latest, applied)};
}

/// Unlike a refusal, this error makes clients keep their token and try another member.
Error expiry_in_doubt() {
  return {Errc::no_leader,
          "this member cannot tell whether the token has expired, because no majority confirms its clock. Try another "
          "member, or try again later"};
}

state::TokenLookup lookup_in(const Table& tokens) {
  return [&tokens](std::string_view key) { return tokens.get(key); };
}

/// nullopt if this member does not know the secret, which may only mean that it lags behind.
using FoundHolder = std::optional<Result<model::Caller>>;

FoundHolder holder_of_token(const SharedTime& time, const ReadTxn& txn, std::string_view name, std::string_view hash) {
  const Table tokens = txn.table(state::tokens_table);
  const auto token = state::decode_token(tokens.get(name)).value_or(state::StoredToken());
  for (const state::TokenSecret& secret : token.secrets) {
    if (secret.hash != hash) continue;
    return detail::Callers::make(name, token.id, secret.id(), LogTime::max(), time);
  }
  if (state::has_expired_recently(Decoder(hash).u64(), lookup_in(tokens))) return fail(state::expired_token());
  return std::nullopt;
}

FoundHolder holder_of_sign_in(const SharedTime& time, const ReadTxn& txn, const client::SignInText& text) {
  if (text.end <= time_for_reads(time, txn).earliest) return fail(state::expired_sign_in());
  const std::string name = state::caller_name(text.issuer, text.user);
  const std::string hash = detail::sha256(text.digits);
  const std::uint64_t id = Decoder(hash).u64();
  const auto stored = state::decode_sign_in(txn.table(state::tokens_table).get(state::sign_in_key(name, id)));
  if (!stored || stored->hash != hash || stored->end != text.end) return std::nullopt;
  return detail::Callers::make(name, stored->issuer_id, id, stored->end, time);
}

FoundHolder holder_of(DB& db, std::string_view token) {
  const auto name = client::name_of_token(token);
  const auto text = client::SignInText::parse(token);
  if (!name && !text) return fail(state::unknown_token());
  const ReadResult txn = detail::Host(db).read();
  if (!txn) return fail(txn.error());
  const SharedTime time = detail::agreed_time_of(db);
  FoundHolder found =
      name ? holder_of_token(time, *txn, *name, detail::sha256(token)) : holder_of_sign_in(time, *txn, *text);
  if (txn->error()) return fail(*txn->error());
  if (!found || !*found) return found;
  return detail::Callers::token_of(**found, *txn).map([&](const state::StoredToken&) { return **found; });
}

Error why_unknown(DB& db, std::string_view token) {
  const auto name = client::name_of_token(token);
  if (!name) return state::unknown_sign_in();
  const ReadResult txn = detail::Host(db).read();
  const auto suspended =
      state::decode_token(txn ? txn->table(state::tokens_table).get(state::suspended_key(*name)) : std::nullopt);
  if (!suspended || std::ranges::count(suspended->secrets, detail::sha256(token), &state::TokenSecret::hash) == 0)
    return state::unknown_token();
  return {Errc::invalid_argument,
          "the named token is suspended, because the database was restored. An operator can end that with `flotilla "
          "token confirm`",
          detail::Cause::unknown_token};
}

}  // namespace

const model::Caller& detail::visitor_caller() {
  static const model::Caller visitor = Callers::make(model::visitor, 0, 0);
  return visitor;
}

model::Caller detail::Callers::make(std::string_view name, std::uint64_t id, std::uint64_t secret, LogTime end,
                                    SharedTime time) {
  model::Caller caller;
  caller.token_ = std::make_shared<const Held>(Held{{std::string(name), id, secret}, end, std::move(time)});
  return caller;
}

Result<state::StoredToken> detail::Callers::token_of(const model::Caller& caller, const ReadTxn& txn) {
  const auto& held = static_cast<const Held&>(*caller.token_);
  const Table tokens = txn.table(state::tokens_table);
  const auto token_at = [&](LogTime time) -> Result<state::StoredToken> {
    if (held.end <= time) return fail(state::expired_sign_in());
    return state::token_of({.name = held.name, .id = held.id, .secret = held.secret}, lookup_in(tokens), time);
  };
  const member::AgreedTime::Bounds now = time_for_reads(held.time, txn);
  auto token = token_at(now.earliest);
  if (token && now.latest > now.earliest && !token_at(now.latest)) token = fail(expiry_in_doubt());
  if (txn.error()) return fail(*txn.error());
  return token;
}

Result<void> model::Caller::check(const ReadTxn& txn, const model::Permission& wanted) const {
  if (!token_) return {};
  const auto token = detail::Callers::token_of(*this, txn);
  if (!token) return fail(token.error());
  return state::permit(name(), token->rights, wanted, detail::ReadTxnState::of(txn).catalog().schema.get());
}

Result<state::CallerName> detail::Callers::admit(const model::Caller& caller, const ReadTxn& txn,
                                                 const Declarations& program, std::string_view command,
                                                 std::span<const std::string_view> args) {
  const auto token = token_of(caller, txn);
  if (!token) return fail(token.error());
  // A standard table command needs no permission of its own. It is confined to the token's tables when it runs, so only
  // a token that may write nothing is refused here.
  const bool is_transaction = is_transaction_command(command) && !program.writable.empty();
  const bool is_confined = is_transaction || program.table_commands.contains(command);
  if (command == tokens_command) {
    if (auto allowed = state::permit_token_change(caller.name(), token->rights, Args(args)); !allowed)
      return fail(allowed.error());
  } else if (is_holders_command(command) && !token->rights.commands.empty()) {
    // Any command may have granted a lease, and the lease knows its holder.
  } else if (!is_confined || token->rights.write.empty()) {
    const bool names_table = !is_transaction && !args.empty() && !command.ends_with("batch");
    const model::Permission wanted =
        is_confined ? model::Permission{model::Permission::Kind::write, names_table ? args[0] : "*"}
                    : model::Permission{model::Permission::Kind::command, command};
    if (auto allowed = state::permit(caller.name(), token->rights, wanted, nullptr); !allowed)
      return fail(allowed.error());
  }
  return state::CallerName{caller.name(), token->id, is_confined, caller.token_->secret};
}

static std::string own_request_name(const model::Caller& caller, std::string_view id) {
  if (id.empty() || id.size() > state::request_id_bytes_max) return std::string(id);
  const bool fits = caller.name().size() + 1 + id.size() <= state::request_id_bytes_max;
  if (state::CallerParts::of(caller.name()).user) {
    const std::string whole = fmt::format("{}\t{}", caller.name(), id);  // a user's name may contain `/`, but no tab
    return fits ? whole : ":" + detail::sha256(whole);
  }
  return fmt::format("{}{}{}", caller.name(), fits ? '/' : '#', fits ? std::string(id) : detail::sha256(id));
}

std::string detail::Callers::own_request_id(const model::Caller& caller, const std::string& id) {
  // A route makes the ids of visitors, and those already differ from all others.
  if (caller.name().empty() || caller.name() == model::visitor) return id;
  // Each caller has sessions of its own, so only a name needs the prefix.
  const std::string_view name = state::RequestParts::of(id).name;
  return id.substr(0, id.size() - name.size()) + own_request_name(caller, name);
}

void model::authenticate_token(DB& db, std::string_view token, CompletionOf<model::Caller> done) {
  if (auto known = holder_of(db, token)) return done(std::move(*known));
  // The token may be newer than this member's state, so the member catches up before it refuses the token.
  db.barrier([&db = db.pinned(), text = std::string(token), done = std::move(done)](const Result<Index>& reached) {
    done(reached ? holder_of(db, text).value_or(fail(why_unknown(db, text))) : fail(reached.error()));
  });
}

Result<Subscription> model::on_revocation(DB& db, const model::Caller& caller, std::function<void()> revoked) {
  if (caller.name().empty()) return Subscription();
  const auto check =
      std::make_shared<const FeedHandler>([&db = db.pinned(), caller, revoked = std::move(revoked)](const News&) {
        // A member that cannot read cannot verify the token, and so treats it as revoked.
        const ReadResult txn = detail::Host(db).read();
        if (!txn || !detail::Callers::token_of(caller, *txn)) revoked();
      });
  const auto follow = [&](std::string_view key, Subscription owned) {
    return db.subscribe(
        {.table = std::string(state::tokens_table), .prefix = std::string(key)},
        [check, kept = std::make_shared<Subscription>(std::move(owned))](const News& news) { (*check)(news); });
  };
  const auto [name, id, secret] = detail::Callers::identity_of(caller);
  const auto parts = state::CallerParts::of(name);
  // A sign-in depends on its issuer's row and on its own. The second subscription owns the first.
  auto of_token = follow(parts.token, {});
  if (!of_token || !parts.user) return of_token;
  return follow(state::sign_in_key(name, secret), std::move(*of_token));
}

}  // namespace flotilla
