// What subscribers of the change feed hear. tests/sim/member also compares a subscriber's copy of all tables with the
// database, while members crash and get snapshots.
#include "flotilla/feed.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <filesystem>
#include <future>
#include <stdexcept>
#include <string>
#include <vector>

#include "flotilla/standard.hpp"
#include "flotilla/testing.hpp"
#include "support/db_fixture.hpp"
#include "support/heap.hpp"

using namespace flotilla;
using namespace std::chrono_literals;

namespace {

Commands commands() {
  Commands all = standard_commands();
  all.add("clear", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table(args[0]).clear();
    return Bytes();
  });
  all.add("say", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.notify(args[0], args[1]);
    if (args[1] == "nonsense") return fail(Errc::command_failed, "refused");
    return Bytes();
  });
  all.add("fill", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    for (int i = 0; i < std::stoi(std::string(args[1])); ++i) txn.table(args[0]).put(std::to_string(i), args[2]);
    return Bytes();
  });
  return all;
}

Commands with_wrong_put() {
  Commands changed = commands();
  changed.replace(Commands().add("put", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table(args[0]).put(args[1], "wrong");
    return Bytes();
  }));
  return changed;
}

constexpr std::size_t small_ring_bytes = 64u << 10;

testing::ClusterOptions small_ring() {
  testing::ClusterOptions options;
  options.options.feed_bytes_max = small_ring_bytes;
  return options;
}

/// Writes down what it hears: "view", "k=1", "-k", "clear", "room: hello".
struct Listener {
  FeedHandler handler() {
    return [this](const News& news) {
      if (news.view != nullptr) hear("view");
      for (const Event& event : news.events) {
        using enum Write::Operation;
        const std::string key(event.key);
        const std::string value(event.value);
        hear(event.operation == put      ? key + "=" + value
             : event.operation == remove ? "-" + key
             : event.operation == clear  ? "clear"
                                         : std::string(event.table) + ": " + value);
      }
      position = news.position;
    };
  }
  void hear(const std::string& what) { heard += (heard.empty() ? "" : ", ") + what; }
  std::string heard;
  FeedPosition position;
};

}  // namespace

TEST_SUITE_BEGIN("member.feed");

TEST_CASE("a subscriber begins with a view, and hears of its table, its prefix or its topic") {
  testing::Cluster cluster(commands());
  cluster.command(0, "put", {"users", "early", "0"}).value();
  cluster.run_for(1s);
  Listener users, some, room, everything;
  const Subscription subscriptions[] = {
      cluster.subscribe(1, {.table = "users"}, users.handler()),
      cluster.subscribe(1, {.table = "users", .prefix = "a"}, some.handler()),
      cluster.subscribe(1, {.topic = "room"}, room.handler()),
      cluster.subscribe(1, {}, everything.handler()),
  };
  cluster.run_for(1s);
  cluster.command(0, "put", {"users", "ann", "1"}).value();
  cluster.command(0, "put", {"users", "bob", "2"}).value();
  cluster.command(0, "put", {"orders", "a", "3"}).value();
  cluster.command(0, "remove", {"users", "ann"}).value();
  cluster.command(0, "remove", {"users", "nobody"}).value();
  cluster.command(0, "say", {"room", "hello"}).value();
  CHECK(cluster.command(0, "say", {"room", "nonsense"}).error() == Errc::command_failed);
  cluster.command(0, "clear", {"users"}).value();
  cluster.run_for(1s);
  CHECK(users.heard == "view, ann=1, bob=2, -ann, clear");
  CHECK(some.heard == "view, ann=1, -ann, clear");
  CHECK(room.heard == "view, room: hello");
  CHECK(everything.heard == "view, ann=1, bob=2, a=3, -ann, room: hello, clear");
}

