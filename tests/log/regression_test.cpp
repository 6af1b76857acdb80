// Each of these tests failed once. They stay, so that the same bugs do not return.
#include <unistd.h>

#include <algorithm>
#include <random>

#include <sys/resource.h>

#include "log/log.hpp"
#include "log/recovery.hpp"
#include "recovery_fixture.hpp"
#include "support.hpp"
#include "support/temp_dir.hpp"

using namespace flotilla;
using namespace flotilla::files;
using namespace flotilla::log;
using namespace flotilla::log::test;

TEST_SUITE_BEGIN("log.regression");

TEST_CASE("a trim that is interrupted before a segment with a torn first block loses nothing") {
  // Power is lost while the first block of segment 2 is written. Either its header reaches the disk, or only the rest.
  bool header_survives = false;
  SUBCASE("without its header") {}
  SUBCASE("with its header") {
    header_survives = true;
  }
  MemoryFileSystem files;
  const LogOptions options = small_options();
  Model model;
  const auto put = [&](Log& log, std::size_t payload_bytes) {
    const std::uint64_t next = model.last() + 1;
    const std::vector<raft::Entry> what = entries(next, next, 1, payload_bytes);
    REQUIRE(append(log, what, vote(1)));
    model.put(what);
  };
  {
    const auto log = must_open(files, options);
    put(*log, 1000);
    model.hard_state = vote(1);
  }
  {
    const auto log = must_open(files, options);
    REQUIRE(append(*log, entries(2, 2, 1, 3000)));
    REQUIRE(segment_paths(files).size() == 2);
    std::string torn = files.contents(segment_path(2));
    const std::size_t from = header_survives ? sector_bytes : 0;
    std::fill_n(torn.begin() + static_cast<std::ptrdiff_t>(from), sector_bytes, '\0');
    files.set_contents(segment_path(2), torn);
    set_synced(files, 0);
  }
  {
    const auto log = must_open(files, options);
    REQUIRE(log->recovered().torn_tail);
    check_same(*log, model);
    for (int count = 0; count < 3; ++count) put(*log, 3000);
  }
  // The trim is interrupted at each of its file calls.
  for (std::uint64_t at = 0;; ++at) {
    CAPTURE(at);
    const std::unique_ptr<MemoryFileSystem> copy = files.clone();
    FaultyFileSystem faulty(*copy);
    const auto log = must_open(faulty, options);
    faulty.set_fault({.at = at, .from_then_on = true, .partly = true});
    const bool done = log->trim(log->last_index()).has_value();
    copy->crash([] { return true; });
    const auto found = must_open(*copy, options);
    CHECK(found->last_index().value == model.last());
    CHECK(found->recovered().hard_state == model.hard_state);
    if (done) break;
  }
  // The log now begins with a valid block.
  for (const std::string& path : segment_paths(files)) {
    const std::string bytes = files.contents(path);
    CAPTURE(path);
    CHECK((blocks_of(bytes).size() > 0 || bytes.find_first_not_of('\0') == std::string::npos));
  }
}

TEST_CASE("after a trim, a torn first block in the oldest segment is damage") {
  MemoryFileSystem files;
  const LogOptions options = small_options(2048);
  {
    const auto log = must_open(files, options);
    for (std::uint64_t index = 1; index <= 3; ++index) {
      REQUIRE(append(*log, entries(index, index, 1, 1500), vote(index)));
    }
    REQUIRE(log->trim(Index{3}));
  }
  REQUIRE(segment_paths(files).size() == 1);
  const std::string path = segment_paths(files).front();
  std::string bytes = files.contents(path);
  REQUIRE(blocks_of(bytes).size() == 1);
  bytes[1000] = static_cast<char>(bytes[1000] ^ 1);
  files.set_contents(path, bytes);
  const auto before = image_of(files);
  const Result<std::unique_ptr<Log>> log = Log::open(files, options);
  REQUIRE_FALSE(log.has_value());
  CHECK(log.error() == Errc::damaged);
  CHECK(image_of(files) == before);
}

TEST_CASE("a new log has a block") {
  MemoryFileSystem files;
  const LogOptions options = small_options();
  CHECK(must_open(files, options)->recovered().blocks == 0);
  files.crash([] { return false; });
  REQUIRE(segment_paths(files).size() == 1);
  CHECK(blocks_of(files.contents(segment_path(1))).size() == 1);
  const auto log = must_open(files, options);
  CHECK(log->recovered().blocks == 1);
  CHECK(log->recovered().hard_state == raft::HardState{});
  CHECK(log->first_index() == Index{1});
  CHECK(log->last_index() == Index{});
}

TEST_CASE("a log whose only block is torn reports that it had none") {
  MemoryFileSystem files;
  const LogOptions options = small_options();
  must_open(files, options);
  files.set_contents(segment_path(1), "not a block" + std::string(options.segment_bytes - 11, '\0'));
  set_synced(files, 0);
  const auto log = must_open(files, options);
  CHECK(log->recovered().blocks == 0);
  CHECK(log->recovered().torn_tail);
  CHECK(log->last_index() == Index{});
  REQUIRE(append(*log, entries(1, 1, 1), vote(1)));
}

