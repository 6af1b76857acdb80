#include "net/tcp/tcp_listener.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <string>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/not_inherited.hpp"
#include "net/tcp/peer_lookup.hpp"
#include "net/tcp/tcp_connection.hpp"
#include "net/wire/address.hpp"

namespace flotilla::net {
namespace {

constexpr int accepts_per_turn = 4;  // few, so that a flood of new connections does not delay the open ones
constexpr int accept_queue = 1024;
constexpr int port_choices_max = 16;
constexpr Duration accept_back_off = std::chrono::milliseconds(100);

class TcpAcceptor final : public Endpoint, public std::enable_shared_from_this<TcpAcceptor> {
 public:
  TcpAcceptor(std::shared_ptr<AsioLoop> loop, Tcp::acceptor acceptor, AcceptEvents events)
      : loop_(std::move(loop)),
        acceptor_(std::move(acceptor)),
        not_inherited_(acceptor_.native_handle()),
        events_(std::move(events)),
        peers_(events_.needs_owner) {
    loop_->add(*this);
  }

  void wait() {
    acceptor_.async_wait(Tcp::acceptor::wait_read, loop_->handler([self = shared_from_this()](const ErrorCode& error) {
      if (self->dead_) return;
      if (error) return self->back_off(error.value());
      self->accept_some();
    }));
  }
  Address address() { return local_address(acceptor_.native_handle()); }
  void drop() {
    if (dead_) return;
    loop_->remove(*this);
    if (timer_ != 0) loop_->cancel(timer_);
    shut();
  }
  void shut() override {
    dead_ = true;
    ErrorCode ignored;
    not_inherited_.end();
    acceptor_.close(ignored);
  }

 private:
  void accept_some() {
    for (int count = 0; count < accepts_per_turn; ++count) {
      SocketAddress from;
      from.size = sizeof from.storage;
      Descriptor fd(::accept4(acceptor_.native_handle(), from.get(), &from.size, SOCK_CLOEXEC | SOCK_NONBLOCK));
      if (fd.get() < 0) {
        if (errno == EAGAIN || errno == EWOULDBLOCK) break;
        if (errno == EINTR) continue;
        // The process has no descriptors or memory left, or the connection broke while it waited. Listening continues
        // after a delay.
        return back_off(errno);
      }
      accepted(std::move(fd), from);
      if (dead_) return;
    }
    loop_->listen_later(shared_from_this());  // open connections get their turn first
  }
  void listen_on() override {
    if (!dead_) wait();
  }

  void accepted(Descriptor fd, const SocketAddress& from) {
    const Peer peer = peers_.of(fd.get(), from);
    set_stream_options(fd.get());
    Tcp::socket socket(loop_->io());
    ErrorCode error;
    socket.assign(protocol_of(from.family()), fd.get(), error);
    if (error) return events_.failed(socket_error("accepting", error.value()));
    fd.release();
    auto connection = make_connection(loop_, std::move(socket), to_address(from), peer);
    if (!connection) return events_.failed(connection.error());
    events_.accepted(std::move(*connection));
  }

  void back_off(int error) {
    timer_ = loop_->after(accept_back_off, [self = shared_from_this()] {
      self->timer_ = 0;
      if (!self->dead_) self->accept_some();
    });
    events_.failed(socket_error("accepting", error));
  }

  const std::shared_ptr<AsioLoop> loop_;
  Tcp::acceptor acceptor_;
  NotInherited not_inherited_;
  const AcceptEvents events_;
  PeerLookup peers_;
  Loop::TimerId timer_ = 0;
  bool dead_ = false;
};

class TcpListener final : public Listener {
 public:
  ~TcpListener() override {
    for (const auto& acceptor : acceptors_) acceptor->drop();
  }
  void add(std::shared_ptr<TcpAcceptor> acceptor) {
    const Address address = acceptor->address();
    if (acceptors_.empty() || (is_loopback(address_) && !is_loopback(address))) address_ = address;
    acceptors_.push_back(std::move(acceptor));
  }
  /// It is a loopback address only if all are.
  Address address() const override { return address_; }

