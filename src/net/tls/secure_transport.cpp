#include "net/tls/secure_transport.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "flotilla/detail/cause.hpp"
#include "net/tls/tls_connection.hpp"
#include "net/wire/address.hpp"
#include "net/wire/known_hosts.hpp"

namespace flotilla::net {
namespace {

/// One dial, including its handshake. If an address of a name accepts, but is then silent, another one is tried as well. The
/// owner may drop it at any time.
class SecureDial : public std::enable_shared_from_this<SecureDial> {
 public:
  SecureDial(Loop& loop, Transport& transport, Credentials credentials, Address address, Duration timeout,
             Transport::DialDone done)
      : loop_(loop),
        transport_(transport),
        credentials_(std::move(credentials)),
        address_(std::move(address)),
        until_(loop.now() + timeout),
        done_(std::move(done)) {}
  ~SecureDial() { cancel_timers(); }

  void dial() {
    // The callbacks are dropped with this object.
    dialling_ = transport_.dial(address_, time_left(), [this, begun = loop_.now()](auto connected) {
      if (connected) return shake_hands(std::move(*connected), loop_.now() - begun);
      if (handshakes_.empty()) end(fail(connected.error()));
    });
  }

 private:
  Duration time_left() const { return std::max(until_ - loop_.now(), Duration{}); }

  void shake_hands(std::unique_ptr<Connection> connection, Duration dial_time) {
    const Address remote = connection->remote();
    if (!tried_.insert(remote).second) return;  // so no other address accepts
    if (timer_ == 0) {
      timer_ = loop_.after(time_left(), [this] {
        timer_ = 0;
        end(fail(Errc::timeout, fmt::format("{} did not answer the TLS handshake in time", address_)));
      });
    }
    if (known_addresses(address_).size() > 1) {
      const Duration patience = std::min(std::clamp(2 * dial_time, attempt_delay, attempt_delay_max), time_left() / 2);
      stall_timer_ = loop_.after(patience, [this, remote] {
        stall_timer_ = 0;
        note_useless(address_, remote);
        const auto is_new = [this](const HostAddress& one) { return !tried_.contains(one.numeric); };
        if (std::ranges::any_of(known_addresses(address_), is_new)) dial();
      });
    }
    auto& handshake = handshakes_[remote];
    handshake = std::make_unique<TlsConnection>(loop_, std::move(connection), credentials_, true);
    handshake->shake_hands([this, remote, begun = loop_.now()](const Result<void>& result) {
      shaken(remote, loop_.now() - begun, result);
    });
  }

  void shaken(const Address& remote, Duration time, const Result<void>& result) {
    auto connection = std::move(handshakes_.extract(remote).mapped());
    if (result) {
      note_useful(address_, remote);
      note_round_trip(address_, time);
      return end(std::move(connection));
    }
    note_useless(address_, remote);
    if (!handshakes_.empty()) return;
    end(fail(Errc::wrong_cluster,
             fmt::format("no connection to {}: {}. Check Options::secret_file and Options::certificate_file on both "
                         "sides",
                         address_, result.error().message()),
             result.error() | detail::Cause::credentials));
  }

  void cancel_timers() {
    if (timer_ != 0) loop_.cancel(std::exchange(timer_, 0));
    if (stall_timer_ != 0) loop_.cancel(std::exchange(stall_timer_, 0));
  }

  void end(Result<std::unique_ptr<Connection>> result) {
    const auto self = shared_from_this();  // the owner may drop this inside `done_`
    cancel_timers();
    const auto dialling = std::move(dialling_);
    const auto others = std::exchange(handshakes_, {});
    std::exchange(done_, nullptr)(std::move(result));
  }

  Loop& loop_;
  Transport& transport_;
  const Credentials credentials_;
  const Address address_;
  const Duration until_;
  Transport::DialDone done_;
  std::shared_ptr<void> dialling_;
  std::set<Address> tried_;
  std::map<Address, std::unique_ptr<TlsConnection>> handshakes_;
  Loop::TimerId timer_ = 0;
  Loop::TimerId stall_timer_ = 0;
};

}  // namespace

Result<std::unique_ptr<Listener>> SecureTransport::listen(const Address& address, AcceptEvents events) {
  if (!secrets_) return transport_.listen(address, std::move(events));
  events.accepted = [this, accepted = std::move(events.accepted)](std::unique_ptr<Connection> connection) {
    accepted(std::make_unique<TlsConnection>(loop_, std::move(connection), secrets_->current(), false));
  };
  return transport_.listen(address, std::move(events));
}

std::shared_ptr<void> SecureTransport::dial(const Address& address, Duration timeout, DialDone done) {
  Credentials now = secrets_ ? secrets_->current() : Credentials();
  if (!now.required()) return transport_.dial(address, timeout, std::move(done));
  if (const auto parts = parse_address(address); parts && now.accepts_dialled_host) {
    std::erase(now.server_names, parts->host);
    now.server_names.insert(now.server_names.begin(), parts->host);
  }
  const auto dial = std::make_shared<SecureDial>(loop_, transport_, now, address, timeout, std::move(done));
  dial->dial();
  return dial;
}

}  // namespace flotilla::net
