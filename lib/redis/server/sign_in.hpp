// Which user a client is, and what that user may do.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "redis/server/listing.hpp"

namespace flotilla::redis {

/// Thread: the one that serves the stream.
class SignIn {
 public:
  /// Whether these rights allow what the client already uses.
  using Suffice = std::function<bool(const User& rights)>;

  SignIn(Server& server, Connection& connection, Listing& listing, Suffice suffice);
  /// Turns the client away if it cannot sign in, and limits its time if it has to.
  void start();
  /// Throws a Refusal if they are wrong.
  asio::awaitable<void> attempt(std::string_view name, std::string_view password);
  void reset();
  void count_stranger();

  bool is_authenticated() const { return authenticated_; }
  std::string_view user_name() const { return user_ ? std::string_view(user_->name) : default_user; }
  UserId user_id() const;
  /// nullptr: the default user, who has all rights.
  const User* rights() const { return user_ ? &user_->rights : nullptr; }
  /// Returns why the user may not run this command, or nullopt.
  std::optional<std::string> objection(std::span<const std::string_view> words) const {
    return user_ ? user_->rights.objection(words, *server_.table) : std::nullopt;
  }

  /// Reads the rights of the user again. Returns false and disconnects the client if it has lost what it uses.
  bool refresh_user();
  /// Whether refresh_user() has found other rights since forget_change().
  bool rights_changed() const { return rights_changed_; }
  void forget_change() { rights_changed_ = false; }
  /// Checks a command again, with the rights that this member knows now.
  bool may_still_run(const Words& words) { return refresh_user() && !objection(words); }
  /// The same, but throws a Refusal.
  void require_rights(const Words& words);
  /// Like require_rights(), with the cluster's newest rights. For changes whose log entries do not name the user.
  asio::awaitable<void> confirm_rights(const Words& words);

 private:
  struct SignedIn {
    std::string name;
    std::string rules;
    User rights;
  };

  Server& server_;
  Connection& connection_;
  Listing& listing_;
  const Suffice suffice_;
  asio::steady_timer patience_;
  bool authenticated_;
  unsigned stranger_commands_ = 0;  ///< sent without having signed in
  std::optional<SignedIn> user_;    ///< nullopt: the default user
  bool rights_changed_ = false;
};

}  // namespace flotilla::redis
