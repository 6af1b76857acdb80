#include "member/apply/slow_command.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

using namespace flotilla;
using flotilla::member::SlowCommand;
using flotilla::state::RunningCommandName;
using namespace std::chrono_literals;

namespace {

struct Watch {
  /// Lets a command run for `span`, with a tick every 20 ms, and one tick after its end.
  void run(const std::string& name, Duration span) {
    ++index;
    const Duration end = now + span;
    for (now += 7ms; now < end; now += 20ms) slow.tick(now, RunningCommandName{index, name});
    slow.tick(now, std::nullopt);
  }

  std::vector<std::string> lines;
  const LogSink sink = [this](LogLevel level, std::string_view line) {
    CHECK(level == LogLevel::warning);
    lines.emplace_back(line);
  };
  SlowCommand slow{sink};
  Index index;
  Duration now = 1h;
};

}  // namespace

TEST_SUITE_BEGIN("member.slow_command");

TEST_CASE("a queue of slow commands counts like one long command, but steady work and other waits do not") {
  const auto held_up = [](std::uint64_t committed_ahead, bool runs) {
    Watch watch;
    for (int second = 0; second <= 20; ++second, watch.now += 1s) {
      if (runs) ++watch.index;
      watch.slow.tick(watch.now, runs ? std::optional(RunningCommandName{watch.index.next(), "slow"}) : std::nullopt);
      watch.slow.track_backlog(watch.index + committed_ahead, watch.index);
    }
    return watch.slow.running();
  };
  CHECK(held_up(100, true) == 20s);
  CHECK(held_up(2, true) == 1s);
  CHECK(held_up(100, false) == 0s);
}

TEST_CASE("a tick between two commands of a long batch does not hide the queue") {
  Watch watch;
  for (int tick = 0; tick <= 200; ++tick, watch.now += 100ms) {
    ++watch.index;
    watch.slow.tick(watch.now, tick % 7 == 6 ? std::nullopt : std::optional(RunningCommandName{watch.index, "slow"}));
    watch.slow.track_backlog(Index{1000}, Index{});
  }
  CHECK(watch.slow.running() == 20s);
}

TEST_CASE("a command that takes a second is reported with its name and its time when it ends") {
  Watch watch;
  watch.run("quick", 900ms);
  CHECK(watch.lines.empty());
  CHECK(watch.slow.count() == 0);
  watch.run("slow", 1s);
  CHECK(watch.slow.count() == 1);
  REQUIRE(watch.lines.size() == 1);
  CHECK(watch.lines[0] == "the command slow of entry 2 took 1.0 seconds, and all later commands waited for it");
}

TEST_CASE("a command that may never end is reported while it runs, and again when it ends") {
  Watch watch;
  watch.run("endless", 15s);
  REQUIRE(watch.lines.size() == 2);
  CHECK(watch.lines[0].starts_with("the command endless of entry 1 has been running for 10.0 seconds"));
  CHECK(watch.lines[1].starts_with("the command endless of entry 1 took 15.0 seconds"));
  CHECK(watch.slow.count() == 1);
}

TEST_CASE("if every command is slow, few of them are reported, but all are counted") {
  Watch watch;
  for (int i = 0; i < 1000; ++i) watch.run("slow", 1500ms);
  CHECK(watch.slow.count() == 1000);
  CHECK(watch.lines.size() >= 5);
  CHECK(watch.lines.size() <= 10);
}

TEST_CASE("a quick command is not slow because the loop was away for long") {
  Watch watch;
  watch.slow.tick(1h, std::nullopt);
  watch.slow.tick(2h, RunningCommandName{Index{1}, "quick"});
  watch.slow.tick(3h, RunningCommandName{Index{2}, "quick"});
  watch.slow.tick(4h, std::nullopt);
  CHECK(watch.slow.count() == 0);
}

TEST_SUITE_END();
