// Steps in a cluster: rolling upgrades, rollbacks and failovers.
#include "model/shop.hpp"

namespace flotilla::model_test::upgrade {
namespace {

using namespace shop;
using namespace std::chrono_literals;

TEST_CASE("no step begins until all voters declare the same tables, and until then a rollback is free") {
  testing::Cluster cluster(program_0(), {.options = {.auto_migrate = false}});
  REQUIRE_OK(cluster.call(0, fill, 0, 50));
  for (const Commands& behind : {program_0(), program_1()}) {
    REQUIRE_OK(restart(cluster, 2, behind));
    for (const std::size_t member : {0, 1}) REQUIRE_OK(restart(cluster, member, program_2()));
    for (const std::size_t member : {0, 1}) CHECK(cluster.migrate(member).error() == Errc::unknown_command);
    CHECK_SAYS(cluster.migrate(0), "not all voters declare the same tables");
    REQUIRE_OK(cluster.call(0, save, 1, "1", 500));
    REQUIRE_OK(cluster.settle());
  }
  REQUIRE_OK(restart(cluster, 2, program_2()));
  // After a kill, the old program replays what the new one has written.
  REQUIRE_OK(cluster.call(1, save, 2, "2", 500));
  cluster.kill(1);
  REQUIRE_OK(restart(cluster, 1, program_0()));
  REQUIRE_OK(cluster.settle());
  REQUIRE_OK(restart(cluster, 1, program_2()));
  REQUIRE_OK(cluster.migrate(1));
  REQUIRE_OK(cluster.settle());
  CHECK_SAYS(restart(cluster, 1, program_1()), "the layout with_tier");
  CHECK_SAYS(restart(cluster, 1, program_0()), "does not register");
}

TEST_CASE("a member that is rolled back before it has applied a step stops there, and the others go on") {
  for (const bool gets_copy : {false, true}) {
    CAPTURE(gets_copy);
    Unmigrated cluster(program_1(), 50);
    REQUIRE_OK(cluster.migrate(0));
    upgrade_all(cluster, program_2());
    cluster.close(2);
    REQUIRE_OK(cluster.migrate(0));
    // Without the command of the steps, the member asks for a copy of the database.
    Commands old_program = program_1();
    if (gets_copy) cluster.lose_disk(2), old_program = program_0();
    REQUIRE_OK(restart(cluster, 2, old_program));
    REQUIRE(cluster.run_until([&] { return cluster.status(2).fault.has_value(); }));
    CHECK(says(cluster.status(2).fault.value(), "does not fit the stored schema"));
    REQUIRE_OK(cluster.call(0, save, 1, "later", 1));
    REQUIRE_OK(restart(cluster, 2, program_2()));
    REQUIRE_OK(cluster.settle());
  }
}

TEST_CASE("a step goes on by itself through failovers, power losses and a lost disk") {
  Unmigrated cluster(program_1(), 1500);
  cluster.begin_step(0);
  REQUIRE(cluster.run_until([&] { return cluster.status(0).steps.size() == 1; }));
  bool is_calling = true;
  std::function<void()> client = [&] {
    const int id = static_cast<int>(cluster.random() % 1600);
    cluster.command(cluster.random() % 3, save.name(), save.arguments(id, std::to_string(id), cluster.random() % 200),
                    {});
    if (id % 5 == 0) cluster.command(cluster.random() % 3, erase.name(), erase.arguments(id), {});
    if (is_calling) cluster.after(20ms, client);
  };
  client();
  begin_slowly(cluster);
  cluster.kill(cluster.leader().value());
  cluster.run_for(3s);
  for (std::size_t member = 0; member < 3; ++member) {
    if (cluster.is_running(member)) cluster.lose_power(member);
  }
  cluster.lose_disk(2);
  for (std::size_t member = 0; member < 3; ++member) REQUIRE_OK(cluster.start(member));
  cluster.run_for(3s);
  CHECK(cluster.status(0).steps.at(0).state == Status::Step::State::running);
  is_calling = false;
  REQUIRE_OK(cluster.settle());
  const ReadTxn txn = cluster.read(2).value();
  CHECK(users_1(txn).by(by_email).count() == users_1(txn).size());
}

TEST_CASE("beginning a running step again does not double its pace") {
  Unmigrated cluster(program_1(), 3000);
  bool is_calling = true;
  std::function<void()> client = [&] {
    cluster.command(0, promote.name(), promote.arguments(1), {});
    if (is_calling) cluster.after(5ms, client);
  };
  client();
  for (std::size_t member = 0; member < 3; ++member)
    CHECK(cluster.migrate(member, {.rows_per_second = 100, .timeout = 1s}).error() == Errc::timeout);
  const std::uint64_t before = cluster.status(0).steps.at(0).rows_done;
  cluster.run_for(2s);
  CHECK(cluster.status(0).steps.at(0).rows_done - before <= 200);
  is_calling = false;
}

TEST_CASE("a version that needs steps runs from their end on, whichever member leads") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    Unmigrated cluster(program_2(), 20, seed);
    CHECK(cluster.call(0, promote, 1) == 1);
    const std::size_t leader = cluster.leader().value(), other = (leader + 1) % 3;
    REQUIRE_OK(cluster.migrate(seed % 2 == 0 ? other : leader));
    if (seed > 2) {  // the next leader begins with a database from before the steps
      for (std::size_t member = 0; member < 3; ++member) cluster.lose_power(member);
      for (std::size_t member = 0; member < 3; ++member) REQUIRE_OK(cluster.start(member));
    }
    CHECK(cluster.call(other, promote, 1) == 2);
    const ReadTxn txn = cluster.read(other).value();
    CHECK(keys_of(users_2(txn).by(by_tier, 9)) == std::vector{1});
  }
}

TEST_CASE("the end of a step follows an entry that the leader has applied, and a version waits for all of it") {
  Unmigrated cluster(program_2(), 50);
  for (std::size_t left = 3; left > 0; --left) {
    cluster.begin_step(0);
    REQUIRE(cluster.run_until([&] { return cluster.status(0).steps.size() == left; }));
  }
  cluster.begin_step(0, {}, 10);
  const auto is_ready = [&](std::size_t member) {
    const ReadTxn txn = cluster.read(member).value();
    return users_2(txn).ready(by_tier);
  };
  for (int call = 0; call < 3; ++call) CHECK(cluster.call(0, promote, 1) == 1);
  const std::size_t leader = cluster.leader().value();
  REQUIRE(cluster.run_until([&] { return is_ready(leader); }));
  for (std::size_t member = 0; member < 3; ++member) CHECK(cluster.status(member).steps.size() == 1);
}

TEST_CASE("a command whose only version needs a step is refused until then") {
  static constexpr Command<std::size_t()> count{"count"};
  const auto run = [](WriteTxn& txn) { return users_1(txn).by(by_email).count(); };
  testing::Cluster cluster(program_1().add(count, 1, run, model::needs(users_1, by_email)),
                           {.options = {.auto_migrate = false}});
  CHECK(cluster.call(1, count).error() == Errc::unknown_command);
  CHECK_SAYS(cluster.call(1, count), "needs users.by_email");
  REQUIRE_OK(cluster.migrate(1));
  CHECK(cluster.call(1, count) == 0U);
}

}  // namespace
}  // namespace flotilla::model_test::upgrade
