// What assess() says about a cluster, for the situations of a bad day.
#include "flotilla/detail/cause.hpp"
#include "lib/health/health_fixture.hpp"

using namespace flotilla;
using namespace flotilla::health_test;
using namespace std::chrono_literals;

TEST_SUITE_BEGIN("lib.health");

TEST_CASE("a cluster whose members all answer is healthy") {
  Cluster cluster;
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::healthy);
  CHECK(health.problems.empty());
  CHECK(health.leader->address == "a");
  CHECK(summary(health) == "healthy, 3 of 3 voters work, 1 may fail");
  CHECK(summary(assess(Cluster(1).answers)) == "healthy, 1 of 1 voter works, none may fail");
  CHECK(assess(Cluster(5).answers).may_fail == 2);
}

TEST_CASE("a feature that is finished too early makes commands fail, so the cluster is not healthy") {
  Cluster cluster;
  cluster[0].features = {{.name = "fees", .waits_for = "the program of c"}};
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  cluster[1].features = {{.name = "fees", .waits_for = "the program of c", .has_old_branches = false}};
  CHECK(assess(cluster.answers).condition == Condition::degraded);
  CHECK(says(assess(cluster.answers), "b registers the feature fees as finished, but it is off"));
}

TEST_CASE("a second cluster is reported once, whatever the size of this one") {
  Cluster cluster;
  cluster[0].foreign_caller = cluster[1].foreign_caller = "z";
  const Health health = assess(cluster.answers);
  CHECK(says(health, "There are two clusters"));
  CHECK(health.problems.size() == 1);
}

TEST_CASE("a former member that waits with an empty directory is reported if it was asked") {
  Cluster cluster(1);
  Status empty;
  empty.node_id = NodeId{9};
  empty.no_leader = Error(Errc::no_leader, "restart it with --join");
  cluster.answers.push_back({"z", empty});
  CHECK(assess(cluster.answers).condition == Condition::healthy);  // it may be about to join
  cluster[1].foreign_caller = "a";
  CHECK(says(assess(cluster.answers), "z runs, but has not joined: restart it with --join"));
}

TEST_CASE("the status claims no contact with a learner that has never stored anything") {
  Cluster cluster;
  cluster[0].members[2].voter = false;
  cluster.stop(2);
  CHECK(assess(cluster.answers).problems.at(0).what == "c does not answer: connection refused.");
  cluster[0].progress[1].match_index = Index{100};
  CHECK(says(assess(cluster.answers), "last heard from it 41 s ago"));
}

TEST_CASE("a cluster in which a command always fails is not healthy") {
  Cluster cluster;
  cluster[0].commands_without_version = {"pay"};
  CHECK(says(assess(cluster.answers), "calls of 'pay' fail"));
}

TEST_CASE("a call that comes too early in an upgrade leaves the cluster healthy, but a lost command does not") {
  Cluster cluster;
  cluster[0].commands_without_version = {"pay"};
  cluster[0].release = cluster[1].release = "1.9.0";
  cluster[2].release = "1.10.0";
  cluster[2].typed_commands = {"pay"};
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::healthy);
  CHECK(health.notes.at(0).what.starts_with("Calls of 'pay' are refused"));
  std::swap(cluster[0].typed_commands, cluster[2].typed_commands);
  CHECK(assess(cluster.answers).condition == Condition::degraded);
}

TEST_CASE("a cluster is unavailable until a majority has accepted the log of a new leader") {
  Cluster cluster;
  cluster[0].last_index = Index{101};
  CHECK(assess(cluster.answers).condition == Condition::unavailable);
  cluster[0].progress[0].match_index = Index{100};
  CHECK(assess(cluster.answers).condition == Condition::healthy);
}

TEST_CASE("a wrong clock is reported") {
  Cluster cluster;
  cluster[1].clock_ahead = -20s;
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  cluster[1].clock_ahead = -2h;
  CHECK(says(assess(cluster.answers), "The clock of b is 2 hours behind"));
}

