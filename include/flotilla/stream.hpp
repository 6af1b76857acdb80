// One TCP port for many services. The first byte of a connection selects the service. This works with a database
// (DB::streams()) and without one.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//
//   auto mux = flotilla::StreamMux::open({.listen = "127.0.0.1:0"}).value();
//   flotilla::StreamListener greetings = mux.listen(0x80).value();
//   flotilla::Stream client = mux.dial(mux.address(), 0x80).value();
//   if (auto sent = client.write("hello"); !sent) std::cout << sent.error().message() << "\n";
//   flotilla::Stream server = greetings.accept().value();
//   std::cout << server.read_exactly(5).value() << "\n";
//
// There are two kinds of services:
// - A *tagged* service owns one byte, its tag. dial() sends the tag, and the service does not see it. Tags are 0x00 to
//   0x08, 0x0e to 0x15 and 0x80 to 0xff. On the port of a database, the tags up to 0x08 are reserved.
// - A *peeked* service is for a protocol without a tag, such as HTTP. It owns the bytes with which the protocol can
//   begin, and the first byte stays in the stream. It can own 0x0a to 0x0d and 0x20 to 0x7f.
//
// A connection is closed and counted if it does not send its first byte in time, or if no service owns that byte. If
// there is a default service, it gets the silent connections instead, and those that begin with printable text.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "flotilla/completion.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

namespace detail {
class StreamImpl;
class StreamListenerImpl;
class StreamMuxImpl;
}  // namespace detail

/// First byte of the connections to a service.
using Tag = std::uint8_t;

/// Whose connections a service gets. On a port without a database, everybody is trusted.
enum class Admit : std::uint8_t {
  /// Those who could also be members: programs with the secret or a certificate of the cluster. If it has neither, those of
  /// the member's own user and of root, or everybody with Options::plain_text. Other connections are closed and logged.
  trusted,
  /// Everybody who reaches the port. The service is public, or authenticates its clients itself.
  anyone,
};

/// One connected byte stream. Move-only. The destructor closes it.
///
/// Any thread may use it, but at most one thread may read and one may write at a time. Inside service handlers and completions,
/// the functions that block fail with `would_deadlock`. Use async_read() and async_write() there. Use them in the handler
/// of a Subscription too: a blocking call there deadlocks if a service thread ends that subscription.
///
/// All functions can fail with `closed`, after close() or the end of the mux, and with `io_error`, if the connection
/// broke. The message has the reason. A connection also breaks if the peer takes none of the waiting bytes for a minute.
class Stream {
 public:
  /// Completions run exactly once, on the thread that serves this stream (Options::service_threads). They may wait for
  /// the database, but other streams of that thread then wait, too. Once the mux is closed, they run inside the call, so
  /// the caller must not hold a lock that its completion takes.
  using ReadDone = CompletionOf<Bytes>;
  using WriteDone = CompletionOf<void>;

  Stream() = default;
  Stream(Stream&&) noexcept;
  Stream& operator=(Stream&&) noexcept;
  ~Stream();

  /// Waits for data and returns 1 to `max` bytes, or an empty value if the peer has finished writing. `deadline` is the
  /// longest time to wait. After a timeout, no data is lost: the next read returns it. Errors: timeout;
  /// invalid_argument, if `max` is 0 or another read is outstanding.
  [[nodiscard]] Result<Bytes> read(std::size_t max = 65536,
                                   std::chrono::milliseconds deadline = std::chrono::hours(24));
  /// Waits for exactly `count` bytes. Errors: as for read(); closed, if the peer finished writing first. After an
  /// error, the next read returns the bytes that had arrived.
  [[nodiscard]] Result<Bytes> read_exactly(std::size_t count,
                                           std::chrono::milliseconds deadline = std::chrono::hours(24));
  /// Blocks until the operating system has accepted all bytes. This does not mean that the peer has received them.
  /// Error: timeout, if the peer reads too slowly; the message says whether the bytes will still be sent.
  [[nodiscard]] Result<void> write(std::string_view bytes, std::chrono::milliseconds deadline = std::chrono::hours(24));

