// Members promise only what is on their own disks. Three real members run in virtual time, and tests pause their disks.
#include <doctest/doctest.h>

#include "support/sim_members.hpp"

using namespace flotilla;
using namespace flotilla::sim;
using namespace std::chrono_literals;

TEST_SUITE_BEGIN("member.durability");

TEST_CASE("an entry that only the leader's disk has is not committed (B24)") {
  Members members;
  SimMember* const leader = members.leader();
  REQUIRE(leader != nullptr);
  const Index before = leader->status().commit_index;
  members.pause_disks_but(leader, 2s);
  leader->append("list", false, 30s);
  members.scheduler.run_for(1500ms);
  CHECK(leader->status().last_index > before);
  CHECK(leader->status().commit_index == before);
  members.scheduler.run_for(3s);
  CHECK(leader->status().commit_index > before);
  CHECK(members.history.succeeded() == 1);
}

TEST_CASE("a leader reports for how long a follower has stored none of its entries") {
  Members members;
  SimMember* const leader = members.leader();
  REQUIRE(leader != nullptr);
  const auto longest = [&] {
    std::chrono::milliseconds stalled{0};
    for (const MemberProgress& one : leader->status().progress) stalled = std::max(stalled, one.stalled);
    return stalled;
  };
  members.follower()->pause_disk(members.scheduler.now() + 12s);
  members.scheduler.run_for(1s);
  CHECK(longest() == 0s);
  leader->append("list", false, 30s);
  members.scheduler.run_for(10500ms);
  CHECK(members.follower()->status().log_waiting > 10s);
  CHECK(leader->status().log_waiting == 0s);
  CHECK(longest() >= 10s);
  members.scheduler.run_for(2s);
  CHECK(longest() == 0s);
}

TEST_CASE("a member reports which others it cannot reach") {
  Members members;
  const auto unreachable = [&] { return members.all[1]->status().unreachable; };
  CHECK(unreachable().empty());
  members.network.partition(members.all[1]->host(), members.all[2]->host());
  members.scheduler.run_for(20s);
  CHECK(unreachable() == std::vector{members.all[2]->status().node_id});
}

TEST_CASE("an entry that only the followers' disks have is committed, but the leader does not apply it yet (B23)") {
  Members members;
  SimMember* const leader = members.leader();
  REQUIRE(leader != nullptr);
  const Index before = leader->status().commit_index;
  leader->pause_disk(members.scheduler.now() + 2s);
  leader->append("list", false, 30s);
  members.scheduler.run_for(1500ms);
  const Status status = leader->status();
  CHECK(status.commit_index > before);
  CHECK(status.stable_index == before);
  CHECK(status.applied_index == before);
  members.scheduler.run_for(3s);
  CHECK(leader->status().applied_index == leader->status().commit_index);
}

TEST_CASE("a vote counts only once it is on the voter's disk (A3)") {
  Members members;
  SimMember* const former = members.leader();
  REQUIRE(former != nullptr);
  members.pause_disks_but(former, 10s);
  former->close();
  members.scheduler.run_for(9s);
  CHECK(members.leader() == nullptr);
  members.scheduler.run_for(20s);
  CHECK(members.leader() != nullptr);
}

TEST_CASE("calls that were sent to a failed leader reach the next one, even if that is the calling member") {
  Members members;
  SimMember* const former = members.leader();
  REQUIRE(former != nullptr);
  former->pause(members.scheduler.now() + 60s);
  for (const auto& member : members.all) {
    if (member.get() != former) member->append("list", false, 20s);
  }
  members.scheduler.run_for(15s);
  CHECK(members.history.succeeded() == 2);
}

TEST_CASE("damage to the newest entries of an idle member is not mistaken for a torn tail (E1)") {
  Members members;
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  leader->append("list", false, 30s);
  members.scheduler.run_for(1s);
  CHECK(members.history.succeeded() == 1);
  follower->kill();
  follower->rot_newest_entries();
  const auto started = follower->start();
  REQUIRE_FALSE(started);
  CHECK(started.error() == Errc::damaged);
}

TEST_CASE("a call that was lost with its connection is sent again over the next one (C18)") {
  Members members;
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  members.network.block(follower->host(), leader->host());
  follower->append("list", false, 20s);
  members.scheduler.run_for(50ms);
  members.network.reset(follower->host(), leader->host());
  members.network.unblock(follower->host(), leader->host());
  members.scheduler.run_for(5s);
  CHECK(members.leader() == leader);
  CHECK(members.history.succeeded() == 1);
}

TEST_CASE("a subscriber whose commands a power loss has undone gets a view, even while its member cannot commit") {
  const test::TempDir directory;
  testing::SimScheduler scheduler;
  testing::SimNetwork network(scheduler);
  testing::MachineOptions options;
  options.host = "10.0.0.1";
  options.data_dir = directory / "data";
  options.bootstrap = true;
  options.durability = Durability::os;
  options.log_sink = [](LogLevel, std::string_view) {};
  Commands commands;
  commands.add("put", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.table("t").put("k", "v");
    return Bytes();
  });
  std::optional<Index> viewed;
  testing::Machine machine(scheduler, network, options);
  REQUIRE(machine.start(commands));
  scheduler.run_for(1s);
  machine.member().command("put", {},
                           member::Done(Completion([](const Result<Bytes>& put) { CHECK(put.has_value()); })), {});
  scheduler.run_for(100ms);
  const FeedPosition heard{machine.status().cluster_id, machine.status().applied_index,
                           machine.member().read().value().digest()};
  machine.lose_power([] { return false; });
  REQUIRE(machine.start(commands));
  machine.pause_disk(scheduler.now() + 1h);
  const Subscription subscription = machine.member().subscribe({.from = heard}, [&](const News& news) {
    if (news.view != nullptr) viewed = news.view->index();
  });
  scheduler.run_for(1s);
  REQUIRE(viewed);
  CHECK(*viewed < heard.index);
}

TEST_SUITE_END();
