// How a received snapshot replaces the database, and what a failure on the way leaves in the directory.
#include <doctest/doctest.h>

#include <atomic>
#include <fstream>
#include <optional>
#include <thread>

#include "state/copies/content.hpp"
#include "state/snapshot_fixture.hpp"
#include "testing/files/faulty_file.hpp"

namespace snapshot_test {

TEST_SUITE_BEGIN("state.snapshot");

TEST_CASE("once a thread has read from an installed snapshot, no other thread reads an older state") {
  Source source;
  Target target;
  std::atomic<std::uint64_t> seen = 0;
  std::atomic<int> older = 0;
  std::atomic<bool> stop = false;
  std::vector<std::thread> threads;
  for (int thread = 0; thread < 6; ++thread) {
    threads.emplace_back([&] {
      while (!stop) {
        const std::uint64_t before = seen;
        const std::uint64_t index = target.store().read().value().index().value;
        if (index < before) ++older;
        for (std::uint64_t most = seen; most < index && !seen.compare_exchange_weak(most, index);) {
        }
      }
    });
  }
  for (int round = 0; round < 60; ++round) {
    REQUIRE(source.command("put", {"t", "k", "later"}));
    REQUIRE(target.install(target.receive(source.copy()).value()));
  }
  stop = true;
  for (std::thread& thread : threads) thread.join();
  CHECK(older.load() == 0);
}

TEST_CASE("open read transactions keep the old database when a snapshot is installed (F14)") {
  Source source;
  Target target;
  REQUIRE(target.store().apply(std::vector{configuration_entry(1), command_entry(2, "put", {"t", "k", "old"})}));
  ReadTxn before = target.store().read().value();
  REQUIRE(target.install(target.receive(source.copy()).value()));
  ReadTxn after = target.store().read().value();
  CHECK(before.table("t").get("k") == "old");
  CHECK(before.index() == Index{2});
  CHECK(after.table("t").get("k") == "first");
  CHECK(after.index() == Index{3});
  CHECK(target.store().databases().readers() == 2);
  CHECK(target.names() == Names{"state", "state.2"});  // the old database has no name any more
  { const ReadTxn gone = std::move(before); }
  CHECK(target.store().databases().readers() == 1);
  // Read transactions of both databases outlive the store.
  target.close();
  CHECK(after.table("t").get("k") == "first");
}

TEST_CASE("after a snapshot is installed, entries that it includes are skipped and later ones are applied") {
  Source source;
  const SnapshotCopy copy = source.copy();
  REQUIRE(source.command("put", {"t", "k", "second"}));
  Target target;
  REQUIRE(target.install(target.receive(copy).value()));
  REQUIRE(target.store().apply(std::vector{command_entry(2, "put", {"t", "k", "skipped"}),
                                           command_entry(3, "put", {"t", "k", "skipped"}),
                                           command_entry(4, "put", {"t", "k", "second"})}));
  CHECK(target.get("k") == "second");
  target.reopen();
  CHECK(target.get("k") == "second");
  CHECK(target.store().applied_index() == Index{4});
}

TEST_CASE("a snapshot includes the sessions, so calls still take effect once and their results are known (C3)") {
  Source source;
  Target target;
  CHECK_FALSE(target.store().machine().remembered(9));
  REQUIRE(target.install(target.receive(source.copy()).value()));
  const auto remembered = target.store().machine().remembered(9);
  REQUIRE(remembered);
  REQUIRE(remembered->size() == 1);
  CHECK(remembered->at(0).call.sequence == 1);
  CHECK(remembered->at(0).result.value() == "first");
  const auto again = target.store().apply(std::vector{command_entry(4, "put", {"t", "k", "twice"}, {9, 1})});
  REQUIRE(again);
  CHECK(again->at(0).result.value() == "first");
  CHECK(target.get("k") == "first");
}

TEST_CASE("a snapshot that does not include more than the database is refused, and nothing changes") {
  Source source;
  Target target;
  REQUIRE(target.store().apply(
      std::vector{configuration_entry(1), session_entry(2, 7, 1, 9), command_entry(3, "put", {"t", "k", "own"})}));
  const auto received = target.receive(source.copy()).value();
  const auto installed = target.install(received);
  REQUIRE_FALSE(installed);
  CHECK(installed.error() == Errc::invalid_argument);
  CHECK(target.get("k") == "own");
  REQUIRE(target.store().apply(std::vector{command_entry(4, "put", {"t", "k", "more"})}));
  target.reopen();
  CHECK(target.get("k") == "more");
  CHECK(target.names() == Names{"state", "state.1"});
}

TEST_CASE("if the change to another database fails, the store stops, because a restart may find either one") {
  Source source;
  Target target;
  const auto received = target.receive(source.copy()).value();
  const auto staged = target.directory().stage(target.directory().incoming()).value();
  const auto installed = target.store().install(staged.path, [] { return fail(Errc::io_error, "no sync"); });
  REQUIRE_FALSE(installed);
  CHECK(target.store().apply(std::vector{configuration_entry(1)}).error() == Errc::io_error);
  CHECK(target.store().read());
}

TEST_CASE("if the disk is full, the change to another database fails, and the store continues") {
  Source source;
  Target target;
  const auto received = target.receive(source.copy()).value();
  const auto staged = target.directory().stage(target.directory().incoming()).value();
  const auto installed = target.store().install(staged.path, [] { return fail(Errc::disk_full, "no link"); });
  REQUIRE_FALSE(installed);
  CHECK(installed.error() == Errc::disk_full);
  CHECK(target.store().apply(std::vector{configuration_entry(1)}));
  CHECK(target.store().applied_index() == Index{1});
}

TEST_CASE("whichever file call of an installation fails, the next start finds the old database or the new one") {
  Source source;
  const SnapshotCopy copy = source.copy();
  for (std::uint64_t at = 0;; ++at) {
    CAPTURE(at);
    flotilla::files::FaultyFileSystem files(flotilla::files::posix_file_system());
    Target target(files);
    REQUIRE(target.store().apply(std::vector{configuration_entry(1), command_entry(2, "put", {"t", "k", "old"})}));
    REQUIRE(target.store().disk().checkpoint());
    const auto received = target.receive(copy).value();
    files.set_fault({.at = at});
    const bool installed = target.install(received).has_value();
    const bool struck = files.struck();
    files.set_fault({});
    target.crash();
    const std::string found = target.get("k");
    CHECK((found == "first" || (found == "old" && !installed)));
    if (struck) continue;
    CHECK(installed);
    CHECK(at > 8);
    break;
  }
}

TEST_CASE("an interruption leaves the old database until the link is replaced, and then the new one (F10)") {
  Source source;
  const SnapshotCopy copy = source.copy();
  Target target;
  REQUIRE(target.store().apply(std::vector{configuration_entry(1), command_entry(2, "put", {"t", "k", "old"})}));
  REQUIRE(target.store().disk().checkpoint());
  std::string expected = "old";
  Names names{"state", "state.1"};
  SUBCASE("while the snapshot arrives") {
    auto writer = SnapshotWriter::create({target.directory().incoming(), copy.bytes(), copy.hash(), true});
    REQUIRE(writer);
    REQUIRE(writer->write(copy.read(0, 4096).value()));
  }
  SUBCASE("when the snapshot is complete") {
    REQUIRE(target.receive(copy));
  }
  SUBCASE("when the snapshot has its final name") {
    const auto received = target.receive(copy).value();
    REQUIRE(target.directory().stage(target.directory().incoming()));
  }
  SUBCASE("when the snapshot is open and replacing the link fails") {
    const auto received = target.receive(copy).value();
    const auto staged = target.directory().stage(target.directory().incoming()).value();
    REQUIRE_FALSE(target.store().install(staged.path, [] { return fail(Errc::io_error, "no"); }));
  }
  SUBCASE("while the new link is created") {
    std::filesystem::create_directory_symlink("state.2", target.path() / "state.link.tmp");
  }
  SUBCASE("before the old database is removed") {
    REQUIRE(target.install(target.receive(copy).value()));
    std::filesystem::create_directory(target.path() / "state.1");
    std::ofstream(target.path() / "state.1" / "data.mdb") << "old";
    expected = "first";
    names = {"state", "state.2"};
  }
  SUBCASE("while a copy is sent") {
    std::ofstream(target.directory().outgoing(3)) << "part";
  }
  target.reopen();
  CHECK(target.get("k") == expected);
  CHECK(target.names() == names);
}

TEST_CASE("an installed snapshot has a checkpoint that is marked as installed, until an entry is applied") {
  Source source;
  Target target;
  CHECK_FALSE(target.store().disk().last_checkpoint().installed);
  REQUIRE(target.install(target.receive(source.copy()).value()));
  CHECK(target.store().disk().last_checkpoint().installed);
  target.crash();
  CHECK(target.store().disk().last_checkpoint().installed);
  CHECK(target.store().disk().last_checkpoint().index == Index{3});
  CHECK(target.store().disk().last_checkpoint().term == Term{1});
  // The log may still end before the snapshot. The simulator of members found this with seed 7178.
  REQUIRE(target.store().disk().checkpoint());
  CHECK(target.store().disk().last_checkpoint().installed);

  REQUIRE(target.store().apply(std::vector{command_entry(4, "put", {"t", "k", "more"})}));
  REQUIRE(target.store().disk().checkpoint());
  target.reopen();
  CHECK_FALSE(target.store().disk().last_checkpoint().installed);
  CHECK(target.get("k") == "more");
}

TEST_CASE("finishing a checkpoint of a replaced database changes nothing") {
  Source source;
  Target target;
  REQUIRE(target.store().apply(std::vector{configuration_entry(1)}));
  const auto begun = target.store().disk().begin_checkpoint().value();
  REQUIRE(target.install(target.receive(source.copy()).value()));
  CHECK(target.store().disk().finish_checkpoint(
      *begun, [] { return true; }));  // the directory of the old database does not exist any more
  CHECK(target.store().disk().last_checkpoint().index == Index{3});
  CHECK(target.store().disk().last_checkpoint().installed);
  target.crash();
  CHECK(target.get("k") == "first");
}

TEST_CASE("a checkpoint changes nothing if its database is replaced while it is being written (F8)") {
  Source source;
  Target target;
  REQUIRE(target.store().apply(std::vector{configuration_entry(1)}));
  const auto begun = target.store().disk().begin_checkpoint().value();
  bool replaced = false;
  const auto meanwhile = [&] {
    if (!std::exchange(replaced, true)) REQUIRE(target.install(target.receive(source.copy()).value()));
    return true;
  };
  CHECK(target.store().disk().finish_checkpoint(*begun, meanwhile, flotilla::state::CheckpointKind::copy) == Index{});
  REQUIRE(replaced);
  CHECK(target.store().disk().last_checkpoint().index == Index{3});
  CHECK(target.store().disk().checkpoint());
}

TEST_CASE("a missing or broken link to the database is reported") {
  TempDir dir;
  CHECK(Directory::open(dir.path(), true).error() == Errc::not_found);
  std::filesystem::create_directory_symlink("state.9", dir.path() / "state");
  CHECK(Directory::open(dir.path(), true).error() == Errc::damaged);
  std::filesystem::remove(dir.path() / "state");
  for (const char* target : {"elsewhere", "state.", "state.0", "state.1x", "state.1/..", "/state.1"}) {
    std::filesystem::create_directory_symlink(target, dir.path() / "state");
    CHECK(Directory::open(dir.path(), true).error() == Errc::damaged);
    std::filesystem::remove(dir.path() / "state");
  }
  std::filesystem::create_directory(dir.path() / "state");
  CHECK(Directory::open(dir.path(), true).error() == Errc::damaged);
}

TEST_SUITE_END();

}  // namespace snapshot_test
