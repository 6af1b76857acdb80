// Calls with CallOptions::request_id, over real connections and threads.
#include <doctest/doctest.h>

#include "support/db_fixture.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::test::Cluster;
using flotilla::test::eventually;
using flotilla::test::get;

namespace {

Result<Bytes> append(DB& db, std::string_view value, std::string id) {
  return db.command("append", {"k", value}, {.timeout = 30s, .request_id = std::move(id)}).get();
}

}  // namespace

TEST_SUITE_BEGIN("member.requests");

TEST_CASE("a call with a request id takes effect once, even if it is repeated on other members") {
  Cluster cluster(3);
  const std::size_t caller = cluster.leader();
  CHECK(append(cluster[caller], "a", "order 1").value() == "a");
  CHECK(append(cluster[caller], "b", "order 2").value() == "ab");
  cluster.stop(caller);
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    if (cluster.running(i)) CHECK(append(cluster[i], "a", "order 1").value() == "a");
  }
  cluster.start(caller);
  CHECK(append(cluster[caller], "b", "order 2").value() == "ab");
  CHECK(get(cluster[caller], "k") == "ab");
}

TEST_CASE("a database that is full of request ids accepts commands again when they have expired") {
  Cluster cluster(1, [](Options& options) {
    options.map_size = 2u << 20;
    options.request_memory = 3s;
  });
  DB& db = cluster[0];
  REQUIRE(db.command("put", {"k", std::string(50'000, 'v')}).get());
  std::vector<std::future<Result<Bytes>>> calls;  // each stores its large result
  for (int i = 0; i < 60; ++i) calls.push_back(db.command("append", {"k", ""}, {.request_id = std::to_string(i)}));
  for (auto& call : calls) call.wait();
  REQUIRE(db.command("remove", {"k"}).get());  // this also releases the results that the session keeps
  eventually([&] { return db.status().refusing.has_value(); });
  eventually([&] { return !db.status().refusing; });
  CHECK(db.command("put", {"k", "small"}).get());
}

TEST_CASE("a member that joined by a snapshot recognizes request ids that were used before") {
  Cluster cluster(1, test::short_log);
  REQUIRE(append(cluster[0], "a", "order 1").value() == "a");
  eventually([&] {
    REQUIRE(cluster[0].command("put", {"filler", std::string(4000, 'x')}).get());
    return cluster[0].status().first_index > Index{20};
  });
  const std::size_t learner = cluster.add_learner();
  eventually([&] { return cluster[learner].status().snapshots_installed == 1; });
  CHECK(append(cluster[learner], "a", "order 1").value() == "a");
  CHECK(get(cluster[learner], "k") == "a");
}

TEST_CASE("a request id is remembered for Options::request_memory") {
  test::TempDir dir;
  Options options = test::test_options(dir / "data");
  options.request_memory = 999ms;
  CHECK(DB::open(options, test::test_commands()).error() == Errc::invalid_argument);
  options.request_memory = std::chrono::hours(24 * 365 * 10) + 1ms;
  CHECK(DB::open(options, test::test_commands()).error() == Errc::invalid_argument);
  options.request_memory = 1s;
  auto db = DB::open(options, test::test_commands());
  REQUIRE(db);
  REQUIRE(append(*db, "a", "order 1").value() == "a");
  eventually([&] { return append(*db, "a", "order 1").value() == "aa"; });
}

TEST_CASE("a request id is refused if it has more than 255 bytes or was used with other arguments") {
  test::TempDir dir;
  auto db = DB::open(test::test_options(dir / "data"), test::test_commands());
  REQUIRE(db);
  CHECK(append(*db, "a", std::string(256, 'r')).error() == Errc::invalid_argument);
  CHECK(append(*db, "a", std::string(255, 'r')).value() == "a");
  CHECK(append(*db, "b", std::string(255, 'r')).error() == Errc::invalid_argument);
  CHECK(get(*db, "k") == "a");
}

TEST_SUITE_END();
