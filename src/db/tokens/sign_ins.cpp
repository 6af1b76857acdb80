// Issues and ends sign-ins: see flotilla/model/sign_ins.hpp.
#include "flotilla/model/sign_ins.hpp"

#include <memory>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/printable.hpp"
#include "client/issuer_rights.hpp"
#include "client/token_text.hpp"
#include "commands/declarations.hpp"
#include "db/tokens/callers.hpp"
#include "flotilla/client.hpp"
#include "flotilla/detail/sha.hpp"
#include "state/access/sign_in_rows.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla {
namespace {

template <class Database>
Result<Bytes> call_for_sign_ins(Database& database, const std::vector<std::string>& args) {
  return database.command_until_known(tokens_command, args).map_error(detail::SignInCall::explained);
}

template <class Database>
Result<void> change_sign_ins(Database& database, const std::vector<std::string>& args) {
  return call_for_sign_ins(database, args).map([](const Bytes&) {});
}

Error other_rights(const model::Issuer& issuer, std::string_view advice) {
  return {Errc::invalid_argument,
          fmt::format("this program already has other permissions for the issuer {}, and all its users share them. "
                      "Nothing was changed. Give each role an issuer of its own{}",
                      in_quotes(issuer.name), advice)};
}

template <class Database>
Result<void> declare_issuer_on(Database& database, const model::Issuer& issuer) {
  if (!issuer.rights) return fail(Errc::invalid_argument, "set Issuer::rights to declare an issuer");
  const std::shared_ptr<client::IssuerRights> known = client::IssuerRights::of(database);
  const Bytes rights = encode_value(*issuer.rights);
  if (known->registered(issuer.name).value_or(rights) != rights) return fail(other_rights(issuer, ""));
  return change_sign_ins(database, state::declaration_args(issuer.name, *issuer.rights)).map([&] {
    known->replace(issuer.name, rights);
  });
}

template <class Database>
Result<model::SignIn> issue_on(Database& database, model::Issuer issuer, std::string_view user,
                               std::chrono::milliseconds lifetime) {
  const std::shared_ptr<client::IssuerRights> known = client::IssuerRights::of(database);
  if (issuer.rights && !known->use(issuer.name, encode_value(*issuer.rights)))
    return fail(other_rights(issuer, ", or change them for everybody with model::declare_issuer()"));
  if (model::Rights registered; decode_value(known->registered(issuer.name).value_or(""), registered))
    issuer.rights = std::move(registered);
  const detail::SignInCall call = detail::SignInCall::issue(issuer, user, lifetime);
  return call_for_sign_ins(database, call.args).and_then([&](const Bytes& result) { return call.issued(result); });
}

Error no_sign_in() {
  return {Errc::invalid_argument, "the token is not that of a sign-in"};
}

template <class Database>
Result<void> end_sign_in_on(Database& database, std::string_view token) {
  const auto text = client::SignInText::parse(token);
  if (!text) return fail(no_sign_in());
  const std::string hash = detail::sha256(text->digits);
  return change_sign_ins(database, state::sign_out_args({text->issuer, text->user}, Decoder(hash).u64()));
}

}  // namespace

namespace detail {

SignInCall SignInCall::issue(const model::Issuer& issuer, std::string_view user, std::chrono::milliseconds lifetime) {
  const std::string secret = client::new_token_digits();
  return {state::sign_in_args(issuer.name, user, detail::sha256(secret), lifetime, issuer.rights), secret};
}

SignInCall SignInCall::end(std::string_view issuer, std::string_view user) {
  return {state::sign_out_args({issuer, user})};
}

Result<SignInCall> SignInCall::end(const model::Caller& caller) {
  const auto [name, id, secret] = Callers::identity_of(caller);
  const auto parts = state::CallerParts::of(name);
  if (!parts.user) return fail(no_sign_in());
  return SignInCall{state::sign_out_args(parts, secret)};
}

std::string_view SignInCall::command() {
  return tokens_command;
}

Error SignInCall::explained(const Error& error) {
  if (error != Errc::unknown_command) return error;
  return {error.code(),
          "sign-ins work only once every voter has model::tokens (in Python, tokens=True): " + error.message(), error};
}

Result<model::SignIn> SignInCall::issued(std::string_view result) const {
  client::SignInText text{.issuer = args.at(1), .user = args.at(2), .digits = digits};
  if (!decode_value(result, text.end))
    return fail(Errc::version_unsupported, "this program does not understand the sign-in; update it");
  return model::SignIn{text.text(), text.end, state::caller_name(text.issuer, text.user)};
}

}  // namespace detail

void model::Issuer::add_to(Commands& commands) const {
  if (!detail::Declarations::of(commands).has_tokens) commands.add(tokens);
  if (rights) add_issuer(detail::Declarations::to_change(commands), name, encode_value(*rights));
}

Result<void> model::declare_issuer(DB& db, const Issuer& issuer) {
  return declare_issuer_on(db, issuer);
}
Result<void> model::declare_issuer(Client& client, const Issuer& issuer) {
  return declare_issuer_on(client, issuer);
}
Result<model::SignIn> model::issue_sign_in(DB& db, const Issuer& issuer, std::string_view user,
                                           std::chrono::milliseconds lifetime) {
  return issue_on(db, issuer, user, lifetime);
}
Result<model::SignIn> model::issue_sign_in(Client& client, const Issuer& issuer, std::string_view user,
                                           std::chrono::milliseconds lifetime) {
  return issue_on(client, issuer, user, lifetime);
}
Result<void> model::end_sign_in(DB& db, std::string_view token) {
  return end_sign_in_on(db, token);
}
Result<void> model::end_sign_in(Client& client, std::string_view token) {
  return end_sign_in_on(client, token);
}
Result<void> model::end_sign_ins(DB& db, std::string_view issuer, std::string_view user) {
  return change_sign_ins(db, state::sign_out_args({issuer, user}));
}
Result<void> model::end_sign_ins(Client& client, std::string_view issuer, std::string_view user) {
  return change_sign_ins(client, state::sign_out_args({issuer, user}));
}
void model::end_sign_ins(WriteTxn& txn, std::string_view issuer, std::string_view user) {
  // The table is protected so that no command can grant permissions through it. A removal grants none, so it may bypass
  // that check.
  state::remove_sign_ins(detail::TableAccess::unguarded(txn.table(state::tokens_table)), issuer, user);
}
Result<void> model::end_all_sign_ins(DB& db, std::string_view issuer) {
  return change_sign_ins(db, state::sign_out_args({issuer}));
}
Result<void> model::end_all_sign_ins(Client& client, std::string_view issuer) {
  return change_sign_ins(client, state::sign_out_args({issuer}));
}

std::optional<std::string> model::user_of(std::string_view caller, std::string_view issuer) {
  const auto parts = state::CallerParts::of(caller);
  if (!parts.user || parts.token != issuer) return std::nullopt;
  return std::string(*parts.user);
}

}  // namespace flotilla
