// Files with secrets and certificates, and what happens when they change.
#include <fstream>
#include <future>

#include <doctest/doctest.h>
#include <sys/resource.h>

#include "net/authority.hpp"
#include "net/port/port.hpp"
#include "support/temp_dir.hpp"

namespace credentials_test {

using namespace flotilla;
using namespace flotilla::test;
using net::SecretFile;

thread_local bool encryption_fails = false;
extern "C" int __real_SSL_write(void* ssl, const void* bytes, int count);
extern "C" int __wrap_SSL_write(void* ssl, const void* bytes, int count) {
  return encryption_fails ? -1 : __real_SSL_write(ssl, bytes, count);
}

TEST_SUITE_BEGIN("net.credentials");

TEST_CASE("an expired certificate does not replace a valid one") {
  const TempDir directory;
  const Authority authority(directory.path(), "authority");
  const auto file = SecretFile::open(authority.sign("member", true)).value();
  const auto valid = file->current().context;
  authority.sign("member", true, "-1");
  CHECK(file->current().context == valid);
  CHECK(file->problem().value().message().find("has expired") != std::string::npos);
}

TEST_CASE("a certificate is reported near the end of its life, and so is its authority") {
  using namespace std::chrono_literals;
  const TempDir directory;
  const Authority authority(directory.path(), "authority");  // for 30 days
  const auto file = SecretFile::open(authority.sign("member", true, "1")).value();
  const auto now = std::chrono::system_clock::now();
  CHECK(file->expiring(now + 18h).empty());
  CHECK(file->expiring(now + 20h + 30min).ends_with("member.crt expires within 4 hours"));
  CHECK(file->expiring(now + 25h).ends_with("member.crt has expired"));
  authority.sign("member", true, "365");
  file->current();
  CHECK(file->expiring(now + 23 * 24h).empty());
  const std::string warning = file->expiring(now + 26 * 24h + 12h);
  CHECK(warning.starts_with("the authority that signed"));
  CHECK(warning.ends_with("expires in 3 days"));
  authority.renew("365");
  file->current();
  CHECK(file->expiring(now + 40 * 24h).empty());
}

TEST_CASE("a root that expires before its intermediate authority is reported") {
  const TempDir directory;
  const Authority root(directory.path(), "root");  // for 30 days
  const net::CredentialFiles files = Authority(root, "ours").sign("member", true, "365");
  const auto file = SecretFile::open(files).value();
  const auto later = std::chrono::system_clock::now() + std::chrono::days(28);
  CHECK(file->expiring(later).empty());
  std::ofstream(files.authority, std::ios::app) << std::ifstream(directory / "root.crt").rdbuf();
  file->current();
  CHECK(file->expiring(later).starts_with("the authority"));
}

TEST_CASE("a certificate of another authority replaces the old one only when that authority is trusted") {
  const TempDir directory;
  const net::CredentialFiles files = Authority(directory.path(), "ours").sign("member", true);
  const auto file = SecretFile::open(files).value();
  const auto old = file->current().context;
  const net::CredentialFiles foreign = Authority(directory.path(), "another", "successor").sign("stranger", true);
  constexpr auto overwrite = std::filesystem::copy_options::overwrite_existing;
  std::filesystem::copy_file(foreign.certificate, files.certificate, overwrite);
  std::filesystem::copy_file(foreign.key, files.key, overwrite);
  CHECK(file->current().context == old);
  CHECK(file->problem().value().message().find("would be refused by the other members") != std::string::npos);
  std::ofstream(files.authority, std::ios::app) << std::ifstream(foreign.authority).rdbuf();
  CHECK(file->current().context != old);
  CHECK_FALSE(file->problem());
}

TEST_CASE("a valid certificate does not replace the old one if handshakes would fail with it") {
  const TempDir directory;
  const Authority authority(directory.path(), "authority");
  const auto file = SecretFile::open(authority.sign("member", true)).value();
  const auto old = file->current().context;
  SUBCASE("it is too large") {
    std::ofstream(directory.path() / "large") << "nsComment=" << std::string(9000, 'x') << "\n";
    authority.sign("member", true, "30 -extfile " + (directory.path() / "large").string());
  }
  SUBCASE("TLS 1.3 does not have its curve") {
    authority.sign("member", true, "30", "secp256k1");
  }
  CHECK(file->current().context == old);
  CHECK(file->problem().value().message().find("a handshake fails") != std::string::npos);
}

TEST_CASE("an encrypted connection can be destroyed after its loop has stopped") {
  const TempDir directory;
  const auto file = SecretFile::open(Authority(directory.path(), "authority").sign("member", true)).value();
  const auto port = net::Port::start(
      {}, [](const Error& error) { FAIL_CHECK(error.message()); }, file, 0);
  std::promise<Result<std::unique_ptr<net::Connection>>> dialed;
  std::shared_ptr<void> dial;
  port->run_and_wait([&] {
    CHECK(port->mux().listen("127.0.0.1:0"));
    dial = port->transport().dial(port->mux().address(), std::chrono::seconds(60), [&](auto connection) {
      dial.reset();
      if (connection) (*connection)->pause();
      dialed.set_value(std::move(connection));
    });
  });
  auto connection = dialed.get_future().get().value();
  port->stop();
  CHECK_NOTHROW(connection.reset());
}

TEST_CASE("a connection ends if a message cannot be encrypted") {
  struct Handler final : net::ConnectionHandler {
    void on_data(std::string_view) override {}
    void on_end() override {}
    void on_closed(const Error& error) override { closed.set_value(error.message()); }
    std::promise<std::string> closed;
  } handler;
  auto closed = handler.closed.get_future();
  const TempDir directory;
  const auto file = SecretFile::open(Authority(directory.path(), "authority").sign("member", true)).value();
  const auto port = net::Port::start(
      {}, [](const Error& error) { FAIL_CHECK(error.message()); }, file, 0);
  std::unique_ptr<net::Connection> connection;
  std::shared_ptr<void> dial;
  port->run_and_wait([&] {
    CHECK(port->mux().listen("127.0.0.1:0"));
    dial = port->transport().dial(port->mux().address(), std::chrono::seconds(60), [&](auto dialed) {
      connection = std::move(dialed.value());
      connection->start(handler);
      encryption_fails = true;
      connection->send(SharedBytes(std::string("lost")));
      encryption_fails = false;
    });
  });
  const bool has_ended = closed.wait_for(std::chrono::seconds(30)) == std::future_status::ready;
  port->run_and_wait([&] {
    dial.reset();
    connection.reset();
  });
  REQUIRE(has_ended);
  CHECK(closed.get().starts_with("TLS could not encrypt"));
}

TEST_CASE("a key with a pass phrase is refused, and no terminal is asked for it") {
  const TempDir directory;
  const net::CredentialFiles files = Authority(directory.path(), "authority").sign("member", true);
  const std::string key = files.key.string();
  REQUIRE(std::system(
              ("openssl ec -aes128 -passout pass:phrase -in " + key + " -out " + key + " 2>/dev/null").c_str()) == 0);
  const auto refused = SecretFile::open(files);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message().find("needs a pass phrase") != std::string::npos);
}