TEST_CASE("a joining member that lacks a command is not said to receive data") {
  Cluster cluster;
  cluster[0].members[2].voter = false;
  cluster[0].members[2].joining = true;
  cluster[0].progress[1].lacks = "it lacks 'pay'";
  const Health health = assess(cluster.answers);
  CHECK(says(health, "c cannot become a voter: it lacks 'pay'."));
  CHECK(health.problems.size() == 1);
}

TEST_CASE("with one of three members down, the cluster is available, and no other may fail") {
  Cluster cluster;
  cluster.stop(2);
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::degraded);
  CHECK(health.may_fail == 0);
  says(health, "degraded, 2 of 3 voters work, none may fail");
  says(health, "c does not answer: connection refused. The leader last heard from it 41 s ago. Start it again.");
  says(health, "flotilla replace c NEW_ADDRESS");
}

TEST_CASE("a learner that is gone can simply be removed") {
  Cluster cluster;
  cluster[0].members[2].voter = false;
  cluster.stop(2);
  says(assess(cluster.answers), "gone for good: flotilla remove c");
}

TEST_CASE("only a member whose own data differs is reported as such") {
  Cluster cluster;
  cluster[0].diverged = Error(Errc::diverged, "the data of b differs");
  cluster[1].diverged = Error(Errc::diverged, "outvoted");
  cluster[2].diverged = Error(Errc::unknown_command, "it lacks 'pay'");
  cluster[1].fenced = cluster[2].fenced = true;
  const Health health = assess(cluster.answers);
  says(health, "a has compared the members, and reports different data");
  says(health, "b reports different data");
  says(health, "c has fallen behind: it lacks 'pay'");
  CHECK(role_of(health.members[0]) == "leader");
  CHECK(role_of(health.members[1]) == "needs data");
}

TEST_CASE("without a majority, the first problem says how many members are missing, and names the way out") {
  Cluster cluster;
  cluster.stop(1);
  cluster.stop(2);
  for (const bool still_leads : {true, false}) {
    CAPTURE(still_leads);
    if (!still_leads) cluster.lose_leader();
    const Health health = assess(cluster.answers);
    CHECK(health.condition == Condition::unavailable);
    CHECK(health.problems.size() == 3);
    CHECK(summary(health) == "UNAVAILABLE, 1 of 3 voters works, 2 are needed");
    says(health,
         "1 more voter is enough. If they run, check the network, because they may have a majority without these "
         "members. "
         "Only if they are gone for good, stop all members, even empty ones, copy the directories that have");
    CHECK(health.problems[1].next.empty());
  }
}

TEST_CASE("a member with the wrong secret does not advise a recovery, because the others still run") {
  Cluster cluster;
  cluster.answers[1].status = cluster.answers[2].status = fail(
      Errc::io_error, "the TLS handshake failed. Check Options::secret_file on both sides", detail::Cause::credentials);
  cluster.lose_leader();
  const Health health = assess(cluster.answers);
  says(health, "Give all members the same secret.");
  CHECK(health.problems[0].next.find("flotilla recover") == std::string::npos);
}

TEST_CASE("nobody is told to recover or replace members that only run another release") {
  Cluster cluster;
  cluster.answers[2].status = fail(Errc::version_unsupported, "runs an earlier release");
  says(assess(cluster.answers), "It runs, so do not replace it. Start it with the same release");
  cluster.answers[1].status = cluster.answers[2].status;
  cluster.lose_leader();
  const Health health = assess(cluster.answers);
  says(health, "Start all members with the same release.");
  CHECK(health.problems[0].next.find("flotilla recover") == std::string::npos);
}

TEST_CASE("two empty directories out of three cannot be repaired by a restart") {
  Cluster cluster;
  cluster.wipe(1);
  cluster.wipe(2);
  cluster.lose_leader();
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::unavailable);
  says(health,
       "check that first. If the data is gone, stop all members, even empty ones, copy the directories that have");
  says(health, "name them all in one `flotilla recover DIR...`");
  CHECK(health.problems[0].next.find("Start the others") == std::string::npos);
  says(health, "b runs with an empty directory, so its disk is lost or not mounted.");
}

