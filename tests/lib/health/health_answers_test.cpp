// A cluster answers only while a majority of its voters computes the same writes.
#include "lib/health/health_fixture.hpp"

namespace health_answers_test {

using namespace flotilla;
using namespace std::chrono_literals;
using health_test::Cluster;
using health_test::says;

TEST_SUITE_BEGIN("lib.health");

TEST_CASE("a voter that cannot confirm answers is no spare, and the cluster needs a majority of the others") {
  Cluster cluster;
  SUBCASE("fenced") {
    cluster[1].fenced = true;
  }
  SUBCASE("abstaining") {
    cluster[1].abstains = true;
  }
  SUBCASE("its database cannot be written") {
    cluster[1].unwritten = Unwritten::database;
  }
  SUBCASE("a command hangs") {
    cluster[1].command_running = 15s;
  }
  CHECK(assess(cluster.answers).may_fail == 0);
  CHECK(assess(cluster.answers).condition != Condition::unavailable);
  cluster.stop(2);
  CHECK(assess(cluster.answers).condition == Condition::unavailable);
  says(assess(cluster.answers), "Calls wait until 2 of the 3 voters have computed the same writes.");
}

TEST_CASE("a voter that is far behind in applying is no spare") {
  Cluster cluster;
  for (std::size_t i = 0; i < 3; ++i) cluster[i].commit_index = Index{50'100};
  cluster[0].applied_index = cluster[2].applied_index = Index{50'100};
  CHECK(summary(assess(cluster.answers)) == "degraded, 3 of 3 voters work, none may fail");
}

TEST_CASE("answers that wait everywhere are an outage, whose cause is named once") {
  Cluster cluster;
  cluster.stop(2);
  cluster[0].unconfirmed = cluster[1].unconfirmed = Error(Errc::diverged, "the members differ for the command pay");
  const Health health = assess(cluster.answers);
  CHECK(summary(health) == "UNAVAILABLE, although 2 of 3 voters work");
  REQUIRE(health.problems.size() == 2);
  CHECK(health.problems[0].what.ends_with("a reports: the members differ for the command pay."));
  CHECK(health.problems[1].what.starts_with("c does not answer"));
}

TEST_CASE("one member that abstains degrades the cluster, even if it leads") {
  Cluster cluster;
  cluster[0].abstains = true;
  cluster[0].unconfirmed = Error(Errc::diverged, "the command pay has crashed this member");
  cluster[0].not_ready = "the command pay has crashed this member";
  const Health health = assess(cluster.answers);
  CHECK(summary(health) == "degraded, 3 of 3 voters work, none may fail");
  CHECK(health.problems.size() == 1);
  says(health, "a confirms no answers: the command pay has crashed this member.");
  CHECK(role_of(health.members[0]) == "abstains");
}

TEST_CASE("voters that only the leader reaches confirm answers") {
  Cluster cluster;
  cluster.stop(1, 0ms);
  cluster.stop(2, 0ms);
  CHECK(assess(cluster.answers).condition == Condition::degraded);
}

TEST_CASE("a decision is a note, and leaves the cluster healthy") {
  Cluster cluster;
  for (std::size_t i = 0; i < 3; ++i) cluster[i].decision = "the command pay has failed";
  const Health health = assess(cluster.answers);
  CHECK(summary(health) == "healthy, 3 of 3 voters work, 1 may fail");
  REQUIRE(health.notes.size() == 1);
  CHECK(health.notes[0].what.ends_with("the command pay has failed."));
}

TEST_CASE("each command that has differed is a problem, with its counts and its members") {
  Cluster cluster;
  cluster[0].differing_commands = {{.command = "now", .failed = 4}};
  cluster[1].differing_commands = {{.command = "now", .failed = 3}, {.command = "pay", .outvoted = 1}};
  cluster[2].differing_commands = {{.command = "pay", .outvoted = 7}};
  const Health health = assess(cluster.answers);
  CHECK(summary(health) == "degraded, 3 of 3 voters work, 1 may fail");
  REQUIRE(health.problems.size() == 2);
  CHECK(health.problems[0].what ==
        "The command now does not compute the same on all members. 4 calls have failed after running on a, b, because "
        "no majority agreed.");
  CHECK(
      health.problems[1].what ==
      "The command pay does not compute the same on all members. The majority has outvoted b in 1 call, c in 7 calls.");
  CHECK(health.problems[1].kind == "command_differs");
  says(health, "a new version");
  says(health, "no clock");
}

TEST_CASE("a command that has differed is named after what is more urgent, even if only a follower knows of it") {
  Cluster cluster;
  cluster[1].differing_commands = {{.command = "pay", .outvoted = 2, .failed = 1}};
  cluster.stop(2);
  const Health health = assess(cluster.answers);
  CHECK(health.problems.front().what.starts_with("c does not answer"));
  says(health, "has outvoted b in 2 calls. 1 call has failed after running on b,");
}

TEST_SUITE_END();

}  // namespace health_answers_test
