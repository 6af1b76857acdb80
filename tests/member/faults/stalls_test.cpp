// A slow, hung or crashing command does not stop a healthy majority. Real members run in virtual time.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/caller.hpp"
#include "flotilla/typed.hpp"
#include "support/supervised.hpp"

namespace flotilla::sim::stalls_test {

/// The command `work` writes its argument as a key. One that begins with "fatal" crashes the first build.
struct Working : Supervised {
  using Answer = std::shared_ptr<std::optional<Result<Bytes>>>;

  explicit Working(std::size_t count = 3, std::size_t memory_for_entries = 1U << 20) : Supervised(1, count) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      all[i]->options().build_id = "first";
      all[i]->options().log_cache_bytes = memory_for_entries;
      all[i]->options().batch_bytes_max = memory_for_entries / 4;
      all[i]->options().batch_entries_max = 8;
      all[i]->options().on_crash = [this, i] {
        ++crashes;
        scheduler.at(scheduler.now() + 100ms, nullptr, [this, i] { static_cast<void>(all[i]->start()); });
      };
      all[i]->set_more_commands([this, i] { return program(i); });
    }
    start_all();
    await_whole();
    for (std::size_t i = 0; i < all.size(); ++i) write(i, 1);
    all[0]->change(services::Change::transfer(all[0]->id()), 10s);
    REQUIRE(until([&] { return all[0]->status().role == Role::leader; }));
    scheduler.run_for(2s);
  }
  Commands program(std::size_t i) {
    Commands more;
    more.add("work", [this, i](WriteTxn& txn, const Args& args) {
      ++runs.at(i);
      all[i]->take_time(delays.at(i));
      if (hangs.at(i)) all[i]->hang();
      if (args[0].starts_with("fatal") && all[i]->options().build_id == "first") all[i]->crash();
      return txn.table("done").put(args[0], "").map([] { return Bytes(); });
    });
    more.add("work_later", [](WriteTxn& txn, const Args& args) { return txn.schedule_after(1s, "work", {args[0]}); });
    if (declares_more.at(i)) more.add(Command<void(int)>{"typed"}, [](WriteTxn&, int) {});
    return more;
  }
  bool until(const std::function<bool()>& done, Duration limit = 10s) { return scheduler.run_until(done, limit); }
  Answer begin(std::size_t through, std::string_view command, std::string_view key, std::string_view caller = {}) {
    auto answer = std::make_shared<std::optional<Result<Bytes>>>();
    const Completion done = [answer](Result<Bytes> result) { *answer = std::move(result); };
    const std::array arguments = {key};
    all[through]->member().command(command, arguments, member::Done(done), {.timeout = 60s}, 0, {.name = caller});
    return answer;
  }
  /// Ten election timeouts must suffice.
  Result<Bytes> call(std::size_t through, std::string_view command, std::string_view key,
                     std::string_view caller = {}) {
    const Answer answer = begin(through, command, key, caller);
    REQUIRE(until([&] { return answer->has_value(); }));
    return **answer;
  }
  void load(std::size_t through, int count) {
    Answer last;
    for (int i = 0; i < count; ++i) last = begin(through, "work", std::to_string(i));
    REQUIRE(until([&] { return last->has_value(); }));
  }
  Result<void> ask(services::Change change) {
    std::optional<Result<void>> answer;
    all[0]->member().change(std::move(change), [&](Result<void> result) { answer = std::move(result); }, {});
    REQUIRE(until([&] { return answer.has_value(); }));
    return *answer;
  }
  bool has_done(std::size_t i, std::string_view key) {
    const auto txn = all[i]->member().read();
    return txn && txn->table("done").contains(key);
  }
  /// Puts these calls into the log, before any of them runs, and waits until the cluster is past them.
  void crash_with(int inputs, std::string_view caller = {}) {
    for (const auto& member : all) member->pause_apply(scheduler.now() + 500ms);
    for (int i = 0; i < inputs; ++i) begin(0, "work", fmt::format("fatal {}{}", caller, i), caller);
    scheduler.run_for(60s);
  }
  void deploy(const std::string& build) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      close(i);
      all[i]->options().build_id = build;
      start(i);
      write(i, 1);
    }
  }

  std::array<Duration, 3> delays{};
  std::array<bool, 3> hangs{};
  std::array<bool, 3> declares_more{};
  std::array<int, 3> runs{};
  std::size_t crashes = 0;
};

