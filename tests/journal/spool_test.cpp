// A journal whose archive is missing, hangs, or is very large.
#include <atomic>
#include <thread>

#include "journaled.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/files/memory_file.hpp"

namespace flotilla::test {
namespace {

/// The archive has 20 entries, and then goes away.
struct Unmounted : Journaled {
  explicit Unmounted(Options wanted = {}) : Journaled(std::move(wanted)) {
    journal->keep_after(Index{10});
    advance(20);
    std::filesystem::rename(options.journal_dir, directory / "disk");
  }
  Error spool(unsigned entries, bool is_confirmed = true) {
    work.apply(entries);
    if (is_confirmed) journal->backlog().confirm(applied());
    const auto written = journal->write(cluster, journal->backlog().seal());
    REQUIRE_FALSE(written);
    return written.error();
  }
  void mount() const {
    std::filesystem::rename(directory / "disk", options.journal_dir);
    write();
  }
};

TEST_CASE("while the archive is missing, records wait in the spool and consumers read them, also after a restart") {
  Unmounted source;
  source.spool(10);
  source.spool(10, false);
  source.start(NodeId{7});
  source.journal->keep_after(Index{10});
  CHECK(source.spool(10) == Errc::not_found);
  CHECK_FALSE(std::filesystem::exists(source.options.journal_dir));
  CHECK(source.readable_through() == Index{50});
  source.journal->keep_after(Index{50});
  source.mount();
  CHECK(source.journal->report().gaps == 0);
  CHECK(source.restore(Index{50}));
  CHECK(files::posix_file_system().list(source.options.data_dir / journal::spool_name).value().size() == 1);
}

TEST_CASE("an archive that is gone for good begins again with the folder that its error names") {
  Unmounted source;
  const auto written = source.journal->copy(Journaled::cluster);
  REQUIRE_FALSE(written);
  const std::string advice = written.error().message().substr(written.error().message().find("mkdir -p ") + 9);
  std::filesystem::create_directories(advice.substr(0, advice.find('`')));
  source.write();
  CHECK(source.journal->report().gaps == 1);
  CHECK(source.restore(Index{20}));
}

TEST_CASE("a full spool gives up its oldest volumes, and names the gap") {
  Unmounted source({.journal_spool_bytes_max = 64U << 10});
  for (unsigned count = 0; count < 20; ++count) source.spool(10);
  CHECK(source.journal->report().spool_bytes <= 64U << 10);
  source.mount();
  CHECK(source.journal->report().last_gap.find("journal_spool_bytes_max") != std::string::npos);
  CHECK(source.restore(source.applied()));
}

TEST_CASE("the spool hands out no unconfirmed record of a database that was replaced") {
  Unmounted source;
  source.spool(10);
  source.spool(10, false);
  SUBCASE("in this run") {
    source.journal->backlog().replaced({Index{70}, 1}, 1);
    REQUIRE(source.journal->spool(source.journal->backlog().seal()));
  }
  SUBCASE("just before a crash") {
    source.work.apply(30);
    source.start(NodeId{7});
  }
  source.journal->backlog().confirm(Index{70});
  CHECK(source.readable_through() == Index{30});
}

TEST_CASE("an archive that has not learned yet of a replaced database hands out no unconfirmed record") {
  Journaled source;
  source.advance(20);
  source.work.apply(10);
  source.write();
  source.journal->backlog().replaced({Index{70}, 1}, 1);
  REQUIRE(source.journal->spool(source.journal->backlog().seal()));
  source.journal->backlog().confirm(Index{70});
  CHECK(source.readable_through() == Index{20});
}

TEST_CASE("events do not count as lost while the volumes that vouch for them wait in the spool") {
  Journaled source;
  source.work.apply(5);
  source.write();
  for (const unsigned entries : {40, 1}) {  // the spool does not rewrite a long volume to append a short one
    source.work.apply(entries);
    REQUIRE(source.journal->spool(source.journal->backlog().seal()));
  }
  source.start(NodeId{8});
  source.journal->begin_closing();  // so it copies one volume at a time
  REQUIRE(source.journal->copy(Journaled::cluster).value());
  source.journal->backlog().confirm(source.applied());
  const auto early = source.journal->read({});
  CHECK((!early && early.error() == Errc::timeout));
  source.write();
  CHECK(source.readable_through() == Index{46});
}

TEST_CASE("the archive gets the newest records even if the data directory is gone") {
  Journaled source;
  source.advance(20);
  std::filesystem::remove_all(source.options.data_dir);
  source.advance(10);
  CHECK(source.restore(Index{30}));
}

TEST_CASE("a power loss takes nothing from the spool, and brings nothing back that was archived") {
  files::MemoryFileSystem disk;
  disk.set_contents("/data/node", "");
  const auto restart = [&] {
    disk.crash([] { return false; });
    return journal::Journal::open(disk, {.data_dir = "/data", .journal_dir = "/archive"}, {NodeId{1}}).value();
  };
  auto journal = restart();
  for (const Index index : {Index{5}, Index{9}}) {
    journal->backlog().replaced({index, 1}, 1);
    REQUIRE(journal->spool(journal->backlog().seal()));
    journal = restart();
    REQUIRE(journal->copy({1, 2}));
    CHECK(journal->report().last_index == index);
    journal = restart();
    CHECK(journal->report().spool_bytes == 0);
  }
}

TEST_CASE("an item has durably left the spool before the next one goes to the archive") {
  for (const Index consumed : {Index{0}, Index{5}}) {  // it is kept for a consumer, or removed
    CAPTURE(consumed.value);
    files::MemoryFileSystem disk;
    disk.set_contents("/data/node", "");
    journal::Spool spool(disk, {.data_dir = "/data"});
    const DigestAt first{Index{5}, 1};
    const DigestAt second{Index{9}, 2};
    REQUIRE(spool.add({.volume = {.before = {}, .last = first}}));
    REQUIRE(spool.add({.volume = {.before = first, .last = second}}));
    const std::uint64_t one_item = spool.state().bytes / 2;
    REQUIRE(spool.archived(1, consumed));
    disk.crash([] { return false; });
    journal::Spool restarted(disk, {.data_dir = "/data"});
    REQUIRE(restarted.load(second));
    CHECK(restarted.state().bytes == one_item);
  }
}

TEST_CASE("the calls between two volumes do not grow with the archive") {
  constexpr std::uint64_t count = 1000;
  files::MemoryFileSystem disk;
  files::FaultyFileSystem counted(disk);
  const auto chain = journal::Chain::make("/archive", {1, 2}, NodeId{1}, 1, {});
  for (Index last{1}; last.value <= count; ++last)
    disk.set_contents(chain.volume_path({last.previous(), last, last.value}), std::string(5000, 'x'));
  const auto journal =
      journal::Journal::open(counted, {.data_dir = "/", .journal_dir = "/archive"}, {NodeId{1}}).value();
  journal->backlog().replaced({Index{count}, 1}, count);
  for (bool has_more = true; has_more;) {
    const std::uint64_t before = counted.calls();
    REQUIRE(journal->write({1, 2}, journal->backlog().seal()));
    has_more = journal->archiver().prune(count, {}, {});
    CHECK(counted.calls() - before < 200);
  }
  CHECK(journal->report().bytes == count * 8192 + 4096);
}

/// Each call waits for `is_back`, and then finds nothing.
struct HangingFiles final : files::FileSystem {
  auto hang() {
    ++calls;
    is_back.wait(false);
    return fail(Error(Errc::not_found));
  }
  Result<std::unique_ptr<files::File>> open(const std::string&, Mode) override { return hang(); }
  Result<void> rename(const std::string&, const std::string&) override { return hang(); }
  Result<void> remove(const std::string&) override { return hang(); }
  Result<void> sync_directory(const std::string&) override { return hang(); }
  Result<void> make_directory(const std::string&) override { return hang(); }
  Result<void> make_link(const std::string&, const std::string&) override { return hang(); }
  Result<std::string> read_link(const std::string&) override { return hang(); }
  Result<std::vector<std::string>> list(const std::string&) override { return hang(); }
  Result<bool> exists(const std::string&) override { return hang(); }
  Result<std::uint64_t> free_bytes(const std::string&) override { return hang(); }

  std::atomic<bool> is_back = false;
  std::atomic<unsigned> calls = 0;
};

TEST_CASE("a call that hangs fails, and no later one begins before it has returned") {
  HangingFiles hanging;
  files::DeadlineFileSystem files(hanging, std::chrono::hours(1));
  files.limit(std::chrono::milliseconds(1));
  CHECK(files.rename("a", "b").error() == Errc::io_error);
  files.limit(std::chrono::hours(1));
  CHECK(files.remove("b").error() == Errc::io_error);
  hanging.is_back = true;
  hanging.is_back.notify_all();
  while (files.exists("b").error() != Errc::not_found) std::this_thread::yield();
  CHECK(hanging.calls == 2);
}

}  // namespace
}  // namespace flotilla::test
