// A client that reaches only one member, and one that wants a certain cluster.
#include <atomic>
#include <chrono>
#include <string>

#include "flotilla/client.hpp"
#include "support/db_fixture.hpp"

namespace relay_test {

using namespace flotilla;
using namespace std::chrono_literals;
using test::Cluster;

ClientOptions relayed(Cluster& cluster, std::vector<Address> addresses) {
  return {.addresses = std::move(addresses), .timeout = 30s, .through = cluster.options(0).listen};
}

TEST_SUITE_BEGIN("client.relay");

TEST_CASE("calls, subscriptions and backups work through another member, and fail over") {
  Cluster cluster(3);
  Client client = Client::open(relayed(cluster, {cluster.options(1).listen, cluster.options(2).listen})).value();
  CHECK(client.status().value().node_id == cluster.id(1));
  std::atomic<std::size_t> heard = 0;
  const auto subscription =
      client.subscribe({.table = "t"}, [&](const ClientNews& news) { heard += news.events.size(); });
  const Bytes large(5 << 20, 'v');
  REQUIRE(client.command("put", {"a", large}).get());
  CHECK((client.get("t", "a").value() == large));
  test::eventually([&] { return heard > 0; });
  CHECK(client.backup(cluster.path() / "backup").has_value());
  cluster.stop(1);
  CHECK(client.command("append", {"b", "x"}).get().value() == "x");
  CHECK(client.status().value().node_id == cluster.id(2));
}

TEST_CASE("a member relays only to the members of its cluster") {
  Cluster cluster(1);
  const StreamMux other = StreamMux::open({.listen = "127.0.0.1:0"}).value();
  Client client = Client::open(relayed(cluster, {other.address()})).value();
  test::eventually([&] {
    const auto status = client.status({.timeout = 300ms});
    return other.stats().accepted > 0 || status.error().message().find("relays only to") != std::string::npos;
  });
  CHECK(other.stats().accepted == 0);
}

TEST_CASE("a client with a cluster id uses no other cluster, also for a backup") {
  Cluster wrong(1);
  Cluster right(1);
  ClientOptions options{.addresses = {wrong.options(0).listen, right.options(0).listen},
                        .cluster_id = right[0].status().cluster_id};
  REQUIRE(Client::open(options).value().command("put", {"a", "b"}).get());
  CHECK(test::get(right[0], "a") == "b");
  CHECK(test::get(wrong[0], "a") == "(none)");
  options.addresses.pop_back();
  options.timeout = 500ms;
  CHECK_FALSE(Client::open(options).value().backup(wrong.path() / "backup").has_value());
}

TEST_SUITE_END();

}  // namespace relay_test
