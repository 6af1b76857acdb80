// `flotilla doctor` and DB::open() agree on whether a damaged data directory can be used.
#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <random>
#include <vector>

#include "flotilla/replay.hpp"
#include "log/recovery.hpp"
#include "repair/doctor.hpp"
#include "repair/recover.hpp"
#include "support/db_fixture.hpp"
#include "support/rounds.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

using Path = std::filesystem::path;

/// Ignores files that disappear, because a running member may rename a log segment during the copy.
void copy_directory(const Path& from, const Path& to) {
  std::filesystem::remove_all(to);
  if (std::filesystem::is_directory(std::filesystem::symlink_status(from))) {
    std::filesystem::create_directory(to, from);
    for (const auto& entry : std::filesystem::directory_iterator(from)) {
      copy_directory(entry.path(), to / entry.path().filename());
    }
    return;
  }
  std::error_code code;
  std::filesystem::copy(from, to, std::filesystem::copy_options::copy_symlinks, code);
  if (code && code != std::errc::no_such_file_or_directory) {
    throw std::filesystem::filesystem_error("copy", from, to, code);
  }
}

Options member_options(const Path& directory) {
  Options options = test_options(directory);
  options.segment_bytes = 64u << 10;
  options.trailing_entries = 5;
  options.log_cache_bytes = 8u << 10;
  options.checkpoint_interval = std::chrono::hours(1);
  options.disk_reserve_bytes = 0;
  return options;
}

/// Copies of one member's directory at several moments, and of another member's.
class Directories {
 public:
  Directories() {
    {
      auto db = DB::open(member_options(dir_ / "live"), test_commands()).value();
      keep("new", dir_ / "live");
      write(db, 30);
      keep("killed early", dir_ / "live");
    }
    keep("closed", dir_ / "live");
    {
      auto db = DB::open(member_options(dir_ / "live"), test_commands()).value();
      write(db, 150);
      keep("killed late", dir_ / "live");
    }
    keep("closed late", dir_ / "live");
    {
      auto db = DB::open(member_options(dir_ / "other"), test_commands()).value();
      write(db, 60);
    }
    keep("other member", dir_ / "other");
  }

  const std::vector<Path>& all() const { return all_; }

 private:
  static void write(DB& db, int count) {
    for (int i = 0; i < count; ++i) {
      REQUIRE(db.command("put", {"key" + std::to_string(i % 40), std::string(1500, static_cast<char>('a' + i % 26))})
                  .get());
    }
  }
  void keep(const char* name, const Path& from) {
    copy_directory(from, dir_ / name);
    all_.push_back(dir_ / name);
  }

  TempDir dir_;
  std::vector<Path> all_;
};

/// Damages a directory in random ways.
class Misfortune {
 public:
  Misfortune(const Directories& directories, Path directory, std::uint64_t seed)
      : directories_(directories), directory_(std::move(directory)), random_(seed) {}

  /// Returns what it did.
  std::string strike() {
    std::vector<Path> files;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(directory_)) {
      files.push_back(std::filesystem::relative(entry.path(), directory_));
    }
    std::sort(files.begin(), files.end());
    const Path name = files[random_() % files.size()];
    const Path path = directory_ / name;
    const bool is_file = std::filesystem::is_regular_file(std::filesystem::symlink_status(path));
    const std::uint64_t bytes = is_file ? std::filesystem::file_size(path) : 0;
    switch (random_() % 8) {
      case 0: std::filesystem::remove_all(path); return "removed " + name.string();
      case 1: {
        const Path& from = directories_.all()[random_() % directories_.all().size()];
        if (!std::filesystem::exists(std::filesystem::symlink_status(from / name))) break;
        copy_directory(from / name, path);
        return name.string() + " taken from \"" + from.filename().string() + '"';
      }
      case 2: {
        if (!is_file) break;
        const std::uint64_t left = random_() % 4 == 0 ? 0 : random_() % (bytes + 1);
        std::filesystem::resize_file(path, left);
        return name.string() + " cut to " + std::to_string(left);
      }
      case 3: return leave_something();
      default: break;
    }
    return bytes == 0 ? leave_something() : flip(name, bytes);
  }

 private:
  /// Adds a file or directory that an interrupted change or a user may leave.
  std::string leave_something() {
    const char* const names[] = {"state.9.tmp", "state.9", "state.copy-1.tmp", "state.link.tmp", "node.tmp", "notes"};
    const std::size_t which = random_() % std::size(names);
    const Path name = names[which];
    if (which < 3) {
      std::filesystem::create_directories(directory_ / name);
    } else {
      std::ofstream(directory_ / name) << "text";
    }
    return "added " + name.string();
  }
  /// Flips a bit, mostly of a byte that is not zero, because files are larger than their contents.
  std::string flip(const Path& name, std::uint64_t bytes) {
    std::fstream file(directory_ / name, std::ios::binary | std::ios::in | std::ios::out);
    std::uint64_t place = 0;
    char byte = 0;
    for (int i = 0; i < 20 && byte == 0; ++i) {
      place = random_() % bytes;
      if (random_() % 2 == 0) place = place / 4096 * 4096 + place % 64;
      file.seekg(static_cast<std::streamoff>(place));
      byte = static_cast<char>(file.get());
    }
    const unsigned bit = random_() % 8;
    file.seekp(static_cast<std::streamoff>(place));
    file.put(static_cast<char>(byte ^ (1 << bit)));
    REQUIRE(file.flush());
    return "flipped bit " + std::to_string(bit) + " at " + std::to_string(place) + " of " + name.string();
  }

  const Directories& directories_;
  const Path directory_;
  std::mt19937_64 random_;
};

}  // namespace