bool is_suspended(const Result<Bytes>& result) {
  return !result && result.error() == Errc::command_failed &&
         mentions(result.error().message(), "work had no effect, because it was suspended");
}

TEST_SUITE_BEGIN("member.stalls");

TEST_CASE("a hung leader steps aside, so that timers fire") {
  Working members;
  members.hangs[0] = true;
  members.begin(1, "work", "first");
  REQUIRE(members.call(1, "work_later", "timer"));
  CHECK(members.until([&] { return members.has_done(1, "timer"); }));
  const Status hung = members[0].status();
  CHECK(hung.role == Role::follower);
  CHECK(hung.obstacle == "this member is behind the majority");
  CHECK_FALSE(hung.not_ready.empty());
  CHECK(members[1].status().obstacle.empty());
}

TEST_CASE("a member that has hung twice takes the writes of all calls that the others have run, and says so") {
  Working members;
  members.hangs[2] = true;
  members.load(0, 20);
  for (int kill = 0; kill < 2; ++kill) {
    members.scheduler.run_for(500ms);
    members[2].kill();
  }
  CHECK(members.until([&] { return members[2].running() && members.has_done(2, "19"); }));
  CHECK(members.runs[2] == 2);
  members.scheduler.run_for(1s);
  CHECK(members[2].status().differing_commands.at(0).command == "work");
}

TEST_CASE("a command that is slow on all members is no reason to leave one") {
  Working members;
  members.delays.fill(20s);
  const auto answer = members.begin(1, "work", "slow");
  const Term term = members[0].status().term;
  members.scheduler.run_for(15s);
  for (const auto& member : members.all) CHECK(member->status().obstacle.empty());
  REQUIRE(members.until([&] { return answer->has_value(); }));
  CHECK(members[0].status().term == term);
}

TEST_CASE("a backlog on all members is no reason to leave one") {
  Working members;
  members.delays = {52ms, 50ms, 50ms};
  const Term term = members[0].status().term;
  Working::Answer last;
  for (int i = 0; i < 200; ++i) last = members.begin(1, "work", std::to_string(i));
  int obstacles = 0;
  while (!last->has_value()) {
    members.scheduler.run_for(10ms);
    for (const auto& member : members.all) obstacles += member->status().obstacle.empty() ? 0 : 1;
  }
  CHECK(**last);
  CHECK(obstacles == 0);
  CHECK(members[0].status().term == term);
}

TEST_CASE("a slow voter catches up before a failure makes the cluster wait for it") {
  Working members;
  bool needs_snapshot = false;
  SUBCASE("by records") {}
  SUBCASE("by a snapshot, if its program declares something else") {
    needs_snapshot = members.declares_more[2] = true;
    members.close(2);
    members.start(2);
    members.write(2, 1);
  }
  const std::uint64_t snapshots = members[2].snapshots_installed();
  members.delays[2] = 100ms;
  members.load(0, 900);
  members[1].kill();
  CHECK(members.call(0, "work", "after"));
  CHECK(members.runs[2] < 100);
  CHECK(members[2].snapshots_installed() - snapshots == (needs_snapshot ? 1 : 0));
  members.start(1);
  members.check_equal();
}

TEST_CASE("a hung voter keeps only a window of its backlog in memory, also after a restart") {
  Working members(3, 16U << 10);
  members.hangs[2] = true;
  members.load(0, 900);
  members.scheduler.run_for(3s);
  const auto in_memory = [&] { return members[2].core().unapplied(raft::EntryType::command).size(); };
  CHECK(members[2].status().last_index == members[0].status().last_index);
  CHECK(in_memory() < 100);
  members[2].kill();
  REQUIRE(members.until([&] { return members[2].running(); }));
  CHECK(in_memory() < 100);
  members.hangs[2] = false;
  members.check_equal();
  CHECK(members.has_done(2, "899"));
}

