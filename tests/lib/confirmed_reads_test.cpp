// No interface answers from writes that a majority has not confirmed (docs/design.md, "Confirmed answers").
#include <atomic>
#include <chrono>
#include <fstream>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "flotilla/asio.hpp"
#include "flotilla/client.hpp"
#include "flotilla/model.hpp"
#include "flotilla/routes.hpp"
#include "lib/http_server.hpp"
#include "redis/redis_server.hpp"

namespace confirmed_reads_test {
namespace {

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;

constexpr model::Query<std::string()> stamp_of{"stamp_of"};
constexpr auto declared_stamps = model::table<int, std::string>("declared_stamps");
constexpr std::string_view earlier = "<earlier>";
constexpr std::string_view agreed = "<agreed>";
constexpr std::string_view outvoted = "<outvoted>";

std::string stamp_in(const auto& txn) {
  return std::string(txn.table("stamps").get("k").value_or("none"));
}

constexpr const char* authorized = "Authorization: Bearer root\r\n";

/// Keeps a command running on the other members, so that their votes for it are late.
struct Gate {
  std::atomic<int> arrived = 0;
  std::atomic<bool> is_open = false;

  void pass() {
    ++arrived;
    eventually([this] { return is_open.load(); });
  }
};

/// Three members. The command `stamp` writes `own_stamp` on the first one, which is tested, and `agreed` on the others.
class Cluster {
 public:
  explicit Cluster(std::string_view own_stamp) {
    redis_commands_.read("stamp_of", 0,
                         [](const redis::View& view, const Args&) { return redis::Reply::bytes(stamp_in(view)); });
    routes_.allow_visitors(stamp_of).get("/api/stamp", web::anyone,
                                         [](web::Request& request) { return request.query(stamp_of()); });
    add_member(own_stamp, false);
    add_member(agreed, true);
    add_member(agreed, true);
    REQUIRE(tested().db().migrate());
    for (const auto& member : members_) REQUIRE(member->db().command("prepare", {}).get());
    REQUIRE(redis::serve(tested().db(), redis_commands_, {.password = "root"}));
  }
  HttpServer& tested() { return *members_.front(); }

  Gate in_stamp;
  std::atomic<std::uint64_t> stamped_index = 0;  ///< set once the tested member has run `stamp`

 private:
  void add_member(std::string_view stamp, bool is_late) {
    Commands commands = standard_commands();
    commands.add(redis_commands_.for_database()).add(declared_stamps);
    commands.add(stamp_of, [](model::Reader txn) { return stamp_in(txn); });
    const auto write = [](WriteTxn& txn, std::string_view value) {
      txn.table("stamps").put("k", value);
      declared_stamps(txn).put(1, std::string(value));
      return Bytes();
    };
    commands.add("prepare", [write](WriteTxn& txn, const Args&) -> Result<Bytes> { return write(txn, earlier); });
    commands.add("stamp", [this, write, stamp, is_late](WriteTxn& txn, const Args&) -> Result<Bytes> {
      is_late ? in_stamp.pass() : stamped_index.store(txn.index().value);
      return write(txn, stamp);
    });
    const HttpSetup setup{
        .change = [](Options& options) { options.command_timeout = 30s; },
        .serve = [this](DB& db, HttpOptions http) { return serve_http(db, std::move(http), routes_); }};
    const Address join = members_.empty() ? Address() : tested().address();
    members_.push_back(std::make_unique<HttpServer>(HttpOptions{.token = "root"}, 64u << 20, commands, join, setup));
  }

  redis::Commands redis_commands_ = redis::data_types();
  web::Routes routes_;
  std::vector<std::unique_ptr<HttpServer>> members_;
};

RedisClient signed_in(const Address& address) {
  RedisClient client(address);
  client.ask({"AUTH", "root"});
  return client;
}

/// All that a subscription or a live query has delivered. Thread: any.
class Heard {
 public:
  void add(std::string_view text) {
    const std::lock_guard lock(mutex_);
    text_ += text;
  }
  void add(std::span<const Event> events) {
    for (const Event& event : events) add(event.value);
  }
  std::string text() const {
    const std::lock_guard lock(mutex_);
    return text_;
  }

