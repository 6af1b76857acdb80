// Public streams over real sockets on loopback, with real threads.
#include "flotilla/stream.hpp"

#include <atomic>
#include <csignal>
#include <fstream>
#include <future>
#include <mutex>
#include <optional>
#include <thread>

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net/port/port.hpp"
#include "net/port/stream_impl.hpp"
#include "net/stream_fixture.hpp"
#include "net/tcp/lookup.hpp"
#include "net/tcp/socket.hpp"
#include "net/wire/address.hpp"
#include "support/temp_dir.hpp"

namespace stream_test {

TEST_SUITE_BEGIN("net.stream");

TEST_CASE("an application's service answers, also if it shares its port with others") {
  for (const bool alone : {true, false}) {
    CAPTURE(alone);
    StreamMux server = open();
    serve_echo(server);
    if (!alone) {
      serve_echo(server, other_tag);
      REQUIRE(server.peeked_service("GP", [](Stream) {}).has_value());
    }
    StreamMux client = StreamMux::open({}).value();
    auto stream = client.dial(server.address(), echo_tag);
    REQUIRE(stream.has_value());
    CHECK(stream->remote() == server.address());
    for (const std::size_t size : {1, 100, 70'000, 3'000'000}) {
      const std::string sent(size, static_cast<char>('a' + size % 26));
      std::thread writer([&] { CHECK(stream->write(sent, patience).has_value()); });
      const auto back = stream->read_exactly(size, patience);
      writer.join();
      REQUIRE(back.has_value());
      CHECK(*back == sent);
    }
    CHECK(client.address().empty());
  }
}

TEST_CASE("a peeked service sees the first byte, and several protocols share one port") {
  StreamMux server = open();
  serve_echo(server);
  REQUIRE(server
              .peeked_service("GHP*",
                              [](Stream stream) {
                                auto shared = std::make_shared<Stream>(std::move(stream));
                                shared->async_read(100, [shared](Result<Bytes> bytes) {
                                  if (!bytes) return;
                                  shared->async_write("saw " + *bytes, [shared](Result<void>) { shared->close(); });
                                });
                              })
              .has_value());
  RawClient http(server.address());
  http.send("GET /");
  CHECK(http.rest() == "saw GET /");
  RawClient redis(server.address());
  redis.send("*1");
  CHECK(redis.rest() == "saw *1");
  RawClient tagged(server.address());
  tagged.send("\x80ping");
  auto stream = server.dial(server.address(), echo_tag);
  REQUIRE(stream.has_value());
  REQUIRE(stream->write("pong").has_value());
  CHECK(stream->read_exactly(4, patience).value() == "pong");
}

TEST_CASE("connections with unknown first bytes and silent clients are closed and counted, and services still work") {
  StreamMux server = open({.classify_timeout = 100ms});
  serve_echo(server);
  RawClient silent(server.address());
  RawClient unknown(server.address());
  unknown.send("\x99 nobody");
  CHECK(unknown.rest().empty());
  auto stream = server.dial(server.address(), echo_tag);
  REQUIRE(stream.has_value());
  REQUIRE(stream->write("x").has_value());
  CHECK(stream->read(1, patience).value() == "x");
  CHECK(silent.rest().empty());
  const StreamMuxStats stats = server.stats();
  CHECK(stats.unknown_tag == 1);
  CHECK(stats.classify_timeout == 1);
  CHECK(stats.classified == 1);
  CHECK(stats.accepted == 3);
}

TEST_CASE("a handler that waits holds up neither the port nor the streams of another thread") {
  StreamMux server = open({.service_threads = 2});
  std::promise<void> blocked;
  std::promise<void> go_on;
  REQUIRE(server.service(other_tag, [&](Stream) {
    blocked.set_value();
    go_on.get_future().wait();
  }));
  serve_echo(server);
  StreamMux client = open();
  const Stream waits = client.dial(server.address(), other_tag).value();
  blocked.get_future().wait();
  Stream other = client.dial(server.address(), echo_tag).value();
  REQUIRE(other.write("x").has_value());
  CHECK(other.read(1, patience).value() == "x");
  CHECK(server.stats().classified == 2);
  go_on.set_value();
}

TEST_CASE("a default service gets what no other service claims, and connections that are silent at first") {
  StreamMux server = open({.classify_timeout = 20ms});
  serve_echo(server);
  REQUIRE(server.peeked_service("G", [](Stream) {}));
  REQUIRE(server.default_service([](Stream stream) { echo(std::make_shared<Stream>(std::move(stream))); }));
  CHECK(server.default_service([](Stream) {}).error() == Errc::invalid_argument);
  const auto answers = [&](RawClient& client, std::string_view question) {
    client.send(question);
    ::shutdown(client.descriptor(), SHUT_WR);
    return client.rest() == question;
  };
  RawClient text(server.address());
  CHECK(answers(text, "\r\nPING"));
  RawClient unknown(server.address());
  unknown.send("\x82");
  CHECK(unknown.rest().empty());
  // Many speak at the moment in which they change threads.
  for (int round = 0; round < 300; ++round) {
    RawClient silent(server.address());
    std::this_thread::sleep_for(std::chrono::microseconds(19'000 + 10 * round));
    REQUIRE(answers(silent, "*1\r\n$4\r\nPING\r\n"));
  }
  CHECK(server.stats().classify_timeout == 0);
}

TEST_CASE("the port also accepts connections from a Unix socket, and from a socket of the application") {
  const test::TempDir directory;
  const std::string path = directory.path() / "socket";
  const auto serves = [](StreamMux& server, const Address& address) {
    Stream stream = server.dial(address, echo_tag).value();
    return stream.write("x").has_value() && stream.read(1, patience).value() == "x";
  };
  {
    StreamMux server = open();
    serve_echo(server);
    REQUIRE(server.also_listen("unix:" + path));
    CHECK((std::filesystem::status(path).permissions() & std::filesystem::perms::all) ==
          (std::filesystem::perms::owner_read | std::filesystem::perms::owner_write));
    CHECK(serves(server, "unix:" + path));
    CHECK(open().also_listen("unix:" + path).error() == Errc::address_in_use);
    CHECK(serves(server, server.address()));
  }
  StreamMux next = open();  // the file of the first one is left, but nobody listens there
  serve_echo(next);
  REQUIRE(next.also_listen("unix:" + path));
  CHECK(serves(next, "unix:" + path));

  // Only an unused socket is removed.
  const std::string file = directory.path() / "file";
  std::ofstream(file) << "important";
  CHECK(next.also_listen("unix:" + file).error() == Errc::address_in_use);
  CHECK(std::filesystem::file_size(file) == 9);

  const int own = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  CHECK(next.also_listen("fd:" + std::to_string(own)).error() == Errc::invalid_argument);
  REQUIRE(::listen(own, 10) == 0);
  REQUIRE(next.also_listen("fd:" + std::to_string(own)));
  CHECK(serves(next, net::local_address(own)));
  ::close(own);
  for (const char* wrong : {"fd:", "fd:x", "fd:9999", "unix:", "nothing"}) {
    CHECK(next.also_listen(wrong).error() == Errc::invalid_argument);
  }
}

TEST_CASE("the application can make the connections to others, and may take its time") {
  const test::TempDir directory;
  const Address address = "unix:" + (directory.path() / "socket").string();
  StreamMux server = open();
  serve_echo(server);
  REQUIRE(server.also_listen(address));
  std::promise<void> go_on;
  const auto dial = [address, released = go_on.get_future().share()](const Address& to) -> Result<int> {
    if (to == "thrown:1") throw std::runtime_error("no tunnel");
    if (to == "refused:1") return fail(Errc::io_error, "no way");
    if (to == "slow:1") released.wait();
    const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const net::SocketAddress at = net::unix_address(std::string_view(address).substr(5)).value();
    if (::connect(fd, at.get(), at.size) != 0) return fail(Errc::io_error, "not connected");
    return fd;
  };
  StreamMux client = StreamMux::open({.dial = dial}).value();
  Stream stream = client.dial("anywhere:1", echo_tag).value();
  CHECK(stream.remote() == "anywhere:1");
  REQUIRE(stream.write("x").has_value());
  CHECK(stream.read(1, patience).value() == "x");
  CHECK(client.dial("refused:1", echo_tag).error().message() == "no way");
  CHECK(client.dial("thrown:1", echo_tag).error().message().find("no tunnel") != std::string::npos);
  CHECK(client.dial("slow:1", echo_tag, 10ms).error() == Errc::timeout);
  CHECK(client.dial("slow:1", echo_tag).error() == Errc::overloaded);
  go_on.set_value();
}

TEST_CASE("a service with a full backlog closes its newest stream, and other services still accept (H3)") {
  StreamMux server = open({.service_threads = 1});  // so that streams arrive in the order of their connections
  serve_echo(server);
  StreamListener listener = server.listen(other_tag, 2).value();
  std::vector<std::unique_ptr<RawClient>> clients;
  for (int count = 0; count < 4; ++count) {
    clients.push_back(std::make_unique<RawClient>(server.address()));
    clients.back()->send("\x81" + std::to_string(count));
    REQUIRE(eventually([&] { return server.stats().classified == static_cast<std::uint64_t>(count + 1); }));
  }
  CHECK(clients[2]->rest().empty());
  CHECK(clients[3]->rest().empty());
  CHECK(server.stats().backlog_full == 2);
  auto stream = server.dial(server.address(), echo_tag);
  REQUIRE(stream.has_value());
  REQUIRE(stream->write("x").has_value());
  CHECK(stream->read(1, patience).value() == "x");
  CHECK(listener.accept(patience).value().read(10, patience).value() == "0");
  CHECK(listener.accept().value().read(10, patience).value() == "1");
  CHECK(listener.accept(0ms).error() == Errc::timeout);
}

TEST_CASE("the end of the other side is an empty read, and writing still works") {
  StreamMux server = open();
  StreamListener listener = server.listen(echo_tag).value();
  Stream near = server.dial(server.address(), echo_tag).value();
  Stream far = listener.accept(patience).value();
  REQUIRE(near.write("question").has_value());
  near.finish_writing();
  CHECK(read_to_end(far) == "question");
  CHECK(far.read(1, patience).value().empty());
  CHECK(far.read_exactly(1, patience).error() == Errc::closed);
  REQUIRE(far.write("answer").has_value());
  far.finish_writing();
  CHECK(read_to_end(near) == "answer");
}

TEST_CASE("a writer waits for a slow reader, and no data is lost") {
  StreamMux server = open();
  StreamListener listener = server.listen(echo_tag).value();
  Stream near = server.dial(server.address(), echo_tag).value();
  Stream far = listener.accept(patience).value();
  const std::string block(32u << 20, 'b');
  // More than the buffers of the kernel and the read-ahead together, so the write cannot end before a read begins.
  CHECK(near.write(block, 1s).error() == Errc::timeout);
  CHECK(near.write("later", 0ms).error() == Errc::timeout);
  std::size_t received = 0;
  while (received < block.size()) received += far.read(1u << 20, patience).value().size();
  REQUIRE(near.write("end", patience).has_value());
  CHECK(far.read_exactly(3, patience).value() == "end");
}

TEST_CASE("a read that times out loses no data") {
  StreamMux server = open();
  StreamListener listener = server.listen(echo_tag).value();
  Stream near = server.dial(server.address(), echo_tag).value();
  Stream far = listener.accept(patience).value();
  CHECK(far.read(10, 1ms).error() == Errc::timeout);
  REQUIRE(near.write("abc").has_value());
  CHECK(far.read_exactly(5, 20ms).error() == Errc::timeout);
  REQUIRE(near.write("de").has_value());
  CHECK(far.read_exactly(5, patience).value() == "abcde");
}

TEST_CASE("read_exactly() returns no more than it was asked for, even if the bytes arrive in pieces") {
  StreamMux server = open();
  StreamListener listener = server.listen(echo_tag).value();
  Stream near = server.dial(server.address(), echo_tag).value();
  Stream far = listener.accept(patience).value();
  constexpr std::size_t count = 1'000'003;  // more than a stream reads ahead
  near.async_write(Bytes(count, 'a') + Bytes(count, 'b'), [](const Result<void>&) {});
  REQUIRE(far.read_exactly(count, patience).value().size() == count);
  CHECK(far.read_exactly(1, patience).value() == "b");
}

TEST_CASE("dialling a closed port fails with the reason, and a malformed address fails immediately") {
  StreamMux client = StreamMux::open({}).value();
  Address gone;
  {
    StreamMux server = open();
    gone = server.address();
  }
  const auto refused = client.dial(gone, echo_tag);
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error() == Errc::not_found);
  CHECK(refused.error().message().find("refused") != std::string::npos);
  CHECK(client.dial("nonsense", echo_tag).error() == Errc::invalid_argument);
  CHECK(client.dial("host.invalid:1", echo_tag, patience).error() == Errc::io_error);
}

TEST_CASE("a dial to a host that does not answer ends at its deadline") {
  // A listening socket with a full queue ignores further attempts, so connecting never ends.
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  REQUIRE(::bind(fd, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0);
  REQUIRE(::listen(fd, 0) == 0);
  socklen_t size = sizeof at;
  REQUIRE(::getsockname(fd, reinterpret_cast<sockaddr*>(&at), &size) == 0);
  const Address address = net::format_address("127.0.0.1", ntohs(at.sin_port));
  StreamMux client = StreamMux::open({}).value();
  std::vector<Stream> fill;
  std::optional<Error> ended;
  for (int count = 0; count < 50 && !ended; ++count) {
    auto stream = client.dial(address, echo_tag, 50ms);
    if (stream) {
      fill.push_back(std::move(*stream));
    } else {
      ended = stream.error();
    }
  }
  REQUIRE(ended);
  CHECK(*ended == Errc::timeout);
  ::close(fd);
}

TEST_CASE("listening is refused on an address that is in use, malformed or of another machine") {
  StreamMux server = open();
  CHECK(StreamMux::open({.listen = server.address()}).error() == Errc::address_in_use);
  CHECK(StreamMux::open({.listen = "127.0.0.1"}).error() == Errc::invalid_argument);
  CHECK(StreamMux::open({.listen = "192.0.2.1:0"}).error() == Errc::address_in_use);
  const Address address = server.address();
  server.close();
  CHECK(StreamMux::open({.listen = address}).has_value());
}

TEST_CASE("a host name can be dialled") {
  StreamMux server = open({.listen = "localhost:0"});
  serve_echo(server);
  const auto port = net::parse_address(server.address()).value().port;
  auto stream = server.dial(net::format_address("localhost", port), echo_tag, patience);
  REQUIRE(stream.has_value());
  REQUIRE(stream->write("x").has_value());
  CHECK(stream->read(1, patience).value() == "x");
}

TEST_CASE("closing ends all blocked calls") {
  StreamMux server = open();
  StreamListener listener = server.listen(echo_tag).value();
  StreamListener other = server.listen(other_tag).value();
  Stream near = server.dial(server.address(), echo_tag).value();
  Stream far = listener.accept(patience).value();
  const Stream silent = server.dial(server.address(), echo_tag).value();
  Stream idle = listener.accept(patience).value();
  auto reading = std::async(std::launch::async, [&] { return idle.read(1, patience).error(); });
  auto writing = std::async(std::launch::async, [&] {
    const std::string block(64u << 20, 'b');
    return near.write(block, patience).error();
  });
  auto accepting = std::async(std::launch::async, [&] { return listener.accept(patience).error(); });
  auto accepting_other = std::async(std::launch::async, [&] { return other.accept(patience).error(); });
  std::promise<Error> async_read;
  near.async_read(1, [&](Result<Bytes> bytes) { async_read.set_value(bytes.error()); });
  SUBCASE("each by itself") {
    near.close();
    far.close();
    idle.close();
    listener.close();
    other.close();
  }
  SUBCASE("all by the mux") {
    server.close();
  }
  CHECK(accepting.get() == Errc::closed);
  CHECK(accepting_other.get() == Errc::closed);
  CHECK(writing.get() == Errc::closed);
  CHECK(async_read.get_future().get() == Errc::closed);
  CHECK(reading.get() == Errc::closed);
  near.close();
  server.close();
  CHECK(near.write("x").error() == Errc::closed);
  CHECK(server.dial("127.0.0.1:1", echo_tag).error() == Errc::closed);
  CHECK(server.listen(0x90).error() == Errc::closed);
  CHECK(server.service(0x90, [](Stream) {}).error() == Errc::closed);
}

TEST_CASE("an outstanding dial ends when the mux is closed") {
  // Linux answers no further attempt to connect while the queue of a listener is full.
  const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  REQUIRE(::bind(listener, reinterpret_cast<const sockaddr*>(&address), size) == 0);
  REQUIRE(::listen(listener, 0) == 0);
  REQUIRE(::getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  const int waiting = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  REQUIRE(::connect(waiting, reinterpret_cast<const sockaddr*>(&address), size) == 0);

  StreamMux client = StreamMux::open({}).value();
  std::promise<Error> ended;
  const Address full = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  client.async_dial(full, echo_tag, 20s, [&](Result<Stream> stream) { ended.set_value(stream.error()); });
  client.close();
  CHECK(ended.get_future().get() == Errc::closed);
  ::close(waiting);
  ::close(listener);
}

TEST_CASE("a blocking call on the thread of the mux is refused, because it would wait for itself") {
  StreamMux server = open();
  StreamListener listener = server.listen(other_tag).value();
  std::promise<std::vector<Error>> seen;
  REQUIRE(server
              .service(echo_tag,
                       [&](Stream stream) {
                         seen.set_value({stream.read(1).error(), stream.read_exactly(1).error(),
                                         stream.write("x").error(), server.dial(server.address(), other_tag).error(),
                                         listener.accept().error()});
                       })
              .has_value());
  auto stream = server.dial(server.address(), echo_tag);
  REQUIRE(stream.has_value());
  for (const Error& error : seen.get_future().get()) CHECK(error == Errc::would_deadlock);
}

TEST_CASE("a stream has at most one outstanding read and write, and refuses a second one") {
  StreamMux server = open();
  StreamListener listener = server.listen(echo_tag).value();
  Stream near = server.dial(server.address(), echo_tag).value();
  Stream far = listener.accept(patience).value();
  std::promise<Bytes> first;
  near.async_read(10, [&](Result<Bytes> bytes) { first.set_value(bytes.value()); });
  std::promise<Error> second;
  near.async_read(10, [&](Result<Bytes> bytes) { second.set_value(bytes.error()); });
  CHECK(second.get_future().get() == Errc::invalid_argument);
  CHECK(near.read(1).error() == Errc::invalid_argument);
  REQUIRE(far.write("x").has_value());
  CHECK(first.get_future().get() == "x");
  std::promise<Result<void>> long_write;
  near.async_write(Bytes(64u << 20, 'b'), [&](Result<void> result) { long_write.set_value(result); });
  std::promise<Error> refused;
  near.async_write("y", [&](Result<void> result) { refused.set_value(result.error()); });
  CHECK(refused.get_future().get() == Errc::overloaded);
  far.close();
  CHECK_FALSE(long_write.get_future().get().has_value());
}

TEST_CASE("writing to a connection that was reset fails with an error and raises no signal") {
  // By default, SIGPIPE would end this process.
  struct sigaction before {};
  struct sigaction standard {};
  standard.sa_handler = SIG_DFL;
  sigaction(SIGPIPE, &standard, &before);
  StreamMux server = open();
  StreamListener listener = server.listen(echo_tag).value();
  RawClient client(server.address());
  client.send("\x80");
  Stream stream = listener.accept(patience).value();
  client.reset();
  std::optional<Error> error;
  for (int count = 0; count < 1000 && !error; ++count) {
    const auto written = stream.write("into the void", patience);
    if (!written) error = written.error();
  }
  REQUIRE(error);
  CHECK(*error == Errc::io_error);
  // The kernel already knows that the connection is broken when this thread writes.
  CHECK(stream.write("again", patience).error() == Errc::io_error);
  sigaction(SIGPIPE, &before, nullptr);
}

TEST_CASE("an exception from a handler or completion closes only its own stream and is logged") {
  // The test keeps the stream, so it is not its destructor that closes the connection.
  std::mutex mutex;
  std::vector<std::shared_ptr<Stream>> kept;
  const auto keep = [&](Stream stream) {
    const std::lock_guard lock(mutex);
    return kept.emplace_back(std::make_shared<Stream>(std::move(stream)));
  };
  struct NotAStandardException {};
  const std::vector<std::pair<std::string, StreamHandler>> rude{
      {"a std::exception", [&](Stream stream) { keep(std::move(stream)), throw std::runtime_error("of the handler"); }},
      {"another type", [&](Stream stream) { keep(std::move(stream)), throw NotAStandardException(); }},
      {"from a read that waits",
       [&](Stream stream) {
         keep(std::move(stream))->async_read(1, [](auto) { throw std::runtime_error("of a read"); });
       }},
      {"from a write", [&](Stream stream) { keep(std::move(stream))->async_write("x", [](auto) { throw 7; }); }},
      {"from an empty write", [&](Stream stream) { keep(std::move(stream))->async_write("", [](auto) { throw 7; }); }},
  };
  std::atomic<int> faults = 0;
  std::atomic<int> lines = 0;
  const LogSink sink = [&](LogLevel, std::string_view line) { lines += line.find("handler threw") != line.npos; };
  const auto port = net::Port::start({.log_sink = sink}, [&](const Error&) { ++faults; });
  port->run_and_wait([&] { REQUIRE(port->mux().listen("127.0.0.1:0").has_value()); });
  StreamMux server = net::make_stream_mux(port, false, true);
  serve_echo(server);
  Stream other = server.dial(server.address(), echo_tag).value();
  for (const auto& each : rude) {
    const auto& handler = each.second;
    CAPTURE(each.first);
    REQUIRE(server.service(other_tag, handler).has_value());
    RawClient client(server.address());
    client.send("\x81!");
    CHECK(client.rest().find('!') == std::string::npos);  // the server closed it in time
    server.remove_service(other_tag);
  }
  CHECK(lines == static_cast<int>(rude.size()));
  server.async_dial(server.address(), echo_tag, patience, [](Result<Stream>) { throw 7; });
  server.async_dial("nonsense", echo_tag, patience, [](Result<Stream>) { throw 7; });
  REQUIRE(other.write("still here", patience).has_value());
  CHECK(other.read_exactly(10, patience).value() == "still here");
  server.close();
  port->services().stop();  // their tasks may hold the last reference to the port
  port->stop();
  CHECK(faults == 0);
}

TEST_CASE("an application can register only free tags of its own, and connections to a removed one are closed") {
  StreamMux server = open();
  CHECK(server.service(0x09, [](Stream) {}).error() == Errc::invalid_argument);
  CHECK(server.service(0x16, [](Stream) {}).error() == Errc::invalid_argument);
  CHECK(server.service('G', [](Stream) {}).error() == Errc::invalid_argument);
  CHECK(server.peeked_service("\x80", [](Stream) {}).error() == Errc::invalid_argument);
  CHECK(server.service(echo_tag, {}).error() == Errc::invalid_argument);
  serve_echo(server);
  CHECK(server.service(echo_tag, [](Stream) {}).error() == Errc::invalid_argument);
  Stream kept = server.dial(server.address(), echo_tag).value();
  REQUIRE(kept.write("x").has_value());
  CHECK(kept.read(1, patience).value() == "x");
  server.remove_service(echo_tag);
  Stream late = server.dial(server.address(), echo_tag).value();
  CHECK(late.read(1, patience).value_or("").empty());
  REQUIRE(kept.write("y").has_value());
  CHECK(kept.read(1, patience).value() == "y");
}

TEST_CASE("a mux may be closed inside its own handler, and before its streams are destroyed") {
  auto server = std::make_unique<StreamMux>(open());
  std::promise<void> closed;
  REQUIRE(server
              ->service(echo_tag,
                        [&](Stream) {
                          server->close();
                          closed.set_value();
                        })
              .has_value());
  StreamMux client = StreamMux::open({}).value();
  Stream stream = client.dial(server->address(), echo_tag).value();
  closed.get_future().wait();
  server.reset();
  CHECK(stream.read(1, patience).value_or("").empty());
}

TEST_CASE("a write after finish_writing() fails at once") {
  StreamMux mux = open();
  const StreamListener listener = mux.listen(echo_tag).value();
  Stream stream = mux.dial(mux.address(), echo_tag).value();
  stream.finish_writing();
  CHECK(stream.write("late", patience).error() == Errc::closed);
  const auto done = std::make_shared<std::promise<Result<void>>>();
  auto written = done->get_future();
  stream.async_write("late", [done](Result<void> result) { done->set_value(std::move(result)); });
  REQUIRE(written.wait_for(patience) == std::future_status::ready);
  CHECK(written.get().error() == Errc::closed);
}

TEST_CASE("a connection that was reset gives the reader an error, and not the end of the data") {
  StreamMux server = open();
  StreamListener listener = server.listen(echo_tag).value();
  RawClient client(server.address());
  client.send("\x80");
  Stream stream = listener.accept(patience).value();
  client.reset();
  const Result<Bytes> read = stream.read(1, patience);
  REQUIRE_FALSE(read);
  CHECK(read.error() == Errc::io_error);
}

TEST_CASE("an HTTP client is told whether the member has no such service or is shutting down") {
  const auto port = net::Port::start({}, [](const Error& error) { FAIL_CHECK(error.message()); });
  port->run_and_wait([&] { REQUIRE(port->mux().listen("127.0.0.1:0").has_value()); });
  StreamMux services = net::make_stream_mux(port, false, true);
  const auto gets = [address = services.address()](const std::string& code) {
    RawClient client(address);
    client.send("PUT /tables/t/k HTTP/1.1\r\n\r\n");
    return client.rest().find("\r\nFlotilla-Error: " + code + "\r\n") != std::string::npos;
  };
  CHECK(gets("unknown_command"));
  services.close();  // the port stays open for the other members
  CHECK(gets("shutting_down"));
  port->services().stop();
  port->stop();
}

TEST_CASE("another thread writes at once only while that of the stream sleeps, and never within an earlier write") {
  std::promise<void> began;
  std::promise<void> released;
  StreamMux mux = open();
  StreamListener listener = mux.listen(echo_tag).value();
  Stream reader = mux.dial(mux.address(), echo_tag).value();
  Stream writer = listener.accept(patience).value();
  detail::StreamImpl& impl = *writer.impl();
  eventually([&] { return impl.write_at_once("a") == 1; });
  CHECK(reader.read_exactly(1, patience).value() == "a");

  impl.post([&began, future = released.get_future().share()] { began.set_value(), future.wait(); });
  began.get_future().wait();
  CHECK(impl.write_at_once("b") == 0);
  released.set_value();

  constexpr std::size_t part = 1u << 16;
  constexpr std::size_t parts = 512;
  writer.async_write(std::string(parts * part, 'c'), [](const Result<void>&) {});
  for (std::size_t i = 0; i < parts; ++i) {
    impl.write_at_once("d");
    REQUIRE(reader.read_exactly(part, patience).value().find_first_not_of('c') == std::string::npos);
  }
  writer.close();
  CHECK(impl.write_at_once("e") == 0);
}

TEST_SUITE_END();

}  // namespace stream_test
