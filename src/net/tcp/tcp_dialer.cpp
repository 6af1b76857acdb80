#include "net/tcp/tcp_dialer.hpp"

#include <algorithm>
#include <cerrno>
#include <list>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <sys/socket.h>

#include "base/shortage.hpp"
#include "net/tcp/tcp_connection.hpp"
#include "net/wire/address.hpp"

namespace flotilla::net {
namespace {

/// A lookup gets this long before the last good addresses are tried.
constexpr Duration lookup_patience = std::chrono::milliseconds(250);

/// Begins with one address after the other, without giving up the earlier ones, and takes the first that accepts (RFC 8305).
class TcpDialer final : public Endpoint, public std::enable_shared_from_this<TcpDialer> {
 public:
  TcpDialer(std::shared_ptr<AsioLoop> loop, std::shared_ptr<DialFunction> function, Address address,
            Transport::DialDone done)
      : loop_(std::move(loop)), function_(std::move(function)), address_(std::move(address)), done_(std::move(done)) {
    loop_->add(*this);
  }

  void start(Duration timeout) {
    until_ = loop_->now() + timeout;
    timer_ = loop_->after(timeout, [self = shared_from_this()] {
      self->timer_ = 0;
      self->time_out();
    });
    loop_->post([self = shared_from_this()] { self->look_up_host(); });
  }
  void cancel() {
    if (ended_) return;
    loop_->remove(*this);
    if (timer_ != 0) loop_->cancel(timer_);
    if (next_timer_ != 0) loop_->cancel(next_timer_);
    shut();
  }
  void shut() override {
    ended_ = true;
    attempts_.clear();
  }

 private:
  struct Attempt {
    Address to;
    Tcp::socket socket;
    Duration begun;
  };
  using Attempts = std::list<Attempt>;

  void look_up_host() {
    if (ended_) return;
    if (function_) return call_function();
    if (address_.starts_with(unix_prefix)) {
      const auto path = unix_address(std::string_view(address_).substr(unix_prefix.size()));
      if (!path) return end(tl::unexpected(path.error()));
      return try_these({to_host_address(*path)});
    }
    auto parsed = parse_address(address_);
    if (!parsed) return end(tl::unexpected(parsed.error()));
    std::string why;
    std::vector<HostAddress> numeric;
    for (const SocketAddress& one : look_up(*parsed, true, false, why)) numeric.push_back(to_host_address(one));
    if (!numeric.empty()) return try_these(numeric);
    looks_up_ = true;
    untried_ = known_addresses(address_);
    connect_after(std::min(lookup_patience, time_left() / 2));
    look_up_later(loop_, *parsed, [weak = weak_from_this()](const auto& found, const std::string& reason, auto causes) {
      const auto self = weak.lock();
      if (!self || self->ended_) return;
      self->looks_up_ = false;
      self->lookup_failure_ = reason;
      self->causes_ = self->causes_ | causes;
      self->try_these(found);
    });
  }

  void call_function() {
    function_->call(loop_, address_, [weak = weak_from_this()](Result<std::shared_ptr<Descriptor>> connected) {
      const auto self = weak.lock();
      if (!self || self->ended_) return;
      if (!connected) return self->end(tl::unexpected(connected.error()));
      ErrorCode error;
      Tcp::socket socket(self->loop_->io());
      socket.assign(Tcp::v4(), (*connected)->get(), error);
      if (error) return self->end(tl::unexpected(socket_error("dialling", error.value())));
      (*connected)->release();
      self->end(make_connection(self->loop_, std::move(socket), self->address_));
    });
  }

  Duration time_left() const { return std::max(until_ - loop_->now(), Duration{}); }

  /// Replaces the addresses that have not been tried yet. Attempts that have begun go on.
  void try_these(const std::vector<HostAddress>& addresses) {
    untried_ = addresses;
    std::erase_if(untried_, [this](const HostAddress& one) { return tried_.contains(one.numeric); });
    if (attempts_.empty() || next_timer_ == 0) connect_next();
  }

  void connect_after(Duration delay) {
    if (untried_.empty()) return;
    next_timer_ = loop_->after(delay, [self = shared_from_this()] {
      self->next_timer_ = 0;
      self->connect_next();
    });
  }

