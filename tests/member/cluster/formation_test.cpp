// How members with Options::cluster form a cluster. The first tests check a single decision. The others run real
// members in virtual time, whose options never change.
#include "member/cluster/formation.hpp"

#include <algorithm>
#include <set>

#include <doctest/doctest.h>
#include <fmt/ranges.h>

#include "datadir/layout.hpp"
#include "member/cluster/second_cluster.hpp"
#include "support/rounds.hpp"
#include "support/supervised.hpp"

using namespace flotilla;
using namespace flotilla::sim;
using namespace std::chrono_literals;
using flotilla::member::FormationStep;
using flotilla::services::Presence;
using flotilla::services::RollCall;

namespace {

const std::vector<Address> list = Supervised::addresses(3);
const ClusterId old_cluster{7, 7};

Presence empty(std::uint64_t id, ClusterId ready_for = {}) {
  return {.id = NodeId{id}, .cluster_id = ready_for, .leader = {}, .cluster = list};
}

Presence holder(std::uint64_t id, ClusterId cluster, Address leader) {
  Presence presence = empty(id, cluster);
  presence.holds_entries = true;
  presence.leader = std::move(leader);
  return presence;
}

}  // namespace

TEST_SUITE_BEGIN("member.formation");

TEST_CASE("a member that lists only itself never bootstraps with the id of a cluster that admitted it earlier") {
  const FormationStep first = member::next_step(empty(1, old_cluster), list[0], {}, 5);
  REQUIRE(first.kind == FormationStep::Kind::get_ready);
  CHECK(first.cluster_id != old_cluster);
  CHECK(member::next_step(empty(1, first.cluster_id), list[0], {}, 5).kind == FormationStep::Kind::bootstrap);
}

TEST_CASE("a member without data joins a listed member that has data, and bootstraps only if none has") {
  RollCall::Answers others{{list[1], {empty(2), {}}}, {list[2], {empty(3), {}}}};
  const auto step = [&](ClusterId own = {}) { return member::next_step(empty(1, own), list[0], others, 5); };
  SUBCASE("the first member chooses a cluster id, waits until all others have it, and makes all of them voters") {
    const FormationStep first = step();
    REQUIRE(first.kind == FormationStep::Kind::get_ready);
    CHECK(step(first.cluster_id).kind == FormationStep::Kind::wait);
    others[list[1]].presence->cluster_id = first.cluster_id;
    CHECK(step(first.cluster_id).kind == FormationStep::Kind::wait);
    others[list[2]].presence->cluster_id = first.cluster_id;
    const FormationStep last = step(first.cluster_id);
    REQUIRE(last.kind == FormationStep::Kind::bootstrap);
    CHECK(last.configuration.members ==
          std::vector<MemberInfo>{{NodeId{1}, list[0], true}, {NodeId{2}, list[1], true}, {NodeId{3}, list[2], true}});
  }
  SUBCASE("it never begins the cluster that has admitted it, even if old answers say that all are empty") {
    for (auto& [address, answer] : others) answer.presence->cluster_id = old_cluster;
    CHECK(step(old_cluster).kind == FormationStep::Kind::get_ready);
    CHECK(step(old_cluster).cluster_id > old_cluster);
  }
  SUBCASE("the first member chooses a greater id than that of an earlier attempt") {
    others[list[1]].presence->cluster_id = old_cluster;
    CHECK(step().cluster_id > old_cluster);
    CHECK(step({1, 1}).kind == FormationStep::Kind::get_ready);
    CHECK(step({1, 1}).cluster_id > old_cluster);
  }
  SUBCASE("a member waits while a listed one does not answer") {
    others[list[2]] = {std::nullopt, "refused"};
    CHECK(step().kind == FormationStep::Kind::wait);
    CHECK(mentions(step().reason, list[2]));
  }
  SUBCASE("a member waits while another one has a different list") {
    others[list[1]].presence->cluster.pop_back();
    CHECK(step().kind == FormationStep::Kind::wait);
    CHECK(mentions(step().reason, list[1]));
  }
  SUBCASE("a member waits while another one has different commands") {
    others[list[1]].presence->commands = 9;
    CHECK(step().kind == FormationStep::Kind::wait);
    CHECK(mentions(step().reason, "same program"));
  }
  SUBCASE("a member waits while two addresses lead to the same member") {
    others[list[1]].presence->id = NodeId{3};
    CHECK(step().kind == FormationStep::Kind::wait);
  }
  SUBCASE("a member joins one that has data, even if another one does not answer") {
    others[list[1]].presence = holder(2, old_cluster, list[1]);
    others[list[2]] = {std::nullopt, "refused"};
    CHECK(step().kind == FormationStep::Kind::join);
    CHECK(step().addresses == std::vector{list[1]});
    others[list[1]].presence->leader.clear();
    CHECK(step().kind == FormationStep::Kind::wait);
    CHECK(mentions(step().reason, "has no leader"));
    others[list[2]].presence = holder(3, {8, 8}, list[2]);
    CHECK(mentions(step().reason, "members of one cluster"));
  }
  SUBCASE("only the member with the lowest address bootstraps, and the others never return to a smaller id") {
    RollCall::Answers seen{{list[0], {empty(1), {}}}, {list[2], {empty(3), {}}}};
    const auto second = [&](ClusterId own) { return member::next_step(empty(2, own), list[1], seen, 5); };
    CHECK(second({}).kind == FormationStep::Kind::wait);
    seen[list[0]].presence->cluster_id = old_cluster;
    CHECK(second({}).kind == FormationStep::Kind::get_ready);
    CHECK(second({}).cluster_id == old_cluster);
    CHECK(second(old_cluster).kind == FormationStep::Kind::wait);
    CHECK(second({8, 8}).kind == FormationStep::Kind::wait);
  }
}

