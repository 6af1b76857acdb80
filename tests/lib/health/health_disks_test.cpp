// What assess() says about full, filling and hanging disks.
#include "flotilla/detail/cause.hpp"
#include "lib/health/health_fixture.hpp"

using namespace flotilla;
using namespace flotilla::health_test;
using namespace std::chrono_literals;

TEST_SUITE_BEGIN("lib.health_disks");

TEST_CASE("calls wait while the followers have no room to apply commands") {
  Cluster cluster;
  for (const std::size_t follower : {1, 2}) {
    cluster[follower].refusing = Error(Errc::map_full, "MDB_MAP_FULL");
    cluster[follower].unwritten = Unwritten::database;
  }
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::unavailable);
  CHECK(health.may_fail == 0);
  CHECK(role_of(health.members[1]) == "map full");
  says(health, "b applies no commands");
}

TEST_CASE("a leader without room for new commands is unavailable, and a follower without it is degraded") {
  const Error full(Errc::disk_full, "only 12 MiB are free");
  Cluster cluster;
  cluster[1].refusing = full;
  CHECK(assess(cluster.answers).condition == Condition::degraded);
  cluster[0].refusing = full;
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::unavailable);
  says(health, "The leader refuses new commands: only 12 MiB are free.");
}

TEST_CASE("if the disks of a majority are full, the cluster is unavailable, although the leader's is not") {
  Cluster cluster;
  cluster[1].refusing = cluster[2].refusing = Error(Errc::disk_full, "only 12 MiB are free");
  CHECK(assess(cluster.answers).condition == Condition::degraded);  // their logs still have room
  says(assess(cluster.answers), "do not restart or remove the leader");
  cluster[1].unwritten = cluster[2].unwritten = Unwritten::log;
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::unavailable);
  says(health, "b cannot store new commands: only 12 MiB are free. Make room on its disk.");
  says(health, "2 cannot store them. Give them what they lack");
  CHECK(role_of(health.members[1]) == "disk full");
}

TEST_CASE("a cluster whose command does not end is not healthy") {
  Cluster cluster;
  cluster[1].command_running = 15s;
  CHECK(assess(cluster.answers).condition == Condition::degraded);
  says(assess(cluster.answers), "Running commands have held up b for 15 s");
  cluster[0].command_running = cluster[2].command_running = 15s;
  CHECK(assess(cluster.answers).condition == Condition::unavailable);
}

TEST_CASE("a long snapshot shows its progress, even after a failed attempt") {
  Cluster cluster;
  MemberProgress& receiver = cluster[0].progress[0];
  receiver.stalled = 60s;
  receiver.snapshot_failure = "it made no progress";
  cluster[0].snapshots.push_back({receiver.id, true, 0, 900u << 20});
  says(assess(cluster.answers), "first copies its database");
  cluster[0].snapshots[0].bytes = 300u << 20;
  says(assess(cluster.answers), "has received 300 of the 900 MiB");
}

TEST_CASE("a disk that hangs is named, and its member does not count") {
  Cluster cluster;
  cluster[1].log_waiting = 5s;
  Health health = assess(cluster.answers);
  CHECK(summary(health) == "degraded, 2 of 3 voters work, none may fail");
  says(health, "The disk of b has not finished a write for 5 s.");
  cluster[2].log_waiting = 5s;
  health = assess(cluster.answers);
  CHECK(health.condition == Condition::unavailable);
  says(health, "Check the disks that are named below.");
  cluster.wipe(0);
  cluster.wipe(2);
  cluster.lose_leader();
  says(assess(cluster.answers), "The others have lost their data");
}

TEST_CASE("followers that are only below their reserve still make a majority") {
  Cluster cluster;
  for (const std::size_t follower : {1, 2}) {
    cluster[follower].refusing = Error(Errc::disk_full, "only 47 MiB are free");
    cluster[follower].free_disk_bytes = 47u << 20;
  }
  CHECK(assess(cluster.answers).condition == Condition::degraded);
}

TEST_CASE("a disk without room for a copy of the database is a warning") {
  Cluster cluster;
  cluster[1].free_disk_bytes = std::uint64_t{3} << 30;
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  cluster[1].state_bytes = std::uint64_t{4} << 30;
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::degraded);
  says(health, "The disk of b has 3072 MiB left, and its database has 4096 MiB.");
}

TEST_CASE("a disk that fills is a warning hours before it is full") {
  Cluster cluster;
  cluster[1].free_disk_bytes = std::uint64_t{70} << 30;
  cluster[1].disk_full_in = 24h;
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  cluster[1].disk_full_in = 175min;
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::degraded);
  says(health, "The disk of b is full in about 3 hours at this rate.");
  cluster[1].disk_full_in = 20min;
  says(assess(cluster.answers), "The disk of b is full in about 20 minutes at this rate.");
  cluster[1].disk_full_in = 10s;
  says(assess(cluster.answers), "The disk of b is full in about 1 minute at this rate.");
}

TEST_CASE("a member whose database is full still stores entries, but confirms no answers") {
  Cluster cluster;
  cluster.stop(1);
  cluster[2].refusing = Error(Errc::disk_full, "no space");
  cluster[2].unwritten = Unwritten::database;
  CHECK(assess(cluster.answers).problems.at(0).kind == "unconfirmed");
  says(assess(cluster.answers), "c completes no calls, and will soon be unable to store new commands");
  cluster[0].progress[1].stalled = 3s;
  CHECK(assess(cluster.answers).problems.at(0).kind == "too_few_store");
  cluster[0].progress[1].stalled = 0s;
  cluster[2].unwritten = Unwritten::log;
  CHECK(assess(cluster.answers).problems.at(0).kind == "too_few_store");
}

TEST_CASE("the last voter that would accept commands as the leader must not fail") {
  for (const std::size_t voters : {3, 5}) {
    Cluster cluster(voters);
    for (std::size_t follower = 1; follower < voters; ++follower) {
      CHECK(assess(cluster.answers).may_fail == std::min(voters / 2, voters - follower));
      cluster[follower].refusing = Error(Errc::disk_full, "only 47 MiB are free");
      cluster[follower].free_disk_bytes = 47u << 20;
    }
    says(assess(cluster.answers), "voters work, none may fail");
    says(assess(cluster.answers), "do not restart or remove the leader");
  }
}

TEST_CASE("a lack of memory or of file descriptors is not called a full disk") {
  Cluster cluster;
  cluster[1].refusing = Error(Errc::disk_full, "this member has too little memory for the command put of entry 8",
                              detail::Cause::low_memory);
  cluster[2].refusing = Error(Errc::disk_full, "open log/2.seg: Too many open files", detail::Cause::file_limit);
  const Health health = assess(cluster.answers);
  CHECK(role_of(health.members[1]) == "low memory");
  CHECK(role_of(health.members[2]) == "file limit");
  for (const Problem& problem : health.problems) CHECK((problem.what + problem.next).find("disk") == std::string::npos);
}

TEST_SUITE_END();