TEST_CASE("a subscriber continues on another member, and hears nothing twice") {
  testing::Cluster cluster(commands());
  Listener first, second, late;
  const Subscription warm = cluster.subscribe(2, {}, late.handler());  // so that member 2 records changes
  Subscription subscription = cluster.subscribe(1, {.table = "t"}, first.handler());
  cluster.run_for(1s);
  for (const char* const key : {"a", "b", "c"}) cluster.command(0, "put", {"t", key, "1"}).value();
  cluster.run_for(1s);
  subscription = {};
  for (const char* const key : {"d", "e"}) cluster.command(0, "put", {"t", key, "1"}).value();
  subscription = cluster.subscribe(2, {.table = "t", .from = first.position}, second.handler());
  cluster.run_for(1s);
  cluster.command(0, "put", {"t", "f", "1"}).value();
  cluster.run_for(1s);
  CHECK(first.heard == "view, a=1, b=1, c=1");
  CHECK(second.heard == "d=1, e=1, f=1");
  // A member without earlier subscribers finds the changes in its redo records.
  Listener third;
  const Subscription cold = cluster.subscribe(0, {.table = "t", .from = first.position}, third.handler());
  cluster.run_for(1s);
  CHECK(third.heard == "d=1, e=1, f=1");
}

TEST_CASE("a subscriber that continues in a restored cluster begins with a view, although the indexes are the same") {
  testing::Cluster cluster(commands());
  Listener listener, other;
  const Subscription warm = cluster.subscribe(0, {}, other.handler());  // so that the member records changes
  cluster.command(0, "put", {"t", "a", "1"}).value();
  cluster.run_for(1s);
  const FeedPosition elsewhere{{1, 2}, other.position.index, other.position.digest};
  const Subscription subscription = cluster.subscribe(0, {.table = "t", .from = elsewhere}, listener.handler());
  cluster.run_for(1s);
  CHECK(listener.heard == "view");
}

TEST_CASE("a subscriber whose position is beyond all that is committed gets a view, as after a return to an old copy") {
  testing::Cluster cluster(commands());
  Listener listener;
  const FeedPosition future{cluster.status(0).cluster_id, Index{1'000'000}};
  const Subscription subscription = cluster.subscribe(0, {.table = "t", .from = future}, listener.handler());
  cluster.run_for(1s);
  CHECK(listener.heard == "view");
}

TEST_CASE("a subscriber that continues after a power loss begins with a view if commands were undone") {
  test::TempDir directory;
  Options options = test::test_options(directory / "db");
  options.durability = Durability::os;
  const auto put = [&](DB& db, int count, const std::string& value) {
    for (int i = 0; i < count; ++i) REQUIRE(db.command("put", {"t", "k" + std::to_string(i), value}).get());
  };
  {
    DB db = DB::open(options, commands()).value();
    put(db, 1, "before");
  }
  using enum std::filesystem::copy_options;
  std::filesystem::copy(directory / "db", directory / "on disk", recursive | copy_symlinks);
  FeedPosition position;
  {
    DB db = DB::open(options, commands()).value();
    put(db, 5, "lost");
    const ReadTxn txn = db.read().value();
    position = {db.status().cluster_id, txn.index(), txn.digest()};
  }
  std::filesystem::remove_all(directory / "db");
  std::filesystem::rename(directory / "on disk", directory / "db");
  DB db = DB::open(options, commands()).value();
  const Subscription other = db.subscribe({}, [](const News&) {}).value();  // so that the member remembers changes
  SUBCASE("the log has other entries there") {
    put(db, 20, "after");
  }
  SUBCASE("the log is shorter") {}
  std::promise<bool> told;
  const Subscription subscription = db.subscribe({.from = position}, [&, once = false](const News& news) mutable {
                                        if (!std::exchange(once, true)) told.set_value(news.view != nullptr);
                                      }).value();
  put(db, 1, "later");
  auto first = told.get_future();
  REQUIRE(first.wait_for(30s) == std::future_status::ready);
  CHECK(first.get());
}

TEST_CASE("a subscriber on a member that is outvoted hears only the changes of the majority") {
  testing::Cluster cluster(commands(), {.allow_differences = true});
  const std::size_t wrong = *cluster.leader() == 2 ? 1 : 2;
  cluster.close(wrong);
  cluster.set_program(wrong, with_wrong_put());
  REQUIRE(cluster.start(wrong));
  REQUIRE(cluster.settle().has_value());
  Listener listener;
  const Subscription subscription = cluster.subscribe(wrong, {.table = "t"}, listener.handler());
  cluster.run_for(1s);
  for (const char* const key : {"a", "b"}) REQUIRE(cluster.command(wrong, "put", {"t", key, "right"}));
  cluster.run_for(1s);
  CHECK(listener.heard == "view, a=right, b=right");
}

