// Which proposals a leader accepts, and which entries it makes of them.
#include "raft/cluster.hpp"

namespace proposal_test {

using namespace flotilla;
using namespace flotilla::raft;
using namespace flotilla::raft::testing;

TEST_SUITE_BEGIN("raft.replication");

TEST_CASE("proposals that arrive together share an append") {
  Cluster cluster(2);
  cluster.elect(1);
  for (int i = 0; i < 50; ++i) cluster.propose(1, "x");
  cluster.take(1);
  CHECK(cluster.count_in_network<AppendRequest>() == 1);
}

TEST_CASE("proposals are refused while too many bytes wait for a majority, and accepted afterwards (B16)") {
  Cluster cluster(3, std::nullopt, [](CoreOptions& options) { options.uncommitted_bytes_max = 1000; });
  cluster.elect(1);
  cluster.filter = [](const Message&) { return false; };
  unsigned taken = 0;
  while (cluster.core(1).propose(EntryType::command, SharedBytes(std::string(100, 'x')), 0).has_value()) ++taken;
  CHECK(taken == 7);
  CHECK(cluster.core(1).propose(EntryType::command, {}, 0).has_value());  // a small one fits
  cluster.settle();
  cluster.filter = nullptr;
  cluster.tick_all(12);
  CHECK(cluster.core(1).uncommitted_bytes() == 0);
  CHECK(cluster.core(1).propose(EntryType::command, SharedBytes(std::string(5000, 'x')), 0).has_value());
}

TEST_CASE("a refused proposal has the reason in its error") {
  Cluster cluster(3);
  const auto refused = cluster.core(1).propose(EntryType::command, {}, 0);
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error() == Errc::not_leader);
}

TEST_CASE("the position of a proposal names its term, so another leader's entry there is recognized (B10, B20)") {
  Cluster cluster(3);
  cluster.elect(1);
  cluster.isolate(1);
  const Core::Position lost = cluster.propose(1, "lost");
  cluster.settle();
  cluster.tick_all(60);
  REQUIRE(cluster.leader().has_value());
  REQUIRE(cluster.leader() != 1);
  cluster.propose(*cluster.leader(), "kept");
  cluster.heal();
  cluster.tick_all(30);
  CHECK(cluster.core(1).term_at(lost.index) != lost.term);
  CHECK(cluster.applied(1) == "kept ");
}

TEST_CASE("time never decreases along the log, even if the clock of a caller goes back") {
  Cluster cluster(3);
  cluster.elect(1);
  for (std::uint64_t time : {500u, 300u, 700u, 0u})
    REQUIRE(cluster.core(1).propose(EntryType::command, {}, time).has_value());
  cluster.settle();
  cluster.depose_and_elect(2);
  REQUIRE(cluster.core(2).propose(EntryType::command, {}, 1).has_value());
  cluster.settle();
  std::vector<std::uint64_t> times;
  for (const Entry& at : cluster.member(3).state) times.push_back(at.time);
  CHECK(times == std::vector<std::uint64_t>{0, 500, 500, 700, 700, 700, 700});
}

TEST_CASE("entries carry the checksum of their record") {
  Cluster cluster(2);
  cluster.elect(1);
  cluster.propose(1, "x");
  cluster.settle();
  for (const Entry& at : cluster.disk(2).entries) CHECK(at.crc == record_crc(at));
}

TEST_SUITE_END();

}  // namespace proposal_test