TEST_CASE("trim() keeps the segment with the vote while the newest segment has no block") {
  bool reached = true;
  for (std::uint64_t at = 0; reached; ++at) {
    CAPTURE(at);
    MemoryFileSystem memory;
    FaultyFileSystem files(memory);
    auto log = must_open(files, small_options(2048));
    REQUIRE(append(*log, entries(1, 1, 3, 1200), vote(3, 1), 1));
    files.set_fault({.at = at, .from_then_on = true, .error = Errc::disk_full});
    const auto next = entries(2, 2, 3, 1200);
    reached = !append(*log, next);
    files.set_fault({});
    REQUIRE(log->trim(Index{100}));
    log.reset();
    memory.crash([] { return false; });
    log = must_open(files, small_options(2048));
    CHECK(log->recovered().hard_state == vote(3, 1));
  }
}

TEST_CASE("torn blocks and prepared segments are removed without a gap, even if power is lost again") {
  MemoryFileSystem pristine;
  const LogOptions options = small_options(2048);
  {
    const auto log = must_open(pristine, options);
    REQUIRE(append(*log, entries(1, 3, 1), vote(1)));
  }
  std::string remains(2048, '\0');
  remains[700] = 'x';
  pristine.set_contents(segment_path(2), remains);
  for (std::uint64_t id = 3; id < 5; ++id) pristine.set_contents(segment_path(id), std::string(2048, '\0'));
  std::mt19937_64 random(3);
  bool reached = true;
  for (std::uint64_t at = 0; reached; ++at) {
    CAPTURE(at);
    for (int round = 0; round < 20; ++round) {
      const std::unique_ptr<MemoryFileSystem> disk = pristine.clone();
      FaultyFileSystem faulty(*disk);
      faulty.set_fault({.at = at, .from_then_on = true, .partly = round % 2 == 0});
      static_cast<void>(Log::open(faulty, options));
      reached = faulty.struck();
      disk->crash([&] { return random() % 2 == 0; });
      const auto log = must_open(*disk, options);
      CHECK(read_all(*log) == entries(1, 3, 1));
    }
  }
}

TEST_CASE("without a sync for each group, the log opens again whichever groups a power loss takes") {
  std::mt19937_64 random(5);
  for (int round = 0; round < 200; ++round) {
    CAPTURE(round);
    MemoryFileSystem disk;
    LogOptions options = small_options(1u << 16);
    options.sync_each_group = false;
    {
      const auto log = must_open(disk, options);
      for (std::uint64_t first = 1; first < 13; first += 3)
        REQUIRE(append(*log, entries(first, first + 2, 1), vote(1)));
    }
    disk.crash([&] { return random() % 2 == 0; });
    const auto log = must_open(disk, options);
    CHECK(log->last_index().value % 3 == 0);
  }
}

TEST_CASE("with a garbled file `synced`, a log whose last block is not whole is refused") {
  for (unsigned lost = 1; lost < 8; ++lost) {
    for (std::uint64_t garbled = 0; garbled < synced_position_bytes; ++garbled) {
      CAPTURE(lost);
      CAPTURE(garbled);
      recovery_test::Written written(2, 1100);
      written.flip("log/synced", garbled);
      const BlockHeader last = blocks_of(written.files.contents(written.newest())).back();
      REQUIRE(whole_sectors(last.bytes) == 3 * sector_bytes);
      for (unsigned sector = 0; sector < 3; ++sector) {
        if ((lost >> sector & 1) == 0) continue;
        written.replace(written.newest(), last.offset + sector * sector_bytes, std::string(sector_bytes, '\0'));
      }
      written.check_damaged("log/synced has a wrong checksum");
    }
  }
}

TEST_CASE("the parts of a log before and after a damaged block can be read, unless they belong to another log") {
  recovery_test::Written written(14);
  std::uint64_t next_intact = 5;
  SUBCASE("missing") {
    written.files.erase(segment_path(2));
    next_intact = 8;
  }
  SUBCASE("a wrong header") {
    written.flip(segment_path(2), 20);
  }
  SUBCASE("a wrong record") {
    written.flip(segment_path(2), 200);
  }
  const auto parts = readable_parts(written.files, written.options).value();
  REQUIRE(parts.size() == 2);
  CHECK(read_all(*Log::read_only(written.files, written.options, parts[0])) == entries(1, 3, 1, 600));
  CHECK(read_all(*Log::read_only(written.files, written.options, parts[1])) == entries(next_intact, 14, 1, 600));
  set_synced(written.files, 3, 77);
  CHECK(readable_parts(written.files, written.options).value().empty());
}

namespace {

struct LogOnDisk {
  LogOnDisk() {
    options.directory = directory / "log";
    log = must_open(posix_file_system(), options);
  }

  const flotilla::test::TempDir directory;
  LogOptions options = small_options();
  std::unique_ptr<Log> log;
};

}  // namespace