TEST_CASE("a subscriber whose position is not of this history gets a view") {
  testing::Cluster cluster(commands());
  const std::size_t leader = *cluster.leader(), other = (leader + 1) % 3;
  Listener warm, informed, after_wrong, after_right;
  const Subscription first[] = {cluster.subscribe(other, {}, warm.handler()),
                                cluster.subscribe(leader, {.table = "t"}, informed.handler())};
  cluster.run_for(1s);
  SUBCASE("that has reached its position") {}
  SUBCASE("that is behind") {
    cluster.isolate(other);
  }
  REQUIRE(cluster.command(leader, "put", {"t", "k", "right"}));
  cluster.run_for(100ms);
  FeedPosition wrong_position = informed.position;
  ++wrong_position.digest;
  const Subscription later[] = {
      cluster.subscribe(other, {.table = "t", .from = wrong_position}, after_wrong.handler()),
      cluster.subscribe(other, {.table = "t", .from = informed.position}, after_right.handler())};
  cluster.run_for(100ms);
  cluster.reconnect();
  cluster.run_for(5s);
  REQUIRE(cluster.command(leader, "remove", {"t", "k"}));
  cluster.run_for(1s);
  CHECK(after_wrong.heard == "view, -k");
  CHECK(after_right.heard == "-k");
}

TEST_CASE("a handler that stops in the middle of its changes can continue after the last one it took") {
  testing::Cluster cluster(commands());
  Listener warm, rest;
  const Subscription subscription = cluster.subscribe(0, {}, warm.handler());
  cluster.run_for(1s);
  const FeedPosition begin = warm.position;
  for (const char* const key : {"a", "b", "c"}) cluster.command(0, "put", {"t", key, "1"}).value();
  FeedPosition middle;
  const Subscription all =
      cluster.subscribe(0, {.from = begin}, [&](const News& news) { middle = news.after(news.events.front()); });
  cluster.run_for(1s);
  const Subscription continued = cluster.subscribe(0, {.from = middle}, rest.handler());
  cluster.run_for(1s);
  CHECK(rest.heard == "b=1, c=1");
}

