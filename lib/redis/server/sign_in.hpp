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
  /// Returns whether these permissions still allow what the client already uses, such as its subscriptions.
  using PermissionCheck = std::function<bool(const User& rights)>;

  SignIn(Server& server, Connection& connection, Listing& listing, PermissionCheck still_permits);
  /// Starts the time limit for authentication, unless the port admits the client without a credential.
  void start();
  /// Authenticates the client. Throws a Refusal if the name or the password is wrong.
  asio::awaitable<void> attempt(std::string_view name, std::string_view password);
  void reset();
  void count_stranger();

  bool is_authenticated() const { return authenticated_; }
  /// Returns the error for a command of a client that has not authenticated.
  std::string refusal() const;
  std::string_view user_name() const { return user_ ? std::string_view(user_->name) : default_user; }
  UserId user_id() const;
  /// Returns nullptr for the default user, who has all permissions.
  const User* rights() const { return user_ ? &user_->rights : nullptr; }
  /// Returns why the user may not run this command, or nullopt.
  std::optional<std::string> objection(std::span<const std::string_view> words) const {
    return user_ ? user_->rights.objection(words, *server_.table) : std::nullopt;
  }

  /// Reloads the user's permissions. Returns false and disconnects the client if the user is gone, or may no longer do
  /// what the client already does.
  bool refresh_user();
  /// Whether refresh_user() has found changed permissions since forget_change().
  bool rights_changed() const { return rights_changed_; }
  void forget_change() { rights_changed_ = false; }
  /// Checks a command again, with the permissions that this member knows now.
  bool may_still_run(const Words& words) { return refresh_user() && !objection(words); }
  /// The same, but throws a Refusal.
  void require_rights(const Words& words);
  /// Like require_rights(), but with the cluster's newest permissions. It is for changes whose log entries do not name
  /// the user, and so cannot check the permissions themselves.
  asio::awaitable<void> confirm_rights(const Words& words);

 private:
  struct SignedIn {
    std::string name;
    std::string rules;
    User rights;
  };

  bool admits_anonymous() const;

  Server& server_;
  Connection& connection_;
  Listing& listing_;
  const PermissionCheck still_permits_;
  asio::steady_timer sign_in_timer_;
  bool authenticated_ = false;
  unsigned stranger_commands_ = 0;  ///< commands sent before authentication
  std::optional<SignedIn> user_;    ///< nullopt: the default user
  bool rights_changed_ = false;
};

}  // namespace flotilla::redis
