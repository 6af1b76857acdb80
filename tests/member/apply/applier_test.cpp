#include "member/apply/applier.hpp"

#include <atomic>
#include <cerrno>

#include <doctest/doctest.h>

#include <lmdb.h>
#include "support/confirmed.hpp"
#include "support/options.hpp"

#include "state/copies/snapshot.hpp"
#include "support/store_fixture.hpp"
#include "testing/sim_loop.hpp"

using namespace flotilla;
using flotilla::member::Applier;
using flotilla::member::Calls;
using flotilla::member::Done;

namespace {

constexpr std::uint64_t session = 9;

raft::Entry entry_of(std::uint64_t index, raft::EntryType type, SharedBytes payload) {
  return {.term = Term{1}, .index = Index{index}, .type = type, .payload = std::move(payload)};
}

raft::Entry append(std::uint64_t index, std::uint64_t sequence, std::string_view text) {
  return test::command_entry(index, "append", {"k", text}, {session, sequence});
}

/// Receives a snapshot that includes this member's session and two of its calls.
state::Applied receive_snapshot(state::Directory& directory) {
  const test::TempDir other;
  const auto store = test::open_store(other / "state");
  raft::Configuration configuration;
  configuration.members.push_back({NodeId{1}, "here", true});
  REQUIRE(store->apply(
      std::vector{entry_of(1, raft::EntryType::configuration, SharedBytes(raft::encode(configuration))),
                  entry_of(2, raft::EntryType::session, SharedBytes(state::encode_session({NodeId{1}, 1, session}))),
                  append(3, 1, "a"), append(4, 2, "b")}));
  const auto copy = store->disk().copy(other / "copy").value();
  auto writer = state::SnapshotWriter::create({directory.incoming(), copy.bytes(), copy.hash(), false}).value();
  REQUIRE(writer.write(copy.read(0, copy.bytes()).value()));
  return writer.finish().value();
}

/// The put, counted from now, at which the transaction is full; 0 for none.
std::atomic<int> transaction_is_full_in = 0;
/// Number of transactions that can be committed until the disk is full; negative for no limit.
std::atomic<int> commits_left = -1;
std::atomic<int> commit_error = ENOSPC;

}  // namespace

// The linker replaces these functions of LMDB (see meson.build).
extern "C" {
int __real_mdb_cursor_put(MDB_cursor* cursor, MDB_val* key, MDB_val* data, unsigned flags);
int __wrap_mdb_cursor_put(MDB_cursor* cursor, MDB_val* key, MDB_val* data, unsigned flags) {
  if (transaction_is_full_in > 0 && --transaction_is_full_in == 0) return MDB_TXN_FULL;
  return __real_mdb_cursor_put(cursor, key, data, flags);
}
int __real_mdb_txn_commit(MDB_txn* txn);
int __wrap_mdb_txn_commit(MDB_txn* txn) {
  if (commits_left == 0) {
    mdb_txn_abort(txn);
    return commit_error;
  }
  if (commits_left > 0) --commits_left;
  return __real_mdb_txn_commit(txn);
}
}

TEST_SUITE_BEGIN("member.applier");