TEST_CASE("a certificate that is only for servers does not replace one for members") {
  const TempDir directory;
  const Authority authority(directory.path(), "authority");
  const auto file = SecretFile::open(authority.sign("member", true)).value();
  const auto old = file->current().context;
  std::ofstream(directory.path() / "usage") << "extendedKeyUsage=serverAuth\n";
  authority.sign("member", true, "30 -extfile " + (directory.path() / "usage").string());
  CHECK(file->current().context == old);
  CHECK(file->problem().value().message().find("purpose") != std::string::npos);
}

TEST_CASE("a client takes a certificate that is only for clients, and a member warns of one") {
  const TempDir directory;
  const Authority authority(directory.path(), "authority");
  net::CredentialFiles files = authority.sign("member", true);
  files.only_dials = true;
  const auto file = SecretFile::open(files).value();
  const auto old = file->current().context;
  std::ofstream(directory.path() / "usage") << "extendedKeyUsage=clientAuth\n";
  files = authority.sign("member", true, "30 -extfile " + (directory.path() / "usage").string());
  CHECK(file->current().context != old);
  std::string warning;
  REQUIRE(SecretFile::open(files, [&](LogLevel, std::string_view line) { warning = line; }));
  CHECK(warning.find("purpose") != std::string::npos);
}

TEST_CASE("a key of another algorithm than the certificate's is refused") {
  const TempDir directory;
  const net::CredentialFiles files = Authority(directory.path(), "authority").sign("member", true);
  const auto file = SecretFile::open(files).value();
  const auto old = file->current().context;
  REQUIRE(std::system(("openssl genpkey -algorithm ed25519 -out " + files.key.string()).c_str()) == 0);
  CHECK(file->current().context == old);
  CHECK(file->problem().value().message().find("is not the key of the certificate") != std::string::npos);
  CHECK_FALSE(SecretFile::open(files));
}

TEST_CASE("a missing key does not keep an old secret valid") {
  const TempDir directory;
  net::CredentialFiles files = Authority(directory.path(), "authority").sign("member", false);
  files.secrets = directory.path() / "secret";
  std::ofstream(files.secrets) << net::new_secret();
  std::filesystem::permissions(files.secrets, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  const auto file = SecretFile::open(files).value();
  const net::Credentials old = file->current();
  std::filesystem::remove(files.key);
  std::ofstream(files.secrets) << net::new_secret();
  CHECK(file->current().secrets->front().key != old.secrets->front().key);
  CHECK(file->current().context == old.context);
  CHECK(file->problem());
}

TEST_CASE("a secret that changed while no file could be opened is read later") {
  const TempDir directory;
  net::CredentialFiles files;
  files.secrets = directory.path() / "secret";
  std::ofstream(files.secrets) << net::new_secret();
  std::filesystem::permissions(files.secrets, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  const auto file = SecretFile::open(files).value();
  std::ofstream(files.secrets, std::ios::app) << net::new_secret();
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  const rlimit none{0, before.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &none);
  static_cast<void>(file->current());
  ::setrlimit(RLIMIT_NOFILE, &before);
  CHECK(file->problem());
  CHECK(file->current().secrets->size() == 2);
  CHECK_FALSE(file->problem());
}

TEST_CASE("a secret whose file opens but cannot be read is an error") {
  net::CredentialFiles files;
  files.secrets = "/proc/self/mem";  // reading its first byte fails with EIO
  CHECK(SecretFile::open(files).error().message().find("Input/output error") != std::string::npos);
}

TEST_SUITE_END();

}  // namespace credentials_test
