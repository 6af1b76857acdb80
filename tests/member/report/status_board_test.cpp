#include "member/report/status_board.hpp"

#include <doctest/doctest.h>

#include "support/led_core.hpp"

namespace status_board_test {

using namespace flotilla;

TEST_SUITE_BEGIN("member.status_board");

TEST_CASE("the status shows a new member only when its entry is committed") {
  raft::Core core = test::core_of(test::voters(1));
  test::lead(core);
  member::StatusBoard board;
  board.publish(core, {});
  raft::Configuration wanted = core.configuration();
  wanted.members.push_back({NodeId{2}, "h:2", false});
  REQUIRE(core.propose_configuration(wanted, 0));
  CHECK_FALSE(board.publish(core, {}));
  CHECK(board.get().members.size() == 1);
  test::write_all(core);
  CHECK(board.publish(core, {}));
  CHECK(board.get().members.size() == 2);
}

TEST_CASE("a leader that has stopped no longer says that it leads") {
  raft::Core core = test::core_of(test::voters(1));
  test::lead(core);
  member::StatusBoard board;
  board.publish(core, {});
  CHECK(board.is_leader());
  board.end(Error(Errc::io_error));
  CHECK_FALSE(board.is_leader());
  CHECK_FALSE(board.leader().has_value());
}

TEST_SUITE_END();

}  // namespace status_board_test