TEST_CASE("a subscriber that was too slow, or whose member got a copy of the database, starts again with a view") {
  testing::ClusterOptions options;
  options.options.feed_bytes_max = 10'000;
  options.options.trailing_entries = 5;
  options.options.checkpoint_interval = 20ms;
  options.options.log_cache_bytes = 1000;
  testing::Cluster cluster(commands(), options);
  const std::size_t follower = *cluster.leader() == 0 ? 1 : 0;
  const std::size_t leader = *cluster.leader();
  Listener listener;
  const Subscription subscription = cluster.subscribe(follower, {.table = "t"}, listener.handler());
  cluster.run_for(1s);
  SUBCASE("too much changes at once") {
    cluster.command(leader, "put", {"t", "k", std::string(20'000, 'x')}).value();
    cluster.run_for(1s);
    CHECK(listener.heard == "view, view");
  }
  SUBCASE("a snapshot") {
    cluster.isolate(follower);
    for (int i = 0; i < 3000; ++i) cluster.command(leader, "put", {"t", "k", std::to_string(i)}).value();
    cluster.reconnect();
    REQUIRE(cluster.settle().has_value());
    cluster.run_for(1s);
    CHECK(cluster.status(follower).snapshots_installed == 1);
    CHECK(listener.heard.starts_with("view, view"));
    CHECK(listener.heard.find("k=") == std::string::npos);
  }
  cluster.command(leader, "put", {"t", "k", "last"}).value();
  cluster.run_for(1s);
  CHECK(listener.heard.ends_with("k=last"));
}

TEST_CASE("a subscriber that heard nothing for long can continue without a view, because it knows how far it is") {
  testing::ClusterOptions options;
  options.options.feed_bytes_max = 10'000;
  testing::Cluster cluster(commands(), options);
  Listener quiet, late, next;
  Subscription subscription = cluster.subscribe(0, {.table = "t"}, quiet.handler());
  cluster.run_for(1s);
  for (int i = 0; i < 50; ++i) cluster.command(0, "put", {"other", "k", std::string(1000, 'x')}).value();
  cluster.run_for(1s);
  CHECK(quiet.heard == "view");
  const FeedPosition now = subscription.heard();
  subscription = {};
  cluster.command(0, "put", {"t", "k", "1"}).value();
  const Subscription from_last_call = cluster.subscribe(0, {.table = "t", .from = quiet.position}, late.handler());
  const Subscription from_heard = cluster.subscribe(0, {.table = "t", .from = now}, next.handler());
  cluster.run_for(1s);
  CHECK(late.heard == "view");
  CHECK(next.heard == "k=1");
}

TEST_CASE("a handler that throws is told the state again") {
  testing::Cluster cluster(commands(), {.members = 1});
  Listener listener;
  int thrown = 0;
  const Subscription subscription = cluster.subscribe(0, {.table = "t"}, [&](const News& news) {
    if (!news.events.empty() && ++thrown == 1) throw std::runtime_error("on purpose");
    listener.handler()(news);
  });
  cluster.run_for(1s);
  cluster.command(0, "put", {"t", "a", "1"}, {});
  CHECK_THROWS_AS(cluster.run_for(1s), std::runtime_error);
  cluster.command(0, "put", {"t", "b", "1"}).value();
  cluster.run_for(1s);
  CHECK(listener.heard == "view, view, b=1");
}

TEST_CASE("a handler may wait for the database, end its subscription, but not close the database") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), commands()).value();
  std::promise<Result<Bytes>> written;
  std::promise<Result<void>> closed;
  int calls = 0;
  Subscription subscription;
  std::promise<void> subscribed;
  subscription = db.subscribe({.table = "t"}, [&, ready = subscribed.get_future().share()](const News&) {
                     ready.wait();
                     ++calls;
                     written.set_value(db.command("put", {"t", "k", "1"}).get());
                     closed.set_value(db.close());
                     subscription = {};
                   }).value();
  subscribed.set_value();
  CHECK(written.get_future().get().has_value());
  CHECK(closed.get_future().get().error() == Errc::would_deadlock);
  db.command("put", {"t", "k", "2"}).get().value();
  CHECK(db.close().has_value());
  CHECK(calls == 1);
}

TEST_CASE("a subscription without a handler, or with a prefix but no table, is refused") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), commands()).value();
  CHECK(db.subscribe({}, nullptr).error() == Errc::invalid_argument);
  CHECK(db.subscribe({.prefix = "a"}, [](const News&) {}).error() == Errc::invalid_argument);
}

TEST_CASE("a subscription is refused after the database was closed") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), commands()).value();
  REQUIRE(db.close());
  CHECK(db.subscribe({}, [](const News&) {}).error() == Errc::shutting_down);
}

TEST_CASE("a handler may destroy the database") {
  test::TempDir directory;
  std::optional<DB> db = DB::open(test::test_options(directory / "db"), commands()).value();
  std::promise<void> ready;
  std::promise<void> destroyed;
  const Subscription subscription = db->subscribe({}, [&, go = ready.get_future().share()](const News&) {
                                        go.wait();
                                        db.reset();
                                        destroyed.set_value();
                                      }).value();
  ready.set_value();
  destroyed.get_future().wait();
  test::eventually([&] { return DB::open(test::test_options(directory / "db"), commands()).has_value(); });
}

TEST_CASE("the end of a subscription waits until its handler has returned") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), commands()).value();
  std::promise<void> runs;
  std::promise<void> may_return;
  auto returns = may_return.get_future();
  std::optional<Subscription> subscription = db.subscribe({}, [&](const News&) {
                                                 runs.set_value();
                                                 returns.wait();
                                               }).value();
  runs.get_future().wait();
  auto ended = std::async(std::launch::async, [&] { subscription.reset(); });
  CHECK(ended.wait_for(50ms) == std::future_status::timeout);
  may_return.set_value();
  ended.get();
}

