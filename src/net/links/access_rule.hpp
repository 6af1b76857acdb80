// Decides who may use the port of a member. Every protocol asks this class, and SECURITY.md states its rule.
#pragma once

#include <atomic>
#include <string_view>

#include "net/wire/transport.hpp"

namespace flotilla::net {

/// Each function returns why it refuses a client, with what to do about it, or an empty text. Thread: any.
class AccessRule {
 public:
  struct Settings {
    bool trusts_network = false;  ///< Options::plain_text
    bool has_secret = false;      ///< or an authority
    bool has_certificate = false;
  };

  explicit AccessRule(Settings settings) : settings_(settings) {}

  /// Records that the port has an HTTP token or a Redis password.
  void add_client_credential() { has_client_credential_ = true; }
  /// Whether a decision can depend on Peer::is_owner, which costs a request to the kernel.
  bool needs_owner() const { return !settings_.trusts_network && !settings_.has_secret; }

  /// For the protocols of members and of Client, and for the application's services. Their only credential is the secret.
  std::string_view refuse_untrusted(const Peer& peer) const;
  /// For an HTTP or Redis client that has sent no credential.
  std::string_view refuse_anonymous(const Peer& peer) const;
  /// For a client that sends a token or a password, before that is looked at.
  std::string_view refuse_credential(const Peer& peer) const;

 private:
  const Settings settings_;
  std::atomic<bool> has_client_credential_ = false;
};

}  // namespace flotilla::net