TEST_CASE("a silent member is not counted among those that have lost their data") {
  Cluster cluster(5);
  cluster.stop(1);
  for (const std::size_t member : {2, 3, 4}) cluster.wipe(member);
  cluster.lose_leader();
  says(assess(cluster.answers), "A member that does not answer may have the newest data");
}

TEST_CASE("a new directory that has received the data is not called empty") {
  Cluster cluster;
  cluster.wipe(1);
  cluster.wipe(2);
  cluster[2].applied_index = Index{90};
  cluster.lose_leader();
  says(assess(cluster.answers), "c runs with a different directory, which has no vote, but data up to entry 90.");
  CHECK(role_of(assess(cluster.answers).members[1]) == "data lost");
}

TEST_CASE("a copy of another member's directory is not called new") {
  Cluster cluster;
  cluster[1] = cluster[2] = cluster.status(cluster.members[0].id);
  cluster.lose_leader();
  says(assess(cluster.answers), "c answers as the same member as a. Either it runs a copy");
  says(assess(cluster.answers), "If it is one process, leave it up and run `flotilla remove c`.");
  CHECK(role_of(assess(cluster.answers).members[2]) == "wrong member");
}

TEST_CASE("a voter that works is not to be removed because its address leads elsewhere from here") {
  Cluster cluster;
  cluster[2] = cluster[0];
  says(assess(cluster.answers), "check where that address leads from this machine");
  Cluster hidden_leader;
  hidden_leader[0] = hidden_leader[1];
  says(assess(hidden_leader.answers), "check where that address leads from this machine");
}

TEST_CASE("a member that was left behind by a recovery does not advise another one") {
  Cluster cluster;
  cluster[1].cluster_id = cluster[2].cluster_id = {7, 7};
  cluster.lose_leader();
  const Health health = assess(cluster.answers);
  says(health, "which may have replaced this one");
  CHECK(health.problems[0].next.find("flotilla recover") == std::string::npos);
}

TEST_CASE("a member with an empty directory takes its old place, and no other may be restarted until then") {
  Cluster cluster;
  cluster.wipe(2);
  says(assess(cluster.answers), "It takes its old place and receives the data. Wait until it has caught up.");

  const MemberInfo successor{.id = NodeId{102}, .address = "c", .voter = false, .joining = true};
  cluster[0].members.push_back(successor);
  cluster[2].members = cluster[0].members;
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::degraded);
  CHECK(health.may_fail == 0);
  CHECK(health.problems.size() == 1);
  says(health, "c is joining, and receives the data. Do not stop another member until it is a voter.");
}

TEST_CASE("an empty member that was ready to form a cluster does not count as a member of another one") {
  Cluster cluster;
  cluster.wipe(2);
  cluster[2].cluster_id = {7, 7};
  says(assess(cluster.answers), "c runs with an empty directory");
}

TEST_CASE("a member with the data of an older cluster is not taken for an empty one") {
  Cluster cluster;
  cluster.wipe(2);
  cluster[2].cluster_id = {7, 7};
  cluster[2].members = {{.id = cluster[2].node_id, .address = "c"}};
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::degraded);
  says(health, "c belongs to another cluster");
}

TEST_CASE("a leader that was cut off does not hide the one with a newer term") {
  Cluster cluster;
  cluster[1].role = Role::leader;
  cluster[1].term = Term{4};
  cluster[1].leader = cluster.members[1];
  cluster[0].commit_index = Index{5000};
  CHECK(assess(cluster.answers).leader->address == "b");
}

TEST_CASE("a majority without a leader is unavailable, and says why") {
  Cluster cluster;
  cluster.lose_leader();
  cluster[0].no_leader = Error(Errc::no_leader, "b does not answer");
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::unavailable);
  says(health, "No member leads");
  says(health, "b does not answer");
}