TEST_CASE_FIXTURE(LogOnDisk, "a segment that a read misses first still counts as a lost file") {
  for (std::uint64_t index = 1; index <= 10; ++index) REQUIRE(append(*log, entries(index, index, 1, 500), vote(1)));
  REQUIRE(std::filesystem::remove(options.directory + "/" + segment_name(1)));
  REQUIRE_FALSE(log->read(Index{1}, 1));
  CHECK(log->check_files().error() == Errc::not_found);
}

TEST_CASE_FIXTURE(LogOnDisk,
                  "a segment that is emptied or replaced just before the log leaves it counts as a lost file") {
  REQUIRE(append(*log, entries(1, 1, 1), vote(1)));
  const std::string path = options.directory + "/" + segment_name(1);
  SUBCASE("emptied") {
    std::filesystem::resize_file(path, 0);
  }
  SUBCASE("replaced") {
    std::filesystem::copy(path, directory / "copy");
    std::filesystem::rename(directory / "copy", path);
  }
  for (std::uint64_t index = 2; index <= 20; ++index) REQUIRE(append(*log, entries(index, index, 1), vote(1)));
  const auto checked = log->check_files();
  CHECK((!checked && checked.error() == Errc::not_found));
}

TEST_CASE("a segment that was emptied before its first block is still checked afterwards") {
  const flotilla::test::TempDir directory;
  LogOptions options = small_options();
  options.directory = directory / "log";
  options.prepare_ahead = true;
  const auto log = must_open(posix_file_system(), options);
  REQUIRE(append(*log, entries(1, 1, 1, 2500), vote(1)));
  const std::string path = options.directory + "/" + segment_name(2);
  for (int i = 0; i < 10'000 && !std::filesystem::exists(path); ++i) ::usleep(1000);
  std::filesystem::resize_file(path, 0);
  REQUIRE(append(*log, entries(2, 2, 1, 2500), vote(1)));
  REQUIRE(log->check_files());
  std::filesystem::resize_file(path, 0);
  CHECK_FALSE(log->check_files());
}

TEST_CASE_FIXTURE(LogOnDisk, "the log notices that its directory was replaced by a file") {
  REQUIRE(append(*log, entries(1, 3, 1), vote(1)));
  std::filesystem::remove_all(options.directory);
  REQUIRE(posix_file_system().open(options.directory, FileSystem::Mode::create));
  const auto checked = log->check_files();
  REQUIRE_FALSE(checked);
  CHECK(checked.error() == Errc::not_found);
}

TEST_CASE_FIXTURE(LogOnDisk, "a segment that was extended by a huge hole does not hold up the start") {
  REQUIRE(append(*log, entries(1, 3, 1), vote(1)));
  log.reset();
  std::filesystem::resize_file(options.directory + "/" + segment_name(1), std::uint64_t{8} << 40);
  CHECK(must_open(posix_file_system(), options)->last_index() == Index{3});
  const auto file = posix_file_system().open(options.directory + "/" + segment_name(1), FileSystem::Mode::open);
  REQUIRE(file.value()->write_at(0, "damage"));
  CHECK(readable_parts(posix_file_system(), options));
}

TEST_CASE_FIXTURE(LogOnDisk, "a segment that was extended does not keep the log from being trimmed") {
  REQUIRE(append(*log, entries(1, 1, 1), vote(1)));
  log.reset();
  std::filesystem::resize_file(options.directory + "/" + segment_name(1), 1000 * options.segment_bytes);
  log = must_open(posix_file_system(), options);
  for (std::uint64_t i = 2; i <= 10; ++i) REQUIRE(append(*log, entries(i, i, 1, options.segment_bytes / 2)));
  REQUIRE(log->trim(Index{9}));
  CHECK(log->first_index() > Index{1});
}

TEST_CASE_FIXTURE(LogOnDisk, "a file `synced` that the log creates again names the newest durable block") {
  REQUIRE(append(*log, entries(1, 3, 1), vote(1)));
  REQUIRE(log->note_durable());
  REQUIRE(std::filesystem::remove(synced_position_path(options.directory)));
  REQUIRE(log->check_files());
  CHECK(read_synced_position(posix_file_system(), options.directory).value().number == 2);
}

TEST_CASE("a log with more segments than the process has descriptors can be opened") {
  const flotilla::test::TempDir directory;
  LogOptions options = small_options(4096);
  options.directory = directory / "log";
  auto log = must_open(posix_file_system(), options);
  for (std::uint64_t index = 1; index <= 80; ++index) REQUIRE(append(*log, entries(index, index, 1, 3000), vote(1, 5)));
  log.reset();
  REQUIRE(list_segments(posix_file_system(), options.directory).value().size() >= 80);
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  const rlimit few{64, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &few) == 0);
  const auto opened = Log::open(posix_file_system(), options);
  ::setrlimit(RLIMIT_NOFILE, &before);
  REQUIRE(opened);
  CHECK((*opened)->last_index() == Index{80});
}

TEST_SUITE_END();
