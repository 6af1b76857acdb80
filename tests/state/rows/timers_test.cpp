// Commands that run later.
#include "state/rows/timers.hpp"
#include "schema/program.hpp"

#include <doctest/doctest.h>

#include "state/support.hpp"

using namespace state_test;
using flotilla::LogTime;
using flotilla::SharedBytes;
using flotilla::timer_bytes_max;
using flotilla::state::no_timer;

namespace {

LogTime at(std::int64_t time) {
  return LogTime(std::chrono::microseconds(time));
}

bool never(std::string_view, std::string_view) {
  return false;
}

/// Starts a timer that counts its runs under the key `name`.
Bytes start(Rig& rig, std::int64_t due, std::string_view name) {
  return rig.run([=](WriteTxn& txn) -> Result<Bytes> {
              return txn.schedule(at(due), "count", {"runs", name});
            })
      .value();
}

bool cancel(Rig& rig, const Bytes& timer) {
  return rig.run([&](WriteTxn& txn) -> Result<Bytes> { return txn.cancel(timer) ? "yes" : "no"; }).value() == "yes";
}

std::vector<SharedBytes> due(Rig& rig, std::uint64_t time) {
  return rig.store().due_timers(time, {}, never).value().commands;
}

/// Applies the command of a timer, as the leader would append it.
Result<Bytes> fire(Rig& rig, const SharedBytes& command) {
  return Rig::only(rig.apply({entry_of(EntryType::command, rig.next_index(), std::string(command.view()))}));
}

std::string runs(Rig& rig, std::string_view name) {
  return std::string(rig.table("runs")->get(name).value_or("0"));
}

}  // namespace

TEST_SUITE_BEGIN("state.timers");

TEST_CASE("timers are due in the order of their times, and each runs once") {
  Rig rig;
  CHECK(rig.store().machine().next_timer() == no_timer);
  start(rig, 300, "c");
  start(rig, 100, "a");
  start(rig, 200, "b");
  CHECK(rig.store().machine().next_timer() == 100);
  CHECK(due(rig, 99).empty());
  const auto two = due(rig, 200);
  REQUIRE(two.size() == 2);
  for (const SharedBytes& command : two) {
    CHECK(fire(rig, command));
    const auto again = fire(rig, command);  // another leader may have appended it as well
    REQUIRE_FALSE(again);
    CHECK(again.error() == Errc::not_found);
  }
  CHECK(runs(rig, "a") == "1");
  CHECK(runs(rig, "b") == "1");
  CHECK(runs(rig, "c") == "0");
  CHECK(rig.store().machine().next_timer() == 300);
}