 private:
  mutable std::mutex mutex_;
  std::string text_;
};

std::string text_of(const Result<std::string>& result) {
  return result ? *result : "error: " + result.error().message();
}

std::string read_backup(Client& client, const std::string& path) {
  return text_of(client.backup(path).map([&] {
    std::ostringstream bytes;
    bytes << std::ifstream(path).rdbuf();
    return bytes.str();
  }));
}

using Reads = std::map<std::string, std::function<std::string()>>;

/// One linearizable read for each path. Those that cannot show the stamp have names that begin with "other".
Reads reads_of(HttpServer& server, Client& client) {
  DB& db = server.db();
  const auto http = [&server](const char* target) {
    return [&server, target] { return server.ask("GET", target, {}, authorized); };
  };
  return {
      {"read",
       [&db] {
         return text_of(db.read(Consistency::linearizable).map([](const auto& txn) { return stamp_in(txn); }));
       }},
      {"asynchronous query",
       [&db] {
         const auto result = std::make_shared<std::promise<Result<std::string>>>();
         db.query(stamp_of(), [result](Result<std::string> found) { result->set_value(std::move(found)); },
                  {.consistency = Consistency::linearizable});
         return text_of(result->get_future().get());
       }},
      {"transaction",
       [&db] { return text_of(db.transact([](model::Transaction& txn) { return declared_stamps(txn).at(1); })); }},
      {"http transaction",
       [&server] { return server.ask("POST", "/batch/read", R"({"table":"declared_stamps"})", authorized); }},
      {"client get", [&client] { return text_of(client.get("stamps", "k").map([](auto&& value) { return *value; })); }},
      {"client page",
       [&client] {
         return text_of(client.read("stamps").map([](const Page& page) { return page.rows.at(0).second; }));
       }},
      {"client query", [&client] { return text_of(client.query(stamp_of())); }},
      {"client backup", [&] { return read_backup(client, server.path("backup")); }},
      {"other: client tables",
       [&client] { return text_of(client.tables().map([](auto&& all) { return all.at(0); })); }},
      {"http value", http("/tables/stamps/k")},
      {"http listing", http("/tables/stamps")},
      {"http query", http("/queries/stamp_of")},
      {"http route", http("/api/stamp")},
      {"http backup", http("/backup")},
      {"other: http tables", http("/tables")},
      {"redis read", [&server] { return signed_in(server.address()).ask({"stamp_of"}); }},
      {"other: redis long read",
       [&server] {
         return signed_in(server.address()).ask({"LRANGE", "l", "0", "-1"});
       }},
      {"other: redis blocked read",
       [&server] {
         return signed_in(server.address()).ask({"XREAD", "BLOCK", "0", "STREAMS", "s", "0"});
       }},
  };
}

/// One subscription or live query for each path. None begins with a barrier.
class Followers {
 public:
  Followers(HttpServer& server, Client& client) : awaited_(server.db(), {.table = "stamps"}) {
    const auto on_news = [&all = heard["subscription"]](const News& news) {
      news.view != nullptr ? all.add(stamp_in(*news.view)) : all.add(news.events);
    };
    subscription_ = server.db().subscribe({.table = "stamps"}, on_news).value();
    const auto on_answer = [&all = heard["live query"]](const Result<model::Answer<std::string>>& answer) {
      if (answer) all.add(answer->value);
    };
    live_ = server.db().live_query(stamp_of(), on_answer).value();
    const auto on_events = [&all = heard["client subscription"]](const ClientNews& news) { all.add(news.events); };
    remote_ = client.subscribe({.table = "stamps", .from = FeedPosition()}, on_events).value();
    watch_ = std::async(std::launch::async, [&server, &all = heard["http watch"]] {
      server.listen("/tables/stamps?watch&consistency=local", std::string(authorized) + "Connection: close\r\n",
                    [&all](const std::string& text) {
                      all.add(text);
                      return has(text, agreed);
                    });
    });
    awaiting_ = std::async(std::launch::async, [this, &all = heard["asio subscription"]] { await_changes(all); });
  }
  ~Followers() {
    has_ended_ = true;
    awaited_.close();
  }

  std::map<std::string, Heard> heard;

