// Unusual uses of a client or a database either work, or fail at once.
#include <pthread.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cfenv>
#include <cstdlib>
#include <fstream>
#include <future>
#include <optional>
#include <thread>

#include "base/log_sink.hpp"
#include "flotilla/client.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;

TEST_CASE("a forked child gets an error from its parent's client, and can destroy it") {
  test::Cluster cluster(1);
  std::optional<Client> client = Client::open(cluster[0].client_options()).value();
  std::optional<ClientSubscription> subscription = client->subscribe({}, [](const ClientNews&) {}).value();
  REQUIRE(client->command("put", {"k", "parent"}).get());
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(20);
    const bool refused = client->command("put", {"k", "child"}).get().error() == Errc::forked &&
                         client->status().error() == Errc::forked && subscription->connected().error() == Errc::forked;
    subscription.reset();
    client.reset();
    ::_exit(refused ? 0 : 1);
  }
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  CHECK(client->get("t", "k").value() == "parent");
}

TEST_CASE("the future of a client's command fails with would_deadlock inside a completion") {
  test::Cluster cluster(1);
  std::promise<Result<Bytes>> inner;
  Client client = Client::open(cluster[0].client_options()).value();
  client.command("put", {"k", "1"}, [&](const Result<Bytes>&) {
    inner.set_value(client.command("put", {"k", "2"}).get());
  });
  CHECK(inner.get_future().get().error() == Errc::would_deadlock);
}

#ifdef __GLIBC__  // musl limits the default stack, so this cannot make threads fail there
TEST_CASE("without a free thread, clients get errors, and the member and the signals stay usable") {
  test::Cluster cluster(1);
  // The leader records its port in an entry of its own, which must not come after the one that is read below.
  test::eventually([&] { return cluster[0].status().members.at(0).address == cluster.options(0).listen; });
  Client client = Client::open(cluster[0].client_options()).value();
  REQUIRE(client.command("put", {"k", "1"}).get());
  pthread_attr_t usual;
  pthread_attr_t impossible;
  REQUIRE(::pthread_getattr_default_np(&usual) == 0);
  REQUIRE(::pthread_attr_init(&impossible) == 0);
  REQUIRE(::pthread_attr_setstacksize(&impossible, std::size_t{1} << 60) == 0);
  REQUIRE(::pthread_setattr_default_np(&impossible) == 0);
  const auto opened = Client::open(cluster[0].client_options());
  const auto content = client.content(cluster[0].status().applied_index, {.timeout = std::chrono::seconds(10)});
  const auto put = client.command("put", {"k", "2"}).get();
  ::pthread_setattr_default_np(&usual);
  ::pthread_attr_destroy(&usual);
  ::pthread_attr_destroy(&impossible);
  CHECK(opened.error() == Errc::io_error);
  CHECK(content.error() == Errc::io_error);
  CHECK(put);
  sigset_t blocked;
  ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  CHECK(::sigismember(&blocked, SIGTERM) == 0);
}
#endif

TEST_CASE("an empty completion discards the result") {
  test::Cluster cluster(1);
  cluster[0].command("append", {"k", "1"}, nullptr);
  cluster[0].command("unknown", {"k"}, nullptr);
  cluster[0].barrier(nullptr);
  CHECK(cluster[0].command("append", {"k", "2"}).get() == "12");
}

TEST_CASE("a completion that close() runs can ask for the status") {
  const test::TempDir dir;
  for (int round = 0; round < 20; ++round) {
    DB db = DB::open(test::test_options(dir / "db"), {}).value();
    std::atomic<int> ended = 0;
    const std::jthread caller([&](const std::stop_token& stop) {
      for (int begun = 0; !stop.stop_requested();) {
        // Where a status takes longer than the pause, close() would otherwise wait behind thousands of completions.
        if (begun - ended < 32) {
          ++begun;
          db.barrier([&](const Result<Index>&) { ended += db.status().node_id ? 1 : 0; });
        }
        std::this_thread::sleep_for(std::chrono::microseconds(100));
      }
    });
    test::eventually([&] { return ended > 0; });
    CHECK(db.close());
  }
}

