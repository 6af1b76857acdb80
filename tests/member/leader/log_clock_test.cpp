#include "member/leader/log_clock.hpp"

#include <doctest/doctest.h>

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::member::LogClock;

namespace {

constexpr NodeId self{1}, second{2}, third{3};
constexpr std::uint64_t second_us = 1'000'000;
constexpr std::uint64_t today = 1'800'000'000 * second_us;
constexpr std::uint64_t years = 365 * 24 * 3600 * second_us;

}  // namespace

TEST_SUITE_BEGIN("member.log_clock");

TEST_CASE("a leader adds the time that passes to the clock that it read when its term began") {
  LogClock clock;
  clock.heard(self, today, 5s);
  clock.begin_term(today - 20 * years, 5s);  // the cluster was down for a long time
  CHECK(clock.time(5s) == today);
  CHECK(clock.time(7s) == today + 2 * second_us);
  CHECK(clock.ahead(7s) == 0s);
}

TEST_CASE("of three clocks, one that is ten years ahead or behind is ignored") {
  for (const std::uint64_t wrong : {today + 10 * years, today - 10 * years}) {
    for (const NodeId wrong_member : {self, second, third}) {
      LogClock clock;
      for (const NodeId member : {self, second, third}) clock.heard(member, member == wrong_member ? wrong : today, 5s);
      clock.begin_term(today - second_us, 5s);
      CHECK(clock.time(5s) == today);
      CHECK(std::chrono::abs(clock.deviation(wrong_member, 5s)) == 10 * 365 * 24h);
    }
  }
}

TEST_CASE("clocks before 1970 or after 2200 do not set the time of the log, which could never be corrected") {
  for (const std::uint64_t wrong : {std::uint64_t{0} - 5 * second_us, today + 300 * years}) {
    LogClock clock;
    for (const NodeId member : {self, second, third}) clock.heard(member, wrong, 5s);
    clock.begin_term(today, 5s);
    CHECK(clock.time(5s) == today);
    for (const NodeId member : {self, second, third}) clock.heard(member, today + 60 * second_us, 65s);
    clock.begin_term(clock.time(65s), 65s);
    CHECK(clock.time(65s) == today + 60 * second_us);
  }
}

TEST_CASE("of two clocks the earlier one counts, because time that is behind can catch up") {
  LogClock clock;
  clock.heard(self, today + 10 * years, 5s);
  clock.heard(second, today, 5s);
  clock.begin_term(0, 5s);
  CHECK(clock.time(5s) == today);
}

TEST_CASE("a member that starts late decides at once which of two clocks is right, but a new member does not") {
  for (const NodeId late : {third, NodeId{4}}) {
    LogClock clock;
    clock.heard(self, today, 0s);
    clock.heard(second, today - years, 0s);
    clock.begin_term(0, 0s, {self, second, third});
    clock.heard(late, today + 3 * second_us, 3s);
    CHECK(clock.time(3s) == today + 3 * second_us - (late == third ? 0 : years));
  }
}

TEST_CASE("a member that starts late does not decide alone after the leader was paused") {
  LogClock clock;
  clock.heard(self, today, 0s);
  clock.heard(second, today + 5 * second_us, 0s);
  clock.begin_term(0, 0s, {self, second, third});
  clock.heard(third, today + years, 100s);
  CHECK(clock.time(100s) == today + 100 * second_us);
}

TEST_CASE("a tie that has ended does not let a short jump count when a member starts late") {
  LogClock clock;
  clock.heard(self, today, 0s);
  clock.heard(second, today + 5 * second_us, 0s);
  clock.begin_term(0, 0s, {self, second, third});
  clock.heard(second, today + 10 * second_us, 10s);
  clock.follow(10s);
  for (const NodeId member : {second, third}) clock.heard(member, today + years, 20s);
  CHECK(clock.time(20s) == today + 20 * second_us);
}