TEST_CASE("a handler may own its subscription, and is destroyed when the database closes") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), commands()).value();
  auto owned = std::make_shared<Subscription>();
  const std::weak_ptr<Subscription> alive = owned;
  *owned = db.subscribe({}, [owned](const News&) {}).value();
  owned.reset();
  CHECK_FALSE(alive.expired());
  CHECK(db.close().has_value());
  CHECK(alive.expired());
}

TEST_CASE("after the end of a subscription its handler does not run") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), commands()).value();
  for (int i = 0; i < 200; ++i) {
    auto running = std::make_shared<std::atomic<bool>>(false);
    auto alive = std::make_unique<int>(0);
    Subscription subscription = db.subscribe({}, [&state = *alive, running](const News&) {
                                    *running = true;
                                    ++state;  // a use after free, if it still runs
                                  }).value();
    auto put = db.command("put", {"t", "k", std::to_string(i)});
    if (i % 2 == 0) test::eventually([&] { return running->load(); });
    subscription = {};
    alive.reset();
    CHECK(running.use_count() == 1);  // what the handler holds is released
    put.get().value();
  }
}

TEST_CASE("a subscriber to a prefix that continues hears that its table was cleared while it was away") {
  testing::Cluster cluster(commands(), {.members = 1});
  Listener before, after;
  Subscription subscription = cluster.subscribe(0, {.table = "t", .prefix = "a"}, before.handler());
  cluster.command(0, "put", {"t", "ann", "1"}).value();
  cluster.run_for(1s);
  subscription = {};
  cluster.command(0, "clear", {"t"}).value();
  subscription = cluster.subscribe(0, {.table = "t", .prefix = "a", .from = before.position}, after.handler());
  cluster.run_for(1s);
  CHECK(after.heard == "clear");
}

TEST_CASE("a subscriber that continues does not hear of timers that were started or cancelled while it was away") {
  Commands all = commands();
  all.add("hesitate", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.cancel(txn.schedule(txn.time() + 1h, "clear", {"t"}));
    txn.notify("room", "done");
    return Bytes();
  });
  testing::Cluster cluster(all, {.members = 1});
  Listener before, after;
  Subscription subscription = cluster.subscribe(0, {}, before.handler());
  cluster.run_for(1s);
  subscription = {};
  cluster.command(0, "hesitate", {}).value();
  subscription = cluster.subscribe(0, {.from = before.position}, after.handler());
  cluster.run_for(1s);
  CHECK(after.heard == "room: done");
}

TEST_CASE("subscribers hear everything once, however many others subscribe after them") {
  testing::Cluster cluster(commands(), {.members = 1});
  Listener some, everything;
  std::vector<Subscription> subscriptions;
  subscriptions.push_back(cluster.subscribe(0, {.table = "t", .topic = "room"}, some.handler()));
  subscriptions.push_back(cluster.subscribe(0, {}, everything.handler()));
  for (int i = 0; i < 200; ++i) subscriptions.push_back(cluster.subscribe(0, {}, [](const News&) {}));
  cluster.run_for(1s);
  cluster.command(0, "put", {"t", "k", "1"}).value();
  cluster.command(0, "say", {"room", "hello"}).value();
  cluster.run_for(1s);
  CHECK(some.heard == "view, k=1, room: hello");
  CHECK(everything.heard == "view, k=1, room: hello");
}

TEST_CASE("each of many subscribers hears exactly the keys with its prefix, whatever the length of that") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), commands()).value();
  constexpr int keys = 1000, subscribers = 300;
  const auto prefix_of = [](int subscriber) { return subscriber == 0 ? "" : std::to_string(subscriber / 2); };
  std::array<std::vector<std::string>, subscribers> heard;
  std::vector<Subscription> subscriptions;
  for (int i = 0; i < subscribers; ++i) {
    const auto note = [&mine = heard[i]](const News& news) {
      for (const Event& event : news.events) mine.emplace_back(event.key);
    };
    subscriptions.push_back(db.subscribe({.table = "t", .prefix = prefix_of(i)}, note).value());
  }
  test::eventually([&] { return db.command("put", {"other", "k", "v"}).get() && subscriptions.back().heard().index; });
  db.command("fill", {"t", std::to_string(keys), "v"}).get().value();
  const Index filled = db.barrier().get().value();
  test::eventually([&] { return subscriptions.back().heard().index >= filled; });
  for (int i = 0; i < subscribers; ++i) {
    std::vector<std::string> expected;
    for (int key = 0; key < keys; ++key) {
      if (std::to_string(key).starts_with(prefix_of(i))) expected.push_back(std::to_string(key));
    }
    CHECK(heard[i] == expected);
  }
}