 private:
  std::vector<std::shared_ptr<TcpAcceptor>> acceptors_;
  Address address_;
};

/// Removes the file of a Unix socket that nobody listens on any more.
void remove_unused(const SocketAddress& address) {
  const char* const path = reinterpret_cast<const sockaddr_un*>(address.get())->sun_path;
  struct stat found {};
  if (::lstat(path, &found) != 0 || !S_ISSOCK(found.st_mode)) return;
  const Descriptor fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (fd.get() < 0 || ::connect(fd.get(), address.get(), address.size) == 0 || errno != ECONNREFUSED) return;
  ::unlink(path);
}

/// Returns a listening descriptor, or -1 and sets errno.
int bind_and_listen(const SocketAddress& address) {
  Descriptor fd(::socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (fd.get() < 0) return -1;
  if (address.family() == AF_UNIX) {
    remove_unused(address);
    ::fchmod(fd.get(), S_IRUSR | S_IWUSR);  // the file gets these permissions
  }
  set_option(fd.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  if (::bind(fd.get(), address.get(), address.size) != 0) return -1;
  if (::listen(fd.get(), accept_queue) != 0) return -1;
  return fd.release();
}

Error listen_error(const Address& address, int error) {
  const bool taken = error == EADDRINUSE || error == EADDRNOTAVAIL || error == EACCES;
  return Error(taken ? Errc::address_in_use : Errc::io_error,
               fmt::format("listening on {}: {}", address, errno_text(error)));
}

Result<std::vector<SocketAddress>> addresses_of(const Address& address) {
  if (address.starts_with(unix_prefix)) {
    return unix_address(std::string_view(address).substr(unix_prefix.size())).map([](const SocketAddress& path) {
      return std::vector{path};
    });
  }
  auto parsed = parse_address(address);
  if (!parsed) return fail(parsed.error());
  std::string why;
  auto found = look_up(*parsed, false, true, why);
  if (found.empty()) return fail(Errc::invalid_argument, fmt::format("listening on {}: {}", address, why));
  return found;
}

in_port_t& port_of(SocketAddress& address) {
  return address.family() == AF_INET6 ? reinterpret_cast<sockaddr_in6&>(address.storage).sin6_port
                                      : reinterpret_cast<sockaddr_in&>(address.storage).sin_port;
}

/// Binds all addresses that this machine has. If it left one to another process, both would answer to the name. Returns 0 or
/// an errno.
int bind_all(const Address& name, std::vector<SocketAddress> addresses, std::vector<Descriptor>& bound) {
  int error = 0;
  SocketAddress first;
  for (SocketAddress& at : addresses) {
    if (!bound.empty()) {
      // A member without a secret may listen at "localhost", which must not open it to other machines.
      if (is_loopback(name) && !is_loopback(to_address(at))) continue;
      port_of(at) = port_of(first);
    }
    Descriptor fd(bind_and_listen(at));
    if (fd.get() < 0) {
      error = errno;
      const bool is_not_ours = error == EADDRNOTAVAIL || error == EAFNOSUPPORT || error == EINVAL;
      if (!is_not_ours) return error;
      continue;
    }
    first.size = sizeof first.storage;
    if (::getsockname(fd.get(), first.get(), &first.size) != 0) return errno;
    bound.push_back(std::move(fd));
    const Address numeric = to_address(at);
    if (host_of(numeric) == "0.0.0.0" || host_of(numeric) == "[::]") break;  // the others would conflict with it
  }
  return bound.empty() ? error : 0;
}

Result<std::unique_ptr<Listener>> accept_from(const std::shared_ptr<AsioLoop>& loop, std::vector<Descriptor> bound,
                                              const AcceptEvents& events) {
  auto listener = std::make_unique<TcpListener>();
  for (Descriptor& fd : bound) {
    Tcp::acceptor acceptor(loop->io());
    ErrorCode refused;
    acceptor.assign(Tcp::v4(), fd.get(), refused);  // the protocol would only matter for a new socket
    if (refused) return fail(socket_error("listening", refused.value()));
    fd.release();
    auto listening = std::make_shared<TcpAcceptor>(loop, std::move(acceptor), events);
    listening->wait();
    listener->add(std::move(listening));
  }
  return listener;
}

/// Uses a listening socket of the application, which keeps its own descriptor.
Result<std::unique_ptr<Listener>> take_over(const std::shared_ptr<AsioLoop>& loop, const Address& address,
                                            AcceptEvents events) {
  const std::string_view number = std::string_view(address).substr(descriptor_prefix.size());
  int theirs = -1;
  const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), theirs);
  int listens = 0;
  socklen_t size = sizeof listens;
  if (error != std::errc() || end != number.data() + number.size() ||
      ::getsockopt(theirs, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) != 0 || listens == 0) {
    return fail(Errc::invalid_argument, fmt::format("{} is not a socket that listens", address));
  }
  Descriptor fd(::fcntl(theirs, F_DUPFD_CLOEXEC, 0));
  if (fd.get() < 0 || ::fcntl(fd.get(), F_SETFL, O_NONBLOCK) != 0) return fail(socket_error("listening", errno));
  std::vector<Descriptor> bound;
  bound.push_back(std::move(fd));
  return accept_from(loop, std::move(bound), events);
}

}  // namespace

Result<std::unique_ptr<Listener>> listen_tcp(const std::shared_ptr<AsioLoop>& loop, const Address& address,
                                             AcceptEvents events) {
  FLOTILLA_ASSERT_ON(*loop);
  if (address.starts_with(descriptor_prefix)) return take_over(loop, address, std::move(events));
  const auto addresses = addresses_of(address);
  if (!addresses) return fail(addresses.error());
  // With port 0, the system chooses a port for the first address. It may be in use at another one.
  for (int choices = address.ends_with(":0") ? port_choices_max : 1;;) {
    std::vector<Descriptor> bound;
    const int error = bind_all(address, *addresses, bound);
    if (error == 0) return accept_from(loop, std::move(bound), events);
    if (error != EADDRINUSE || --choices == 0) return fail(listen_error(address, error));
  }
}

}  // namespace flotilla::net