TEST_CASE("a member's presence is decoded as it was encoded, and a truncated one is refused") {
  Presence presence = holder(4, old_cluster, "a:1");
  presence.commands = 5;
  const std::string body(services::presence_to_frame(presence).parts.at(0).view());
  CHECK(services::decode_presence(NodeId{4}, body) == presence);
  for (std::size_t cut = 0; cut < body.size(); ++cut) {
    CHECK_FALSE(services::decode_presence(NodeId{4}, body.substr(0, cut)));
  }
}

TEST_CASE("members with the same list form one cluster, whatever the order and the time of their starts") {
  std::vector<std::size_t> order{0, 1, 2};
  do {
    for (const Duration pause : {Duration(0), Duration(3s)}) {
      CAPTURE(order);
      Supervised members;
      for (const std::size_t i : order) {
        members.start(i);
        members.scheduler.run_for(pause);
      }
      members.await_whole();
      members.write(order[0]);
      members.check_equal();
    }
  } while (std::next_permutation(order.begin(), order.end()));
}

TEST_CASE("new members form a cluster only after a recovered one would have called twice") {
  Supervised members;
  for (std::size_t i = 0; i < 3; ++i) members.start(i);
  const Duration started = members.scheduler.now();
  members.write(2, 1);
  CHECK(members.scheduler.now() - started > 400ms);
}

TEST_CASE("a recovered member keeps empty ones from forming a cluster, even just after the lost ones have come back") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Supervised members(seed, 4);
    members.one_log = false;
    for (std::size_t i = 0; i < 3; ++i) members[i].options().cluster = list;
    SimMember& recovered = members[3];
    recovered.options().cluster.clear();
    recovered.options().bootstrap = true;
    for (std::size_t i = 0; i < 4; ++i) members.start(i);
    members.scheduler.run_for(5s);
    members.close(3);
    const raft::Configuration lost = members[0].core().configuration();
    REQUIRE(datadir::write_former_members(recovered.disk_files(), recovered.options().data_dir, lost, recovered.id()));
    members.start(3);
    members.scheduler.run_for(30s + seed * 700ms);
    for (std::size_t i = 0; i < 3; ++i) members.lose_disk(i);
    for (std::size_t i = 0; i < 3; ++i) members.start(i);
    members.scheduler.run_for(10s);
    for (std::size_t i = 0; i < 3; ++i) CHECK(members[i].status().last_index == Index{});
  }
}

TEST_CASE("a new cluster accepts commands within a second of its last member's start, without any warning") {
  for (const Duration pause : {Duration(0), Duration(700ms), Duration(5s)}) {
    CAPTURE(pause.count());
    Supervised members;
    members.start(0);
    members.scheduler.run_for(pause);
    members.start(1);
    members.scheduler.run_for(pause);
    members.start(2);
    const Duration started = members.scheduler.now();
    members.write(2, 1);
    CHECK(members.scheduler.now() - started < 1s);
    members.scheduler.run_for(10s);
    CHECK(fmt::format("{}", fmt::join(members.warnings, "\n")) == "");
  }
}

TEST_CASE("no cluster is formed while a listed member does not answer, and the others name its address (D16)") {
  for (std::size_t silent = 0; silent < 3; ++silent) {
    CAPTURE(silent);
    Supervised members;
    for (std::size_t i = 0; i < 3; ++i) {
      if (i != silent) members.start(i);
    }
    members.scheduler.run_for(60s);
    for (std::size_t i = 0; i < 3; ++i) {
      if (i == silent) continue;
      CHECK(members[i].status().last_index == Index{});
      CHECK(mentions(Supervised::why(members[i]), members[silent].address() + " does not answer"));
    }
    members.start(silent);
    members.await_whole();
  }
}

