#include "db/tokens/callers.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "client/token_text.hpp"
#include "flotilla/applied_time.hpp"
#include "flotilla/db.hpp"
#include "flotilla/model/tokens.hpp"
#include "net/tls/secrets.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/token_rows.hpp"

namespace flotilla {
namespace {

/// Returns nullopt if this member does not know the text.
std::optional<Result<detail::Caller>> holder_of(DB& db, std::string_view name, std::string_view hash) {
  using Found = Result<detail::Caller>;
  const ReadResult txn = db.read();
  if (!txn) return Found(fail(txn.error()));
  const auto token = state::decode_token(txn->table(state::tokens_table).get(name));
  if (txn->error()) return Found(fail(*txn->error()));
  if (!token) return std::nullopt;
  for (const state::TokenSecret& secret : token->secrets) {
    if (secret.hash != hash) continue;
    const detail::Caller caller = detail::Callers::make(name, token->id, secret.id());
    const auto valid = detail::Callers::token_of(caller, *txn);
    return valid ? Found(caller) : fail(valid.error());
  }
  return std::nullopt;
}

}  // namespace

detail::Caller detail::Callers::make(std::string_view name, std::uint64_t id, std::uint64_t secret) {
  Caller caller;
  caller.token_ = std::make_shared<const Caller::Token>(Caller::Token{std::string(name), id, secret});
  return caller;
}

Result<state::StoredToken> detail::Callers::token_of(const Caller& caller, const ReadTxn& txn) {
  const auto row = txn.table(state::tokens_table).get(caller.name());
  // Log time stands still on a member that is cut off.
  const LogTime clock = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now());
  const LogTime now = std::max(clock, applied_time(txn));
  if (txn.error()) return fail(*txn.error());
  return state::token_of({.id = caller.token_->id, .secret = caller.token_->secret}, row, now);
}

Result<void> detail::Caller::check(const ReadTxn& txn, const Permission& wanted) const {
  if (!token_) return {};
  const auto token = Callers::token_of(*this, txn);
  if (!token) return fail(token.error());
  return state::permit(name(), token->rights, wanted, ReadTxnState::of(txn).catalog().schema.get());
}

Result<state::CallerName> detail::Callers::admit(const Caller& caller, const ReadTxn& txn, const Declarations& program,
                                                 std::string_view command, std::span<const std::string_view> args) {
  const auto token = token_of(caller, txn);
  if (!token) return fail(token.error());
  const bool is_confined = program.table_commands.contains(command);
  if (!is_confined || token->rights.write.empty()) {
    const Permission wanted =
        is_confined ? Permission{Permission::Kind::write, args.empty() || command.ends_with("batch") ? "*" : args[0]}
                    : Permission{Permission::Kind::command, command};
    if (auto allowed = state::permit(caller.name(), token->rights, wanted, nullptr); !allowed)
      return fail(allowed.error());
  }
  state::CallerName logged{caller.name(), token->id, is_confined};
  if (token->is_newer()) logged.secret = caller.token_->secret;
  return logged;
}

std::string detail::Callers::own_request_id(const Caller& caller, const std::string& id) {
  if (id.empty() || id.size() > state::request_id_bytes_max) return id;
  const bool fits = caller.name().size() + 1 + id.size() <= state::request_id_bytes_max;
  return fmt::format("{}{}{}", caller.name(), fits ? '/' : '#', fits ? id : net::sha256(id));
}

void model::sign_in(DB& db, std::string_view token, CompletionOf<Caller> done) {
  const auto name = client::name_of_token(token);
  if (!name) return done(fail(state::unknown_token()));
  std::string hash = net::sha256(token);
  if (auto known = holder_of(db, *name, hash)) return done(std::move(*known));
  db.barrier([&db = db.pinned(), name = std::string(*name), hash = std::move(hash),
              done = std::move(done)](const Result<Index>& reached) {
    done(reached ? holder_of(db, name, hash).value_or(fail(state::unknown_token())) : fail(reached.error()));
  });
}

Result<Subscription> model::on_revocation(DB& db, const Caller& caller, std::function<void()> revoked) {
  if (caller.name().empty()) return Subscription();
  return db.subscribe({.table = std::string(state::tokens_table), .prefix = std::string(caller.name())},
                      [&db = db.pinned(), caller, revoked = std::move(revoked)](const News&) {
                        const ReadResult txn = db.read();  // a member that cannot read cannot tell
                        if (!txn || !detail::Callers::token_of(caller, *txn)) revoked();
                      });
}

}  // namespace flotilla
