// Programs that are no members use a real cluster through flotilla/client.hpp.
#include "flotilla/client.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <fstream>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/crc32c.hpp"
#include "client/protocol.hpp"
#include "net/links/mux.hpp"
#include "net/wire/frame.hpp"
#include "state/copies/backup.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::test::Cluster;
using flotilla::test::eventually;

namespace {

ClientOptions all_of(Cluster& cluster) {
  ClientOptions options;
  for (std::size_t i = 0; i < cluster.size(); ++i) options.addresses.push_back(cluster.options(i).listen);
  options.log_sink = [](LogLevel, std::string_view) {};
  return options;
}

Client open(ClientOptions options) {
  auto client = Client::open(std::move(options));
  REQUIRE_MESSAGE(client.has_value(), (client ? "" : client.error().message()));
  return std::move(*client);
}

Client open_for(Cluster& cluster, std::size_t member) {
  ClientOptions options = all_of(cluster);
  options.addresses = {cluster.options(member).listen};
  options.only_these = true;
  return open(std::move(options));
}

/// Memory for answers that nobody reads. A sanitizer also keeps up to 256 MiB of freed memory.
#ifdef FLOTILLA_SANITIZED
constexpr std::uint64_t unread_bytes_max = 400u << 20;
#else
constexpr std::uint64_t unread_bytes_max = 100u << 20;
#endif

/// The copy of the table "t" that a subscriber keeps.
class Copy {
 public:
  void take(const ClientNews& news) {
    const std::lock_guard lock(mutex_);
    if (news.reset) {
      rows_.clear();
      ++resets_;
    }
    for (const Event& event : news.events) {
      if (event.operation == Write::Operation::put) rows_.insert_or_assign(std::string(event.key), event.value);
      if (event.operation == Write::Operation::remove) rows_.erase(std::string(event.key));
    }
    position_ = news.position;
  }
  std::map<std::string, std::string> rows() const {
    const std::lock_guard lock(mutex_);
    return rows_;
  }
  FeedPosition position() const {
    const std::lock_guard lock(mutex_);
    return position_;
  }
  int resets() const {
    const std::lock_guard lock(mutex_);
    return resets_;
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::string, std::string> rows_;
  FeedPosition position_;
  int resets_ = 0;
};

std::map<std::string, std::string> rows_of(DB& db) {
  std::map<std::string, std::string> rows;
  const auto txn = db.read();
  for (const auto& [key, value] : txn->table("t").all()) rows.emplace(key, value);
  return rows;
}

}  // namespace

TEST_CASE("a client writes and reads through any member") {
  Cluster cluster(3);
  for (std::size_t i = 0; i < 3; ++i) {
    Client client = open_for(cluster, i);
    const std::string key = "key " + std::to_string(i);
    CHECK(client.command("put", {key, "value"}).get().has_value());
    CHECK(client.get("t", key).value() == "value");
    CHECK(!client.get("t", "missing").value().has_value());
    CHECK(client.tables().value() == std::vector<std::string>{"t"});
    CHECK(client.status().value().node_id == cluster.id(i));
    CHECK(client.metrics().value().command.count > 0);
  }
  Client client = open(all_of(cluster));
  const Page all = client.read("t").value();
  REQUIRE(all.rows.size() == 3);
  CHECK(all.rows[0].first == "key 0");
  CHECK(!all.more);
  Rows last;
  last.backward = true;
  last.count_max = 1;
  const Page one = client.read("t", last).value();
  REQUIRE(one.rows.size() == 1);
  CHECK(one.rows[0].first == "key 2");
  CHECK(one.more);
}

TEST_CASE("a client reads a table page by page, also where a key has many values") {
  Cluster cluster(1);
  Client client = open(all_of(cluster));
  std::vector<std::pair<Bytes, Bytes>> expected;
  for (const std::string key : {"a", "b", "c"}) {
    for (char value = '0'; value <= '9'; ++value) {
      expected.emplace_back(key, Bytes(1, value));
      REQUIRE(client.command("insert", {key, expected.back().second}).get().has_value());
      REQUIRE(client.command("put", {key + value, "x"}).get().has_value());
    }
  }
  const auto read_all = [&](const char* table, bool backward) {
    Page page;
    page.next.backward = backward;
    page.next.count_max = 4;
    std::vector<std::pair<Bytes, Bytes>> all;
    do {
      page = client.read(table, page.next).value();
      CHECK(page.rows.size() <= 4);
      all.insert(all.end(), page.rows.begin(), page.rows.end());
    } while (page.more && all.size() < 100);
    if (backward) std::reverse(all.begin(), all.end());
    return all;
  };
  for (const bool backward : {false, true}) {
    CHECK(read_all("values", backward) == expected);
    CHECK(read_all("t", backward).size() == expected.size());
  }
}

TEST_CASE("the next page does not repeat a key whose value has changed") {
  Cluster cluster(1);
  Client client = open(all_of(cluster));
  for (const char* const key : {"a", "b"}) REQUIRE(client.command("put", {key, "1"}).get().has_value());
  const Page first = client.read("t", {.count_max = 1}).value();
  REQUIRE(client.command("put", {"a", "2"}).get().has_value());
  CHECK(client.read("t", first.next).value().rows.at(0).first == "b");
}

TEST_CASE("a command that fails tells the client what the application said") {
  Cluster cluster(1);
  Client client = open(all_of(cluster));
  const auto wrong = client.command("put", {"too few"}).get();
  REQUIRE(!wrong);
  CHECK(wrong.error() == Errc::invalid_argument);
  CHECK(client.command("no such command", {}).get().error() == Errc::unknown_command);
}

TEST_CASE("commands of a client take effect once while leaders stop") {
  Cluster cluster(3);
  Client client = open(all_of(cluster));
  constexpr int count = 300;
  std::atomic<int> done = 0;
  std::thread caller([&] {
    for (int i = 0; i < count; ++i) {
      const auto result = client.command("append", {"log", std::to_string(i) + ","}, {.timeout = 30s}).get();
      if (result) ++done;
      if (!result) MESSAGE(i, ": ", result.error().message());
      std::this_thread::sleep_for(2ms);
    }
  });
  for (int round = 0; round < 2; ++round) {
    eventually([&] { return done > (round + 1) * count / 4; });
    const std::size_t leader = cluster.leader();
    cluster.stop(leader);
    cluster.start(leader);
  }
  caller.join();
  CHECK(done == count);
  std::string expected;
  for (int i = 0; i < count; ++i) expected += std::to_string(i) + ",";
  CHECK(client.get("t", "log").value() == expected);
}

TEST_CASE("many calls of a client are on their way at the same time") {
  Cluster cluster(3);
  Client client = open(all_of(cluster));
  std::vector<std::future<Result<Bytes>>> calls;
  // All deadlines begin now, so any timeout would demand a speed of the machine.
  const CallOptions no_deadline{.timeout = std::chrono::milliseconds::max()};
  for (int i = 0; i < 5000; ++i) calls.push_back(client.command("put", {std::to_string(i), "x"}, no_deadline));
  for (auto& call : calls) {
    const auto result = call.get();
    REQUIRE_MESSAGE(result.has_value(), (result ? "" : result.error().message()));
  }
  Rows rows;
  rows.count_max = 10'000;
  CHECK(client.read("t", rows).value().rows.size() == 5000);
}

TEST_CASE("a subscription of a client keeps a copy of a table, also across members") {
  Cluster cluster(3);
  Client client = open(all_of(cluster));
  for (int i = 0; i < 100; ++i) REQUIRE(client.command("put", {std::to_string(i), "old"}).get().has_value());
  Copy copy;
  auto subscription = client.subscribe({.table = "t"}, [&](const ClientNews& news) { copy.take(news); }).value();
  eventually([&] { return copy.rows().size() == 100; });
  CHECK(copy.resets() == 1);
  for (std::size_t stopped = 0; stopped < 3; ++stopped) {
    for (int i = 0; i < 50; ++i) {
      REQUIRE(
          client.command("put", {std::to_string(i * 3), std::to_string(stopped)}, {.timeout = 30s}).get().has_value());
    }
    REQUIRE(client.command("remove", {std::to_string(stopped)}, {.timeout = 30s}).get().has_value());
    cluster.stop(stopped);
    cluster.start(stopped);
  }
  REQUIRE(cluster[0].barrier().get().has_value());
  const auto expected = rows_of(cluster[0]);
  eventually([&] { return copy.rows() == expected; });

  // A later subscription goes on where this one has ended.
  const FeedPosition reached = copy.position();
  subscription = ClientSubscription(nullptr);
  REQUIRE(client.command("put", {"late", "news"}).get().has_value());
  Copy later;
  Subscribe from{.table = "t"};
  from.from = reached;
  auto second = client.subscribe(from, [&](const ClientNews& news) { later.take(news); }).value();
  eventually([&] { return later.rows().count("late") == 1; });
}

TEST_CASE("a client without a member says what became of each address") {
  ClientOptions options;
  options.addresses = {"127.0.0.1:1"};
  options.timeout = 300ms;
  Client client = open(options);
  const auto called = client.command("put", {"a", "b"}).get();
  REQUIRE(!called);
  CHECK(called.error() == Errc::no_leader);
  CHECK(called.error().message().find("127.0.0.1:1: ") != std::string::npos);
  CHECK(client.get("t", "a").error() == Errc::no_leader);
  const test::TempDir directory;
  CHECK(client.backup(directory / "copy").error() == Errc::no_leader);
}

TEST_CASE("a client may be destroyed while calls are waiting, also in a completion") {
  Cluster cluster(1);
  auto client = std::make_shared<Client>(open(all_of(cluster)));
  REQUIRE(client->command("put", {"a", "b"}).get().has_value());
  std::promise<void> ended;
  std::vector<std::string_view> args{"a", "c"};
  client->command("put", args, [&, held = client](const Result<Bytes>&) mutable {
    CHECK(held->get("t", "a").error() == Errc::would_deadlock);
    held.reset();
    ended.set_value();
  });
  client.reset();
  ended.get_future().wait();

  std::future<Result<Bytes>> waiting;
  {
    ClientOptions nobody;
    nobody.addresses = {"127.0.0.1:1"};
    Client lonely = open(nobody);
    waiting = lonely.command("put", {"a", "b"});
  }
  CHECK(waiting.get().error() == Errc::shutting_down);
}

TEST_CASE("members are changed through a client") {
  Cluster cluster(3);
  Client client = open(all_of(cluster));
  const std::size_t follower = cluster.follower();
  CHECK(client.transfer_leadership(cluster.id(follower)).has_value());
  eventually([&] { return cluster[follower].is_leader(); });
  const std::size_t other = cluster.follower();
  const NodeId removed = cluster.id(other);
  CHECK(client.remove(removed).has_value());
  const Status status = client.status().value();
  for (const MemberInfo& member : status.members) CHECK(member.id != removed);
  Client leader = open_for(cluster, cluster.leader());  // the first client may be connected to the removed member
  CHECK(leader.checkpoint().has_value());
  CHECK(leader.compact().has_value());
  const auto refused = leader.promote(NodeId{1});
  REQUIRE(!refused);
  CHECK(refused.error() == Errc::invalid_argument);
}

TEST_CASE("a cluster with a secret accepts only clients that have it") {
  const test::TempDir directory;
  const std::filesystem::path secret = directory / "secret";
  std::ofstream(secret) << std::string(64, 'a') << "\n";
  std::filesystem::permissions(secret, std::filesystem::perms::owner_read);
  Cluster cluster(1, [&](Options& options) { options.secret_file = secret; });
  ClientOptions options = all_of(cluster);
  options.timeout = 1s;
  const auto refused = open(options).command("put", {"a", "b"}).get();
  REQUIRE(!refused);
  CHECK(refused.error() == Errc::no_leader);
  CHECK(refused.error().message().find("has a secret") != std::string::npos);
  options.secret_file = secret;
  CHECK(open(options).command("put", {"a", "b"}).get().has_value());
}

TEST_CASE("a client receives a backup, and the member keeps no copy") {
  Cluster cluster(1);
  Client client = open(all_of(cluster));
  for (int i = 0; i < 20; ++i) {
    REQUIRE(client.command("put", {std::to_string(i), std::string(200'000, 'x')}).get().has_value());
  }
  const std::filesystem::path path = cluster.path() / "copy";
  std::uint64_t arrived = 0;
  const auto saved = client.backup(path, [&](std::uint64_t bytes, std::uint64_t size) {
    CHECK(bytes <= size);
    arrived = bytes;
  });
  REQUIRE_MESSAGE(saved.has_value(), (saved ? "" : saved.error().message()));
  CHECK(arrived == std::filesystem::file_size(path));
  files::FileSystem& files = files::posix_file_system();
  const auto backup = state::read_backup(files, path);
  REQUIRE(backup.has_value());
  CHECK(state::verify_backup(files, path, *backup, [](std::uint64_t) {}).has_value());
  for (const auto& entry : std::filesystem::directory_iterator(cluster.options(0).data_dir)) {
    CHECK(entry.path().filename().string().find("backup") == std::string::npos);
  }
  CHECK(client.backup(path).error() == Errc::invalid_argument);  // it exists
  CHECK(client.backup(cluster.path() / "no directory" / "copy").error() == Errc::not_found);
}

TEST_CASE("a member that may have old data makes a backup only if the client accepts local data") {
  Cluster cluster(2);
  cluster.stop(1);
  eventually([&] { return !cluster[0].leader(); });
  ClientOptions options = all_of(cluster);
  options.timeout = 1s;
  Client client = open(options);
  CHECK(client.backup(cluster.path() / "copy").error() == Errc::no_leader);
  CHECK(client.backup(cluster.path() / "copy", {}, Consistency::local));
}

TEST_CASE("a backup that was never sent is removed at the next start") {
  Cluster cluster(1);
  const std::filesystem::path data = cluster.options(0).data_dir;
  cluster.stop(0);
  std::ofstream(data / "unsent-backup-0123abcd.unfinished") << "x";
  std::ofstream(data / "unsent-backup-mine") << "x";
  cluster.start(0);
  CHECK(!std::filesystem::exists(data / "unsent-backup-0123abcd.unfinished"));
  CHECK(std::filesystem::exists(data / "unsent-backup-mine"));
}

TEST_CASE("members are compared as of the same log entry while commands run") {
  Cluster cluster(3);
  Client client = open(all_of(cluster));
  std::atomic<bool> busy = true;
  std::thread caller([&] {
    for (int i = 0; busy; ++i)
      REQUIRE(client.command("put", {std::to_string(i % 1000), std::to_string(i)}).get().has_value());
  });
  eventually([&] { return client.status().value().applied_index.value > 200; });
  const Index at{cluster[cluster.leader()].status().last_index.value + 300};
  std::vector<std::future<Result<Content>>> contents;
  for (std::size_t i = 0; i < 3; ++i) {
    contents.push_back(std::async(std::launch::async, [&, i] { return open_for(cluster, i).content(at); }));
  }
  std::vector<Content> all;
  for (auto& content : contents) all.push_back(content.get().value());
  busy = false;
  caller.join();
  CHECK(all[0].index == at);
  REQUIRE(all[0].tables.size() == 1);
  CHECK(all[0].tables[0].pairs > 0);
  CHECK(all[1] == all[0]);
  CHECK(all[2] == all[0]);
  CHECK(client.content(Index{1}).error() == Errc::invalid_argument);
  CHECK(client.content().value().tables != all[0].tables);
}

TEST_CASE("clients that ask for the content at an entry that never comes keep no one else from copying") {
  Cluster cluster(1);
  for (std::uint64_t i = 0; i < 20; ++i) {
    CHECK_FALSE(open(all_of(cluster)).content(Index{1'000'000 + i}, {.timeout = std::chrono::milliseconds(20)}));
  }
  CHECK(open(all_of(cluster)).content().has_value());
}

TEST_CASE("a command that is too large is refused at once, and does not disturb others") {
  Cluster cluster(1, [](Options& options) { options.entry_bytes_max = 1u << 20; });
  Client client = open(all_of(cluster));
  REQUIRE(client.command("put", {"a", "b"}).get().has_value());
  const std::string large(2u << 20, 'x');
  CHECK(client.command("put", {"large", large}).get().error() == Errc::entry_too_large);
  CHECK(client.command("put", {"a", "c"}, {.timeout = 1s}).get().has_value());
}

TEST_CASE("a member answers no more than a client takes, and makes one copy at a time") {
  Cluster cluster(1);
  Client client = open(all_of(cluster));
  for (int i = 0; i < 42; ++i) {  // the backup must not fit into the buffers of TCP, which may grow to 36 MiB
    REQUIRE(client.command("put", {std::to_string(i), std::string(1u << 20, 'x')}).get().has_value());
  }
  // Many requests for pages of 1 MiB, and nobody who reads the answers.
  StreamMux mux = StreamMux::open({}).value();
  std::string requests;
  for (std::uint64_t id = 1; id <= 500; ++id) {
    std::string body =
        client::encode(client::RequestHead{id}) + client::encode("t", Rows{.consistency = Consistency::local});
    std::string type(1, static_cast<char>(client::Ask::read));
    Encoder(requests).u32(static_cast<std::uint32_t>(body.size())).u32(crc32c(body, crc32c(type))).raw(type).raw(body);
  }
  const std::uint64_t before = cluster[0].status().memory_bytes;
  Stream greedy = mux.dial(cluster.options(0).listen, net::clients_tag).value();
  REQUIRE(greedy.write(requests).has_value());
  std::this_thread::sleep_for(500ms);
  CHECK(client.get("t", "0").value().has_value());
  CHECK(cluster[0].status().memory_bytes < before + unread_bytes_max);
  greedy.close();
  // A backup that waits for its reader holds up no comparison.
  std::promise<void> begun;
  std::promise<void> go_on;
  std::atomic<bool> first = true;
  const std::filesystem::path directory = cluster.path();
  auto slow = std::async(std::launch::async, [&] {
    return client.backup(directory / "slow", [&](std::uint64_t, std::uint64_t) {
      if (!first.exchange(false)) return;
      begun.set_value();
      go_on.get_future().wait();
    });
  });
  begun.get_future().wait();
  CHECK(open(all_of(cluster)).content().has_value());
  go_on.set_value();
  CHECK(slow.get().has_value());
  CHECK(client.content().has_value());
}

TEST_CASE("a request that two clients send under the same id takes effect once") {
  Cluster cluster(1);
  for (int i = 0; i < 2; ++i) {
    Client client = open(all_of(cluster));
    CHECK(client.command("append", {"log", "x"}, {.request_id = "order 1"}).get().value() == "x");
  }
}

TEST_CASE("without a majority, a client can only read locally") {
  Cluster cluster(2);
  Client client = open_for(cluster, 0);
  REQUIRE(client.command("put", {"a", "b"}).get().has_value());
  cluster.stop(1);
  CHECK_FALSE(client.get("t", "a", Consistency::linearizable, {.timeout = 100ms}).has_value());
  CHECK_FALSE(client.read("t", {}, {.timeout = 100ms}).has_value());
  CHECK_FALSE(client.tables(Consistency::linearizable, {.timeout = 100ms}).has_value());
  CHECK(client.tables(Consistency::local).value() == std::vector<std::string>{"t"});
  CHECK(client.get("t", "a", Consistency::local).value() == "b");
}

TEST_CASE("a client reads a value that is larger than a page") {
  Cluster cluster(1);
  Client client = open(all_of(cluster));
  const std::string large((1u << 20) + 1, 'x');
  REQUIRE(client.command("put", {"a", large}).get().has_value());
  const Page page = client.read("t").value();
  REQUIRE(page.rows.size() == 1);
  CHECK(page.rows[0].second.size() == large.size());
}

TEST_CASE("a client reads the page after a value that is larger than a request may be") {
  Cluster cluster(1, [](Options& options) { options.entry_bytes_max = 64u << 10; });
  Client client = open(all_of(cluster));
  for (int i = 0; i < 5; ++i) REQUIRE(client.command("append", {"a", std::string(50'000, 'x')}).get().has_value());
  REQUIRE(client.command("put", {"b", "small"}).get().has_value());
  const Page first = client.read("t", {.count_max = 1}).value();
  CHECK(client.read("t", first.next).value().rows.at(0).first == "b");
}

TEST_CASE("the hash of a table depends on its values") {
  Cluster cluster(1);
  Client client = open(all_of(cluster));
  const auto hash_with = [&](std::string_view value) {
    REQUIRE(client.command("put", {"a", value}).get().has_value());
    std::optional<Result<Content>> content;
    // The member may still be ending the request before this one.
    eventually([&] { return content.emplace(client.content()).has_value(); });
    return content->value().tables.at(0).hash;
  };
  const std::uint64_t first = hash_with("1");
  CHECK(hash_with("2") != first);
  CHECK(hash_with("1") == first);
}

TEST_CASE("a client's copy has whole commands at each position that it is told, even if they fill several frames") {
  Commands commands;
  commands.add("put_four", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    for (const char last : {'1', '2', '3', '4'}) txn.table("t").put(Bytes(args[0]) + last, Bytes(200'000, 'x'));
    return Bytes();
  });
  const test::TempDir directory;
  Options options = test::test_options(directory / "data");
  options.listen = "127.0.0.1:0";
  options.bootstrap = true;
  DB db = DB::open(options, commands).value();
  REQUIRE(db.command("put_four", {"a"}).get().has_value());
  Copy copy;
  std::atomic<int> torn = 0;
  const auto take = [&](const ClientNews& news) {
    copy.take(news);
    if (news.position != FeedPosition() && copy.rows().size() % 4 != 0) ++torn;
  };
  Client client = open(db.client_options());
  const auto subscription = client.subscribe({.table = "t"}, take).value();
  eventually([&] { return copy.position() != FeedPosition(); });
  REQUIRE(copy.rows().size() == 4);
  REQUIRE(db.command("put_four", {"b"}).get().has_value());
  eventually([&] { return copy.rows().size() == 8; });
  CHECK(torn == 0);
}

TEST_CASE("a subscription reaches the members that its client has learned of") {
  Cluster cluster(3);
  Client client = open({.addresses = {cluster.options(0).listen}});
  REQUIRE(client.command("put", {"a", "1"}).get());
  cluster.stop(0);
  Copy copy;
  const auto subscription = client.subscribe({.table = "t"}, [&](const ClientNews& news) { copy.take(news); });
  eventually([&] { return copy.rows().contains("a"); });
}

TEST_CASE("a client learns the other addresses from a member whose cluster has not formed yet") {
  const test::TempDir directory;
  Options options = test::test_options(directory / "early");
  options.listen = "127.0.0.1:0";
  options.advertise = "127.0.0.1:1";
  options.cluster = {"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"};
  DB early = DB::open(options, test::test_commands()).value();
  Client client = open({.addresses = {early.status().listen}});
  REQUIRE(client.status());
  REQUIRE(early.close());
  CHECK(client.status({.timeout = 1ms}).error().message().find("127.0.0.1:3:") != std::string::npos);
}

TEST_CASE("a subscription of a client continues after its handler has thrown, and says whether it is connected") {
  Cluster cluster(1);
  Client client = open(all_of(cluster));
  Copy copy;
  std::atomic<bool> throws = false;
  const auto subscription = client.subscribe({.table = "t"}, [&](const ClientNews& news) {
    if (!news.events.empty() && throws.exchange(false)) throw std::runtime_error("on purpose");
    copy.take(news);
  });
  eventually([&] { return copy.resets() == 1; });
  throws = true;
  REQUIRE(client.command("put", {"a", "1"}).get());
  eventually([&] { return copy.rows().contains("a") && subscription->connected(); });
  CHECK(copy.resets() == 2);
  cluster.stop(0);
  eventually([&] { return !subscription->connected(); });
}

/// Starts an empty member in place of the first one. The client must not write to it.
static void check_refuses_new_cluster(Cluster& cluster, Client& client) {
  cluster.stop(0);
  cluster.options(0).data_dir = cluster.path() / "other";
  cluster.start(0);
  eventually([&] {
    const auto result = client.command("put", {"a", "2"}, {.timeout = 100ms}).get();
    REQUIRE_FALSE(result);
    return result.error().message().find("open a new client") != std::string::npos;
  });
}

TEST_CASE("a client stays with its cluster even if that had no leader when the client connected") {
  Cluster cluster(2);
  cluster.stop(1);
  eventually([&] { return !cluster[0].leader(); });
  Client client = open_for(cluster, 0);
  REQUIRE(client.status());
  check_refuses_new_cluster(cluster, client);
}

TEST_CASE("a client does not write into another cluster that takes over its address") {
  Cluster cluster(1);
  Client client = open(all_of(cluster));
  REQUIRE(client.command("put", {"a", "1"}).get());
  check_refuses_new_cluster(cluster, client);
  CHECK(test::get(cluster[0], "a") == "(none)");
}
