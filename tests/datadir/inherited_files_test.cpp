// Starts in a directory that another program or an interrupted start has written.
#include <doctest/doctest.h>

#include "datadir/layout.hpp"
#include "datadir/start.hpp"
#include "repair/doctor.hpp"
#include "repair/recover.hpp"
#include "support/copy_killed.hpp"
#include "support/db_fixture.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/files/memory_file.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

/// Copies a directory to a disk in memory as `cp -a` does: nothing of the copy is durable.
void copy_without_sync(files::MemoryFileSystem& disk, const std::filesystem::path& from,
                       const std::filesystem::path& to) {
  REQUIRE(disk.make_directory(to));
  for (const auto& entry : std::filesystem::directory_iterator(from)) {
    const std::filesystem::path path = to / entry.path().filename();
    if (entry.is_symlink()) {
      REQUIRE(disk.make_link(std::filesystem::read_symlink(entry.path()), path));
    } else if (entry.is_directory()) {
      copy_without_sync(disk, entry.path(), path);
    } else {
      const std::string bytes = files::read_file(files::posix_file_system(), entry.path()).value();
      REQUIRE(disk.open(path, files::FileSystem::Mode::create).value()->write_at(0, bytes));
    }
  }
}

std::uint64_t hash_after_start(files::FileSystem& files, const std::filesystem::path& directory) {
  const auto started =
      datadir::start({.files = files, .random = 7, .prepare_ahead = false}, test_options(directory), test_commands());
  if (!started) FAIL(started.error().message());
  return state::Store::content_hash(started->store().read().value()).value();
}

/// Opens a member whose log has several segments.
DB open_with_data(const std::filesystem::path& directory) {
  Options options = test_options(directory);
  options.segment_bytes = 64u << 10;
  DB db = DB::open(options, test_commands()).value();
  for (int i = 0; i < 10; ++i) REQUIRE(db.command("put", {std::to_string(i), std::string(20'000, 'v')}).get());
  return db;
}

}  // namespace

TEST_SUITE_BEGIN("member.power_loss");

TEST_CASE("a directory that was copied without a sync survives a power loss once its member has started") {
  for (const bool was_killed : {false, true}) {
    CAPTURE(was_killed);
    const TempDir dir;
    std::uint64_t expected = 0;
    {
      DB db = open_with_data(dir / "member");
      REQUIRE(db.checkpoint().get());
      REQUIRE(db.command("put", {"after", "the checkpoint"}).get());
      expected = state::Store::content_hash(db.read().value()).value();
      if (was_killed) copy_killed(dir / "member", dir / "killed");
    }
    const TempDir place;
    files::MemoryFileSystem disk(place.path());
    copy_without_sync(disk, dir / (was_killed ? "killed" : "member"), place / "moved");
    REQUIRE(hash_after_start(disk, place / "moved") == expected);
    disk.crash([] { return false; });
    CHECK(hash_after_start(disk, place / "moved") == expected);
  }
}

TEST_CASE("a directory that was copied without a sync survives a power loss once it is recovered") {
  const TempDir dir;
  std::uint64_t expected = 0;
  {
    DB db = open_with_data(dir / "member");
    expected = state::Store::content_hash(db.read().value()).value();
  }
  const TempDir place;
  files::MemoryFileSystem disk(place.path());
  copy_without_sync(disk, dir / "member", place / "moved");
  repair::Examination found = repair::examine(dir / "member", {});
  found.directory = place / "moved";
  REQUIRE(repair::recover({.files = disk, .random = 7, .prepare_ahead = false}, {found}, 0));
  disk.crash([] { return false; });
  CHECK(hash_after_start(disk, place / "moved") == expected);
}

TEST_CASE("a first start succeeds after a kill and a power loss that both interrupted the clearing of an earlier one") {
  for (std::uint64_t interrupted_at = 0;; ++interrupted_at) {
    CAPTURE(interrupted_at);
    const TempDir directory;
    files::MemoryFileSystem disk(directory.path().string());
    Options options = test_options(directory / "data");
    options.bootstrap = true;
    const auto start = [&](files::FileSystem& files) {
      return datadir::start({.files = files, .random = 1, .prepare_ahead = false}, options, test_commands())
          .map([](auto&&) {});
    };
    REQUIRE(start(disk));
    // A start applies nothing before it has written its identity, so this returns to the first checkpoint.
    REQUIRE(state::Store::open({.directory = options.data_dir / "state.1", .map_size = 64u << 20, .files = &disk}, {}));
    disk.erase(datadir::identity_path(options.data_dir));
    const std::string log = datadir::log_path(options.data_dir);
    REQUIRE(disk.remove(log + "/0000000000000001.seg"));  // the kill came before the sync
    files::FaultyFileSystem faulty(disk);
    faulty.set_fault({.at = interrupted_at, .from_then_on = true});
    REQUIRE_FALSE(start(faulty));
    const bool is_cleared = !disk.exists(log + "/synced").value();
    const auto interrupted = disk.clone();
    for (std::size_t lost = 0; lost < interrupted->unsynced(); ++lost) {
      disk.become(*interrupted);
      disk.crash([lost, asked = std::size_t{0}]() mutable { return asked++ != lost; });
      const auto again = start(disk);
      REQUIRE_MESSAGE(again, again.error().message());
    }
    if (is_cleared) break;
  }
}

TEST_SUITE_END();
