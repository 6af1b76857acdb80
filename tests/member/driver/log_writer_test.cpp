#include "member/driver/log_writer.hpp"

#include <doctest/doctest.h>

#include "log/synced_position.hpp"
#include "member/driver/log_upkeep.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/files/memory_file.hpp"
#include "testing/sim_loop.hpp"

using namespace flotilla;
using flotilla::member::LogWriter;

namespace {

std::unique_ptr<log::Log> open(files::FileSystem& files) {
  return log::Log::open(files, {.directory = "log", .segment_bytes = 8u << 10, .prepare_ahead = false}).value();
}

}  // namespace

TEST_SUITE_BEGIN("member.log_writer");

TEST_CASE("a log reset keeps the term, the vote and the entries that are written together with it (A2)") {
  files::MemoryFileSystem files;
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  {
    const auto log = open(files);
    std::uint64_t durable = 0;
    LogWriter writer(loop, loop, *log,
                     {.durable = [&](std::uint64_t sequence) { durable = sequence; },
                      .failed = [](const Error& error) { FAIL(error.message()); }});
    raft::Entry next{.term = Term{6}, .index = Index{51}, .type = raft::EntryType::noop};
    raft::seal(next);
    writer.submit({.sequence = 1,
                   .hard_state = raft::HardState{Term{6}, NodeId{3}},
                   .log_restart = raft::SnapshotMeta{.index = Index{50}, .term = Term{5}},
                   .entries = {next},
                   .commit_index = Index{50}});
    scheduler.run_for(std::chrono::seconds(1));
    CHECK(durable == 1);
  }
  files.crash([] { return false; });
  const auto log = open(files);
  CHECK(log->recovered().hard_state == raft::HardState{Term{6}, NodeId{3}});
  CHECK(log->recovered().first_index == Index{51});
  CHECK(log->recovered().last_index == Index{51});
  CHECK(log->recovered().commit_index == Index{50});
}

TEST_CASE("after each write, the disk says how far the log is durable, so a start notices if the log is shorter (E1)") {
  files::MemoryFileSystem files;
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  const auto log = open(files);
  LogWriter writer(loop, loop, *log,
                   {.durable = [](std::uint64_t) {}, .failed = [](const Error& error) { FAIL(error.message()); }});
  const auto write = [&](std::uint64_t sequence) {
    writer.submit({.sequence = sequence, .hard_state = raft::HardState{Term{sequence}, {}}});
    scheduler.run_for(std::chrono::seconds(1));
    return log::read_synced_position(files, "log").value().number;
  };
  const std::uint64_t first = write(1);
  CHECK(write(2) == first + 1);
  CHECK(write(3) == first + 2);
}

TEST_CASE("after a write error, nothing more is written or reported as durable, even if the disk works again (E6)") {
  files::MemoryFileSystem disk;
  files::FaultyFileSystem files(disk);
  const auto log = open(files);
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  std::vector<std::uint64_t> durable;
  int faults = 0;
  LogWriter writer(loop, loop, *log,
                   {.durable = [&](std::uint64_t sequence) { durable.push_back(sequence); },
                    .failed = [&](const Error&) { ++faults; }});
  const auto write = [&](std::uint64_t sequence) {
    writer.submit({.sequence = sequence,
                   .hard_state = raft::HardState{Term{sequence}, NodeId{1}},
                   .log_restart = {},
                   .entries = {},
                   .commit_index = {}});
    scheduler.run_for(std::chrono::seconds(1));
  };
  write(1);
  files.set_fault({.at = 0});
  write(2);
  CHECK(files.struck());
  files.set_fault({});
  write(3);
  writer.protect(Index{});
  writer.sync([] { FAIL("synced"); });
  writer.trim(Index{1}, {}, [](Index) { FAIL("trimmed"); });
  writer.read(Index{1}, std::nullopt, 1, [](const LogWriter::Slice&) { FAIL("read"); });
  scheduler.run_for(std::chrono::seconds(1));
  CHECK(durable == std::vector<std::uint64_t>{1});
  CHECK(faults == 1);
  CHECK(open(*disk.clone())->recovered().hard_state.term == Term{1});
}

