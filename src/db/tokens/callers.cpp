#include "db/tokens/callers.hpp"

#include <memory>
#include <utility>

#include <fmt/format.h>

#include "client/token_text.hpp"
#include "flotilla/db.hpp"
#include "flotilla/model/tokens.hpp"
#include "net/tls/secrets.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/rights.hpp"

namespace flotilla {
namespace {

Result<model::Rights> rights_of(const detail::Caller& caller, const ReadTxn& txn) {
  const auto row = txn.table(state::tokens_table).get(caller.name());
  if (txn.error()) return fail(*txn.error());
  return state::rights_in(row, detail::Callers::id_of(caller));
}

Result<detail::Caller> holder_of(DB& db, std::string_view name, std::string_view hash) {
  const auto row = db.get(state::tokens_table, name);
  if (!row) return fail(row.error());
  const auto token = state::decode_token(*row);
  if (!token || token->hash != hash) return fail(state::unknown_token());
  return detail::Callers::make(name, token->id());
}

}  // namespace

detail::Caller detail::Callers::make(std::string_view name, std::uint64_t id) {
  Caller caller;
  caller.token_ = std::make_shared<const Caller::Token>(Caller::Token{std::string(name), id});
  return caller;
}

Result<void> detail::Caller::check(const ReadTxn& txn, const Permission& wanted) const {
  if (!token_) return {};
  const auto rights = rights_of(*this, txn);
  if (!rights) return fail(rights.error());
  return state::permit(name(), *rights, wanted, ReadTxnState::of(txn).catalog().schema.get());
}

Result<state::CallerName> detail::Callers::admit(const Caller& caller, const ReadTxn& txn, const Declarations& program,
                                                 std::string_view command, std::span<const std::string_view> args) {
  const auto rights = rights_of(caller, txn);
  if (!rights) return fail(rights.error());
  const bool is_confined = program.table_commands.contains(command);
  if (!is_confined || rights->write.empty()) {
    const Permission wanted =
        is_confined ? Permission{Permission::Kind::write, args.empty() || command.ends_with("batch") ? "*" : args[0]}
                    : Permission{Permission::Kind::command, command};
    if (auto allowed = state::permit(caller.name(), *rights, wanted, nullptr); !allowed) return fail(allowed.error());
  }
  return state::CallerName{caller.name(), id_of(caller), is_confined};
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
  auto known = holder_of(db, *name, hash);
  if (known || !is_unknown_token(known.error())) return done(std::move(known));
  db.barrier([&db = db.pinned(), name = std::string(*name), hash = std::move(hash), done = std::move(done)](
                 const Result<Index>& reached) { done(reached ? holder_of(db, name, hash) : fail(reached.error())); });
}

Result<Subscription> model::on_revocation(DB& db, const Caller& caller, std::function<void()> revoked) {
  if (caller.name().empty()) return Subscription();
  return db.subscribe({.table = std::string(state::tokens_table), .prefix = std::string(caller.name())},
                      [&db = db.pinned(), caller, revoked = std::move(revoked)](const News&) {
                        const ReadResult txn = db.read();
                        if (!txn || !rights_of(caller, *txn)) revoked();  // a member that cannot read cannot tell
                      });
}

}  // namespace flotilla
