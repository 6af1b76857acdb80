#include "member/report/recently.hpp"

#include <doctest/doctest.h>

using namespace flotilla;
using flotilla::member::Recently;
using namespace std::chrono_literals;

namespace {

/// A member that does `rate` of everything per second.
struct BusyMember {
  void run_for_a_second(std::uint64_t rate, Duration command_time) {
    now += 1s;
    for (std::uint64_t i = 0; i < rate; ++i) commands.add(command_time);
    total += rate;
    REQUIRE(recently.due(now));
    add();
    CHECK_FALSE(recently.due(now + 999ms));
  }
  void add() { recently.add(now, {commands.counts(), 2 * total, 3 * total, 4 * total, commands.counts()}); }
  Metrics metrics() const {
    Metrics metrics;
    recently.report(metrics);
    return metrics;
  }

  Recently recently;
  Histogram commands;
  std::uint64_t total = 0;
  Duration now = 1h;
};

}  // namespace

TEST_SUITE_BEGIN("member.recently");

TEST_CASE("the last second and the last ten seconds count only what happened in them") {
  BusyMember member;
  member.add();
  CHECK(member.metrics().last_second.time == 0ms);
  for (std::uint64_t second = 1; second <= 25; ++second) {
    CAPTURE(second);
    member.run_for_a_second(second * 10, second == 25 ? 1ms : 8ms);
    const Metrics now = member.metrics();
    CHECK(now.last_second.time == 1s);
    CHECK(now.last_second.commands == second * 10);
    CHECK(now.last_second.applied_entries == second * 20);
    CHECK(now.last_second.reads == second * 30);
    CHECK(now.last_second.linearizable_reads == second * 40);
    const std::uint64_t first = second <= 10 ? 1 : second - 9;
    const std::uint64_t sum = (first + second) * (second - first + 1) / 2;
    CHECK(now.last_ten_seconds.time == std::chrono::seconds(second - first + 1));
    CHECK(now.last_ten_seconds.commands == sum * 10);
    CHECK(now.last_ten_seconds.linearizable_reads == sum * 40);
  }
  const Metrics last = member.metrics();
  CHECK(last.last_second.p99 >= 1ms);
  CHECK(last.last_second.p99 <= 1125us);
  CHECK(last.last_ten_seconds.p50 >= 8ms);
  CHECK(last.last_ten_seconds.p50 <= 9ms);
}

TEST_CASE("the history of syncs shows a slow disk at once, and for ten minutes") {
  BusyMember member;
  member.add();
  member.run_for_a_second(14'000, 1ms);
  member.run_for_a_second(3, 300ms);
  CHECK(member.metrics().sync_history.back() >= 300ms);
  for (int second = 0; second < 590; ++second) member.run_for_a_second(1, 1ms);
  CHECK(member.metrics().sync_history.size() == 60);
  CHECK(member.metrics().sync_history.front() >= 300ms);
  CHECK(member.metrics().sync_history.back() < 2ms);
  member.now += 30s;  // it stands still
  member.run_for_a_second(1, 1ms);
  const auto history = member.metrics().sync_history;
  CHECK(history.size() == 60);
  CHECK(history.front() < 2ms);
  CHECK(history[58] == 0ms);
}

TEST_CASE("a member that has stopped does nothing any more") {
  BusyMember member;
  member.add();
  member.run_for_a_second(5, 1ms);
  CHECK(member.metrics().last_second.commands == 5);
  member.recently.end();
  CHECK(member.metrics().last_second.commands == 0);
  CHECK(member.metrics().last_ten_seconds.commands == 0);
}

TEST_SUITE_END();