TEST_CASE("a member that lost its disk rejoins its cluster with unchanged options (I4)") {
  for (std::size_t lost = 0; lost < 3; ++lost) {
    CAPTURE(lost);
    Supervised members;
    members.start_all();
    members.await_whole();
    members.write(1);
    const ClusterId cluster = members[0].status().cluster_id;
    const NodeId former = members[lost].id();
    members.lose_disk(lost);
    SUBCASE("while the others run") {}
    SUBCASE("while the others are stopped") {
      for (std::size_t i = 0; i < 3; ++i) {
        if (i != lost) members[i].kill();
      }
      members.start(lost);
      members.scheduler.run_for(20s);
      CHECK(members[lost].status().last_index == Index{});
      for (std::size_t i = 0; i < 3; ++i) {
        if (i != lost) members.start(i);
      }
    }
    if (!members[lost].running()) members.start(lost);
    members.await_whole();
    CHECK(members[lost].status().cluster_id == cluster);
    CHECK(members[lost].id() != former);
    members.write(lost);
    members.check_equal();
  }
}

TEST_CASE("no data is lost if all members lose their disks one after another") {
  Supervised members;
  members.start_all();
  members.await_whole();
  const ClusterId cluster = members[0].status().cluster_id;
  for (const std::size_t lost : {0, 1, 2, 0}) {
    members.write(lost);
    members.lose_disk(lost);
    members.start(lost);
    members.await_whole();
  }
  CHECK(members[0].status().cluster_id == cluster);
  members.check_equal();
}

TEST_CASE("if two of three members lose their disks at once, they form no new cluster and say what they wait for") {
  for (std::size_t survivor = 0; survivor < 3; ++survivor) {
    CAPTURE(survivor);
    Supervised members;
    members.start_all();
    members.await_whole();
    members.write(survivor);
    const Index last = members[survivor].status().last_index;
    const std::size_t lost[] = {(survivor + 1) % 3, (survivor + 2) % 3};
    for (const std::size_t i : lost) members.lose_disk(i);
    members.scheduler.run_for(5s);  // the survivor no longer leads, so it sends no entries to new members
    for (const std::size_t i : lost) members.start(i);
    members.scheduler.run_for(60s);
    for (const std::size_t i : lost) {
      CHECK(members[i].status().last_index == Index{});
      CHECK(mentions(Supervised::why(members[i]), members[survivor].address() + " holds data of cluster"));
      CHECK(mentions(Supervised::why(members[i]), "has no leader"));
    }
    CHECK(members[survivor].status().last_index >= last);
    CHECK_FALSE(members[survivor].status().leader);
    CHECK(mentions(Supervised::why(members[survivor]), "has no data"));
    CHECK_FALSE(mentions(Supervised::why(members[survivor]), "another cluster"));
  }
}

TEST_CASE("if all members lose their disks at once, they form a new cluster") {
  Supervised members;
  members.start_all();
  members.await_whole();
  const ClusterId cluster = members[0].status().cluster_id;
  for (std::size_t i = 0; i < 3; ++i) members.lose_disk(i);
  members.start_all();
  members.await_whole();
  CHECK(members[0].status().cluster_id != cluster);
}

TEST_CASE("listed members that lost their disks form no new cluster while an unlisted member calls them") {
  Supervised members(1, 4);
  for (std::size_t i = 0; i < 3; ++i) members[i].options().cluster = list;
  members[3].options().cluster.clear();
  members[3].options().join = list;
  members.start_all();
  members.await_whole();
  for (std::size_t i = 0; i < 3; ++i) members.lose_disk(i);
  members.start(1);
  members.scheduler.run_for(5s);
  members[3].kill();
  members[1].kill();
  for (std::size_t i = 0; i < 3; ++i) members.start(i);
  members.scheduler.run_for(30s);
  for (std::size_t i = 0; i < 3; ++i) CHECK(members[i].status().last_index == Index{});
  CHECK(mentions(Supervised::why(members[1]), "--join " + members[3].address()));
}

TEST_CASE("a member that has only moved is not replaced by an empty one at its old address") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    Supervised members(seed);
    members.start_all();
    members.await_whole();
    members.write(0);
    const NodeId moved = members[1].id();
    members[1].kill();
    members.lose_disk(2);
    const std::string host = members[1].host();
    members[1].move_to(members[2].host());
    members[2].move_to(host);
    members.scheduler.run_for(5s);
    members.start(2);
    members.start(1);
    members.await_whole();
    CHECK(members[1].id() == moved);
  }
}