 private:
  void await_changes(Heard& all) {
    while (!has_ended_) {
      const auto result = std::make_shared<std::promise<Result<Changes>>>();
      awaited_.async_next([result](Result<Changes> next) { result->set_value(std::move(next)); });
      const Result<Changes> next = result->get_future().get();
      if (!next) continue;
      if (next->view) all.add(stamp_in(*next->view));
      for (const Change& change : next->changes) all.add(change.value);
    }
  }

  std::atomic<bool> has_ended_ = false;
  Subscription subscription_;
  model::LiveQuery live_;
  std::optional<ClientSubscription> remote_;
  AsioSubscription awaited_;
  std::future<void> watch_;
  std::future<void> awaiting_;
};

void fill_redis(const Address& address) {
  constexpr int count = 40'000;  // too many for a short read
  RedisClient client = signed_in(address);
  std::string push = "*" + std::to_string(count + 2) + "\r\n$5\r\nRPUSH\r\n$1\r\nl\r\n";
  for (int i = 0; i < count; ++i) push += "$1\r\nx\r\n";
  client.send(push);
  REQUIRE(client.read() == std::to_string(count));
  REQUIRE(client.ask({"XADD", "s", "1-1", "field", "value"}) == "1-1");
}

void check_nothing_shows(const Followers& followers, std::string_view stamp) {
  for (const auto& one : followers.heard) CHECK_MESSAGE(!has(one.second.text(), stamp), one.first);
}

/// The tested member has run `stamp`, and that entry is committed, but the votes of the other members are late.
void read_beside_late_votes(std::string_view own_stamp) {
  Cluster cluster(own_stamp);
  DB& db = cluster.tested().db();
  fill_redis(cluster.tested().address());
  Client client = Client::open({.addresses = {cluster.tested().address()}, .only_these = true, .timeout = 30s}).value();
  REQUIRE(client.tables());

  const Followers early(cluster.tested(), client);
  const auto stamp = db.command("stamp", {});
  REQUIRE(eventually([&] { return cluster.in_stamp.arrived == 2 && cluster.stamped_index != 0; }));
  REQUIRE(eventually([&] { return db.status().commit_index.value >= cluster.stamped_index; }));
  const std::uint64_t barriers = db.metrics().linearizable_reads;
  std::map<std::string, std::future<std::string>> answers;
  // One after the other, because Redis reads that arrive together share a barrier.
  for (const auto& [name, read] : reads_of(cluster.tested(), client)) {
    answers[name] = std::async(std::launch::async, read);
    REQUIRE(eventually([&] { return db.metrics().linearizable_reads >= barriers + answers.size(); }));
  }
  const Followers late(cluster.tested(), client);
  for (const auto& one : late.heard)
    CHECK_MESSAGE(eventually([&] { return has(one.second.text(), earlier); }), one.first);
  std::this_thread::sleep_for(500ms);  // the time for a wrong answer
  for (const auto& one : answers) CHECK_MESSAGE(one.second.wait_for(0s) == std::future_status::timeout, one.first);
  check_nothing_shows(early, own_stamp);
  check_nothing_shows(late, own_stamp);
  CHECK(stamp_in(db.read().value()) == earlier);
  CHECK(client.get("stamps", "k", Consistency::local).value() == earlier);
  CHECK(has(cluster.tested().ask("GET", "/tables/stamps/k?consistency=local", {}, authorized), earlier));

  cluster.in_stamp.is_open = true;
  for (auto& one : answers) {
    const std::string answer = one.second.get();
    INFO(one.first, ": ", answer.substr(0, 400));
    CHECK(!has(answer, outvoted));
    if (!one.first.starts_with("other")) CHECK(has(answer, agreed));
  }
  for (const Followers* const followers : {&early, &late}) {
    for (const auto& one : followers->heard) {
      CHECK_MESSAGE(eventually([&] { return has(one.second.text(), agreed); }, 20s), one.first);
    }
    check_nothing_shows(*followers, outvoted);
  }
}

}  // namespace

TEST_SUITE_BEGIN("lib.confirmed_reads");

TEST_CASE("reads and subscriptions show a write only once a majority has confirmed it") {
  read_beside_late_votes(agreed);
}

TEST_CASE("no read or subscription shows a write that the majority has outvoted") {
  read_beside_late_votes(outvoted);
}

TEST_SUITE_END();

}  // namespace confirmed_reads_test
