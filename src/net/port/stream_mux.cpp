#include "net/port/stream_mux.hpp"

#include <algorithm>
#include <future>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/detached.hpp"
#include "base/log_sink.hpp"
#include "net/port/stream_impl.hpp"
#include "net/port/stream_listener.hpp"

namespace flotilla::detail {
namespace {

/// Owns a connection that is between two threads. It is paused, so there is no event.
struct InTransit final : net::ConnectionHandler {
  InTransit(std::unique_ptr<net::Connection> moved, std::string arrived)
      : connection(std::move(moved)), initial(std::move(arrived)) {
    connection->pause();
    connection->start(*this);
  }
  void on_data(std::string_view) override {}
  void on_end() override {}
  void on_closed(const Error&) override {}

  std::unique_ptr<net::Connection> connection;
  std::string initial;
};

/// Gives each stream to a handler of the application. The loop copies only a pointer to that handler. It must never
/// destroy the last one, because the state of the handler may wait for the loop in its destructor.
auto serve_with(StreamHandler handler) {
  return
      [shared = std::make_shared<const StreamHandler>(std::move(handler))](const std::shared_ptr<StreamImpl>& stream) {
        stream->serve([&] {
          const StreamHandler own = *shared;  // a mutable handler must not race with itself
          own(Stream(stream));
        });
      };
}

}  // namespace

DialDone::~DialDone() {
  try {
    fail(Error(Errc::closed, "the mux is closed"));
  } catch (...) {  // NOLINT: the completion threw. The threads that log this have ended, and the process must go on.
  }
}

void DialDone::succeed(const std::shared_ptr<StreamImpl>& stream) {
  const auto done = std::exchange(done_, nullptr);
  if (done) stream->serve([&] { done(Stream(stream)); });
}

void DialDone::fail(const Error& error) {
  if (!done_) return;
  auto report = [done = std::exchange(done_, nullptr), error] { done(tl::unexpected(error)); };
  if (const auto thread = port_->services().next()) {
    thread->gate->post_or_run(std::move(report));
  } else {
    report();  // the mux is closed
  }
}

StreamMuxImpl::StreamMuxImpl(std::shared_ptr<net::Port> port, bool owns_port, bool database_tags_reserved)
    : port_(std::move(port)), owns_port_(owns_port), database_tags_reserved_(database_tags_reserved) {}

template <class F>
void StreamMuxImpl::on_loop(F&& function) {
  if (port_->loop().is_current()) return function();
  port_->run_and_wait([&] { function(); });
}

template <class F>
Result<void> StreamMuxImpl::claim(std::string_view first_bytes, F&& add) {
  Result<void> result = fail(Errc::closed, "the mux is closed");
  on_loop([&] {
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return;
    }
    result = add();
    if (!result) return;
    for (const char byte : first_bytes) claimed_.push_back(static_cast<Tag>(byte));
  });
  return result;
}

Result<void> StreamMuxImpl::also_listen(const Address& address) {
  return claim({}, [&] { return port_->mux().also_listen(address); });
}

Result<void> StreamMuxImpl::open(const Address& address) {
  Result<void> result = fail(Errc::closed, "the mux is closed");
  on_loop([&] { result = port_->mux().listen(address); });
  return result;
}

Result<void> StreamMuxImpl::add(Tag tag, StreamHandler handler, Admit admit) {
  if (!handler) return fail(Errc::invalid_argument, "a service needs a handler");
  return add(tag, serve_with(std::move(handler)), admit);
}

Result<void> StreamMuxImpl::add_peeked(std::string_view first_bytes, StreamHandler handler, Admit admit) {
  if (!handler) return fail(Errc::invalid_argument, "a service needs a handler");
  const Serve serve = serve_with(std::move(handler));
  return claim(first_bytes, [&] { return port_->mux().add_peeked(first_bytes, handler_of(serve), admit); });
}

Result<void> StreamMuxImpl::add_default(StreamHandler handler, Admit admit) {
  if (!handler) return fail(Errc::invalid_argument, "a service needs a handler");
  const auto shared = std::make_shared<const StreamHandler>(std::move(handler));
  const Serve serve = serve_with([shared](Stream stream) { StreamHandler{*shared}(std::move(stream)); });
  auto added = claim({}, [&] { return port_->mux().add_default(handler_of(serve), admit); });
  const std::lock_guard lock(mutex_);
  if (!added) return added;
  default_ = shared;
  default_admits_ = admit;
  return added;
}

