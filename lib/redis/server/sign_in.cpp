#include "redis/server/sign_in.hpp"

#include <chrono>
#include <utility>

#include "common/access.hpp"
#include "flotilla/detail/access.hpp"

namespace flotilla::redis {
namespace {

/// A client that has not authenticated within this time is disconnected.
constexpr std::chrono::seconds sign_in_time{10};

}  // namespace

SignIn::SignIn(Server& server, Connection& connection, Listing& listing, PermissionCheck still_permits)
    : server_(server),
      connection_(connection),
      listing_(listing),
      still_permits_(std::move(still_permits)),
      sign_in_timer_(connection.executor()) {}

bool SignIn::admits_anonymous() const {
  return detail::refuse_anonymous(connection_.stream()).empty();
}

std::string SignIn::refusal() const {
  if (!server_.options.password.empty()) return "NOAUTH Authentication required.";
  return "NOAUTH Authentication required: " + std::string(detail::refuse_anonymous(connection_.stream()));
}

void SignIn::start() {
  authenticated_ = admits_anonymous();
  if (authenticated_) return;
  // The port closes unauthenticated connections first when it runs out of connections or memory.
  detail::set_stranger(connection_.stream(), true);
  sign_in_timer_.expires_after(sign_in_time);
  sign_in_timer_.async_wait(connection_.guarded([this](const boost::system::error_code& error) {
    if (!error && !authenticated_) connection_.mailbox()->expel();
  }));
}

asio::awaitable<void> SignIn::attempt(std::string_view name, std::string_view password) {
  if (const std::string_view why = detail::refuse_credential(connection_.stream()); !why.empty())
    throw Refusal{"DENIED " + std::string(why)};
  std::optional<SignedIn> user;
  bool accepted = false;
  if (name == default_user) {
    accepted =
        server_.options.password.empty() ? admits_anonymous() : is_equal_secret(password, server_.options.password);
  } else {
    co_await see_all_writes(server_, connection_.executor());
    const std::string rules = server_.rules_of(name).value_or("");
    user = SignedIn{std::string(name), rules, User(rules)};
    // On a member without a password, a user with `nopass` must not become a way around the rule of the port.
    const bool is_anonymous = user->rights.takes_any_password() && server_.options.password.empty();
    accepted = user->rights.accepts(password) && (!is_anonymous || admits_anonymous());
  }
  if (!accepted) {
    // The delay slows down the guessing of passwords.
    constexpr std::chrono::milliseconds guess_time{250};
    const Clock::time_point end = Clock::now() + guess_time;
    while (connection_.is_open() && Clock::now() < end)
      co_await connection_.sleep_until(end);  // a message for the client ends a sleep early
    throw Refusal{"WRONGPASS invalid username-password pair or user is disabled."};
  }
  user_ = std::move(user);
  if (user_ && !still_permits_(user_->rights)) connection_.disconnect();
  authenticated_ = true;
  detail::set_stranger(connection_.stream(), false);
  listing_.set_user(name);
}

void SignIn::reset() {
  user_.reset();
  authenticated_ = admits_anonymous();
  detail::set_stranger(connection_.stream(), !authenticated_);
  listing_.set_user(default_user);
}

/// Counts a command of an unauthenticated client, and closes the connection after too many. Even refused and empty
/// commands take time, and such a client must not be able to keep a thread busy.
void SignIn::count_stranger() {
  constexpr unsigned stranger_commands_max = 64;
  stranger_commands_ = authenticated_ ? 0 : stranger_commands_ + 1;
  if (stranger_commands_ > stranger_commands_max) connection_.close();
}

UserId SignIn::user_id() const {
  return user_ ? UserId{user_->name, std::string(User::origin_of(user_->rules))} : UserId();
}

bool SignIn::refresh_user() {
  if (!user_) return true;
  try {
    const std::optional<std::string> rules = server_.rules_of(user_->name);
    if (rules == user_->rules) return true;
    const bool still_exists = rules && User::origin_of(*rules) == User::origin_of(user_->rules);
    rights_changed_ = true;
    if (still_exists) user_ = SignedIn{user_->name, *rules, User(*rules)};
    if (still_exists && still_permits_(user_->rights)) return true;
  } catch (const Refusal&) {  // the permissions cannot be read, so the client has none
  }
  connection_.disconnect();
  return false;
}

void SignIn::require_rights(const Words& words) {
  if (!may_still_run(words)) throw Refusal{std::string(rights_lost)};
}

asio::awaitable<void> SignIn::confirm_rights(const Words& words) {
  if (!user_) co_return;
  co_await see_all_writes(server_, connection_.executor());
  require_rights(words);
}

}  // namespace flotilla::redis