TEST_CASE("a cluster continues after all its members have lost power and restarted") {
  Supervised members;
  members.start_all();
  members.await_whole();
  members.write(0);
  const ClusterId cluster = members[0].status().cluster_id;
  for (std::size_t i = 0; i < 3; ++i) members[i].lose_power([] { return false; });
  for (const std::size_t i : {2, 0, 1}) {
    members.start(i);
    members.scheduler.run_for(3s);
  }
  members.await_whole();
  CHECK(members[0].status().cluster_id == cluster);
  members.write(0);
  members.check_equal();
}

TEST_CASE("members that exchange their addresses keep their data and form the same cluster") {
  using Cycle = std::vector<std::size_t>;  // each takes the address of the next
  for (const Cycle& cycle : {Cycle{0, 1}, Cycle{1, 2}, Cycle{0, 2}, Cycle{0, 1, 2}, Cycle{2, 1, 0}}) {
    for (const bool others_run : {true, false}) {
      CAPTURE(fmt::format("{}", fmt::join(cycle, " ")));
      CAPTURE(others_run);
      Supervised members;
      members.start_all();
      members.await_whole();
      members.write(0);
      for (std::size_t i = 0; i < 3; ++i) {
        if (!others_run || std::count(cycle.begin(), cycle.end(), i) > 0) members[i].kill();
      }
      const std::string first = members[cycle.front()].host();
      for (std::size_t i = 0; i + 1 < cycle.size(); ++i) members[cycle[i]].move_to(members[cycle[i + 1]].host());
      members[cycle.back()].move_to(first);
      for (const std::size_t i : cycle) members.start(i);
      members.write(cycle.front());  // a majority is enough
      for (std::size_t i = 0; i < 3; ++i) {
        if (!members[i].running()) members.start(i);
      }
      members.await_whole();
      members.write(cycle.back());
      members.check_equal();
    }
  }
}

TEST_CASE("members that crash while they exchange their addresses still form the same cluster") {
  for (std::uint64_t seed = 1; seed <= flotilla::test::rounds(30); ++seed) {
    CAPTURE(seed);
    Supervised members(seed);
    members.start_all();
    members.await_whole();
    members.write(0);
    for (int round = 0; round < 4; ++round) {
      const std::size_t one = members.scheduler.below(3);
      const std::size_t other = (one + 1 + members.scheduler.below(2)) % 3;
      for (const std::size_t i : {one, other}) members[i].lose_power([&] { return members.scheduler.chance(0.5); });
      const std::string host = members[one].host();
      members[one].move_to(members[other].host());
      members[other].move_to(host);
      for (const std::size_t i : {one, other}) {
        members.start(i);
        members.scheduler.run_for(members.scheduler.between(0ms, 3s));
      }
    }
    members.await_whole();
    members.write(1);
    members.check_equal();
  }
}

TEST_CASE("a member's new address reaches the configuration even if the leader that first recorded it fails") {
  int lost = 0;
  for (std::uint64_t seed = 1; lost < 2 && seed <= 40; ++seed) {
    CAPTURE(seed);
    Supervised members(seed, 5);
    members.start_all();
    members.await_whole();
    SimMember& leader = members.leader();
    SimMember& moved = leader.host() == members[0].host() ? members[1] : members[0];
    // Without entries, the member could not prove that it belongs to the cluster.
    REQUIRE(members.scheduler.run_until([&] { return moved.durable_end().second == leader.durable_end().second; }, 5s));
    moved.kill();
    moved.move_to("10.0.0.9");
    REQUIRE(moved.start().has_value());
    const auto is_known_to = [&](const SimMember& member) {
      return member.core().configuration().find(moved.id())->address == moved.address();
    };
    REQUIRE(members.scheduler.run_until([&] { return is_known_to(leader); }, 5s));
    const auto cut_off = [&](const SimMember& member) {
      for (const auto& other : members.all) {
        if (other.get() != &leader && other.get() != &moved) members.network.partition(member.host(), other->host());
      }
    };
    cut_off(leader);
    REQUIRE(members.scheduler.run_until([&] { return is_known_to(moved); }, 1s));
    cut_off(moved);
    leader.kill();  // two of five members have the entry, and the others elect a leader
    members.scheduler.run_for(10s);
    members.network.heal_all();
    // The address is not lost if the new leader already knew it.
    if (members.scheduler.run_until([&] { return !is_known_to(moved); }, 10s)) ++lost;
    REQUIRE(leader.start().has_value());
    members.await_whole();
  }
  CHECK(lost == 2);
}

