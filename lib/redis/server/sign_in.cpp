#include "redis/server/sign_in.hpp"

#include <chrono>
#include <utility>

#include "common/access.hpp"

namespace flotilla::redis {
namespace {

/// How long a client without the password is tolerated.
constexpr std::chrono::seconds sign_in_time{10};

}  // namespace

SignIn::SignIn(Server& server, Connection& connection, Listing& listing, Suffice suffice)
    : server_(server),
      connection_(connection),
      listing_(listing),
      suffice_(std::move(suffice)),
      patience_(connection.executor()),
      authenticated_(server.options.password.empty()) {}

void SignIn::start() {
  if (server_.options.password.empty() && !is_this_machine(connection_.stream().remote())) {
    connection_.refuse(
        "DENIED this member has no password, so it serves only loopback clients: set --redis-password or "
        "redis::Options::password");
    connection_.close();
  }
  if (authenticated_) return;
  detail::set_stranger(connection_.stream(), true);  // strangers must not keep the places of others
  patience_.expires_after(sign_in_time);
  patience_.async_wait(connection_.guarded([this](const boost::system::error_code& error) {
    if (!error && !authenticated_) connection_.mailbox()->expel();
  }));
}

asio::awaitable<void> SignIn::attempt(std::string_view name, std::string_view password) {
  std::optional<SignedIn> user;
  bool accepted = false;
  if (name == default_user) {
    accepted = server_.options.password.empty() || is_equal_secret(password, server_.options.password);
  } else {
    co_await see_all_writes(server_, connection_.executor());
    const std::string rules = server_.rules_of(name).value_or("");
    user = SignedIn{std::string(name), rules, User(rules)};
    accepted = user->rights.accepts(password);
  }
  if (!accepted) {
    constexpr std::chrono::milliseconds guess_time{250};
    const Clock::time_point end = Clock::now() + guess_time;
    while (connection_.is_open() && Clock::now() < end)
      co_await connection_.sleep_until(end);  // a message for the client ends a sleep early
    throw Refusal{"WRONGPASS invalid username-password pair or user is disabled."};
  }
  user_ = std::move(user);
  if (user_ && !suffice_(user_->rights)) connection_.disconnect();
  authenticated_ = true;
  detail::set_stranger(connection_.stream(), false);
  listing_.set_user(name);
}

void SignIn::reset() {
  user_.reset();
  authenticated_ = server_.options.password.empty();
  detail::set_stranger(connection_.stream(), !authenticated_);
  listing_.set_user(default_user);
}

/// Refusals and empty commands take time, and strangers must not be able to keep a thread busy.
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
    if (still_exists && suffice_(user_->rights)) return true;
  } catch (const Refusal&) {  // the rights are not known, so the client has none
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