void StreamMuxImpl::mark_http_service(Tag first_byte) {
  on_loop([&] { port_->mux().mark_http_service(first_byte); });
}

std::shared_ptr<const StreamHandler> StreamMuxImpl::default_handler(const net::Peer& peer) {
  const std::lock_guard lock(mutex_);
  return default_admits_ == Admit::anyone || access_rule().refuse_untrusted(peer).empty() ? default_.lock() : nullptr;
}

void StreamMuxImpl::serve_clients(Tag tag, StreamHandler handler) {
  const char byte = static_cast<char>(tag);
  const Admit admit = tag == net::token_clients_tag ? Admit::anyone : Admit::trusted;
  const Result<void> added = claim(std::string_view(&byte, 1), [&] {
    return port_->mux().add(tag, handler_of(serve_with(std::move(handler))), admit);
  });
  FLOTILLA_ASSERT(added.has_value());
}

Result<StreamListener> StreamMuxImpl::listen(Tag tag, std::size_t backlog, Admit admit) {
  auto listener = std::make_shared<StreamListenerImpl>(weak_from_this(), port_->threads(), tag, backlog);
  const Result<void> added = add(
      tag,
      [this, listener](const std::shared_ptr<StreamImpl>& stream) {
        if (!listener->add(Stream(stream))) ++backlog_full_;
      },
      admit);
  if (!added) return fail(added.error());
  const std::lock_guard lock(mutex_);
  std::erase_if(listeners_, [](const auto& weak) { return weak.expired(); });
  listeners_.push_back(listener);
  if (closed_) listener->end();
  return StreamListener(std::move(listener));
}

void StreamMuxImpl::remove(Tag tag) {
  if (database_tags_reserved_ && (tag == net::clients_tag || tag == net::token_clients_tag)) return;
  std::unique_lock lock(mutex_);
  const auto listeners = listeners_;
  lock.unlock();
  for (const auto& weak : listeners) {
    if (const auto listener = weak.lock(); listener && listener->tag() == tag) listener->end();
  }
  std::shared_ptr<const void> service;
  on_loop([&] {
    if (!std::erase(claimed_, tag)) return;
    service = port_->mux().remove(tag);
  });
}

std::function<void()> StreamMuxImpl::dial(const Address& address, Tag tag, std::chrono::milliseconds deadline,
                                          CompletionOf<Stream> done) {
  const std::uint64_t id = ++last_dial_;
  port_->loop().post([self = shared_from_this(), id, address, tag, deadline,
                      shared = std::make_shared<DialDone>(port_, std::move(done))] {
    self->dial_now(id, address, tag, deadline, shared);
  });
  return [weak = weak_from_this(), id] {
    if (const auto self = weak.lock()) self->port_->loop().post([self, id] { self->cancel_dial(id); });
  };
}

void StreamMuxImpl::cancel_dial(std::uint64_t id) {
  auto dial = dials_.extract(id);
  if (!dial) return;
  dial.mapped().handle.reset();
  dial.mapped().done->fail(Error(Errc::closed, "the dial was cancelled"));
}

Result<Stream> StreamMuxImpl::dial_and_wait(const Address& address, Tag tag, std::chrono::milliseconds deadline) {
  if (auto blocking = port_->threads().refuse_blocking()) return fail(std::move(*blocking));
  auto promise = std::make_shared<std::promise<Result<Stream>>>();
  auto future = promise->get_future();
  dial(address, tag, deadline, [promise](Result<Stream> result) { promise->set_value(std::move(result)); });
  return future.get();
}

Address StreamMuxImpl::address() {
  Address address;
  on_loop([&] { address = port_->mux().address(); });
  return address;
}

void StreamMuxImpl::hold_early_connections(bool holds) {
  if (holds_early_.exchange(holds) != holds) on_loop([&] { port_->mux().hold_early_connections(holds); });
}

StreamMuxStats StreamMuxImpl::stats() {
  on_loop([&] {
    const StreamMuxStats stats = port_->mux().stats();
    const std::lock_guard lock(mutex_);
    last_stats_ = stats;
  });
  const std::lock_guard lock(mutex_);
  last_stats_.backlog_full = backlog_full_;
  return last_stats_;
}

