// A member installs a snapshot while one of its threads is late and the others continue.
#include <doctest/doctest.h>

#include "support/sim_members.hpp"

namespace late_threads_test {

using namespace flotilla;
using namespace flotilla::sim;
using namespace std::chrono_literals;

namespace {

/// A follower whose apply thread is paused until `resumes`. By then 200 log entries and a snapshot wait for the thread.
struct SlowToApply {
  Members members{short_log};
  SimMember& leader = *members.leader();
  SimMember& late = *members.follower();
  Duration resumes = members.scheduler.now() + 30s;

  SlowToApply() {
    late.pause_apply(resumes);
    members.write(leader, 4s);
    members.cut_off(late);
    members.write(leader, 4s);  // trims the entries that the follower needs
    members.network.heal_all();
    members.write(leader, 10s);
    REQUIRE(members.scheduler.now() < resumes);
  }
  void catches_up() {
    members.scheduler.run_for(10s);
    CHECK(late.snapshots_installed() == 1);
    CHECK_FALSE(late.status().fault);
    CHECK(late.status().applied_index == leader.status().applied_index);
  }
};

}  // namespace

TEST_SUITE_BEGIN("member.late_threads");

TEST_CASE("a member catches up although its loop thread is late when a snapshot is installed between two batches") {
  SlowToApply test;
  test.members.scheduler.run_for(test.resumes - test.members.scheduler.now() - 1ms);
  test.late.pause_loop(test.resumes + 50ms);
  test.catches_up();
}

TEST_CASE("a member catches up although its log is trimmed while it still removes the replaced database") {
  SlowToApply test;
  const Index before = test.late.content().second;
  REQUIRE(test.members.scheduler.run_until([&] { return test.late.content().second > before; }));
  // The first batch is applied; the installation is next.
  test.late.prolong_apply(test.members.scheduler.now() + 2s);
  test.catches_up();
}

TEST_CASE("a slow backup delays neither the sending nor the installation of a snapshot") {
  Members members{short_log};
  SimMember& leader = *members.leader();
  SimMember& away = *members.follower();
  away.kill();
  members.write(leader, 3s);
  REQUIRE(away.start().has_value());
  int ended = 0;
  for (SimMember* const one : {&leader, &away}) {
    one->pause_backups(members.scheduler.now() + 40s);
    one->member().backup(one->options().data_dir / "backup",
                         [&](const Result<void>& done) { ended += done ? 1 : 100; });
  }
  CHECK(members.scheduler.run_until([&] { return away.status().snapshots_installed > 0; }, 30s));
  CHECK(ended == 0);
  members.scheduler.run_for(41s);
  CHECK(ended == 2);
}

TEST_CASE("a member catches up although a snapshot includes entries that apply_interval still holds back") {
  Members members([](MemberOptions& options) {
    short_log(options);
    options.apply_interval = 5s;
  });
  SimMember& leader = *members.leader();
  SimMember& late = members.add_learner();
  const std::uint64_t installed = late.snapshots_installed();
  members.write(leader, 10s);
  const Index was = late.status().applied_index;
  while (late.status().applied_index == was) members.write(leader, 20ms);
  // It has just applied, so it holds back what is committed from now on.
  members.write(leader, 100ms);
  REQUIRE(late.status().applied_index < late.status().commit_index);
  members.cut_off(late);
  members.write(leader, 3s);
  members.network.heal_all();
  members.write(leader, 10s);
  members.scheduler.run_for(10s);
  CHECK(late.snapshots_installed() == installed + 1);
  CHECK_FALSE(late.status().fault);
  CHECK(late.status().applied_index == leader.status().applied_index);
}

TEST_SUITE_END();

}  // namespace late_threads_test
