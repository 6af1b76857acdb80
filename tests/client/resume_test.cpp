// A member sends a client its news in steps, each of which resumes the feed. These steps must come to an end.
#include <atomic>
#include <future>
#include <string>
#include <utility>

#include "flotilla/client.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;

namespace {

/// The position of the first view that a subscriber gets.
FeedPosition present_position(DB& db) {
  std::promise<FeedPosition> first;
  const auto subscription = db.subscribe({.topic = "none"}, [&](const News& news) { first.set_value(news.position); });
  return first.get_future().get();
}

}  // namespace

TEST_CASE("a client catches up with more changes than fit into the memory for clients") {
  test::Cluster cluster(1, [](Options& options) { options.client_memory_bytes_max = 2u << 20; });
  REQUIRE(cluster[0].command("put", {"a", "1"}).get());
  const FeedPosition from = present_position(cluster[0]);
  for (int i = 0; i < 40; ++i) REQUIRE(cluster[0].command("put", {"a", std::string(100'000, 'x')}).get());
  std::atomic<std::size_t> events = 0;
  Client client = Client::open(cluster[0].client_options()).value();
  const auto subscription =
      client.subscribe({.table = "t", .from = from}, [&](const ClientNews& news) { events += news.events.size(); });
  test::eventually([&] { return events == 40; });
}

TEST_CASE("a member logs that it disconnects a client for lack of memory") {
  std::atomic<bool> warned = false;
  test::Cluster cluster(1, [&](Options& options) {
    options.client_memory_bytes_max = 2u << 20;
    options.log_sink = [&](LogLevel, std::string_view line) {
      if (line.starts_with("disconnected a client")) warned = true;
    };
  });
  Client client = Client::open(cluster[0].client_options()).value();
  const auto call = client.command("put", {"a", std::string(4u << 20, 'x')});
  test::eventually([&] { return warned.load(); });
}

TEST_CASE("the first news of a subscription to a prefix have only the keys with that prefix") {
  test::Cluster cluster(1);
  for (const char* const key : {"ann", "bob", "cid"}) REQUIRE(cluster[0].command("put", {key, "1"}).get());
  std::promise<std::string> first;
  Client client = Client::open(cluster[0].client_options()).value();
  const auto subscription =
      client.subscribe({.table = "t", .prefix = "b"}, [&, once = false](const ClientNews& news) mutable {
        std::string keys;
        for (const Event& event : news.events) keys += event.key;
        if (!std::exchange(once, true)) first.set_value(keys);
      });
  CHECK(first.get_future().get() == "bob");
}

TEST_CASE("the first news of a client include all acknowledged commands, even if its member is behind") {
  test::Cluster cluster(3, [](Options& options) { options.apply_interval = std::chrono::seconds(1); });
  const std::size_t follower = cluster[0].is_leader() ? 1 : 0;
  ClientOptions options = cluster[follower].client_options();
  options.addresses = {cluster[follower].status().listen};
  options.only_these = true;
  std::promise<std::size_t> first;
  Client client = Client::open(options).value();
  REQUIRE(cluster[2].command("put", {"a", "1"}).get());
  const auto subscription = client.subscribe({.table = "t"}, [&, once = false](const ClientNews& news) mutable {
    if (!std::exchange(once, true)) first.set_value(news.events.size());
  });
  CHECK(first.get_future().get() == 1);
}