TEST_CASE("the leader reports a silent voter, how many more may fail, and the call that removes it") {
  Supervised members;
  members.start_all();
  members.await_whole();
  const NodeId former = members[0].id();
  const Address address = members[0].address();
  members.lose_disk(0);
  members[0].move_to("10.0.0.9");  // a new disk and a new address: it cannot take its old place
  members.start(0);
  members.scheduler.run_for(50s);
  members.warnings.clear();
  CHECK(members.leader().status().silent_voters.empty());
  members.scheduler.run_for(60s);
  REQUIRE(members.leader().status().members.size() == 4);
  const std::string said = members.leader().status().silent_voters;
  CAPTURE(said);
  CHECK(mentions(said, address + " has not answered this leader since 1970-01-01 00:00:"));
  CHECK(mentions(said, "needs 3 of its 4 voters, so it stops if one more fails"));
  CHECK(mentions(said, fmt::format("DB::remove(NodeId{{0x{:016x}}})", former.value)));
  CHECK(members.warnings == std::vector{said});
  members.leader().change(services::Change::remove(former), 10s);
  members.await_whole();
  members.scheduler.run_for(1s);
  CHECK(members.leader().status().silent_voters.empty());
}

TEST_CASE("a member that has asked to join under a wrong address can correct it") {
  Supervised members(1, 2);
  members[0].options().cluster = {members[0].address()};
  members[1].options().cluster.clear();
  members[1].options().join = {members[0].address()};
  members[1].options().advertise = "10.0.0.9:7000";
  members.start_all();
  REQUIRE(members.scheduler.run_until([&] { return members[0].status().members.size() == 2; }, 60s));
  members.scheduler.run_for(2s);
  members[1].kill();
  members[1].options().advertise.clear();
  members.start(1);
  CHECK(members.scheduler.run_until([&] { return members.is_whole(); }, 10s));
}

TEST_CASE("a member that gets its data back does not replace the voter whose address it takes") {
  Supervised members;
  members.start_all();
  members.await_whole();
  members.write(0);
  REQUIRE(&members.leader() == &members[0]);
  members.lose_disk(2);
  members.start(2);
  members[2].pause_apply(members.scheduler.now() + 1h);
  REQUIRE(members.scheduler.run_until([&] { return members[1].status().members.size() == 4; }, 60s));
  members[2].pause(members.scheduler.now() + 1h);
  members.scheduler.run_for(1s);
  const NodeId voter = members[1].id();
  for (const std::size_t i : {1, 2}) members[i].kill();
  std::swap(members[1].options().host, members[2].options().host);
  members.start(2);
  members.scheduler.run_for(500ms);
  members.start(1);
  members.await_whole();
  CHECK(members[0].core().configuration().is_voter(voter));
}

TEST_CASE("a replacement with an invented id at the old address does not block the repair") {
  Supervised members;
  members.start_all();
  members.await_whole();
  const NodeId old = members[2].id();
  members.lose_disk(2);
  members[0].change(services::Change::replace(old, {NodeId{7}, members[2].address(), true}), 5s);
  members.scheduler.run_for(10s);
  CHECK(members[0].status().members.size() == 3);
  members.start(2);
  members.await_whole();
}

TEST_CASE("members never form two clusters, even if they crash or lose a disk while they form one (D20)") {
  for (std::uint64_t seed = 1; seed <= flotilla::test::rounds(60); ++seed) {
    CAPTURE(seed);
    Supervised members(seed);
    members.one_log = false;
    members.start_all();
    std::set<ClusterId> committed;
    const auto watch = [&] {
      for (const auto& member : members.all) {
        if (!member->running()) continue;
        const Status status = member->status();
        if (status.cluster_id && status.commit_index) committed.insert(status.cluster_id);
      }
      return false;
    };
    const std::uint64_t disk_lost_in = members.scheduler.below(6);
    for (std::uint64_t crash = 0; crash < 6; ++crash) {
      members.scheduler.run_until(watch, members.scheduler.between(0ms, 700ms));
      const std::size_t i = members.scheduler.below(3);
      members[i].lose_power([&] { return members.scheduler.chance(0.5); });
      if (crash == disk_lost_in) members.lose_disk(i);
      members.scheduler.run_until(watch, members.scheduler.between(0ms, 300ms));
      members.start(i);
    }
    members.await_whole();
    members.write(0);
    members.check_equal();
    watch();
    CHECK(committed.size() == 1);
  }
}

TEST_SUITE_END();
