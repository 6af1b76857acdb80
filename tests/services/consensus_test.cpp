#include "services/consensus.hpp"

#include <doctest/doctest.h>

#include "net/support.hpp"
#include "services/support.hpp"

namespace consensus_test {

using namespace flotilla;
using namespace flotilla::services;
using namespace flotilla::test;
using namespace std::chrono_literals;

class Member {
 public:
  Member(testing::SimNetwork& network, testing::SimScheduler& scheduler, std::uint64_t id)
      : host_(network, scheduler, "host" + std::to_string(id)),
        mux_(host_.loop, host_.transport, {}),
        hello_{.cluster_id = {1, 2},
               .node_id = NodeId{id},
               .incarnation = 1,
               .address = "host" + std::to_string(id) + ":1",
               .earlier_sessions = {}},
        consensus(context_of(host_, mux_, hello_), {.wall_clock = [] { return 1u; }},
                  {.message = [](const raft::Message&) {},
                   .clock = [](NodeId, std::uint64_t) {},
                   .copy_wanted = [](NodeId, Index) {},
                   .shortage = [](NodeId, std::optional<Errc>) {},
                   .fenced = [](NodeId, bool) {},
                   .unreachable = [](NodeId, bool) {},
                   .refuse = [](const net::Hello&) { return std::nullopt; },
                   .rolled_back = [](const Error&) {}}) {
    REQUIRE(mux_.listen(hello_.address));
  }
  MemberInfo info() const { return {hello_.node_id, hello_.address, true}; }

 private:
  Host host_;
  net::Mux mux_;
  net::Hello hello_;

 public:
  Consensus consensus;
};

TEST_SUITE_BEGIN("services.consensus");

TEST_CASE("a member tells its candidacy to the other members") {
  testing::SimScheduler scheduler;
  testing::SimNetwork network{scheduler};
  Member sender(network, scheduler, 1);
  Member other(network, scheduler, 2);
  sender.consensus.set_members({sender.info(), other.info()});
  scheduler.run_for(1s);
  const Candidacy candidacy{.priority = 5, .is_fit = false, .map_bytes = 1u << 20};
  sender.consensus.tell(candidacy);
  scheduler.run_for(1s);
  CHECK(other.consensus.candidacy_of(NodeId{1}) == candidacy);
}

TEST_CASE("a new member answers every member of the largest cluster") {
  testing::SimScheduler scheduler;
  testing::SimNetwork network{scheduler};
  Member newcomer(network, scheduler, 64);
  std::vector<std::unique_ptr<Member>> others;
  for (std::uint64_t id = 1; id < 64; ++id) {
    Member& other = *others.emplace_back(std::make_unique<Member>(network, scheduler, id));
    other.consensus.set_members({other.info(), newcomer.info()});
    scheduler.run_for(100ms);
    REQUIRE(other.consensus.all_connected());
  }
}

TEST_SUITE_END();

}  // namespace consensus_test