TEST_CASE("a cancelled timer does not run, even if its command is already in the log") {
  Rig rig;
  const Bytes timer = start(rig, 100, "a");
  const auto commands = due(rig, 100);
  CHECK(cancel(rig, timer));
  CHECK(rig.store().machine().next_timer() == no_timer);
  CHECK_FALSE(fire(rig, commands.at(0)));
  CHECK(runs(rig, "a") == "0");
  CHECK_FALSE(cancel(rig, timer));
  CHECK_FALSE(cancel(rig, "no such timer"));
  CHECK_FALSE(cancel(rig, Bytes(10'000, 'x')));
}

TEST_CASE("a timer is gone after its command has failed, and its writes are rolled back") {
  Rig rig;
  const auto failing = [](WriteTxn& txn) -> Result<Bytes> {
    txn.schedule(txn.time(), "write_and_refuse", {"t", "k", "v"});
    txn.schedule(txn.time(), "write_and_throw", {"t", "k", "v"});
    txn.schedule(txn.time(), "count", {"runs", "last"});
    return Bytes();
  };
  REQUIRE(rig.run(failing));
  for (const SharedBytes& command : due(rig, no_timer - 1)) static_cast<void>(fire(rig, command));
  CHECK(due(rig, no_timer - 1).empty());
  CHECK_FALSE(rig.table("t")->exists());
  CHECK(runs(rig, "last") == "1");
}

TEST_CASE("a command that fails starts and cancels no timers") {
  Rig rig;
  const Bytes kept = start(rig, 100, "a");
  const auto failed = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    txn.schedule(at(50), "count", {"runs", "b"});
    txn.cancel(kept);
    return flotilla::fail(Errc::not_found, "changed my mind");
  });
  CHECK_FALSE(failed);
  CHECK(rig.store().machine().next_timer() == 100);
  CHECK(due(rig, 100).size() == 1);
}

TEST_CASE("timers are still there after a restart, and in a copy") {
  Rig rig;
  start(rig, 100, "a");
  rig.reopen();
  CHECK(rig.store().machine().next_timer() == 100);
  const TempDir dir;
  REQUIRE(rig.store().disk().compact_to(dir.path() / "copy", 0));
  CHECK(rig.store().open_compacted(dir.path() / "copy").value()->machine().next_timer() == 100);
}

TEST_CASE("a timer that is too large fails its command with a reason") {
  Rig rig;
  const auto too_large = rig.run([](WriteTxn& txn) -> Result<Bytes> {
    return txn.schedule(txn.time(), "count", {std::string(timer_bytes_max, 'x')});
  });
  REQUIRE_FALSE(too_large);
  CHECK(too_large.error() == Errc::invalid_argument);
  CHECK(too_large.error().message().find("at most 1048576 bytes") != std::string::npos);
  CHECK_FALSE(rig.run([](WriteTxn& txn) -> Result<Bytes> { return txn.schedule(txn.time(), "count@2", {}); }));
  CHECK_FALSE(rig.run([](WriteTxn& txn) -> Result<Bytes> { return txn.schedule(txn.time(), "", {}); }));
  CHECK(rig.store().machine().next_timer() == no_timer);
}

TEST_CASE("timers that cannot run yet do not hold up those behind them") {
  Rig rig;
  const auto start_many = [](WriteTxn& txn) -> Result<Bytes> {
    for (int i = 0; i < 12'000; ++i) txn.schedule(at(1), "missing", {});
    return txn.schedule(at(2), "count", {"runs", "a"});
  };
  REQUIRE(rig.run(start_many));
  const auto is_missing = [](std::string_view, std::string_view name) { return name == "missing"; };
  auto found = rig.store().due_timers(2, {}, is_missing).value();
  CHECK(found.commands.empty());  // one search looks at 10,000
  found = rig.store().due_timers(2, found.rest, is_missing).value();
  CHECK(found.commands.size() == 1);
  CHECK(found.rest.empty());
}

TEST_CASE("a command that only cancels a timer and then fails leaves the timer") {
  Rig rig;
  const Bytes kept = start(rig, 100, "a");
  const auto failed = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    CHECK(txn.cancel(kept));
    return flotilla::fail(Errc::not_found, "changed my mind");
  });
  CHECK_FALSE(failed);
  CHECK(due(rig, 100).size() == 1);
}

TEST_CASE("a command that only starts a timer and then fails leaves no timer") {
  Rig rig;
  const auto failed = rig.run([](WriteTxn& txn) -> Result<Bytes> {
    txn.schedule(at(50), "count", {"runs", "a"});
    return flotilla::fail(Errc::not_found, "changed my mind");
  });
  CHECK_FALSE(failed);
  CHECK(rig.store().machine().next_timer() == no_timer);
}

TEST_CASE("a timer for a time before 1970 is due at once") {
  Rig rig;
  start(rig, -100, "a");
  CHECK(due(rig, 0).size() == 1);
}

TEST_CASE("a timer runs with the arguments of this member, even if the leader has others") {
  Rig rig, leader;
  start(rig, 100, "right");
  start(leader, 100, "wrong");
  CHECK(fire(rig, due(leader, 100).at(0)));
  CHECK(runs(rig, "right") == "1");
  CHECK(runs(rig, "wrong") == "0");
}

TEST_CASE("a timer stays if the leader appends another command for it") {
  Rig rig, leader;
  start(rig, 100, "right");
  REQUIRE(leader.run([](WriteTxn& txn) -> Result<Bytes> {
    return txn.schedule(at(100), "put", {"runs", "wrong", "1"});
  }));
  CHECK_FALSE(fire(rig, due(leader, 100).at(0)));
  CHECK(runs(rig, "wrong") == "0");
  CHECK(due(rig, 100).size() == 1);
}

TEST_SUITE_END();

TEST_CASE("the command that cancels timers never displaces one of the application") {
  const auto own = [](WriteTxn&, const Args&) -> Result<Bytes> { return "own"; };
  CHECK(Rig(Commands().add("__cancel_timers", own)).command("__cancel_timers", {}).value() == "own");
  Commands full;  // the rig adds the last one
  for (unsigned version = 1; version < Commands::commands_max; ++version) full.add("own", version, own);
  CHECK(flotilla::state::Program(Rig(full).store(), {}).command_labels().size() == Commands::commands_max);
}