TEST_CASE("a database without a secret does not also listen where strangers can reach it") {
  const test::TempDir dir;
  DB db = DB::open(test::test_options(dir / "db"), {}).value();
  const auto refused = db.streams().also_listen("0.0.0.0:0");
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message().find("Options::secret_file") != std::string::npos);
  CHECK(db.streams().also_listen("127.0.0.1:0"));
}

TEST_CASE("remove_service() ends a listener, but no service of the database") {
  test::Cluster cluster(1);
  StreamMux& port = cluster[0].streams();
  StreamListener listener = port.listen(0x80).value();
  for (unsigned tag = 0; tag <= 0x80; ++tag) port.remove_service(static_cast<Tag>(tag));
  CHECK(listener.accept(std::chrono::milliseconds(1)).error() == Errc::closed);
  CHECK(Client::open(cluster[0].client_options()).value().status());
}

TEST_CASE("the largest limit of connections per address does not wrap around") {
  const test::TempDir dir;
  Options options = test::test_options(dir / "db");
  options.listen = "127.0.0.1:0";
  options.bootstrap = true;
  options.connections_per_address_max = ~0u;
  DB db = DB::open(options, {}).value();
  StreamListener listener = db.streams().listen(0x80).value();
  std::vector<Stream> kept;
  for (int count = 0; count < 100; ++count) {
    kept.push_back(db.streams().dial(db.streams().address(), 0x80).value());
    kept.push_back(listener.accept(std::chrono::seconds(20)).value());
  }
}

TEST_CASE("a program that the host starts inherits no file of the database") {
  test::Cluster cluster(1);
  REQUIRE(cluster[0].command("put", {"k", "1"}).get());
  CHECK(std::system(("! ls -l /proc/self/fd | grep -F " + std::filesystem::path(cluster.path()).string()).c_str()) ==
        0);
}

TEST_CASE("commands round as usual, however the host does") {
  const test::TempDir dir;
  Commands commands;
  commands.add("mode", [](WriteTxn&, const Args&) -> Result<Bytes> { return std::to_string(std::fegetround()); });
  std::fesetround(FE_UPWARD);
  DB db = DB::open(test::test_options(dir / "db"), commands).value();
  CHECK(db.command("mode", {}).get() == std::to_string(FE_TONEAREST));
  CHECK(std::fegetround() == FE_UPWARD);
  std::fesetround(FE_TONEAREST);
}

TEST_CASE("a closed standard error is no fault, and no file of the database takes its place") {
  const test::TempDir dir;
  const int saved = ::dup(STDERR_FILENO);
  ::close(STDERR_FILENO);
  CHECK_NOTHROW(log_sink_or_default({})(LogLevel::error, "lost"));
  {
    const DB db = DB::open(test::test_options(dir / "db"), {}).value();
    CHECK(std::filesystem::read_symlink("/proc/self/fd/2") == "/dev/null");
  }
  ::dup2(saved, STDERR_FILENO);
  ::close(saved);
}

TEST_CASE("what the handler of a subscription owns may call the client when it is destroyed") {
  test::Cluster cluster(1);
  Client client = Client::open(cluster[0].client_options()).value();
  {
    const std::shared_ptr<void> state(nullptr, [&](void*) { client.command("put", {"k", "gone"}, Completion()); });
    const auto subscription = client.subscribe({}, [state](const ClientNews&) {}).value();
  }
  test::eventually([&] { return test::get(cluster[0], "k") == "gone"; });
}

TEST_CASE("a token file in UTF-16 is refused with that cause") {
  test::Cluster cluster(1);
  ClientOptions options = cluster[0].client_options();
  options.token_file = cluster.path() / "token";
  std::ofstream(options.token_file) << "\xFF\xFE" << std::string("f\0l\0t\0_\0", 8);
  CHECK(Client::open(options).error().message().ends_with("as UTF-16 does. Save the file as UTF-8"));
}
