// Connections that the secret of the cluster protects.
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <thread>

#include <doctest/doctest.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "net/authority.hpp"
#include "net/links/mux.hpp"
#include "net/port/port.hpp"
#include "net/support.hpp"
#include "net/tls/secure_transport.hpp"
#include "net/tls/tls_connection.hpp"
#include "net/wire/hello.hpp"
#include "support/heap.hpp"
#include "support/temp_dir.hpp"

namespace tls_test {

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;
using net::Mux;
using net::SecretFile;
using net::SecureTransport;

namespace {

constexpr Tag member_tag = 0x00;
constexpr Tag application_tag = 0x80;

const std::string one_secret = net::new_secret();
const std::string other_secret = net::new_secret();

struct World {
  explicit World(std::shared_ptr<SecretFile> file = nullptr) : given_file(std::move(file)) {
    for (const Tag tag : {member_tag, application_tag}) {
      REQUIRE(mux.add(
          tag,
          [this](auto connection, std::string initial) {
            is_trusted = connection->peer().has_secret;
            taken.push_back(std::make_unique<TestConnection>(std::move(connection)));
            taken.back()->received = std::move(initial);
          },
          tag == application_tag ? Admit::anyone : Admit::trusted));
    }
    REQUIRE(mux.listen("server:7000"));
  }
  std::shared_ptr<SecretFile> write(const std::string& name, const std::string& text) {
    const auto path = directory.path() / name;
    std::ofstream(path) << text;
    std::filesystem::permissions(path, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
    return SecretFile::open(path).value();
  }
  /// Connects with these secrets; an empty text means none.
  Result<std::unique_ptr<TestConnection>> connect(const std::string& secrets) {
    return connect_with(secrets.empty() ? nullptr : write("client.secret", secrets));
  }
  Result<std::unique_ptr<TestConnection>> connect_with(std::shared_ptr<SecretFile> file) {
    SecureTransport transport(client.loop, client.transport, std::move(file));
    std::optional<Result<std::unique_ptr<TestConnection>>> result;
    const auto dialling = transport.dial("server:7000", 2s, [&](Result<std::unique_ptr<net::Connection>> connected) {
      result = std::move(connected).map(
          [](auto connection) { return std::make_unique<TestConnection>(std::move(connection)); });
    });
    scheduler.run_until([&] { return result.has_value(); }, 10s);
    REQUIRE(result);
    return std::move(*result);
  }

  TempDir directory;
  testing::SimScheduler scheduler;
  testing::SimNetwork network{scheduler};
  Host server{network, scheduler, "server"};
  Host client{network, scheduler, "client"};
  const std::shared_ptr<SecretFile> given_file;
  std::shared_ptr<SecretFile> server_file = given_file ? given_file : write("server.secret", one_secret);
  SecureTransport secure{server.loop, server.transport, server_file};
  int warnings = 0;
  Mux mux{server.loop, secure, {.log_sink = [this](LogLevel level, std::string_view) {
            warnings += level == LogLevel::warning ? 1 : 0;
          }}};
  std::vector<std::unique_ptr<TestConnection>> taken;
  bool is_trusted = false;
};

}  // namespace

TEST_SUITE_BEGIN("net.tls");

TEST_CASE("members with the same secret exchange any bytes, however the network cuts them, and nobody can read them") {
  for (const std::size_t chunk : {std::size_t{1}, std::size_t{7}, std::size_t{65536}}) {
    CAPTURE(chunk);
    std::string seen;
    World world;
    world.network.weather.chunk_max = chunk;
    world.network.tap = [&](std::uint64_t, std::string_view bytes) { seen += bytes; };
    const auto connection = world.connect(one_secret);
    if (!connection) FAIL(connection.error().message());
    const std::string there = std::string(1, static_cast<char>(member_tag)) + "a word that nobody else may read" +
                              std::string(chunk * 100 % 70'000, 'x');
    const std::string back(chunk * 300 % 100'000, 'y');
    (*connection)->send(there);
    REQUIRE(world.scheduler.run_until(
        [&] { return !world.taken.empty() && world.taken[0]->received.size() == there.size() - 1; }, 60s));
    CHECK(world.is_trusted);
    CHECK(world.taken[0]->received == there.substr(1));
    world.taken[0]->send(back);
    REQUIRE(world.scheduler.run_until([&] { return (*connection)->received.size() == back.size(); }, 60s));
    CHECK((*connection)->received == back);
    CHECK(seen.find("nobody else") == std::string::npos);
  }
}

TEST_CASE("a process with another secret, or with none, cannot talk to members, and is told why") {
  World world;
  const auto other = world.connect(other_secret);
  REQUIRE_FALSE(other);
  CHECK(other.error() == Errc::wrong_cluster);
  CHECK(other.error().message().find("Options::secret_file") != std::string::npos);

  const auto none = world.connect("");
  REQUIRE(none);
  (*none)->send(std::string(1, static_cast<char>(member_tag)) + "hello");
  world.scheduler.run_for(1s);
  CHECK(world.taken.empty());
  net::HelloReader answer;
  std::string_view bytes = (*none)->received;
  CAPTURE(bytes.size());
  REQUIRE(answer.feed(bytes) == net::HelloReader::State::refusal);
  CHECK(answer.error().message().find("Options::secret_file") != std::string::npos);
  CHECK((*none)->gone());
}

TEST_CASE("members use a fast key exchange, whatever the system prefers, because strangers can ask for many (H22)") {
  World world;
  std::string seen;
  world.network.tap = [&](std::uint64_t, std::string_view bytes) { seen += bytes; };
  CHECK(world.connect(one_secret));
  constexpr std::string_view share_of_x25519("\x00\x1d\x00\x20", 4);  // the group, and the length of a key
  CHECK(seen.find(share_of_x25519) < 600);
}

TEST_CASE("what a service sends during a late handshake arrives after it") {
  World world;
  net::Connection* served = nullptr;
  REQUIRE(world.mux.add_default(
      [&](auto connection, std::string) {
        served = connection.get();
        world.taken.push_back(std::make_unique<TestConnection>(std::move(connection)));
      },
      Admit::anyone));
  std::unique_ptr<net::Connection> plain;
  const auto dialling = world.client.transport.dial(
      "server:7000", 2s, [&](Result<std::unique_ptr<net::Connection>> made) { plain = std::move(made.value()); });
  REQUIRE(world.scheduler.run_until([&] { return served != nullptr; }, 10s));
  auto late =
      std::make_unique<net::TlsConnection>(world.client.loop, std::move(plain), world.server_file->current(), true);
  std::optional<TestConnection> client;
  late->shake_hands([&](const Result<void>&) { client.emplace(std::move(late)); });
  REQUIRE(world.scheduler.run_until([&] { return served->unfinished(); }, 10s));
  world.taken[0]->send("early");
  served->finish();
  CHECK(world.scheduler.run_until([&] { return client && client->received == "early"; }, 10s));
}

TEST_CASE("a flood of refused connections takes few lines in the log") {
  World world;
  for (int count = 0; count < 20; ++count) {
    CHECK_FALSE(world.connect(other_secret));
    const auto none = world.connect("");
    (*none)->send(std::string(1, static_cast<char>(member_tag)) + "hello");
    world.scheduler.run_for(10ms);
  }
  CHECK(world.warnings == 1);
}

TEST_CASE("a member with a secret does not talk to one without") {
  World world;
  Mux plain(world.server.loop, world.server.transport, {});
  REQUIRE(plain.listen("server:7001"));
  SecureTransport transport(world.client.loop, world.client.transport, world.server_file);
  std::optional<Error> refused;
  const auto dialling =
      transport.dial("server:7001", 2s, [&](const Result<std::unique_ptr<net::Connection>>& connected) {
        REQUIRE_FALSE(connected);
        refused = connected.error();
      });
  world.scheduler.run_for(5s);
  REQUIRE(refused);
  CHECK(*refused == Errc::wrong_cluster);
}

TEST_CASE("services of the application accept connections with and without the secret") {
  for (const std::string& secrets : {std::string(), one_secret}) {
    World world;
    const auto connection = world.connect(secrets);
    REQUIRE(connection);
    (*connection)->send(std::string(1, static_cast<char>(application_tag)) + "hello");
    world.scheduler.run_for(1s);
    REQUIRE(world.taken.size() == 1);
    CHECK(world.taken[0]->received == "hello");
    CHECK(world.is_trusted == !secrets.empty());
  }
}

TEST_CASE("a client that begins a handshake and then stalls is not given to the default service") {
  World world;
  REQUIRE(world.mux.add_default(
      [&](auto connection, std::string) {
        world.taken.push_back(std::make_unique<TestConnection>(std::move(connection)));
      },
      Admit::anyone));
  const auto silent = world.connect("");
  world.scheduler.run_for(3s);
  REQUIRE(silent);
  CHECK(world.taken.size() == 1);
  const auto stalls = world.connect("");
  REQUIRE(stalls);
  (*stalls)->send("\x16\x03");
  world.scheduler.run_for(3s);
  CHECK(world.taken.size() == 1);
  CHECK(world.mux.stats().classify_timeout == 1);
}

TEST_CASE("a stalled handshake does not cost the silent connections of another host") {
  World world;
  REQUIRE(world.mux.add_default(
      [&](auto connection, std::string) {
        world.taken.push_back(std::make_unique<TestConnection>(std::move(connection)));
      },
      Admit::anyone));
  const auto stalls = world.connect("").value();
  stalls->send("\x16");
  Host pool(world.network, world.scheduler, "pool");
  std::vector<std::unique_ptr<TestConnection>> silent;
  for (int i = 0; i < 300; ++i) silent.push_back(dial(world.scheduler, pool, "server:7000"));
  world.scheduler.run_for(3s);
  CHECK(world.taken.size() == 300);
}

TEST_CASE("an encrypted stream of the application goes on when it changes to its thread") {
  const TempDir directory;
  const auto path = directory.path() / "secret";
  std::ofstream(path) << one_secret;
  std::filesystem::permissions(path, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  const auto quiet = [](LogLevel, std::string_view) {};
  const auto port = net::Port::start({.log_sink = quiet}, {}, SecretFile::open(path).value());
  StreamMux mux = net::make_stream_mux(port, true, true);
  port->run_and_wait([&] { REQUIRE(port->mux().listen("127.0.0.1:0")); });
  StreamListener listener = mux.listen(application_tag).value();
  Stream near = mux.dial(mux.address(), application_tag).value();
  Stream far = listener.accept(20s).value();
  const std::string sent(3'000'000, 'x');
  for (const auto& [from, to] : {std::pair(&near, &far), std::pair(&far, &near)}) {
    std::thread writer([from = from, &sent] { CHECK(from->write(sent, 20s).has_value()); });
    CHECK(to->read_exactly(sent.size(), 20s).value() == sent);
    writer.join();
  }
}

TEST_CASE("members identify each other by certificates of one authority, and refuse those of another") {
  const TempDir directory;
  const Authority ours(directory.path(), "ours");
  const Authority another(directory.path(), "another");
  World world(SecretFile::open(ours.sign("server", true)).value());
  auto member = world.connect_with(SecretFile::open(ours.sign("member", true)).value());
  REQUIRE(member);
  (*member)->send(std::string(1, member_tag) + "hello");
  world.scheduler.run_for(1s);
  REQUIRE(world.taken.size() == 1);
  CHECK(world.is_trusted);
  CHECK(world.taken[0]->received == "hello");
  CHECK_FALSE(world.connect_with(SecretFile::open(another.sign("stranger", true)).value()));
  // Without TLS, there is no certificate.
  auto stranger = world.connect("");
  (*stranger)->send(std::string(1, member_tag) + "hello");
  world.scheduler.run_for(1s);
  CHECK(world.taken.size() == 1);
}

TEST_CASE("an intermediate authority admits its own certificates, but no others under its root") {
  const TempDir directory;
  const Authority root(directory.path(), "root");
  const Authority ours(root, "ours");
  const Authority sibling(root, "sibling");
  const net::CredentialFiles server = ours.sign("server", true);
  for (const Authority* const signer : {&ours, &sibling, &root}) {
    World world(SecretFile::open(server).value());
    net::CredentialFiles files = signer->sign("caller", true);
    std::ofstream(files.certificate, std::ios::app) << std::ifstream(files.authority).rdbuf();
    files.authority = server.authority;
    auto caller = world.connect_with(SecretFile::open(files).value());
    if (caller) (*caller)->send(std::string(1, member_tag) + "hello");
    world.scheduler.run_for(1s);
    CHECK(world.taken.size() == (signer == &ours ? 1 : 0));
  }
}

TEST_CASE("a file that cannot be used any more is reported once, and an old certificate is, too") {
  const TempDir directory;
  const Authority authority(directory.path(), "authority");
  net::CredentialFiles files = authority.sign("member", true, "-1");
  std::vector<std::string> lines;
  const auto file = SecretFile::open(files, [&](LogLevel, std::string_view line) { lines.emplace_back(line); }).value();
  REQUIRE(lines.size() == 1);
  CHECK(lines[0].find("has expired") != std::string::npos);
  std::ofstream(files.key) << "no key";
  for (int i = 0; i < 3; ++i) CHECK(file->current().context != nullptr);
  REQUIRE(lines.size() == 2);
  CHECK(lines[1].find(files.key.string()) != std::string::npos);
  // The other side says what is wrong with an expired certificate.
  World world(SecretFile::open(authority.sign("server", true, "-1")).value());
  const auto refused = world.connect_with(SecretFile::open(authority.sign("other", true)).value());
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message().find("certificate has expired") != std::string::npos);
}

TEST_CASE("a client needs no certificate for TLS, and is no member") {
  const TempDir directory;
  const Authority authority(directory.path(), "authority");
  bool with_authority = false;
  SUBCASE("members need the secret") {}
  SUBCASE("members need the secret or a certificate") {
    with_authority = true;
  }
  net::CredentialFiles files = authority.sign("server", with_authority);
  files.secrets = directory.path() / "secret";
  std::ofstream(files.secrets) << one_secret;
  std::filesystem::permissions(files.secrets, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  const auto quiet = [](LogLevel, std::string_view) {};
  const auto port = net::Port::start({.log_sink = quiet}, {}, SecretFile::open(files).value());
  StreamMux mux = net::make_stream_mux(port, true, true);
  port->run_and_wait([&] { REQUIRE(port->mux().listen("127.0.0.1:0")); });
  REQUIRE(mux.peeked_service(
      "G",
      [](Stream stream) {
        auto client = std::make_shared<Stream>(std::move(stream));
        client->async_read(100, [client](const Result<Bytes>& question) {
          client->async_write("saw " + question.value(), [client](Result<void>) { client->finish_writing(); });
        });
      },
      Admit::anyone));
  const auto ask = [&](const std::string& question) {
    const std::string command = "printf '" + question + "' | timeout 20 openssl s_client -quiet -verify_return_error " +
                                "-CAfile " + directory.path().string() + "/authority.crt -connect " + mux.address() +
                                " 2>/dev/null";
    FILE* const pipe = ::popen(command.c_str(), "r");
    char answer[200] = {};
    const std::size_t count = std::fread(answer, 1, sizeof answer, pipe);
    ::pclose(pipe);
    return std::string(answer, count);
  };
  CHECK(ask("GET") == "saw GET");
  CHECK(ask("\\001").find("Options::secret_file") != std::string::npos);  // a tag of members
  // Members still use the secret.
  Stream near = mux.dial(mux.address(), static_cast<Tag>(application_tag + 1)).value();
  CHECK(near.read(1, 20s).value_or("").empty());
}

TEST_CASE("a cluster changes its secret one member at a time, without a restart") {
  World world;
  CHECK_FALSE(world.connect(other_secret));
  world.write("server.secret", "# the next one follows\n" + one_secret + other_secret);
  CHECK(world.connect(other_secret));
  CHECK(world.connect(one_secret));
  world.write("server.secret", other_secret);
  CHECK_FALSE(world.connect(one_secret));
  CHECK(world.connect(other_secret));
}

TEST_CASE("the end of a stream arrives, and the other side can still answer") {
  World world;
  const auto connection = world.connect(one_secret);
  REQUIRE(connection);
  (*connection)->send(std::string(1, static_cast<char>(application_tag)) + "last words");
  (*connection)->connection->finish();
  world.scheduler.run_for(1s);
  REQUIRE(world.taken.size() == 1);
  CHECK(world.taken[0]->received == "last words");
  CHECK(world.taken[0]->ended);
  world.taken[0]->send("an answer");
  world.scheduler.run_for(1s);
  CHECK((*connection)->received == "an answer");
}

TEST_CASE("a file with secrets is refused with a reason if it is malformed") {
  const TempDir directory;
  const auto path = directory.path() / "secret";
  const auto why = [&] { return SecretFile::open(path).error().message(); };
  CHECK(why().find("No such file") != std::string::npos);
  std::ofstream(path) << "12345\n";
  std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  CHECK(why().find("line 1 is not a secret") != std::string::npos);
  std::ofstream(path) << "\n# nothing\n";
  CHECK(why().find("it has no secret") != std::string::npos);
  std::ofstream(path) << one_secret;
  CHECK(SecretFile::open(path));
}

TEST_CASE("a connection that ends without the last message of TLS is reported as cut off") {
  World world;
  const auto plain = world.connect("").value();
  net::Connection& inner = *plain->connection;
  net::TlsConnection secure(world.client.loop, std::move(plain->connection), world.server_file->current(), true);
  secure.shake_hands([](const Result<void>& shaken) { CHECK(shaken); });
  world.scheduler.run_for(100ms);
  secure.send({bytes_of(std::string(1, static_cast<char>(application_tag)) + "half a sent")});
  world.scheduler.run_for(1s);
  inner.finish();
  world.scheduler.run_for(1s);
  REQUIRE(world.taken.size() == 1);
  CHECK(world.taken[0]->closed.has_value());
  CHECK_FALSE(world.taken[0]->ended);
}

/// Passes everything on to a connection, except its end.
struct Borrowed final : net::Connection {
  explicit Borrowed(net::Connection& lent) : inner(lent) {}
  void start(net::ConnectionHandler& handler) override { inner.start(handler); }
  void pause() override { inner.pause(); }
  void resume() override { inner.resume(); }
  void send(std::vector<SharedBytes> parts) override { inner.send(std::move(parts)); }
  std::size_t unsent_bytes() const override { return inner.unsent_bytes(); }
  void finish() override {}
  Address remote() const override { return inner.remote(); }
  void move_to(Loop&) override {}
  net::Connection& inner;
};

TEST_CASE("bytes that follow the last message of TLS take no memory") {
  World world;
  const auto plain = world.connect("").value();
  net::TlsConnection secure(world.client.loop, std::make_unique<Borrowed>(*plain->connection),
                            world.server_file->current(), true);
  secure.shake_hands([](const Result<void>& shaken) { CHECK(shaken); });
  world.scheduler.run_for(100ms);
  secure.send({bytes_of(std::string(1, static_cast<char>(application_tag)))});
  secure.finish();
  world.scheduler.run_for(1s);
  REQUIRE(world.taken.at(0)->ended);
  const std::size_t before = heap_bytes();
  for (int i = 0; i < 64; ++i) {
    plain->send(std::string(64u << 10, 'x'));
    world.scheduler.run_for(10ms);
  }
  CHECK(heap_bytes() < before + (1u << 20));
}

TEST_CASE("handshakes that begin after a service got the connection are limited, too") {
  World world;
  std::vector<std::unique_ptr<net::Connection>> sockets;
  const auto accept = [&](std::unique_ptr<net::Connection> socket) {
    sockets.push_back(std::move(socket));
    auto secure = std::make_unique<net::TlsConnection>(world.server.loop, std::make_unique<Borrowed>(*sockets.back()),
                                                       world.server_file->current(), false);
    secure->move_to(world.server.loop);
    world.taken.push_back(std::make_unique<TestConnection>(std::move(secure)));
  };
  const auto listener = world.server.transport.listen("server:7001", {.accepted = accept}).value();
  for (int round = 0; round < 2; ++round) {  // the places of the first round are given back
    std::vector<std::unique_ptr<TestConnection>> clients;
    for (int i = 0; i < 300; ++i) clients.push_back(dial(world.scheduler, world.client, "server:7001"));
    for (const auto& client : clients) client->send("\x16\x03");
    world.scheduler.run_for(1s);
    REQUIRE(world.taken.size() == 300);
    CHECK(std::count_if(world.taken.begin(), world.taken.end(), [](auto& one) { return !one->gone(); }) == 256);
    world.taken.clear();
    sockets.clear();
  }
}

TEST_CASE("an error of OpenSSL that a handler leaves behind does not break its connection") {
  struct Careless final : net::ConnectionHandler {
    void on_data(std::string_view) override { ERR_raise(ERR_LIB_EVP, ERR_R_INTERNAL_ERROR); }
    void on_end() override {}
    void on_closed(const Error&) override { is_broken = true; }
    bool is_broken = false;
  } careless;
  World world;
  const auto client = world.connect(one_secret).value();
  client->send(std::string(1, static_cast<char>(application_tag)));
  world.scheduler.run_for(1s);
  world.taken.at(0)->connection->start(careless);
  client->send("more");
  world.scheduler.run_for(1s);
  CHECK_FALSE(careless.is_broken);
}

/// A client of OpenSSL without credentials, which a test can make misbehave.
struct Stranger {
  explicit Stranger(World& its_world) : world(its_world), plain(world.connect("").value()) {
    SSL_set_bio(ssl.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(ssl.get());
  }
  /// Shakes hands as far as it can, and sends what OpenSSL has written. Returns whether the member keeps the connection.
  bool exchange() {
    for (int round = 0; round < 3; ++round) {
      const std::string received = std::exchange(plain->received, {});
      BIO_write(SSL_get_rbio(ssl.get()), received.data(), static_cast<int>(received.size()));
      SSL_do_handshake(ssl.get());
      std::string written(BIO_ctrl_pending(SSL_get_wbio(ssl.get())), '\0');
      BIO_read(SSL_get_wbio(ssl.get()), written.data(), static_cast<int>(written.size()));
      if (!written.empty()) plain->send(std::move(written));
      world.scheduler.run_for(10ms);
    }
    return !plain->gone();
  }
  World& world;
  const std::unique_ptr<TestConnection> plain;
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context{SSL_CTX_new(TLS_client_method()), SSL_CTX_free};
  const std::unique_ptr<SSL, void (*)(SSL*)> ssl{SSL_new(context.get()), SSL_free};
};

TEST_CASE("a stranger cannot make TLS compute for long on the loop") {
  const TempDir directory;
  const Authority authority(directory.path(), "authority");
  const net::CredentialFiles files = authority.sign("server", true);
  World world(SecretFile::open(files).value());
  for (const bool is_hostile : {false, true}) {
    Stranger stranger(world);
    SSL* const ssl = stranger.ssl.get();
    const int count = is_hostile ? 60 : 2;
    REQUIRE(SSL_use_certificate_file(ssl, files.certificate.c_str(), SSL_FILETYPE_PEM) == 1);
    X509* const certificate = SSL_get_certificate(ssl);
    CAPTURE(is_hostile);
    for (int i = 0; i < 2 * count; ++i) SSL_add1_to_CA_list(ssl, certificate);
    CHECK(stranger.exchange() == !is_hostile);

    Stranger with_chain(world);
    REQUIRE(SSL_use_certificate(with_chain.ssl.get(), certificate) == 1);
    REQUIRE(SSL_use_PrivateKey_file(with_chain.ssl.get(), files.key.c_str(), SSL_FILETYPE_PEM) == 1);
    for (int i = 0; i < count; ++i) SSL_add1_chain_cert(with_chain.ssl.get(), certificate);
    CHECK(with_chain.exchange() == !is_hostile);

    Stranger updating(world);
    REQUIRE(updating.exchange());
    for (int i = 0; i < count; ++i) {
      SSL_key_update(updating.ssl.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
      SSL_do_handshake(updating.ssl.get());
    }
    CHECK(updating.exchange() == !is_hostile);
  }
}

TEST_CASE("a client that needs no credentials cannot update its key without end") {
  const TempDir directory;
  World world(SecretFile::open(Authority(directory.path(), "authority").sign("server", false)).value());
  Stranger client(world);
  REQUIRE(client.exchange());
  const auto update = [&](int times) {
    for (int i = 0; i < times; ++i) {
      SSL_key_update(client.ssl.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
      SSL_do_handshake(client.ssl.get());
    }
    return client.exchange();
  };
  CHECK(update(4));
  CHECK_FALSE(update(4));
}

TEST_CASE("a secret stops working when another one of the same length replaces it") {
  World world;
  const auto path = world.directory.path() / "server.secret";
  const auto written = std::filesystem::last_write_time(path);
  world.write("server.secret", other_secret);
  std::filesystem::last_write_time(path, written + 1s);  // the clock of a file system may be coarse
  CHECK_FALSE(world.connect(one_secret));
  CHECK(world.connect(other_secret));
}

TEST_CASE("each digit of a secret becomes four bits of its key") {
  const net::Secrets secrets = net::parse_secrets("0123456789abCDEF" + std::string(48, '7')).value();
  CHECK(secrets->front().key == "\x01\x23\x45\x67\x89\xab\xcd\xef" + std::string(24, '\x77'));
}

TEST_SUITE_END();

}  // namespace tls_test