  void connect_next() {
    if (next_timer_ != 0) loop_->cancel(std::exchange(next_timer_, 0));
    while (!untried_.empty()) {
      const HostAddress to = std::move(untried_.front());
      untried_.erase(untried_.begin());
      tried_.insert(to.numeric);
      if (const int error = begin_attempt(to); error != 0) {
        attempt_failed(to.numeric, error);
        continue;
      }
      const bool next_is_useless = !untried_.empty() && untried_.front().is_useless;
      return connect_after(next_is_useless ? std::min(attempt_delay_max, time_left() / 2) : attempt_delay);
    }
    if (!attempts_.empty() || looks_up_) return;
    const bool nothing_listens = refusals_ > 0 && refusals_ == tried_.size();
    const std::string why = lookup_failure_.empty() ? why_
                            : tried_.empty()        ? lookup_failure_
                                             : fmt::format("{} at its last known address ({})", why_, lookup_failure_);
    end(fail(nothing_listens ? Errc::not_found : Errc::io_error, fmt::format("dialling {}: {}", address_, why),
             causes_));
  }

  /// Returns 0 or an errno.
  int begin_attempt(const HostAddress& address) {
    const SocketAddress to = to_socket_address(address);
    Descriptor fd(::socket(to.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (fd.get() < 0) return errno;
    set_stream_options(fd.get());
    if (::connect(fd.get(), to.get(), to.size) != 0 && errno != EINPROGRESS && errno != EINTR) return errno;
    ErrorCode error;
    Tcp::socket socket(loop_->io());
    socket.assign(protocol_of(to.family()), fd.get(), error);
    if (error) return error.value();
    fd.release();
    const auto attempt = attempts_.insert(attempts_.end(), {address.numeric, std::move(socket), loop_->now()});
    attempt->socket.async_wait(Tcp::socket::wait_write,
                               loop_->handler([self = shared_from_this(), attempt](const ErrorCode& failed) {
                                 if (!self->ended_) self->on_writable(attempt, failed);
                               }));
    return 0;
  }

  void attempt_failed(const Address& to, int error) {
    if (error == ECONNREFUSED || error == ENOENT) ++refusals_;
    why_ = errno_text(error);
    causes_ = causes_ | causes_of_errno(error);
    note_unreachable(address_, to);
  }

  void on_writable(Attempts::iterator attempt, const ErrorCode& failed) {
    const int fd = attempt->socket.native_handle();
    int error = failed.value();
    socklen_t size = sizeof error;
    if (!failed) getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
    // If no process listens on a loopback port, the dialling socket may get this port as its own. TCP then connects it to
    // itself.
    if (error == 0 && !address_.starts_with(unix_prefix) && local_address(fd) == attempt->to) error = ECONNREFUSED;
    if (error != 0) {
      attempt_failed(attempt->to, error);
      attempts_.erase(attempt);
      return connect_next();
    }
    for (auto slower = attempts_.begin(); slower != attempt; ++slower) note_unreachable(address_, slower->to);
    note_round_trip(address_, loop_->now() - attempt->begun);
    end(make_connection(loop_, std::move(attempt->socket), attempt->to));
  }

  void time_out() {
    for (const Attempt& silent : attempts_) note_unreachable(address_, silent.to);
    const bool is_lookup = looks_up_ && attempts_.empty();
    end(fail(Errc::timeout,
             fmt::format("dialling {}: no answer in time{}", address_, is_lookup ? " from the name servers" : "")));
  }

  void end(Result<std::unique_ptr<Connection>> result) {
    if (ended_) return;
    const auto self = shared_from_this();  // `done` may destroy the handle
    cancel();
    const Transport::DialDone done = std::move(done_);
    done(std::move(result));
  }

  const std::shared_ptr<AsioLoop> loop_;
  const std::shared_ptr<DialFunction> function_;
  const Address address_;
  Transport::DialDone done_;
  Duration until_{};
  bool looks_up_ = false;
  std::string lookup_failure_;
  std::vector<HostAddress> untried_;
  std::set<Address> tried_;
  Attempts attempts_;         ///< those that go on, oldest first
  std::size_t refusals_ = 0;  ///< addresses at which nothing listens
  std::string why_ = "no address found";
  detail::CauseSet causes_;
  Loop::TimerId timer_ = 0;
  Loop::TimerId next_timer_ = 0;
  bool ended_ = false;
};

struct DialHandle {
  explicit DialHandle(std::shared_ptr<TcpDialer> the_dialer) : dialer(std::move(the_dialer)) {}
  DialHandle(const DialHandle&) = delete;
  ~DialHandle() { dialer->cancel(); }
  const std::shared_ptr<TcpDialer> dialer;
};

}  // namespace

std::shared_ptr<void> dial_tcp(const std::shared_ptr<AsioLoop>& loop, std::shared_ptr<DialFunction> function,
                               const Address& address, Duration timeout, Transport::DialDone done) {
  FLOTILLA_ASSERT_ON(*loop);
  auto dialer = std::make_shared<TcpDialer>(loop, std::move(function), address, std::move(done));
  dialer->start(timeout);
  return std::make_shared<DialHandle>(std::move(dialer));
}

}  // namespace flotilla::net