TEST_SUITE_BEGIN("member.verdict");

TEST_CASE("doctor reports a problem exactly if DB::open() fails, and gives the same reason") {
  const Directories directories;
  TempDir dir;
  const char* const first = std::getenv("FLOTILLA_SEED");
  const std::uint64_t begin = first == nullptr ? 1 : std::strtoull(first, nullptr, 10);
  const char* const count = std::getenv("FLOTILLA_COUNT");
  const std::uint64_t end =
      begin + (count == nullptr ? flotilla::test::rounds(400) : std::strtoull(count, nullptr, 10));
  int refused = 0;
  for (std::uint64_t seed = begin; seed < end; ++seed) {
    CAPTURE(seed);
    const Path& from = directories.all()[seed % directories.all().size()];
    const Path directory = dir / "member";
    copy_directory(from, directory);
    std::string happened = "\"" + from.filename().string() + "\": ";
    Misfortune misfortune(directories, directory, seed);
    for (std::uint64_t i = 0; i <= seed % 3 / 2; ++i) happened += misfortune.strike() + "; ";
    CAPTURE(happened);

    const repair::Examination found = repair::examine(directory, {});
    // These options suit the member of every directory.
    Options options = member_options(directory);
    options.listen = "127.0.0.1:0";
    options.bootstrap = true;
    const auto db = DB::open(options, test_commands());
    const std::string reason = db ? "none" : db.error().message();
    CAPTURE(reason);
    CHECK(found.sound() == db.has_value());
    if (!found.sound()) {
      ++refused;
      const std::string diagnosis = found.problems.front().error.message();
      CAPTURE(diagnosis);
      CHECK(std::any_of(found.problems.begin(), found.problems.end(),
                        [&](const auto& problem) { return problem.error.message() == reason; }));
    }
  }
  CHECK(refused > static_cast<int>(flotilla::test::rounds(50)));
}

TEST_CASE("a log that lost its newest entries is refused and not mistaken for the result of a power loss") {
  TempDir dir;
  {
    auto db = DB::open(member_options(dir / "live"), test_commands()).value();
    for (int i = 0; i < 10; ++i) REQUIRE(db.command("put", {"key" + std::to_string(i), "value"}).get());
    copy_directory(dir / "live", dir / "killed");  // what a killed process leaves
  }
  const Path segment = dir / "killed" / "log" / "0000000000000001.seg";
  const std::uint64_t bytes = std::filesystem::file_size(segment);
  const auto log_end = [&] {
    const auto chain = log::walk(files::posix_file_system(), {.directory = dir / "killed" / "log"});
    return chain.value().end_offset;
  }();
  std::filesystem::resize_file(segment, log_end - 1500);  // without the newest commands
  SUBCASE("the segment was truncated") {}
  SUBCASE("the entries were overwritten with zeros") {
    std::filesystem::resize_file(segment, bytes);
  }
  const repair::Examination found = repair::examine(dir / "killed", {});
  REQUIRE_FALSE(found.sound());
  const auto db = DB::open(member_options(dir / "killed"), test_commands());
  REQUIRE_FALSE(db);
  CHECK(db.error() == Errc::damaged);
  CHECK(db.error().message() == found.problems.front().error.message());
}

TEST_CASE("the database of another cluster is refused, whether it fits the log or is ahead of it") {
  int more = 0;
  SUBCASE("it fits") {}
  SUBCASE("it is ahead") {
    more = 20;
  }
  TempDir dir;
  for (const std::string name : {"own", "other"}) {
    auto db = DB::open(member_options(dir / name), test_commands()).value();
    for (int i = 0; i < 10 + (name == "own" ? 0 : more); ++i) REQUIRE(db.command("put", {"key", name}).get());
  }
  copy_directory(dir / "other" / "state" / "", dir / "own" / std::filesystem::read_symlink(dir / "own" / "state"));
  const auto db = DB::open(member_options(dir / "own"), test_commands());
  REQUIRE_FALSE(db);
  CHECK(db.error().message().find("belong to different clusters") != std::string::npos);
  const repair::Examination found = repair::examine(dir / "own", {});
  REQUIRE_FALSE(found.sound());
  CHECK(found.problems.front().error.message() == db.error().message());
  CHECK_FALSE(repair::examine(dir / "own", {.for_recovery = true}).needs_salvage);  // the log is sound
  CHECK_FALSE(repair::lacks_database(found));                                       // the log may be the foreign part
  const auto replayed =
      replay({.member_dir = dir / "own", .new_dir = dir / "new", .map_size = 64u << 20}, test_commands());
  REQUIRE_FALSE(replayed);
  if (more == 0) CHECK(replayed.error().message() == db.error().message());
}

TEST_SUITE_END();