  /// Read and write as read() and write() do, but return immediately and pass the result to `done`. They have no
  /// deadline. While an earlier write is outstanding, another one fails with `overloaded`.
  void async_read(std::size_t max, ReadDone done);
  void async_write(Bytes bytes, WriteDone done);

  /// Sends all bytes that were written before, then tells the peer that no more will follow. Returns immediately.
  /// Reading is still possible, and later writes fail with `closed`.
  void finish_writing();
  /// Closes the connection immediately. Outstanding operations end with `closed`. Closing again has no effect.
  /// If the peer sends anything more, even the end of TLS, TCP discards what has not reached it yet. To be sure that it gets
  /// everything, call finish_writing() and wait for its answer first.
  void close();
  /// Address of the peer.
  Address remote() const;
  /// False for a Stream that was default-constructed or moved from. It does not detect a broken or closed connection.
  bool valid() const noexcept { return impl_ != nullptr; }

  // For the library:
  explicit Stream(std::shared_ptr<detail::StreamImpl> impl);
  const std::shared_ptr<detail::StreamImpl>& impl() const noexcept { return impl_; }

 private:
  std::shared_ptr<detail::StreamImpl> impl_;
};

/// Receives each new stream of a service, on the thread that will serve it. Use async_read() and async_write() there,
/// or pass the stream to a thread of your own. The handler may wait for the database, but other streams of that thread
/// then wait, too. If it or a completion throws, this stream is closed, and a log line says why. Other streams are not
/// affected. Each stream gets its own copy of the handler, so keep shared state behind a pointer.
using StreamHandler = std::function<void(Stream)>;

/// Waits for the streams of one tag, as an alternative to a StreamHandler. Move-only. The destructor ends the service.
class StreamListener {
 public:
  StreamListener(StreamListener&&) noexcept;
  StreamListener& operator=(StreamListener&&) noexcept;
  ~StreamListener();
  /// Waits for the next stream, however long that takes. Error: closed, if this listener or the mux is closed.
  [[nodiscard]] Result<Stream> accept();
  /// Does the same, but fails with `timeout` after `deadline`.
  [[nodiscard]] Result<Stream> accept(std::chrono::milliseconds deadline);
  /// Ends the service. Streams that wait for accept() are closed. Closing again has no effect.
  void close();

  /// For the library.
  explicit StreamListener(std::shared_ptr<detail::StreamListenerImpl> impl);

 private:
  std::shared_ptr<detail::StreamListenerImpl> impl_;
};

/// Options of a port without a database. Those with the same name in Options have the same meaning.
struct StreamMuxOptions {
  Address listen = {};  ///< "host:port"; port 0 picks a free one. If empty, the mux can only dial
  unsigned unclassified_max = 1'000'000;
  std::chrono::milliseconds classify_timeout{2000};
  unsigned connections_max = 4096;
  unsigned connections_per_address_max = 1024;
  unsigned service_threads = 2;
  Dial dial = {};
  LogSink log_sink = {};
};

/// What happened on the port since it was opened.
struct StreamMuxStats {
  std::uint64_t accepted = 0;          ///< connections that the operating system passed on
  std::uint64_t classified = 0;        ///< connections that a service received
  std::uint64_t unknown_tag = 0;       ///< closed, because no service owns their first byte
  std::uint64_t classify_timeout = 0;  ///< closed, because they sent nothing in time
  std::uint64_t refused = 0;           ///< closed, because of a limit, or because they were not admitted
  std::uint64_t backlog_full = 0;      ///< closed, because too many streams were waiting for accept()
  std::uint64_t accept_errors = 0;     ///< failures of the operating system, such as too few file descriptors
  unsigned open = 0;                   ///< connections that are open now
  unsigned members = 0;                ///< of these, the connections from other members of a database
};