TEST_CASE("a recovered member does not count for its old cluster, although it has kept its id") {
  Cluster cluster;
  cluster[2].cluster_id = {7, 7};
  const Health health = assess(cluster.answers);
  CHECK(health.working == 2);
  says(health, "c belongs to another cluster");
}

TEST_CASE("with two clusters, the first member that was asked says which one is meant") {
  Cluster cluster;
  cluster[2].cluster_id = {7, 7};  // made by `flotilla recover` from the data of c
  cluster[2].role = Role::leader;
  cluster[2].term = Term{9};
  cluster[2].node_id = NodeId{77};
  const Health health = assess(cluster.answers);
  CHECK(health.cluster_id == ClusterId{1, 2});
  CHECK(health.condition == Condition::degraded);
  says(health, "c belongs to another cluster");
  says(health, "to replace this one, stop the members of this one");
}

TEST_CASE("a directory that was moved to the address of a lost member is not called new") {
  Cluster cluster;
  cluster[1] = cluster[2];
  cluster.wipe(0);
  cluster.wipe(2);
  cluster.lose_leader();
  says(assess(cluster.answers), "b runs with the directory of the member that was at c.");
}

TEST_CASE("a stopped member does not count, and its fault decides what to do with its directory") {
  Cluster cluster;
  cluster[1].fault = Error(Errc::io_error, "a sync has failed");
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::degraded);
  CHECK(health.may_fail == 0);
  says(health, "b has stopped: a sync has failed. Repair the cause, then start it again.");
  cluster[1].fault = Error(Errc::rolled_back);
  says(assess(cluster.answers), "Move its data directory away");
  cluster.stop(2);
  cluster.lose_leader();
  says(assess(cluster.answers), "Keep its data directory");
}

TEST_CASE("members that this program cannot reach, but the leader can, do not make the cluster unavailable") {
  Cluster cluster;
  cluster.stop(1, 20ms);
  cluster.stop(2, 20ms);
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::degraded);
  says(health,
       "The leader last heard from it 0 s ago, so it may still run. Start it again. If it runs, check the network.");
}

TEST_CASE("a member that answers this program, but does not help the leader, does not count as working") {
  Cluster cluster;
  MemberProgress& known = cluster[0].progress[1];
  known.silent = known.stalled = 3s;
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  std::string why = "the leader has not heard from it for ";
  SUBCASE("the network is cut") {
    cluster[2].leader.reset();
  }
  SUBCASE("only its answers are lost") {
    known.silent = 10s;
  }
  SUBCASE("it accepts no entries") {
    known.stalled = 10s;
    why = "it has stored none of the leader's new entries for 10 s";
  }
  const Health health = assess(cluster.answers);
  CHECK(summary(health) == "degraded, 2 of 3 voters work, none may fail");
  CHECK(role_of(health.members[2]) == "cut off");
  says(health, "c runs, but " + why);
}

TEST_CASE("members are not cut off between two heartbeats, however far apart these are") {
  Cluster cluster;
  for (MemberProgress& known : cluster[0].progress) known.silent = 15s;
  CHECK(assess(cluster.answers).condition == Condition::healthy);
}

TEST_CASE("voters that answer, but store nothing, make no majority") {
  Cluster cluster;
  for (MemberProgress& known : cluster[0].progress) known.stalled = 10s;
  CHECK(assess(cluster.answers).condition == Condition::unavailable);
}

TEST_CASE("a broken link between two followers is reported once, unless one of them has just started") {
  Cluster cluster;
  cluster[1].unreachable = {NodeId{3}};
  cluster[2].unreachable = {NodeId{2}};
  cluster[1].uptime = 1h;
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  cluster[2].uptime = 1h;
  const Health health = assess(cluster.answers);
  CHECK(health.problems.size() == 1);
  says(health, "b cannot connect to c");
}

