// The time in the log while the clock of one member is wrong. Three real members run in virtual time.
#include <doctest/doctest.h>

#include "support/sim_members.hpp"
#include "support/supervised.hpp"

using namespace flotilla;
using namespace flotilla::sim;
using namespace std::chrono_literals;

TEST_SUITE_BEGIN("member.log_time");

TEST_CASE("a leader whose clock is ten years ahead uses the time of the other members in the log") {
  std::size_t made = 0;
  Members members([&](MemberOptions& options) {
    if (made++ == 1) options.clock_ahead = 10ull * 365 * 24 * 3'600'000'000;
  });
  SimMember& wrong = *members.all[1];
  for (int turn = 0; turn < 3; ++turn) {
    wrong.change(services::Change::transfer(wrong.id()), 30s);
    REQUIRE(members.scheduler.run_until([&] { return members.leader() == &wrong; }, 60s));
    wrong.append("list", false, 30s);  // the command checks the time that it gets
    members.scheduler.run_for(100s);
    wrong.append("list", false, 30s);
    members.scheduler.run_for(5s);
    CHECK(wrong.status().time_ahead == 0ms);
    CHECK(wrong.status().clock_ahead > 9 * 365 * 24h);
    CHECK(std::chrono::abs(members.all[0]->status().clock_ahead) < 1s);
    members.all[0]->change(services::Change::transfer(members.all[0]->id()), 30s);
    members.scheduler.run_for(5s);
  }
  CHECK(members.history.succeeded() == 6);
  CHECK(members.history.first_broken() == std::nullopt);
}

TEST_CASE("the wrong clock of the member that forms the cluster does not enter the log") {
  for (const std::size_t wrong : {0, 1, 2}) {
    Supervised members;
    members[wrong].options().clock_ahead = 24 * 3'600'000'000ull;
    members.start_all();
    members.await_whole();
    members.scheduler.run_for(20s);
    CHECK(members.leader().status().time_ahead < 1s);
  }
}

TEST_CASE("a member that leads right after a pause does not use the old clocks that waited for it") {
  Members members;
  for (int round = 0; round < 4; ++round) {
    SimMember& paused = *members.follower();
    paused.pause(members.scheduler.now() + 8s);
    members.scheduler.run_for(8s);
    members.leader()->change(services::Change::transfer(paused.id()), 30s);
    REQUIRE(members.scheduler.run_until([&] { return members.leader() == &paused; }, 60s));
    members.write(paused, 100ms);
    CHECK(members.scheduler.now() - std::chrono::microseconds(paused.core().last_time()) < 1s);
  }
}

TEST_CASE("the old clocks of learners that have stopped during a pause do not count as slow") {
  Members members;
  members.adjust = [](MemberOptions& options) { options.join_as_learner = true; };
  for (int i = 0; i < 3; ++i) members.add({members.all[0]->address()});
  members.scheduler.run_for(20s);
  SimMember& paused = *members.follower();
  paused.pause(members.scheduler.now() + 30s);
  members.scheduler.run_for(11s);
  for (const std::size_t learner : {3, 4, 5}) members.all[learner]->pause(members.scheduler.now() + 1h);
  members.scheduler.run_for(21s);
  CHECK(std::chrono::abs(paused.status().clock_ahead) < 1s);
}

TEST_CASE("a clock that jumps while its member is paused does not move the time of the log") {
  Members members;
  SimMember& paused = *members.follower();
  paused.pause(members.scheduler.now() + 8s);
  paused.options().clock_ahead = 3'600'000'000;
  members.scheduler.run_for(8s);
  members.leader()->change(services::Change::transfer(paused.id()), 30s);
  REQUIRE(members.scheduler.run_until([&] { return members.leader() == &paused; }, 60s));
  members.write(paused, 100ms);
  CHECK(std::chrono::abs(members.scheduler.now() - std::chrono::microseconds(paused.core().last_time())) < 1s);
}

TEST_CASE("if all clocks are set forward, no member says that its clock differs from the others") {
  std::size_t warnings = 0;
  Members members([&](MemberOptions& options) {
    options.log_sink = [&](LogLevel, std::string_view line) { warnings += line.starts_with("the clock of this"); };
  });
  const auto set_forward = [](SimMember& member) { member.options().clock_ahead += 3'600'000'000; };
  for (const auto& member : members.all) set_forward(*member);
  for (int second = 0; second < 60; ++second) {
    members.scheduler.run_for(1s);
    for (const auto& member : members.all) CHECK(std::chrono::abs(member->status().clock_ahead) < 1s);
  }
  CHECK(warnings == 0);
  set_forward(*members.all[1]);
  members.scheduler.run_for(40s);
  CHECK(members.all[1]->status().clock_ahead > 59min);
  CHECK(warnings == 1);
}

TEST_SUITE_END();