/// A port and its services. Move-only. Any thread may call any function.
class StreamMux {
 public:
  static constexpr std::size_t backlog_default = 64;

  /// Starts a thread and listens. Errors: address_in_use; invalid_argument, if the address is malformed or its host is
  /// unknown; io_error.
  [[nodiscard]] static Result<StreamMux> open(StreamMuxOptions options);
  StreamMux(StreamMux&&) noexcept;
  StreamMux& operator=(StreamMux&&) noexcept;
  ~StreamMux();

  /// Also accepts connections at another address. Three forms are possible: "host:port"; "unix:PATH" for a Unix socket,
  /// which only this user may open; and "fd:NUMBER" for a listening socket that the application has, for example from
  /// systemd. The new address offers all services of the port, including those of a database. So it needs a secret or
  /// Options::plain_text in the same cases as Options::listen. Errors: address_in_use, invalid_argument, io_error.
  [[nodiscard]] Result<void> also_listen(const Address& address);
  /// Registers a handler for a tag. Errors: invalid_argument, if the byte is not a tag, is reserved, or already has a
  /// service; closed.
  [[nodiscard]] Result<void> service(Tag tag, StreamHandler handler, Admit admit = Admit::trusted);
  /// Registers a handler for a protocol that begins with any byte of `first_bytes`. Errors: as for service().
  [[nodiscard]] Result<void> peeked_service(std::string_view first_bytes, StreamHandler handler,
                                            Admit admit = Admit::trusted);
  /// Registers a handler for the connections that no other service claims: those that begin with a byte that a peeked
  /// service could claim, and those that send nothing within `classify_timeout`. It therefore suits protocols whose
  /// clients may be silent at first, such as Redis with pooled connections. Errors: as for service().
  [[nodiscard]] Result<void> default_service(StreamHandler handler, Admit admit = Admit::trusted);
  /// Passes on the connections that Options::hold_early_connections has held, and holds no more. Call it once all services are added.
  void release_early_connections();
  /// Ends a service. Its open streams continue; new connections are closed. Its handler may still be running. To end a
  /// peeked service, pass any of its first bytes.
  void remove_service(Tag tag);
  /// Registers a tag, and returns a listener whose accept() returns the streams of this tag. At most `backlog` streams
  /// wait for accept(). Beyond this number, new ones are closed. Errors: as for service().
  [[nodiscard]] Result<StreamListener> listen(Tag tag, std::size_t backlog = backlog_default,
                                              Admit admit = Admit::trusted);
  /// Connects to an address, which may be a "unix:PATH", and sends the tag. Blocks at most for `deadline`. Errors:
  /// timeout; not_found, if nothing listens at the address; io_error, with the operating system's reason; closed;
  /// would_deadlock, inside a handler or completion.
  [[nodiscard]] Result<Stream> dial(const Address& address, Tag tag,
                                    std::chrono::milliseconds deadline = std::chrono::seconds(5));
  /// Connects as dial() does, but returns immediately and passes the stream to `done`. The completion runs exactly
  /// once, on the thread that serves the stream.
  void async_dial(const Address& address, Tag tag, std::chrono::milliseconds deadline, CompletionOf<Stream> done);

  /// The address on which the mux listens, with the real port; empty if it can only dial.
  Address address() const;
  StreamMuxStats stats() const;
  /// Stops listening and closes all streams. Waiting calls end with `closed`. Closing again has no effect. Do not call
  /// it on the port of a database, because DB::close() closes that port.
  void close();

  // For the library:
  explicit StreamMux(std::shared_ptr<detail::StreamMuxImpl> impl);
  detail::StreamMuxImpl* impl() const noexcept { return impl_.get(); }

 private:
  std::shared_ptr<detail::StreamMuxImpl> impl_;
};

}  // namespace flotilla