void StreamMuxImpl::close() {
  std::vector<std::weak_ptr<StreamImpl>> streams;
  std::vector<std::weak_ptr<StreamListenerImpl>> listeners;
  stats();  // keeps the last ones for later calls
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(closed_, true)) return;
  }
  std::vector<std::shared_ptr<const void>> services;
  on_loop([&] {
    port_->mux().begin_shutdown();
    for (const Tag tag : std::exchange(claimed_, {})) services.push_back(port_->mux().remove(tag));
    services.push_back(port_->mux().remove_default());
    if (owns_port_) port_->mux().close();
    for (auto& [id, dial] : std::exchange(dials_, {})) {
      dial.handle.reset();
      dial.done->fail(Error(Errc::closed, "the mux is closed"));
    }
  });
  {
    const std::lock_guard lock(mutex_);
    streams.swap(streams_);
    listeners.swap(listeners_);
  }
  for (const auto& weak : listeners) {
    if (const auto listener = weak.lock()) listener->end();
  }
  // All streams end before any connection is dropped, because the other end of a connection may be one of them.
  for (const auto& weak : streams) {
    if (const auto stream = weak.lock()) stream->end();
  }
  for (const auto& weak : streams) {
    if (const auto stream = weak.lock()) stream->drop();
  }
  services.clear();  // only now, because a handler may own threads that use its streams
  if (owns_port_) stop_port();
}

Result<void> StreamMuxImpl::add(Tag tag, Serve serve, Admit admit) {
  if (database_tags_reserved_ && tag < net::application_tags_begin) {
    return fail(Errc::invalid_argument,
                fmt::format("the database reserves tag 0x{:02x}; use 0x0e to 0x15, or 0x80 and above", tag));
  }
  const char byte = static_cast<char>(tag);
  return claim(std::string_view(&byte, 1), [&] { return port_->mux().add(tag, handler_of(serve), admit); });
}

net::ServiceHandler StreamMuxImpl::handler_of(Serve serve) {
  return [this, serve = std::move(serve)](auto connection, std::string initial) {
    hand_over(std::move(connection), std::move(initial), serve);
  };
}

void StreamMuxImpl::hand_over(std::unique_ptr<net::Connection> connection, std::string initial, Serve serve) {
  const auto thread = port_->services().next();
  if (thread == nullptr) return;
  auto transit = std::make_shared<InTransit>(std::move(connection), std::move(initial));
  // Later, because a connection cannot move during one of its events.
  port_->loop().post([self = shared_from_this(), thread, transit, serve = std::move(serve)]() mutable {
    transit->connection->move_to(*thread->loop);
    thread->loop->post([self = std::move(self), thread, transit, serve = std::move(serve)] {
      const auto stream = self->make_stream(thread->gate, std::move(transit->connection), std::move(transit->initial));
      if (stream) serve(stream);
    });
  });
}

/// Returns nullptr if the mux is closed.
std::shared_ptr<StreamImpl> StreamMuxImpl::make_stream(const std::shared_ptr<net::StreamGate>& gate,
                                                       std::unique_ptr<net::Connection> connection,
                                                       std::string initial) {
  auto impl = std::make_shared<StreamImpl>(gate, client_memory_, std::move(connection), std::move(initial));
  {
    const std::lock_guard lock(mutex_);
    if (closed_) return nullptr;
    if (streams_.size() >= 2 * streams_alive_) {
      std::erase_if(streams_, [](const auto& weak) { return weak.expired(); });
      streams_alive_ = std::max<std::size_t>(streams_.size(), 16);
    }
    streams_.push_back(impl);
  }
  impl->begin();
  return impl;
}

void StreamMuxImpl::dial_now(std::uint64_t id, const Address& address, Tag tag, std::chrono::milliseconds deadline,
                             const std::shared_ptr<DialDone>& done) {
  {
    const std::lock_guard lock(mutex_);
    if (closed_) return done->fail(Error(Errc::closed, "the mux is closed"));
  }
  Dial& dial = dials_[id];
  dial.done = done;
  dial.handle = port_->transport().dial(address, std::clamp(deadline, std::chrono::milliseconds(0), net::deadline_max),
                                        [this, id, tag](Result<std::unique_ptr<net::Connection>> connection) {
                                          const std::shared_ptr<DialDone> completion = dials_.at(id).done;
                                          dials_.erase(id);
                                          if (!connection) return completion->fail(connection.error());
                                          (*connection)->send(SharedBytes(std::string(1, static_cast<char>(tag))));
                                          hand_over(std::move(*connection), {},
                                                    [completion](const auto& stream) { completion->succeed(stream); });
                                        });
}

void StreamMuxImpl::stop_port() {
  const auto stop = [port = port_] {
    port->services().stop();
    port->stop();
  };
  // A thread cannot wait for its own end, so another one does.
  if (port_->threads().is_current()) return run_detached(stop);
  stop();
}

}  // namespace flotilla::detail
