// An all-clear must be true, and the reach of the program that asks is not the health of the cluster.
#include "lib/health/health_fixture.hpp"

namespace health_readiness_test {

using namespace flotilla;
using namespace std::chrono_literals;
using health_test::Cluster;
using health_test::says;

TEST_SUITE_BEGIN("lib.health");

TEST_CASE("a voter with unfinished work is no spare") {
  Cluster cluster;
  std::string reason;
  MemberProgress& progress = cluster[0].progress[0];
  SUBCASE("it says so") {
    reason = cluster[1].not_ready = "it applies a backlog";
  }
  SUBCASE("the leader sends it a snapshot") {
    progress.caught_up = false;
    cluster[0].snapshots = {{.member = NodeId{2}, .sending = true}};
    reason = "it receives a snapshot";
  }
  SUBCASE("the leader knows that its log is short") {
    for (std::size_t i = 0; i < 3; ++i) cluster[i].commit_index = cluster[i].applied_index = Index{50'100};
    progress = {.id = NodeId{2}, .match_index = Index{100}};
    reason = "its log lacks 50000 entries";
  }
  const Health health = assess(cluster.answers);
  CHECK(summary(health) == "degraded, 3 of 3 voters work, none may fail");
  CHECK(says(health, "b is not ready: " + reason + "."));
  CHECK(health.problems.size() == 1);
}

TEST_CASE("five voters have one spare while another one is not ready") {
  Cluster cluster(5);
  cluster[3].not_ready = "it is catching up";
  CHECK(assess(cluster.answers).may_fail == 1);
}

TEST_CASE("a cluster under steady load is healthy") {
  Cluster cluster;
  cluster[0].commit_index = cluster[0].applied_index = Index{2000};
  cluster[0].last_index = Index{2500};
  cluster[0].progress = {{.id = NodeId{2}, .match_index = Index{2000}}, {.id = NodeId{3}, .match_index = Index{900}}};
  CHECK(summary(assess(cluster.answers)) == "healthy, 3 of 3 voters work, 1 may fail");
}

TEST_CASE("a cluster with an unfinished change is not healthy") {
  Cluster cluster;
  cluster[0].last_index = Index{100};
  cluster[0].next_members = {cluster.members[0], cluster.members[1]};
  CHECK(summary(assess(cluster.answers)) == "degraded, 3 of 3 voters work, none may fail");
}

TEST_CASE("a second cluster is an outage on the leader, and a warning on a follower") {
  Cluster cluster;
  cluster[1].second_cluster = Error(Errc::wrong_cluster, "z is another cluster");
  CHECK(assess(cluster.answers).condition == Condition::degraded);
  CHECK(says(assess(cluster.answers), "b refuses commands: z is another cluster."));
  cluster[0].second_cluster = cluster[1].second_cluster;
  CHECK(assess(cluster.answers).condition == Condition::unavailable);
  CHECK(says(assess(cluster.answers), "The leader refuses commands: z is another cluster."));
}

TEST_CASE("a member that is unfit to lead, or listens only on loopback, is a warning") {
  Cluster cluster;
  cluster[1].unfit_to_lead = "its disk is slow";
  cluster[2].only_on_loopback = "it listens at 127.0.1.1";
  const Health health = assess(cluster.answers);
  CHECK(summary(health) == "degraded, 3 of 3 voters work, 1 may fail");
  CHECK(says(health, "b should not lead: its disk is slow."));
  CHECK(says(health, "it listens at 127.0.1.1."));
}

TEST_CASE("a fragmented file is a note with its cure, unless that is running") {
  Cluster cluster;
  cluster[1].fragmented = cluster[2].fragmented = cluster[2].compacting = true;
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::healthy);
  REQUIRE(health.notes.size() == 2);
  CHECK(health.notes[0].what.starts_with("b stores large values slowly"));
  CHECK(health.notes[0].next.starts_with("Compact the file with `flotilla compact -c b`"));
  CHECK(health.notes[1].next.starts_with("It is compacting"));
}

TEST_CASE("a follower that is connected to its leader shows that the cluster works") {
  Cluster cluster;
  cluster.stop(2);
  cluster.answers[0].status = fail(Errc::io_error, "no such host");
  cluster[1].leader_known_for = 1min;
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::degraded);
  for (const Problem& problem : health.problems) CHECK(problem.next.find("flotilla re") == std::string::npos);
  cluster[1].unreachable = {NodeId{1}};
  CHECK(assess(cluster.answers).condition == Condition::unavailable);
}

TEST_SUITE_END();

}  // namespace health_readiness_test
