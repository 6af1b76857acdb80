#include "net/tls/secure_transport.hpp"

#include <fmt/format.h>

#include "net/tls/tls_connection.hpp"

namespace flotilla::net {
namespace {

/// One attempt to connect. Its owner may drop it at any time.
class SecureDial : public std::enable_shared_from_this<SecureDial> {
 public:
  SecureDial(Loop& loop, Credentials credentials, Address address, Duration timeout, Transport::DialDone done)
      : loop_(loop),
        credentials_(std::move(credentials)),
        address_(std::move(address)),
        timeout_(timeout),
        done_(std::move(done)) {}
  ~SecureDial() {
    if (timer_ != 0) loop_.cancel(timer_);
  }

  void start(Transport& transport) {
    // The callbacks are dropped with this object.
    dialling_ = transport.dial(address_, timeout_, [this](Result<std::unique_ptr<Connection>> connected) {
      if (!connected) return end(fail(connected.error()));
      connection_ = std::make_unique<TlsConnection>(loop_, std::move(*connected), credentials_, true);
      timer_ = loop_.after(timeout_, [this] {
        timer_ = 0;
        end(fail(Errc::timeout, fmt::format("{} did not answer the TLS handshake in time", address_)));
      });
      connection_->shake_hands([this](const Result<void>& shaken) {
        if (shaken) return end(std::move(connection_));
        end(fail(
            Errc::wrong_cluster,
            fmt::format("no connection to {}: {}. Check Options::secret_file and Options::certificate_file on both "
                        "sides",
                        address_, shaken.error().message())));
      });
    });
  }

 private:
  void end(Result<std::unique_ptr<Connection>> result) {
    const auto self = shared_from_this();  // the owner may drop this inside `done_`
    if (timer_ != 0) loop_.cancel(std::exchange(timer_, 0));
    const auto failed = std::move(connection_);
    std::exchange(done_, nullptr)(std::move(result));
  }

  Loop& loop_;
  const Credentials credentials_;
  const Address address_;
  const Duration timeout_;
  Transport::DialDone done_;
  std::shared_ptr<void> dialling_;
  std::unique_ptr<TlsConnection> connection_;
  Loop::TimerId timer_ = 0;
};

}  // namespace

Result<std::unique_ptr<Listener>> SecureTransport::listen(const Address& address, AcceptEvents events) {
  if (!secrets_) return transport_.listen(address, std::move(events));
  auto accepted = [this, accepted = std::move(events.accepted)](std::unique_ptr<Connection> connection) {
    accepted(std::make_unique<TlsConnection>(loop_, std::move(connection), secrets_->current(), false));
  };
  return transport_.listen(address, {.accepted = std::move(accepted), .failed = std::move(events.failed)});
}

std::shared_ptr<void> SecureTransport::dial(const Address& address, Duration timeout, DialDone done) {
  const Credentials now = secrets_ ? secrets_->current() : Credentials();
  if (!now.required()) return transport_.dial(address, timeout, std::move(done));
  const auto dial = std::make_shared<SecureDial>(loop_, now, address, timeout, std::move(done));
  dial->start(transport_);
  return dial;
}

}  // namespace flotilla::net