TEST_CASE("if one of two clocks agrees with the log, a slow one does not stop its time") {
  LogClock clock;
  for (std::uint64_t seconds = 0; seconds < 200; seconds += 10) {
    const Duration now = std::chrono::seconds(seconds);
    const std::uint64_t right = today + seconds * second_us;
    clock.heard(self, right, now);
    clock.heard(second, right - years, now);
    seconds == 0 ? clock.begin_term(today, now) : clock.follow(now);
    REQUIRE(clock.time(now) == right);
  }
}

TEST_CASE("while the log is ahead of the clocks, its time advances at nine tenths of the normal speed") {
  LogClock clock;
  clock.heard(self, today, 0s);
  clock.begin_term(today + 10 * second_us, 0s);
  CHECK(clock.time(0s) == today + 10 * second_us);
  CHECK(clock.ahead(0s) == 10s);
  CHECK(clock.time(5s) == today + 10 * second_us + 4'500'000);
  CHECK(clock.ahead(5s) == 9500ms);
  // By now the clock has caught up.
  CHECK(clock.time(101s) == today + 101 * second_us);
  CHECK(clock.ahead(101s) == 0s);
}

TEST_CASE("the log's time follows a jump of the clocks only if the jump lasts for a minute") {
  for (const bool lasts : {false, true}) {
    LogClock clock;
    clock.heard(self, today, 0s);
    clock.begin_term(0, 0s);
    std::uint64_t before = 0;
    for (Duration now = 0s; now <= 200s; now += LogClock::interval) {
      const auto passed = static_cast<std::uint64_t>(now / 1us);
      const bool wrong = now >= 50s && (lasts || now < 90s);
      clock.heard(self, today + passed + (wrong ? 10 * years : 0), now);
      clock.follow(now);
      const bool followed = wrong && now >= 40s + LogClock::jumps_min * LogClock::interval;
      CHECK(clock.time(now) == today + passed + (followed ? 10 * years : 0));
      CHECK(clock.time(now) >= before);
      before = clock.time(now);
    }
  }
}

TEST_CASE("when the clocks are set back, the log's time advances slowly and never decreases (I1)") {
  LogClock clock;
  clock.heard(self, today, 0s);
  clock.begin_term(0, 0s);
  std::uint64_t before = clock.time(0s);
  for (Duration now = 1s; now <= 1200s; now += 1s) {
    clock.heard(self, today - 100 * second_us + static_cast<std::uint64_t>(now / 1us), now);
    clock.follow(now);
    CHECK(clock.time(now) > before);
    before = clock.time(now);
  }
  CHECK(clock.time(1200s) == today + 1100 * second_us);
}

TEST_CASE("a leader that was paused does not follow its own wrong clock before it hears the others again") {
  LogClock clock;
  for (const NodeId member : {self, second, third}) clock.heard(member, member == self ? today + years : today, 0s);
  clock.begin_term(0, 0s);
  clock.heard(self, today + years + 1000 * second_us, 1000s);
  clock.follow(1000s);
  CHECK(clock.time(1000s) == today + 1000 * second_us);
}

TEST_CASE("the log's time neither decreases nor jumps if clocks are compared as of a moment before the term began") {
  for (const std::uint64_t log_time : {today - second_us, today + 10 * second_us}) {
    LogClock clock;
    clock.heard(self, today, 5s);
    clock.begin_term(log_time, 5s + 3ms);
    const std::uint64_t before = clock.time(5s + 3ms);
    clock.follow(5s);
    CHECK(clock.time(5s) == before);
    CHECK(clock.time(5s + 3ms) >= before);
    CHECK(clock.time(5s + 3ms) <= before + 3'000);
  }
}

TEST_CASE("a clock that was not heard for a minute is ignored") {
  LogClock clock;
  clock.heard(second, today, 0s);
  clock.heard(third, today, 0s);
  clock.heard(self, today + years, 61s);
  clock.begin_term(0, 61s);
  CHECK(clock.time(61s) == today + years);
}

TEST_SUITE_END();
