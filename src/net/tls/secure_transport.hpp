// Connections that use the secret of the cluster, if it has one.
#pragma once

#include <memory>
#include <utility>

#include "base/executor.hpp"
#include "net/tls/secrets.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

/// If members must prove who they are, every connection that it dials does so, and Peer::has_secret tells whether
/// one that it has accepted did. Clients may use TLS if there is a certificate. Thread: loop.
class SecureTransport final : public Transport {
 public:
  /// `secrets`: nullptr if there are no files with credentials. Then everything passes unchanged.
  SecureTransport(Loop& loop, Transport& transport, std::shared_ptr<SecretFile> secrets)
      : loop_(loop), transport_(transport), secrets_(std::move(secrets)) {}

  bool has_secret() const override { return secrets_ && secrets_->current().required(); }
  bool has_certificate() const override { return secrets_ && secrets_->current().context != nullptr; }
  [[nodiscard]] Result<std::unique_ptr<Listener>> listen(const Address& address, AcceptEvents events) override;
  [[nodiscard]] std::shared_ptr<void> dial(const Address& address, Duration timeout, DialDone done) override;

 private:
  Loop& loop_;
  Transport& transport_;
  const std::shared_ptr<SecretFile> secrets_;
};

}  // namespace flotilla::net
