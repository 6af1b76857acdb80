#include "net/tcp/tcp_dialer.hpp"

#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <sys/socket.h>

#include "net/tcp/tcp_connection.hpp"
#include "net/wire/address.hpp"

namespace flotilla::net {
namespace {

class TcpDialer final : public Endpoint, public std::enable_shared_from_this<TcpDialer> {
 public:
  TcpDialer(std::shared_ptr<AsioLoop> loop, std::shared_ptr<DialFunction> function, Address address,
            Transport::DialDone done)
      : loop_(std::move(loop)),
        function_(std::move(function)),
        address_(std::move(address)),
        done_(std::move(done)),
        socket_(loop_->io()) {
    loop_->add(*this);
  }

  void start(Duration timeout) {
    timer_ = loop_->after(timeout, [self = shared_from_this()] {
      self->timer_ = 0;
      self->end(tl::unexpected(Error(Errc::timeout, fmt::format("dialling {}: no answer in time", self->address_))));
    });
    loop_->post([self = shared_from_this()] { self->look_up_host(); });
  }
  void cancel() {
    if (ended_) return;
    loop_->remove(*this);
    if (timer_ != 0) loop_->cancel(timer_);
    shut();
  }
  void shut() override {
    ended_ = true;
    ErrorCode ignored;
    socket_.close(ignored);
  }

 private:
  void look_up_host() {
    if (ended_) return;
    if (function_) return call_function();
    if (address_.starts_with(unix_prefix)) {
      const auto path = unix_address(std::string_view(address_).substr(unix_prefix.size()));
      if (!path) return end(tl::unexpected(path.error()));
      addresses_ = {*path};
      return connect_next();
    }
    auto parsed = parse_address(address_);
    if (!parsed) return end(tl::unexpected(parsed.error()));
    std::string why;
    addresses_ = look_up(*parsed, true, false, why);
    if (!addresses_.empty()) return connect_next();
    look_up_later(loop_, *parsed, [weak = weak_from_this()](std::vector<SocketAddress> found, std::string reason) {
      const auto self = weak.lock();
      if (!self || self->ended_) return;
      self->addresses_ = std::move(found);
      self->why_ = std::move(reason);
      self->connect_next();
    });
  }

  void call_function() {
    function_->call(loop_, address_, [weak = weak_from_this()](Result<std::shared_ptr<Descriptor>> connected) {
      const auto self = weak.lock();
      if (!self || self->ended_) return;
      if (!connected) return self->end(tl::unexpected(connected.error()));
      ErrorCode error;
      self->socket_.assign(Tcp::v4(), (*connected)->get(), error);
      if (error) return self->end(tl::unexpected(socket_error("dialling", error.value())));
      (*connected)->release();
      self->end(make_connection(self->loop_, std::move(self->socket_), self->address_));
    });
  }

  void connect_next() {
    while (next_ < addresses_.size()) {
      const SocketAddress& to = addresses_[next_++];
      Descriptor fd(::socket(to.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
      if (fd.get() < 0) {
        why_ = errno_text(errno);
        continue;
      }
      set_stream_options(fd.get());
      if (::connect(fd.get(), to.get(), to.size) != 0 && errno != EINPROGRESS && errno != EINTR) {
        if (errno == ECONNREFUSED || errno == ENOENT) ++refusals_;
        why_ = errno_text(errno);
        continue;
      }
      ErrorCode error;
      socket_.assign(protocol_of(to.family()), fd.get(), error);
      if (error) {
        why_ = error.message();
        continue;
      }
      fd.release();
      socket_.async_wait(Tcp::socket::wait_write, loop_->handler([self = shared_from_this()](const ErrorCode& failed) {
        if (!self->ended_) self->on_writable(failed);
      }));
      return;
    }
    const bool nothing_listens = refusals_ > 0 && refusals_ == addresses_.size();
    end(tl::unexpected(
        Error(nothing_listens ? Errc::not_found : Errc::io_error, fmt::format("dialling {}: {}", address_, why_))));
  }

  void on_writable(const ErrorCode& failed) {
    int error = failed.value();
    socklen_t size = sizeof error;
    if (!failed) getsockopt(socket_.native_handle(), SOL_SOCKET, SO_ERROR, &error, &size);
    if (error == 0 && connected_to_itself()) error = ECONNREFUSED;
    if (error == 0) return end(make_connection(loop_, std::move(socket_), to_address(addresses_[next_ - 1])));
    why_ = errno_text(error);
    if (error == ECONNREFUSED) ++refusals_;
    ErrorCode ignored;
    socket_.close(ignored);
    connect_next();
  }

  /// If no process listens on a loopback port, the dialling socket may get this port as its own. TCP then connects it
  /// to itself.
  bool connected_to_itself() {
    const SocketAddress& to = addresses_[next_ - 1];
    return to.family() != AF_UNIX && local_address(socket_.native_handle()) == to_address(to);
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
  Tcp::socket socket_;
  std::vector<SocketAddress> addresses_;
  std::size_t next_ = 0;
  std::size_t refusals_ = 0;  ///< addresses at which nothing listens
  std::string why_ = "no address found";
  Loop::TimerId timer_ = 0;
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