TEST_CASE("a broken link lowers the number of voters that may fail") {
  for (const std::size_t voters : {3, 4, 5}) {
    Cluster cluster(voters);
    for (std::size_t i = 0; i < voters; ++i) cluster[i].uptime = 1h;
    cluster[1].unreachable = {NodeId{3}};
    CHECK(assess(cluster.answers).may_fail == (voters < 5 ? 0 : 1));  // b or c may have the longest log
    if (voters < 5) continue;
    cluster[1].unreachable = {NodeId{3}, NodeId{4}, NodeId{5}};
    cluster[2].unreachable = {NodeId{4}, NodeId{5}};
    cluster[3].unreachable = {NodeId{5}};
    CHECK(assess(cluster.answers).may_fail == 0);  // each follower reaches only the leader
  }
}

TEST_CASE("a member that is far behind is a warning, one that is a little behind is not") {
  Cluster cluster;
  cluster[0].commit_index = Index{50'000};
  cluster[1].applied_index = Index{49'000};
  cluster[0].applied_index = cluster[2].applied_index = Index{50'000};
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  cluster[1].applied_index = Index{9000};
  says(assess(cluster.answers), "b is 41000 entries behind.");
}

TEST_CASE("if no member of a cluster answers, each address says why") {
  Cluster cluster;
  for (std::size_t i = 1; i < 3; ++i) cluster.stop(i);
  cluster.answers[0].status = Status();
  cluster[0].no_leader = Error(Errc::no_leader, "the other members have not started");
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::unavailable);
  says(health, "each member that was asked is silent, refuses this program, or has no cluster yet");
  says(health, "a waits for its cluster: the other members have not started.");
  says(health, "b does not answer: connection refused.");
  CHECK(assess({}).condition == Condition::unavailable);
}

TEST_SUITE_END();

TEST_CASE("a member whose calls cannot reach the leader is reported, although it stores the entries") {
  Cluster cluster;
  cluster[1].cannot_forward = Error(Errc::no_leader, "the handshake failed");
  cluster[2].leader.reset();
  cluster[2].no_leader = Error(Errc::no_leader, "a refuses it");
  const Health health = assess(cluster.answers);
  says(health, "Calls through b time out: the handshake failed.");
  says(health, "c finds no leader, so its calls fail: a refuses it.");
}

TEST_CASE("a cluster is unavailable if its leader is silent, and no other member can pass calls on to it") {
  Cluster cluster;
  cluster.answers[0].status = fail(Errc::io_error, "check Options::secret_file", detail::Cause::credentials);
  cluster[1].cannot_forward = Error(Errc::no_leader, "the handshake failed");
  CHECK(assess(cluster.answers).condition == Condition::degraded);
  cluster[2].leader.reset();
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::unavailable);
  says(health, "no member that answers can pass calls on to it");
  says(health, "stop the leader");
}

TEST_CASE("a member that has moved while the majority is down is named with both addresses") {
  Cluster cluster;
  cluster.answers.push_back({"moved", cluster[1]});
  cluster.answers[1].status = fail(Errc::io_error, "Connection refused");
  CHECK(assess(cluster.answers).condition == Condition::healthy);  // it may only have another name here
  cluster.answers[0].status = cluster.answers[2].status = cluster.answers[1].status;
  says(assess(cluster.answers), "The row of b describes the member that answers at moved.");
}

TEST_CASE("a member that the leader has just admitted does not repeat why it found no leader before") {
  Cluster cluster;
  cluster[0].members[2].voter = false;
  cluster[0].members[2].joining = true;
  cluster[2].leader.reset();
  cluster[2].no_leader = Error(Errc::no_leader, "a has no leader");
  const Health health = assess(cluster.answers);
  says(health, "c is joining");
  CHECK(health.problems.size() == 1);
}

TEST_CASE("nobody is told to replace a member that only has another secret") {
  Cluster cluster;
  cluster.answers[2].status = fail(Errc::io_error, "check Options::secret_file", detail::Cause::credentials);
  says(assess(cluster.answers), "It runs, so do not replace it.");
  says(assess({cluster.answers[2]}), "it runs, and its cluster may work.");
  cluster.stop(2, 60s);
  cluster.answers[2].status = fail(Errc::io_error, "check Options::secret_file", detail::Cause::credentials);
  says(assess(cluster.answers), "If only a proxy answers there, start the member again");
}

TEST_CASE("the summary explains a condition that the number of working voters contradicts") {
  Cluster cluster;
  SUBCASE("the leader hears from members that this program cannot reach") {
    cluster.stop(1, 0s);
    cluster.stop(2, 0s);
    CHECK(summary(assess(cluster.answers)) ==
          "degraded, the leader hears from a majority, but only 1 of 3 voters works");
  }
  SUBCASE("all members wait for data") {
    cluster.lose_leader();
    cluster[0].fenced = cluster[1].fenced = cluster[2].fenced = true;
    CHECK(summary(assess(cluster.answers)) == "UNAVAILABLE, no working voter has usable data");
  }
  SUBCASE("all members work, but none leads") {
    cluster.lose_leader();
    CHECK(summary(assess(cluster.answers)) == "UNAVAILABLE, although 3 of 3 voters work");
  }
}

TEST_CASE("an index that any member has found to differ is a problem, and a renamed field is a note") {
  Cluster cluster;
  cluster[0].steps = {{.table = "users", .note = "the field town is renamed to city"}};
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  CHECK(assess(cluster.answers).notes.at(0).what.ends_with("users: the field town is renamed to city."));
  cluster[1].steps = cluster[2].steps = {{Status::Step::Kind::rebuild, "users", "by_city"}};
  const Health health = assess(cluster.answers);
  CHECK(health.condition == Condition::degraded);
  REQUIRE(health.problems.size() == 1);
  CHECK(health.problems[0].what.ends_with("refused by b, c."));
  CHECK(health.problems[0].next.ends_with("flotilla migrate --rebuild users.by_city"));
}

TEST_CASE("overdue timers and an expiring certificate need attention") {
  Cluster cluster;
  cluster[0].timers_overdue = 2s;
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  cluster[0].timers_overdue = 30s;
  cluster[1].expiring_certificate = "the certificate b.crt expires in 3 days";
  says(assess(cluster.answers), "A timer has been due for 30 s");
  says(assess(cluster.answers), "On b, the certificate b.crt expires in 3 days.");
}

TEST_CASE("a snapshot that the leader cannot send is not blamed on the network") {
  Cluster cluster;
  cluster[0].progress[0].stalled = 20s;
  cluster[0].progress[0].snapshot_failure = "12 MiB are free";
  says(assess(cluster.answers), "b needs a snapshot, but the leader's last attempt failed: 12 MiB are free.");
  CHECK(role_of(assess(cluster.answers).members[1]) == "needs data");
}

TEST_CASE("a leader that has restarted no longer counts, even if the others still name it") {
  Cluster cluster;
  cluster[0].role = Role::follower;
  cluster[0].leader.reset();
  cluster[0].commit_index = Index{99};
  says(assess(cluster.answers), "No member leads.");
}

TEST_CASE("a member that has joined is no longer reported as a second cluster") {
  Cluster cluster;
  cluster[0].foreign_caller = "b";
  CHECK(assess(cluster.answers).condition == Condition::healthy);
}

TEST_CASE("copies of one directory are reported, in whatever order they are named") {
  Cluster cluster(1);
  cluster[0].listen = "0.0.0.0:7400";
  Status copy = cluster[0];
  copy.members[0].address = copy.leader->address = "b";
  copy.commit_index = copy.applied_index = Index{200};
  cluster[0].foreign_caller = "b";
  cluster.answers.push_back({"b", copy});
  for (int order = 0; order < 2; ++order) {
    const Health health = assess(cluster.answers);
    CHECK(health.condition == Condition::degraded);
    says(health, "b and a run copies of one directory");
    CHECK(health.outsiders == std::vector<Address>{"a"});
    CHECK(health.members.at(0).behind == 0);
    std::swap(cluster.answers[0], cluster.answers[1]);
  }
}

TEST_CASE("another name for a member is no copy, and neither is a member that was removed") {
  Cluster cluster;
  cluster.answers.push_back({"localhost", cluster[1]});
  cluster.answers.push_back({"asked_before_it_joined", cluster[2]});
  cluster[4].members.clear();
  cluster.answers.push_back({"old", cluster.status(NodeId{9})});
  CHECK(assess(cluster.answers).condition == Condition::healthy);
  CHECK(assess(cluster.answers).outsiders.empty());
}

TEST_CASE("a named address of another cluster is reported, even if the two never call each other") {
  Cluster cluster;
  for (const char* address : {"y", "z"}) {
    Status other = cluster.status(NodeId{9});
    other.cluster_id = {3, 4};
    cluster.answers.push_back({address, other});
  }
  const Health health = assess(cluster.answers);
  says(health, "There are two clusters: a belongs to this one, and y to another one.");
  CHECK(health.problems.size() == 1);
  CHECK(health.outsiders == std::vector<Address>{"y", "z"});
}

TEST_CASE("a silent voter among four may only need to be removed") {
  Cluster cluster(4);
  cluster.stop(3);
  says(assess(cluster.answers), "If a new voter has already taken over, just remove this one.");
}

TEST_CASE("a directory that was replaced is not called empty") {
  Cluster cluster;
  cluster[2].node_id = cluster[2].members[2].id = NodeId{9};
  cluster[2].commit_index = Index{50};
  says(assess(cluster.answers), "c runs with an earlier directory, which another one has replaced.");
  cluster[2].members[2].voter = false;
  says(assess(cluster.answers), "c runs with an earlier directory");
}

TEST_CASE("an unfinished change is named, because the cluster may need its new voters") {
  Cluster cluster;
  cluster.stop(1);
  cluster.lose_leader();
  cluster[0].next_members = {cluster.members[0], cluster.members[1], {NodeId{4}, "d", true}};
  cluster[0].last_index = Index{101};
  says(assess(cluster.answers), "If it takes effect, the voters are a, b, d.");
  cluster[2].commit_index = Index{200};  // the first member is out of date
  CHECK_FALSE(unfinished_change(assess(cluster.answers).members));
}

TEST_CASE("a cluster is unavailable while a change waits for a voter that stores nothing") {
  Cluster cluster;
  cluster[0].progress[0].stalled = 20s;
  cluster[0].next_members = {cluster.members[0], cluster.members[2]};
  CHECK(assess(cluster.answers).condition == Condition::degraded);
  cluster[0].next_members = {cluster.members[0], cluster.members[1]};
  CHECK(assess(cluster.answers).condition == Condition::unavailable);
}

TEST_CASE("a cluster is unavailable while a change waits for a leader whose disk hangs") {
  Cluster cluster;
  cluster[0].log_waiting = 20s;
  cluster[0].next_members = {cluster.members[0]};
  CHECK(assess(cluster.answers).condition == Condition::unavailable);
}

TEST_CASE("advice names a member by its id if another one has the same address") {
  Cluster cluster;
  cluster[0].members.push_back({NodeId{4}, "c", false, true});
  cluster.stop(2);
  says(assess(cluster.answers), "flotilla replace 0000000000000003 NEW_ADDRESS");
}

TEST_CASE("a cluster is not healthy while checkpoints fail") {
  Cluster cluster;
  cluster[1].cannot_checkpoint = Error(Errc::disk_full, "no inodes are free");
  CHECK(assess(cluster.answers).condition == Condition::degraded);
  says(assess(cluster.answers), "b cannot take a checkpoint: no inodes are free.");
}
