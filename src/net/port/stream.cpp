// The public streams are handles. net/port/stream_impl.hpp, net/port/stream_listener.hpp and net/port/stream_mux.hpp do the work.
#include "flotilla/stream.hpp"

#include <utility>

#include "base/log_sink.hpp"
#include "net/port/port.hpp"
#include "net/port/stream_impl.hpp"
#include "net/port/stream_listener.hpp"
#include "net/port/stream_mux.hpp"
#include "net/tcp/asio.hpp"
#include "net/tcp/socket.hpp"

namespace flotilla {

// --- Stream --------------------------------------------------------------------------------------------------------

Stream::Stream(std::shared_ptr<detail::StreamImpl> impl) : impl_(std::move(impl)) {}
Stream::Stream(Stream&&) noexcept = default;
Stream& Stream::operator=(Stream&& other) noexcept {
  if (this == &other) return *this;
  close();
  impl_ = std::move(other.impl_);
  return *this;
}
Stream::~Stream() {
  close();
}

Result<Bytes> Stream::read(std::size_t max, std::chrono::milliseconds deadline) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->read(max, deadline);
}
Result<Bytes> Stream::read_exactly(std::size_t count, std::chrono::milliseconds deadline) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->read_exactly(count, deadline);
}
Result<void> Stream::write(std::string_view bytes, std::chrono::milliseconds deadline) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->write(bytes, deadline);
}
void Stream::async_read(std::size_t max, ReadDone done) {
  if (!impl_) return done(fail(Error(Errc::closed)));
  impl_->async_read(max, std::move(done));
}
void Stream::async_write(Bytes bytes, WriteDone done) {
  if (!impl_) return done(fail(Error(Errc::closed)));
  impl_->async_write(std::move(bytes), std::move(done));
}
void Stream::finish_writing() {
  if (impl_) impl_->finish_writing();
}
void Stream::close() {
  if (impl_) impl_->close();
}
Address Stream::remote() const {
  return impl_ ? impl_->remote() : Address();
}

// --- StreamListener ------------------------------------------------------------------------------------------------

StreamListener::StreamListener(std::shared_ptr<detail::StreamListenerImpl> impl) : impl_(std::move(impl)) {}
StreamListener::StreamListener(StreamListener&&) noexcept = default;
StreamListener& StreamListener::operator=(StreamListener&& other) noexcept {
  if (this == &other) return *this;
  close();
  impl_ = std::move(other.impl_);
  return *this;
}
StreamListener::~StreamListener() {
  close();
}
Result<Stream> StreamListener::accept() {
  for (;;) {
    Result<Stream> stream = accept(net::deadline_max);
    if (stream || stream.error() != Errc::timeout) return stream;
  }
}
Result<Stream> StreamListener::accept(std::chrono::milliseconds deadline) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->accept(deadline);
}
void StreamListener::close() {
  if (impl_) impl_->close();
}

// --- StreamMux -----------------------------------------------------------------------------------------------------

StreamMux::StreamMux(std::shared_ptr<detail::StreamMuxImpl> impl) : impl_(std::move(impl)) {}
StreamMux::StreamMux(StreamMux&&) noexcept = default;
StreamMux& StreamMux::operator=(StreamMux&& other) noexcept {
  if (this == &other) return *this;
  close();
  impl_ = std::move(other.impl_);
  return *this;
}
StreamMux::~StreamMux() {
  close();
}

Result<StreamMux> StreamMux::open(StreamMuxOptions options) {
  options.log_sink = log_sink_or_default(std::move(options.log_sink));
  const auto failed = [sink = options.log_sink](const Error& error) {
    log_line(sink, LogLevel::error, "port: a handler threw: {}", error.message());
  };
  std::shared_ptr<net::Port> port;
  try {
    port = net::Port::start(options, failed, {}, 0);
  } catch (const std::exception& thrown) {  // for example, there is no descriptor or no thread left
    return fail(Errc::io_error, std::string("this process could not open a port: ") + thrown.what(),
                net::causes_of_exception(thrown));
  }
  StreamMux mux = net::make_stream_mux(std::move(port), true, false);
  if (!options.listen.empty()) {
    const Result<void> listening = mux.impl_->open(options.listen);
    if (!listening) return fail(listening.error());
  }
  return mux;
}

Result<void> StreamMux::also_listen(const Address& address) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->also_listen(address);
}
Result<void> StreamMux::service(Tag tag, StreamHandler handler, Admit admit) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->add(tag, std::move(handler), admit);
}
Result<void> StreamMux::peeked_service(std::string_view first_bytes, StreamHandler handler, Admit admit) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->add_peeked(first_bytes, std::move(handler), admit);
}
Result<void> StreamMux::default_service(StreamHandler handler, Admit admit) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->add_default(std::move(handler), admit);
}
void StreamMux::remove_service(Tag tag) {
  if (impl_) impl_->remove(tag);
}
Result<StreamListener> StreamMux::listen(Tag tag, std::size_t backlog, Admit admit) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->listen(tag, backlog, admit);
}
Result<Stream> StreamMux::dial(const Address& address, Tag tag, std::chrono::milliseconds deadline) {
  if (!impl_) return fail(Error(Errc::closed));
  return impl_->dial_and_wait(address, tag, deadline);
}
void StreamMux::async_dial(const Address& address, Tag tag, std::chrono::milliseconds deadline,
                           CompletionOf<Stream> done) {
  if (!impl_) return done(fail(Error(Errc::closed)));
  impl_->dial(address, tag, deadline, std::move(done));
}
Address StreamMux::address() const {
  return impl_ ? impl_->address() : Address();
}
void StreamMux::release_early_connections() {
  if (impl_) impl_->hold_early_connections(false);
}
StreamMuxStats StreamMux::stats() const {
  return impl_ ? impl_->stats() : StreamMuxStats();
}
void StreamMux::close() {
  if (impl_) impl_->close();
}

namespace detail {

using HeldExecutor = std::pair<boost::asio::any_io_executor, std::shared_ptr<void>>;  // see flotilla/asio.hpp

template <int Version>
HeldExecutor executor_of(const Stream& stream) {
  const std::shared_ptr<net::AsioLoop> loop = stream.valid() ? stream.impl()->loop() : nullptr;
  if (loop == nullptr) return {boost::asio::system_executor(), nullptr};  // the mux is closed
  return {loop->io().get_executor(), loop};
}
template HeldExecutor executor_of<BOOST_ASIO_VERSION>(const Stream& stream);

}  // namespace detail

namespace net {

StreamMux make_stream_mux(std::shared_ptr<Port> port, bool owns_port, bool database_tags_reserved,
                          StreamHandler clients) {
  auto impl = std::make_shared<detail::StreamMuxImpl>(std::move(port), owns_port, database_tags_reserved);
  if (clients) impl->serve_clients(clients_tag, std::move(clients));
  return StreamMux(std::move(impl));
}

}  // namespace net

}  // namespace flotilla