TEST_CASE("a subscriber that continues on a member that is behind never gets an older view") {
  testing::ClusterOptions options = small_ring();
  options.options.batch_entries_max = 1;  // so that the member catches up in many steps
  testing::Cluster cluster(commands(), options);
  const std::size_t leader = *cluster.leader(), behind = (leader + 1) % 3;
  Listener before, listener;
  const Subscription first = cluster.subscribe(leader, {}, before.handler());
  cluster.isolate(behind);
  cluster.command(leader, "put", {"t", "large", std::string(2 * small_ring_bytes, 'x')}).value();
  for (int i = 0; i < 200; ++i) cluster.command(leader, "say", {"room", "heard before"}).value();
  cluster.run_for(1s);
  const Subscription subscription = cluster.subscribe(behind, {.from = before.position}, listener.handler());
  cluster.run_for(30s);
  CHECK(listener.heard == "");
  cluster.reconnect();
  cluster.run_for(10s);
  cluster.command(leader, "say", {"room", "new"}).value();
  cluster.run_for(1s);
  CHECK(listener.heard == "view, room: new");
}

TEST_CASE("a command whose changes fit into the ring makes no subscriber start again") {
  testing::Cluster cluster(commands(), small_ring());
  Listener listener;
  const Subscription subscription = cluster.subscribe(0, {.table = "other"}, listener.handler());
  cluster.run_for(1s);
  cluster.command(0, "fill", {"t", "5", std::string(small_ring_bytes / 7, 'x')}).value();
  cluster.run_for(1s);
  CHECK(listener.heard == "view");
}

TEST_CASE("a handler that throws while it catches up gets a view, even if the exception has no text") {
  testing::Cluster cluster(commands());
  Listener first, second;
  const Subscription warm = cluster.subscribe(0, {}, first.handler());
  cluster.run_for(1s);
  const FeedPosition from = first.position;
  cluster.command(0, "put", {"t", "a", "1"}).value();
  cluster.run_for(1s);
  const Subscription subscription = cluster.subscribe(0, {.from = from}, [&](const News& news) {
    if (news.view == nullptr) throw std::runtime_error("");
    second.hear("view");
  });
  CHECK_THROWS_AS(cluster.run_for(1s), std::runtime_error);
  CHECK(second.heard == "view");
}

TEST_CASE("many subscribers hear large commands whole, without a copy of each change for each of them at once") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), commands()).value();
  constexpr std::size_t count = 200;
  std::vector<std::size_t> heard(count);
  std::atomic<std::size_t> views = 0, complete = 0;
  std::size_t heap_most = 0;
  std::promise<void> applied;
  const std::shared_future<void> all_applied = applied.get_future();
  std::vector<Subscription> subscriptions;
  for (std::size_t& mine : heard) {
    const auto hear = [&, &mine = mine](const News& news) {
      if (news.view != nullptr && ++views == count) all_applied.wait();  // so that the commands come as one backlog
      heap_most = std::max(heap_most, test::heap_bytes());
      if (news.events.size() % 100 == 0 && (mine += news.events.size()) == 22'000) ++complete;
    };
    subscriptions.push_back(db.subscribe({.table = "t"}, hear).value());
  }
  test::eventually([&] { return views == count; });
  for (int i = 0; i < 21; ++i) CHECK(db.command("fill", {"t", i == 10 ? "20000" : "100", std::to_string(i)}).get());
  const std::size_t heap_before = test::heap_bytes();
  applied.set_value();
  test::eventually([&] { return complete == count; });
  subscriptions.clear();
  CHECK(views == count);
  CHECK(heard == std::vector<std::size_t>(count, 22'000));
  CHECK(heap_most < heap_before + (64u << 20));  // all copies would take 300 MiB
}

TEST_SUITE_END();
