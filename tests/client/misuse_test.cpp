// A client that is used where it cannot work says so at once.
#include <pthread.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <future>
#include <optional>

#include "db_fixture.hpp"
#include "flotilla/client.hpp"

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
