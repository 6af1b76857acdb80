// A client that is used where it cannot work says so at once.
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
