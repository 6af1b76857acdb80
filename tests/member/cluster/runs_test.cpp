#include "member/cluster/runs.hpp"

#include <doctest/doctest.h>

#include "support/store_fixture.hpp"

namespace runs_test {

using namespace flotilla;

TEST_SUITE_BEGIN("member.runs");

TEST_CASE("an older copy of a directory is refused, even if the newer start is in the log but not applied yet") {
  const test::TempDir directory;
  const auto store = test::open_store(directory / "state");
  const raft::Entry start{.type = raft::EntryType::session,
                          .payload = SharedBytes(state::encode_session({NodeId{2}, 5, 77, {}}))};
  const member::Runs runs(*store, {start});
  CHECK_FALSE(runs.refuse({.node_id = NodeId{2}, .incarnation = 5, .session = 77}).has_value());
  const auto refused = runs.refuse({.node_id = NodeId{2}, .incarnation = 5, .session = 78});
  REQUIRE(refused.has_value());
  CHECK(*refused == Errc::rolled_back);
}

TEST_SUITE_END();

}  // namespace runs_test