TEST_CASE("writes that find the disk full wait and are made in order once there is space") {
  files::MemoryFileSystem disk;
  files::FaultyFileSystem files(disk);
  const auto log = open(files);
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  std::vector<std::uint64_t> durable;
  std::vector<bool> full;
  LogWriter writer(loop, loop, *log,
                   {.durable = [&](std::uint64_t sequence) { durable.push_back(sequence); },
                    .full = [&](const std::optional<Error>& why) { full.push_back(why.has_value()); },
                    .failed = [](const Error& error) { FAIL(error.message()); }});
  const auto entry = [](std::uint64_t index, std::uint64_t term, std::size_t bytes) {
    raft::Entry made{.term = Term{term}, .index = Index{index}, .type = raft::EntryType::command};
    made.payload = SharedBytes(std::string(bytes, 'x'));
    raft::seal(made);
    return made;
  };
  writer.submit({.sequence = 1,
                 .hard_state = raft::HardState{Term{1}, {}},
                 .log_restart = {},
                 .entries = {entry(1, 1, 100)},
                 .commit_index = {}});
  scheduler.run_for(std::chrono::seconds(1));
  // The group has four steps, each of which may find the disk full: a block, the reset, and two blocks after it.
  files.set_fault({.at = 0, .from_then_on = true, .error = Errc::disk_full, .partly = true});
  writer.submit({.sequence = 2,
                 .hard_state = raft::HardState{Term{5}, {}},
                 .log_restart = raft::SnapshotMeta{.index = Index{50}, .term = Term{5}},
                 .entries = {entry(51, 5, 5000), entry(52, 5, 5000)},
                 .commit_index = Index{50}});
  scheduler.run_for(std::chrono::seconds(1));
  writer.submit(
      {.sequence = 3, .hard_state = {}, .log_restart = {}, .entries = {entry(53, 5, 10)}, .commit_index = {}});
  writer.protect(Index{});
  writer.retry();
  scheduler.run_for(std::chrono::seconds(1));
  CHECK(durable == std::vector<std::uint64_t>{1});
  CHECK(full == std::vector<bool>{true});
  CHECK(log->last_index() == Index{1});
  bool more_at_each_try = false;
  SUBCASE("each retry can make one more file call") {
    more_at_each_try = true;
  }
  SUBCASE("each retry can make only the calls of one step, so completed steps must not be repeated") {
    more_at_each_try = false;
  }
  unsigned tries = 0;
  for (; durable.size() < 2 && tries < 100; ++tries) {
    const unsigned calls = more_at_each_try ? tries : 4;
    files.set_fault({.at = calls, .from_then_on = true, .error = Errc::disk_full, .partly = tries % 2 == 1});
    writer.retry();
    scheduler.run_for(std::chrono::seconds(1));
  }
  CHECK(tries > (more_at_each_try ? 4 : 1));
  CHECK(tries < 100);
  files.set_fault({});
  writer.retry();
  scheduler.run_for(std::chrono::seconds(1));
  CHECK(durable == std::vector<std::uint64_t>{1, 2, 3});
  CHECK(full == std::vector<bool>{true, false});
  disk.crash([] { return false; });
  const auto found = open(disk);
  CHECK(found->recovered().hard_state == raft::HardState{Term{5}, {}});
  CHECK(found->recovered().first_index == Index{51});
  CHECK(found->recovered().last_index == Index{53});
}

TEST_CASE("an idle log continues without its empty block if the disk is full") {
  files::MemoryFileSystem disk;
  files::FaultyFileSystem files(disk);
  const auto log = open(files);
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  std::uint64_t durable = 0;
  LogWriter writer(loop, loop, *log,
                   {.durable = [&](std::uint64_t sequence) { durable = sequence; },
                    .full = [](const std::optional<Error>&) { FAIL("no write is waiting"); },
                    .failed = [](const Error& error) { FAIL(error.message()); }});
  files.set_fault({.at = 0, .error = Errc::disk_full});
  writer.protect(Index{});
  scheduler.run_for(std::chrono::seconds(1));
  CHECK(files.struck());
  writer.submit({.sequence = 1,
                 .hard_state = raft::HardState{Term{1}, NodeId{1}},
                 .log_restart = {},
                 .entries = {},
                 .commit_index = {}});
  scheduler.run_for(std::chrono::seconds(1));
  CHECK(durable == 1);
}

TEST_CASE("an idle log is not marked as committed while it has an entry that the leader has just replaced") {
  files::MemoryFileSystem files;
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  const auto log = open(files);
  raft::Restored empty;
  empty.first_index = Index{1};
  member::Driver::Events events;
  events.begin = [] { return true; };
  events.end = [] {};
  events.send = [](const raft::Message&) {};
  events.ready = [](raft::Ready) {};
  events.log.failed = [](const Error& error) { FAIL_CHECK(error.message()); };
  member::Driver driver(loop, loop, *log, {.id = NodeId{1}}, empty, events);
  member::LogUpkeep upkeep(loop, driver, Options());
  const auto receive_first_entry = [&](Term term, Index commit_index) {
    raft::Entry entry{.term = term, .index = Index{1}, .type = raft::EntryType::noop};
    raft::seal(entry);
    driver.core().step({NodeId{1 + term.value}, NodeId{1}, term, raft::AppendRequest{{}, {}, commit_index, {entry}}});
  };
  receive_first_entry(Term{1}, Index{0});
  driver.turn();
  scheduler.run_for(std::chrono::seconds(1));
  receive_first_entry(Term{2}, Index{1});
  for (int tick = 0; tick < 10; ++tick) upkeep.tick();  // before the turn that writes the new entry
  driver.turn();
  scheduler.run_for(std::chrono::seconds(1));
  CHECK(log->term_at(Index{1}).value() == Term{2});
}

TEST_SUITE_END();
