#include "raft/cluster.hpp"
#include "raft/state.hpp"

using namespace flotilla;
using namespace flotilla::raft;
using namespace flotilla::raft::testing;

namespace {

std::vector<ReadState> reads(Cluster& cluster, std::uint64_t id) {
  return std::exchange(cluster.member(id).reads, {});
}

}  // namespace

TEST_SUITE_BEGIN("raft.read_index");

TEST_CASE("a majority confirms a read index that covers everything committed before the read") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.propose(1, "x");
  cluster.settle();
  cluster.core(1).request_read(5);
  cluster.take(1);
  CHECK(reads(cluster, 1).empty());
  cluster.settle();
  const auto answered = reads(cluster, 1);
  REQUIRE(answered.size() == 1);
  CHECK(answered[0].id == 5);
  CHECK(answered[0].read_index == Index{2});
}

TEST_CASE("reads that arrive together share a round of heartbeats") {
  Cluster cluster(3);
  cluster.elect(1);
  for (std::uint64_t id = 1; id <= 100; ++id) cluster.core(1).request_read(id);
  cluster.take(1);
  CHECK(cluster.count_in_network<Heartbeat>() == 2);
  cluster.settle();
  CHECK(reads(cluster, 1).size() == 100);
}

TEST_CASE("followers and learners can ask the leader for a read index") {
  Configuration configuration = voters({1, 2});
  configuration.members.push_back(learner(3));
  Cluster cluster(3, configuration);
  cluster.elect(1);
  cluster.propose(1, "x");
  cluster.settle();
  for (std::uint64_t id : {2, 3}) {
    cluster.core(id).request_read(7);
    cluster.settle();
    const auto answered = reads(cluster, id);
    REQUIRE(answered.size() == 1);
    CHECK(answered[0].read_index == Index{2});
  }
}

TEST_CASE("a read fails immediately if no leader is known (C7)") {
  Cluster cluster(3);
  cluster.core(1).request_read(1);
  cluster.settle();
  const auto answered = reads(cluster, 1);
  REQUIRE(answered.size() == 1);
  CHECK_FALSE(answered[0].read_index.has_value());
}

TEST_CASE("a new leader holds reads until it has committed an entry of its own term (C5)") {
  Cluster cluster(3);
  cluster.filter = [](const Message& message) { return !body_of<AppendReply>(message); };
  cluster.elect(2);
  cluster.core(2).request_read(1);
  cluster.core(1).request_read(2);
  cluster.tick_all(3);
  CHECK(reads(cluster, 2).empty());
  CHECK(reads(cluster, 1).empty());
  cluster.filter = nullptr;
  cluster.tick_all(12);
  const auto own = reads(cluster, 2);
  REQUIRE(own.size() == 1);
  CHECK(own[0].read_index >= Index{1});
  REQUIRE(reads(cluster, 1).size() == 1);
}

TEST_CASE("a deposed leader confirms no read (C10)") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.isolate(1);
  cluster.core(1).request_read(1);
  cluster.settle();
  CHECK(reads(cluster, 1).empty());
  cluster.tick_all(12);
  // It stepped down, and reported it.
  const auto answered = reads(cluster, 1);
  REQUIRE(answered.size() == 1);
  CHECK_FALSE(answered[0].read_index.has_value());
}

TEST_CASE("an answer to an earlier round does not confirm a later read (C6)") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.core(1).request_read(1);
  cluster.take(1);
  std::deque<Message> first;
  cluster.filter = [&](const Message& message) {
    if (body_of<HeartbeatReply>(message)) first.push_back(message);
    return !body_of<HeartbeatReply>(message);
  };
  cluster.settle();
  cluster.core(1).request_read(2);
  cluster.filter = [](const Message&) { return false; };
  cluster.settle();
  REQUIRE(first.size() == 2);
  for (const Message& message : first) cluster.core(1).step(message);
  cluster.take(1);
  const auto answered = reads(cluster, 1);
  REQUIRE(answered.size() == 1);
  CHECK(answered[0].id == 1);
}

TEST_CASE("a confirmation that arrives twice counts once, and that of a learner does not count (C12)") {
  Configuration configuration = voters({1, 2, 3, 4, 5});
  configuration.members.push_back(learner(6));
  Cluster cluster(6, configuration);
  cluster.elect(1);
  cluster.filter = [](const Message& message) { return !body_of<HeartbeatReply>(message); };
  cluster.core(1).request_read(1);
  cluster.settle();
  const std::uint64_t round = 1;
  for (int i = 0; i < 3; ++i) cluster.send(2, 1, 1, HeartbeatReply{round});
  cluster.send(6, 1, 1, HeartbeatReply{round});
  cluster.send(9, 1, 1, HeartbeatReply{round});
  cluster.send(3, 1, 1, HeartbeatReply{round + 9});
  CHECK(reads(cluster, 1).empty());
  cluster.send(3, 1, 1, HeartbeatReply{round});
  CHECK(reads(cluster, 1).size() == 1);
}