TEST_CASE("a command that keeps crashing is suspended until a new build runs, and its timers wait") {
  std::size_t count = 3;
  SUBCASE("three members") {}
  SUBCASE("one member") {
    count = 1;
  }
  Working members(count);
  members.crash_with(100);
  CHECK(members.crashes <= count * 3 * 2);
  CHECK(is_suspended(members.call(0, "work", "harmless")));
  CHECK(is_suspended(members.call(0, "work", "harmless", model::visitor)));
  REQUIRE(members.call(0, "work_later", "timer"));
  members.scheduler.run_for(5s);
  CHECK_FALSE(members.has_done(0, "timer"));
  const Status status = members[0].status();
  CHECK(status.failed_timers.empty());
  REQUIRE(status.suspended_commands.size() == 1);
  CHECK(status.suspended_commands[0].command == "work");
  CHECK(status.suspended_commands[0].caller.empty());
  members.deploy("second");
  CHECK(members.call(0, "work", "fatal 7"));
  CHECK(members.until([&] { return members.has_done(0, "timer"); }));
  CHECK(members.until([&] { return members[0].status().suspended_commands.empty(); }));
  members.check_equal();
}

TEST_CASE("visitors suspend a command only for themselves") {
  Working members;
  members.crash_with(20, model::visitor);
  CHECK(is_suspended(members.call(0, "work", "harmless", model::visitor)));
  CHECK(members.call(0, "work", "harmless"));
  CHECK(members[1].status().suspended_commands.at(0).caller == model::visitor);
}

TEST_CASE("an operator's suspension fails the logged calls that nobody has answered, and lasts until it is resumed") {
  Working members;
  REQUIRE(members.call(0, "work_later", "timer"));
  members.delays.fill(300ms);
  std::vector<Working::Answer> answers;
  answers.reserve(100);
  for (int i = 0; i < 100; ++i) answers.push_back(members.begin(1, "work", std::to_string(i)));
  members.scheduler.run_for(4s);
  REQUIRE(members.ask(services::Change::suspend("work")));
  REQUIRE(members.until([&] { return answers.back()->has_value(); }));
  CHECK(**answers.front());
  CHECK(is_suspended(**answers.back()));
  for (std::size_t i = 0; i < answers.size(); ++i)
    CHECK(members.has_done(1, std::to_string(i)) == (*answers[i])->has_value());
  members.deploy("second");
  CHECK(is_suspended(members.call(2, "work", "again")));
  CHECK_FALSE(members.has_done(0, "timer"));
  REQUIRE(members.ask(services::Change::resume("work")));
  CHECK(members.call(2, "work", "again"));
  CHECK(members.until([&] { return members.has_done(0, "timer"); }));
  CHECK(mentions(members.ask(services::Change::suspend("wrok")).error().message(), "is not a command"));
  CHECK(mentions(members.ask(services::Change::suspend("__schema")).error().message(), "never suspended"));
  members.check_equal();
}

TEST_CASE("an operator's suspension does not take back what an earlier leader may have answered") {
  Working members;
  members[2].pause_apply(members.scheduler.now() + 8s);
  members.network.partition(members[0].host(), members[2].host());
  REQUIRE(members.call(0, "work", "answered"));
  members[0].kill();
  members[1].kill();  // so that it does not know of the confirmation
  members.network.heal_all();
  members.start(1);
  REQUIRE(members.until([&] { return members[1].status().role == Role::leader; }));
  std::optional<Result<void>> answer;
  members[1].member().change(services::Change::suspend("work"),
                             [&](Result<void> result) { answer = std::move(result); }, {});
  REQUIRE(members.until([&] { return answer.has_value(); }));
  members.write(2, 1);
  CHECK(members.has_done(2, "answered"));
}

TEST_SUITE_END();

}  // namespace flotilla::sim::stalls_test