TEST_CASE("if the disk or the map is full in the middle of a batch, the rest is applied once there is space (E5)") {
  SUBCASE("disk") {
    commit_error = ENOSPC;
  }
  SUBCASE("map") {
    commit_error = MDB_MAP_FULL;
  }
  const test::TempDir dir;
  const auto store = test::open_store(dir / "state");
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  const Options options = test::pending_limits(1u << 20, 100);
  Calls calls(session, options);
  std::vector<bool> full;
  const Options batches = test::batch_limits(100, 1u << 20);
  Applier applier(loop, loop, *store, calls, batches,
                  {.applied = [](const auto&) {},
                   .full = [&](const std::optional<Error>& why) { full.push_back(why.has_value()); },
                   .failed = [](const Error& error) { FAIL(error.message()); }});
  test::submit_confirmed(
      applier, {entry_of(1, raft::EntryType::session, SharedBytes(state::encode_session({NodeId{1}, 1, session}))),
                append(2, 1, "a"), append(3, 2, "b"), append(4, 3, "c")});
  transaction_is_full_in = 2;  // so that the batch needs two transactions
  commits_left = 1;
  scheduler.run_for(std::chrono::seconds(1));
  CHECK(store->applied_index() == Index{2});
  CHECK(full == std::vector{true});
  commits_left = -1;
  // The caller's next command must not be refused any more.
  std::vector<bool> full_for_next_call;
  for (int call = 1; call <= 3; ++call) {
    Done done([&](const Result<Bytes>&) { loop.post([&] { full_for_next_call.push_back(full.back()); }); });
    REQUIRE(calls.begin(1, done));
  }
  test::submit_confirmed(applier, {append(5, 4, "d")});
  applier.retry();
  scheduler.run_for(std::chrono::seconds(1));
  CHECK(store->applied_index() == Index{5});
  CHECK(store->read().value().table("t").get("k") == "abcd");
  CHECK(full == std::vector{true, false});
  CHECK(full_for_next_call == std::vector{false, false});
}

TEST_CASE("an installed snapshot ends exactly the calls that it includes, with their results (P4)") {
  const test::TempDir dir;
  auto directory = state::Directory::create(dir.path(), false).value();
  const auto store = test::open_store(directory.path());
  const auto received = receive_snapshot(directory);
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  const Options options = test::pending_limits(1000, 10);
  Calls calls(session, options);
  std::vector<Bytes> results;
  for (int i = 0; i < 3; ++i) {
    Done done(Completion([&](Result<Bytes> result) { results.push_back(result.value()); }));
    REQUIRE(calls.begin(1, done));
  }
  const Options batches = test::batch_limits(100, 1000);
  Applier applier(loop, loop, *store, calls, batches,
                  {.applied = [](Applier::Report) {}, .failed = [](const Error& error) { FAIL(error.message()); }});
  std::optional<Applier::Report> progress;
  applier.install(directory, received, [&](Result<Applier::Report> done) { progress = std::move(done.value()); });
  scheduler.run_for(std::chrono::seconds(1));
  REQUIRE(progress);
  CHECK(progress->applied.index == Index{4});
  CHECK(progress->ended.sequences == std::vector<std::uint64_t>{1, 2});
  REQUIRE(progress->ended.session_outcomes.size() == 1);  // the snapshot includes the registration of the session
  CHECK(progress->ended.session_outcomes.front());
  CHECK(results == std::vector<Bytes>{"a", "ab"});
  CHECK(calls.size() == 1);
}

TEST_CASE("if the program lacks the command of an entry, the applier says so, and applies nothing more (G3)") {
  const test::TempDir dir;
  auto directory = state::Directory::create(dir.path(), false).value();
  const auto store = test::open_store(directory.path());
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  const Options options = test::pending_limits(1000, 10);
  Calls calls(session, options);
  std::optional<Error> lacking;
  const Options batches = test::batch_limits(1, 1000);
  Applier applier(loop, loop, *store, calls, batches,
                  {.applied = [&](const Applier::Report& progress) { lacking = progress.lacking; },
                   .failed = [](const Error& error) { FAIL(error.message()); }});
  test::submit_confirmed(
      applier, {entry_of(1, raft::EntryType::session, SharedBytes(state::encode_session({NodeId{1}, 1, session}))),
                test::command_entry(2, "no_such_command", {}, {session, 1}), append(3, 2, "a")});
  scheduler.run_for(std::chrono::seconds(1));
  test::submit_confirmed(applier, {append(4, 3, "b")});
  scheduler.run_for(std::chrono::seconds(1));
  REQUIRE(lacking);
  CHECK(lacking->message().find("no_such_command") != std::string::npos);
  CHECK(store->applied_index() == Index{1});
}

TEST_SUITE_END();