TEST_CASE("in a joint configuration, a majority of both groups must confirm a read (C13)") {
  Configuration configuration = voters({1, 2, 3});
  configuration.members.push_back(learner(4));
  configuration.members.push_back(learner(5));
  Cluster cluster(5, configuration);
  cluster.elect(1);
  REQUIRE(cluster.core(1).propose_configuration(voters({1, 4, 5}), 0).has_value());
  cluster.filter = [](const Message& message) {
    return !body_of<AppendReply>(message) && !body_of<HeartbeatReply>(message);
  };
  cluster.settle();
  REQUIRE(cluster.core(1).configuration().joint());
  cluster.core(1).request_read(1);
  cluster.settle();
  for (std::uint64_t id : {4, 5}) cluster.send(id, 1, 1, HeartbeatReply{1});
  CHECK(reads(cluster, 1).empty());
  cluster.send(2, 1, 1, HeartbeatReply{1});
  CHECK(reads(cluster, 1).size() == 1);
}

TEST_CASE("a read that was sent to a lost leader fails") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.crash(1);
  cluster.core(2).request_read(1);
  cluster.tick_all(25);
  const auto answered = reads(cluster, 2);
  REQUIRE(answered.size() == 1);
  CHECK_FALSE(answered[0].read_index.has_value());
}

TEST_CASE("a read whose answer is lost fails after a limited time") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.filter = [](const Message& message) { return !body_of<ReadIndexReply>(message); };
  cluster.core(2).request_read(1);
  cluster.tick_all(20);
  const auto answered = reads(cluster, 2);
  REQUIRE(answered.size() == 1);
  CHECK_FALSE(answered[0].read_index.has_value());
}

TEST_CASE("an answer to a read that was not asked, or from another member than the leader, is ignored") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.send(1, 2, 1, ReadIndexReply{9, true, Index{1}});
  cluster.filter = [](const Message&) { return false; };
  cluster.core(2).request_read(1);
  cluster.settle();
  cluster.send(3, 2, 1, ReadIndexReply{1, true, Index{1}});
  CHECK(reads(cluster, 2).empty());
  cluster.send(1, 2, 1, ReadIndexReply{1, true, Index{1}});
  CHECK(reads(cluster, 2).size() == 1);
}

TEST_CASE("a member that does not lead refuses reads, and a leader refuses those of processes that are not members") {
  Cluster cluster(3);
  cluster.elect(1);
  const auto refused = [&](std::uint64_t from) {
    const auto* reply = body_of<ReadIndexReply>(cluster.network.back());
    return reply != nullptr && !reply->accepted && cluster.network.back().to == node_id(from);
  };
  cluster.send(3, 2, 1, ReadIndexRequest{4});
  CHECK(refused(3));
  cluster.send(9, 1, 1, ReadIndexRequest{4});
  CHECK(refused(9));
}

TEST_CASE("every read is answered when its leader steps down (C1)") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.filter = [](const Message& message) { return !body_of<HeartbeatReply>(message); };
  for (std::uint64_t id = 1; id <= 5; ++id) cluster.core(1).request_read(id);
  cluster.core(2).request_read(6);
  cluster.settle();
  cluster.filter = nullptr;
  cluster.send(3, 1, 9, Heartbeat{});
  cluster.settle();
  CHECK(reads(cluster, 1).size() == 5);
  CHECK(reads(cluster, 2).size() == 1);
}

TEST_CASE("a leader refuses a read while too many others wait for their confirmation") {
  Cluster cluster(3);
  cluster.elect(1);
  for (std::uint64_t id = 1; id <= pending_reads_max + 1; ++id) cluster.core(1).request_read(id);
  cluster.take(1);
  const auto answered = reads(cluster, 1);
  REQUIRE(answered.size() == 1);
  CHECK(answered[0].id == pending_reads_max + 1);
  CHECK_FALSE(answered[0].read_index);
}

TEST_CASE("a read is confirmed once the voter for which it waits is removed") {
  Cluster cluster(2);
  cluster.elect(1);
  cluster.crash(2);
  cluster.core(1).request_read(7);
  cluster.settle();
  REQUIRE(cluster.core(1).propose_configuration(voters({1}), 0));
  cluster.tick_all(2);
  const auto answered = reads(cluster, 1);
  REQUIRE(answered.size() == 1);
  CHECK(answered[0].read_index);
}

TEST_CASE("the bytes of an unfinished message keep the leader in office, but confirm no read") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.filter = [](const Message& message) { return message.from != node_id(1); };
  cluster.core(1).request_read(7);
  for (int i = 0; i < 40; ++i) {
    for (const std::uint64_t id : {1, 2, 3}) cluster.core(id).leader_is_sending();
    cluster.tick_all(1);
  }
  CHECK(cluster.core(1).role() == Role::leader);
  CHECK(cluster.core(2).leader_id() == node_id(1));
  CHECK(cluster.member(1).reads.empty());
}

TEST_SUITE_END();
