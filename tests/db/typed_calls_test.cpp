// The forms in which a typed command can be called, and completions that cannot be copied.
#include <doctest/doctest.h>

#include <future>
#include <sstream>

#include "flotilla/asio.hpp"
#include "flotilla/model.hpp"
#include "flotilla/model/query.hpp"
#include "flotilla/testing.hpp"
#include "flotilla/typed.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;

namespace {

constexpr Command<int(std::string, int)> add_points{"add_points"};
constexpr Command<void(std::string)> add_point_later{"add_point_later"};
constexpr auto points = model::table<std::string, int>("points");

Commands point_commands() {
  Commands commands;
  commands.add(points).add(add_points, [](WriteTxn& txn, const std::string& player, int more) {
    points(txn).put(player, points(txn).get(player).value_or(0) + more);
    return *points(txn).get(player);
  });
  commands.add(add_point_later, [](WriteTxn& txn, const std::string& player) {
    txn.schedule(txn.time() + std::chrono::seconds(1), add_points(player, 1));
  });
  return commands;
}

/// Passes `start` a completion that cannot be copied, and waits for it.
template <class T>
Result<T> completed(auto start) {
  std::promise<Result<T>> promise;
  auto future = promise.get_future();
  start([owned = std::move(promise)](Result<T> result) mutable { owned.set_value(std::move(result)); });
  return future.get();
}

}  // namespace

TEST_SUITE_BEGIN("member.typed_calls");

TEST_CASE("a typed command gives its result to a caller that waits, to a completion and to a token of Asio") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), point_commands()).value();
  CHECK(db.call(add_points, "ann", 1).value() == 1);
  CHECK(completed<int>([&](auto done) { db.command(add_points("ann", 2), std::move(done)); }).value() == 3);
  CHECK(db.async_call(add_points, "ann", 4, boost::asio::use_future).get().value() == 7);
  CHECK(db.get(points, "ann", Consistency::linearizable).value() == 7);
}

TEST_CASE("a query gives its result to a token of Asio") {
  static constexpr model::Query<int(std::string)> points_of{"points_of"};
  test::TempDir directory;
  const auto read = [](model::Reader txn, const std::string& name) { return points(txn).at(name); };
  DB db = DB::open(test::test_options(directory / "db"), point_commands().add(points_of, read)).value();
  REQUIRE(db.call(add_points, "ann", 3));
  CHECK(db.async_query(points_of("ann"), boost::asio::use_future).get().value() == 3);
}

TEST_CASE("commands, barriers and streams accept completions that cannot be copied") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), test::test_commands()).value();
  CHECK(completed<Bytes>([&](auto done) { db.command("put", {"k", "v"}, std::move(done)); }));
  CHECK(completed<Index>([&](auto done) { db.barrier(std::move(done)); }));
  CHECK(completed<Bytes>([](auto done) { Stream().async_read(1, std::move(done)); }).error() == Errc::closed);
}

TEST_CASE("a typed command may return nothing, and may start a timer for another one") {
  testing::Scratch scratch(point_commands());
  REQUIRE(scratch.call(add_point_later, "ann"));
  CHECK(scratch.call(add_points, "ann", 0).value() == 0);
  REQUIRE(scratch.pass_time(std::chrono::seconds(2)));
  CHECK(scratch.call(add_points, "ann", 0).value() == 1);
}

TEST_CASE("a simulated cluster runs typed commands") {
  testing::Cluster cluster(point_commands());
  CHECK(cluster.call(0, add_points, "ann", 2).value() == 2);
  CHECK(cluster.call(1, add_points, "ann", 3).value() == 5);
}

TEST_CASE("an error shows its message when value() throws it, and when it is printed") {
  const Result<int> result = fail(Errc::not_found, "no such player");
  CHECK_THROWS_WITH(static_cast<void>(result.value()), "no such player");
  std::ostringstream out;
  out << result.error() << ' ' << NodeId{255} << ' ' << Index{7} << ' ' << Term{2};
  CHECK(out.str() == "not_found: no such player 00000000000000ff 7 2");
}

TEST_SUITE_END();
