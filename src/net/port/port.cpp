#include "net/port/port.hpp"

#include <algorithm>
#include <future>

#include <sys/resource.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "net/tcp/asio_loop.hpp"
#include "net/tcp/tcp.hpp"
#include "net/tls/secure_transport.hpp"

namespace flotilla::net {
namespace {

/// Descriptors for the files of the database, its links to other members, and the host process. A member that cannot
/// open the next segment of its log cannot work.
constexpr rlim_t descriptors_kept = 128;

/// With fewer connections than this, a member probably turns clients away, so it warns.
constexpr unsigned connections_expected = 256;

unsigned connections_possible(unsigned wanted) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return wanted;
  const rlim_t kept = std::min(descriptors_kept, limit.rlim_cur / 2);
  return static_cast<unsigned>(std::min<rlim_t>(wanted, limit.rlim_cur - kept));
}

}  // namespace

class Port::Impl {
 public:
  Impl(StreamMuxOptions options, std::function<void(const Error&)> failed, std::shared_ptr<SecretFile> secrets,
       unsigned reserved, bool trusts_network)
      : loop(std::make_shared<AsioLoop>(std::move(failed))),
        tcp(loop, options.dial),
        transport(*loop, tcp, std::move(secrets)),
        services(options.service_threads, threads, options.log_sink),
        mux(*loop, transport, std::move(options), reserved, trusts_network) {}

  const std::shared_ptr<AsioLoop> loop;  // shared, because sockets may outlive the port
  TcpTransport tcp;
  SecureTransport transport;
  const PortThreads threads;
  ServiceThreads services;
  Mux mux;
};

Port::Port() = default;

Port::~Port() {
  stop();
}

std::shared_ptr<Port> Port::start(StreamMuxOptions options, std::function<void(const Error&)> failed,
                                  std::shared_ptr<SecretFile> secrets, unsigned reserved, bool trusts_network) {
  const unsigned possible = connections_possible(options.connections_max);
  if (possible < std::min(options.connections_max, connections_expected)) {
    log_line(
        options.log_sink, LogLevel::warning,
        "at most {} connections are possible at the same time, because this process may open only few files. Raise "
        "its limit (ulimit -n, or LimitNOFILE= of systemd), and restart",
        possible);
  }
  options.connections_max = possible;
  options.service_threads = std::max(options.service_threads, 1u);
  if (secrets) secrets->watch();
  std::shared_ptr<Port> port(new Port);
  port->impl_ =
      std::make_unique<Impl>(std::move(options), std::move(failed), std::move(secrets), reserved, trusts_network);
  port->impl_->loop->start_thread();
  port->impl_->loop->post([threads = port->impl_->threads] { threads.join(); });
  return port;
}

Loop& Port::loop() {
  return *impl_->loop;
}

Transport& Port::transport() {
  return impl_->transport;
}

Mux& Port::mux() {
  return impl_->mux;
}

ServiceThreads& Port::services() {
  return impl_->services;
}

const PortThreads& Port::threads() const {
  return impl_->threads;
}

void Port::run_and_wait(Task task) {
  FLOTILLA_ASSERT(!impl_->loop->is_current());
  std::promise<void> ran;
  std::future<void> ended = ran.get_future();
  // The wait ends in any case: the promise is destroyed when the task has run, has thrown, or was never run.
  impl_->loop->post([task = std::move(task), ran = std::move(ran)]() mutable {
    task();
    ran.set_value();
  });
  impl_->loop->wake();
  ended.wait();
}

void Port::stop() {
  if (!impl_) return;
  impl_->loop->post([this] { impl_->mux.close(); });
  impl_->loop->stop();
}

}  // namespace flotilla::net
