#include "net/links/access_rule.hpp"

namespace flotilla::net {

std::string_view AccessRule::refuse_untrusted(const Peer& peer) const {
  if (peer.has_secret) return {};
  if (settings_.has_secret) {
    return "this cluster has a secret or certificates, which the connection did not use: set Options::secret_file "
           "(--secret), or the options for a certificate";
  }
  if (settings_.trusts_network || peer.is_owner) return {};
  return "this member has no secret, so it admits only its own user and root, on its own machine. To admit others, "
         "give them a named token (`flotilla token create`), or give the members a secret (--secret, "
         "Options::secret_file)";
}

std::string_view AccessRule::refuse_anonymous(const Peer& peer) const {
  if (has_client_credential_ || (settings_.has_secret && !peer.has_secret)) {
    return "this member has a secret, a token or a password, so every client needs a credential. HTTP takes a named "
           "token (`flotilla token create`) or that of --http-token, and Redis an ACL user or --redis-password";
  }
  if (refuse_untrusted(peer).empty()) return {};
  return "without a credential, this member admits only its own user and root, on its own machine and not through a "
         "proxy. Others need a named token (`flotilla token create`) or --http-token for HTTP, and an ACL user or "
         "--redis-password for Redis";
}

std::string_view AccessRule::refuse_credential(const Peer& peer) const {
  if (!settings_.has_certificate || settings_.trusts_network || peer.is_local || peer.is_encrypted) return {};
  return "this member has a certificate, so it takes tokens and passwords from other hosts only over TLS. Use https, "
         "rediss or --authority. Others may have read what you have just sent, so replace it";
}

}  // namespace flotilla::net
