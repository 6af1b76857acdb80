#include "raft/cluster.hpp"

using namespace flotilla;
using namespace flotilla::raft;
using namespace flotilla::raft::testing;

TEST_SUITE_BEGIN("raft.transfer");

TEST_CASE("leadership moves to the chosen voter immediately, although all members hear from the leader (A22)") {
  Cluster cluster(5);
  cluster.elect(1);
  cluster.tick_all(1);
  REQUIRE(cluster.core(1).transfer_leadership(node_id(4)).has_value());
  cluster.settle();
  CHECK(cluster.leader() == 4);
  CHECK(cluster.core(1).leader_id() == node_id(4));
  CHECK(cluster.core(4).term() == Term{2});
}

TEST_CASE("the chosen voter first gets the whole log (C19)") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.isolate(3);
  cluster.propose(1, "x");
  cluster.settle();
  cluster.heal();
  REQUIRE(cluster.core(1).transfer_leadership(node_id(3)).has_value());
  CHECK(cluster.count_in_network<TimeoutNow>() == 0);
  cluster.core(1).unreachable(node_id(3));
  cluster.tick_all(2);
  CHECK(cluster.leader() == 3);
  CHECK(cluster.applied(3) == "x ");
}

TEST_CASE("proposals are refused during a transfer, for a limited time (C19)") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.crash(3);
  REQUIRE(cluster.core(1).transfer_leadership(node_id(3)).has_value());
  CHECK(cluster.core(1).transfer_pending());
  const auto refused = cluster.core(1).propose(EntryType::command, {}, 0);
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error() == Errc::proposal_dropped);
  const auto change = cluster.core(1).propose_configuration(voters({1, 2}), 0);
  REQUIRE_FALSE(change.has_value());
  CHECK(change.error() == Errc::proposal_dropped);
  cluster.tick_all(10);
  CHECK_FALSE(cluster.core(1).transfer_pending());
  CHECK(cluster.leader() == 1);
  cluster.propose(1, "x");
  cluster.settle();
  CHECK(cluster.applied(2) == "x ");
}

TEST_CASE("leadership can be transferred only to another voter (C20)") {
  Configuration configuration = voters({1, 2});
  configuration.members.push_back(learner(3));
  Cluster cluster(3, configuration);
  cluster.elect(1);
  for (std::uint64_t id : {1, 3, 9}) {
    CAPTURE(id);
    const auto refused = cluster.core(1).transfer_leadership(node_id(id));
    REQUIRE_FALSE(refused.has_value());
    CHECK(refused.error() == Errc::invalid_argument);
  }
  CHECK(cluster.core(2).transfer_leadership(node_id(1)).error() == Errc::not_leader);
}

TEST_CASE("during a transfer, a second target is refused, but the same one is not") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.filter = [](const Message&) { return false; };
  REQUIRE(cluster.core(1).transfer_leadership(node_id(2)).has_value());
  CHECK(cluster.core(1).transfer_leadership(node_id(2)).has_value());
  CHECK(cluster.core(1).transfer_leadership(node_id(3)).error() == Errc::overloaded);
}

TEST_CASE("a learner, a removed member or a new process ignores the order to start an election (C20, D12)") {
  Configuration configuration = voters({1, 2});
  configuration.members.push_back(learner(3));
  Cluster cluster(3, configuration);
  cluster.add(9);
  cluster.elect(1);
  cluster.send(1, 3, 1, TimeoutNow{});
  cluster.send(1, 9, 1, TimeoutNow{});
  CHECK(cluster.core(3).role() == Role::follower);
  CHECK(cluster.core(9).role() == Role::follower);
}

TEST_CASE("a member whose data is wrong ignores the order to start an election (P8)") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.core(2).set_reluctant(true);
  cluster.send(1, 2, 1, TimeoutNow{});
  CHECK(cluster.core(2).role() == Role::follower);
  cluster.core(2).set_reluctant(false);
  cluster.send(1, 2, 1, TimeoutNow{});
  CHECK(cluster.core(2).role() != Role::follower);
}

TEST_CASE("an order that does not come from the current leader is ignored") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.send(3, 2, 1, TimeoutNow{});
  CHECK(cluster.core(2).role() == Role::follower);
  cluster.depose_and_elect(3);
  cluster.send(1, 2, 1, TimeoutNow{});
  CHECK(cluster.core(2).role() == Role::follower);
}

TEST_CASE("a repeated order starts only one election") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.filter = [](const Message&) { return false; };
  cluster.send(1, 2, 1, TimeoutNow{});
  cluster.send(1, 2, 1, TimeoutNow{});
  CHECK(cluster.core(2).term() == Term{2});
}

TEST_CASE("a transfer keeps the entries that were proposed before it") {
  Cluster cluster(3);
  cluster.elect(1);
  for (const char* text : {"a", "b", "c"}) cluster.propose(1, text);
  REQUIRE(cluster.core(1).transfer_leadership(node_id(2)).has_value());
  cluster.settle();
  CHECK(cluster.leader() == 2);
  for (std::uint64_t id : {1, 2, 3}) CHECK(cluster.applied(id) == "a b c ");
}

TEST_CASE("a leader that demotes itself passes over a voter whose late refusal has raised doubts about its disk") {
  Cluster cluster(4);
  cluster.elect(1);
  NodeId successor;
  cluster.filter = [&](const Message& message) {
    if (body_of<TimeoutNow>(message) != nullptr) successor = message.to;
    return false;
  };
  Configuration wanted = voters({1, 2, 3, 4});
  wanted.members[0].voter = false;
  REQUIRE(cluster.core(1).propose_configuration(wanted, 0).has_value());
  cluster.settle();
  const auto answer = [&](std::uint64_t from, const AppendReply& reply) {
    cluster.core(1).step({node_id(from), node_id(1), cluster.core(1).term(), reply});
  };
  AppendReply accepted, refused;
  accepted.accepted = true;
  accepted.match_index = cluster.core(1).last_index();
  refused.rejected_index = Index{1};
  answer(2, accepted);
  answer(2, refused);
  REQUIRE(cluster.core(1).progress(node_id(2))->rolled_back);
  answer(3, accepted);
  answer(4, accepted);
  cluster.settle();
  CHECK(successor == node_id(3));
}

TEST_SUITE_END();
