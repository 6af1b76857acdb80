// How a member starts from the files in its directory.
#include <filesystem>
#include <fstream>

#include <doctest/doctest.h>

#include "datadir/data_dir.hpp"
#include "datadir/directory_lock.hpp"
#include "datadir/start.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

/// Bootstraps a one-member cluster, opens it `times` times, and writes to it each time.
Options written(const std::filesystem::path& directory, int times) {
  Options options = test_options(directory);
  options.bootstrap = true;
  for (int time = 1; time <= times; ++time) {
    auto db = DB::open(options, test_commands());
    REQUIRE(db);
    REQUIRE(db->command("put", {"key", "value"}).get());
    if (time < times) continue;
    for (int i = 0; i < 5; ++i) REQUIRE(db->command("append", {"key", "x"}).get());
  }
  return options;
}

Errc refusal_of(const Options& options) {
  const auto db = DB::open(options, test_commands());
  REQUIRE_FALSE(db);
  return static_cast<Errc>(db.error().code().value());
}

}  // namespace

TEST_SUITE_BEGIN("member.start");

TEST_CASE("a data directory cannot be locked twice at the same time") {
  const TempDir directory;
  const auto held = datadir::DirectoryLock::take(directory.path());
  REQUIRE(held);
  const auto second = datadir::DirectoryLock::take(directory.path());
  REQUIRE_FALSE(second);
  CHECK(second.error() == Errc::in_use);
}

TEST_CASE("a data directory with a log but without an identity file is refused as damaged") {
  const TempDir directory;
  const Options options = written(directory / "member", 1);
  std::filesystem::remove(directory / "member" / "node");
  CHECK(refusal_of(options) == Errc::damaged);
  std::filesystem::remove_all(directory / "member" / "state");
  std::filesystem::remove_all(directory / "member" / "state.1");
  CHECK(refusal_of(options) == Errc::damaged);
}

TEST_CASE("a first start deletes nothing that a first start cannot have made") {
  const TempDir directory;
  const auto data = directory / "data";
  const auto keep = [&](const std::string& name) {
    std::filesystem::create_directories((data / name).parent_path());
    std::ofstream(data / name) << "mine";
    return data / name;
  };
  // A start does not touch the first two, and is refused because of each of the others.
  const auto own = keep("own");
  const auto in_log = keep("log/app.log");
  Options options = test_options(data);
  REQUIRE(DB::open(options, test_commands()));
  CHECK(std::filesystem::exists(own));
  CHECK(std::filesystem::exists(in_log));
  for (const char* name : {"state/notes", "state.1/notes"}) {
    std::filesystem::remove_all(data);
    const auto path = keep(name);
    const auto refused = DB::open(options, test_commands());
    REQUIRE_FALSE(refused);
    CHECK(refused.error() == Errc::damaged);
    CHECK(std::filesystem::exists(path));
  }
}

TEST_CASE("a part of a copied member is neither started nor deleted") {
  const TempDir directory;
  Options options = written(directory / "member", 20);
  std::filesystem::create_directory(directory / "part");
  std::filesystem::copy(directory / "member" / "state.1", directory / "part" / "state.1",
                        std::filesystem::copy_options::recursive);
  const auto size = std::filesystem::file_size(directory / "part" / "state.1" / "data.mdb");
  options.data_dir = directory / "part";
  CHECK(refusal_of(options) == Errc::damaged);
  CHECK(std::filesystem::file_size(directory / "part" / "state.1" / "data.mdb") == size);
}

TEST_CASE("a start syncs the directories that an interrupted first start has created (E7)") {
  struct Watched final : files::FileSystem {
    std::vector<std::string> synced;
    files::FileSystem& real = files::posix_file_system();

    Result<std::unique_ptr<files::File>> open(const std::string& path, Mode mode) override {
      return real.open(path, mode);
    }
    Result<void> rename(const std::string& from, const std::string& to) override { return real.rename(from, to); }
    Result<void> remove(const std::string& path) override { return real.remove(path); }
    Result<void> sync_directory(const std::string& directory) override {
      synced.push_back(directory);
      return real.sync_directory(directory);
    }
    Result<void> make_directory(const std::string& path) override { return real.make_directory(path); }
    Result<std::vector<std::string>> list(const std::string& directory) override { return real.list(directory); }
    Result<bool> exists(const std::string& path) override { return real.exists(path); }
    Result<void> make_link(const std::string& target, const std::string& path) override {
      return real.make_link(target, path);
    }
    Result<std::string> read_link(const std::string& path) override { return real.read_link(path); }
    Result<std::uint64_t> free_bytes(const std::string& path) override { return real.free_bytes(path); }
  };
  const TempDir directory;
  Options options = test_options(directory / "deep" / "member");
  options.bootstrap = true;
  std::filesystem::create_directories(directory / "deep");
  Watched files;
  SUBCASE("the interrupted start created only the parent directory") {}
  SUBCASE("the interrupted start also created the data directory") {
    std::filesystem::create_directory(options.data_dir);
    REQUIRE(datadir::start({.files = files, .random = 1}, options, test_commands()));
    REQUIRE_FALSE(files.synced.empty());
    CHECK(files.synced.front() == options.data_dir.parent_path());
    return;
  }
  REQUIRE(datadir::start({.files = files, .random = 1}, options, test_commands()));
  REQUIRE(files.synced.size() > 2);
  CHECK(files.synced[0] == directory.path());
  CHECK(files.synced[1] == options.data_dir.parent_path());
}

TEST_CASE("an only voter applies its whole log at its start, even entries above the commit index (P7)") {
  const TempDir directory;
  Options options = test_options(directory / "member");
  options.bootstrap = true;
  const auto start = [&] {
    return datadir::start({.files = files::posix_file_system(), .random = 1}, options, test_commands()).value();
  };
  Index last;
  {
    const datadir::DataDir first = start();
    const std::string_view args[] = {"key", "value"};
    raft::Entry entry{.term = first.log().recovered().last_term,
                      .index = first.log().last_index().next(),
                      .type = raft::EntryType::command,
                      .payload = state::encode_command({}, 0, "put", args)};
    raft::seal(entry);
    last = entry.index;
    const log::Log::Write write{std::nullopt, {&entry, 1}, {}};
    REQUIRE(first.log().append({&write, 1}));
  }
  const datadir::DataDir again = start();
  CHECK(again.log().recovered().commit_index < last);
  CHECK(again.store().applied_index() == last);
  CHECK(again.store().read().value().table("t").get("key") == "value");
}

TEST_CASE("a database is refused if the log has another term at the applied index") {
  const TempDir directory;
  written(directory / "member", 1);
  // A copy has the same members, so only the terms can tell the two apart.
  using std::filesystem::copy_options;
  std::filesystem::copy(directory / "member", directory / "other",
                        copy_options::recursive | copy_options::copy_symlinks);
  const Options options = written(directory / "member", 3);
  written(directory / "other", 1);
  std::filesystem::remove_all(directory / "member" / "state.1");
  std::filesystem::copy(directory / "other" / "state.1", directory / "member" / "state.1");
  CHECK(refusal_of(options) == Errc::damaged);
  CHECK(DB::open(options, test_commands()).error().message().find("the log has term") != std::string::npos);
}

TEST_CASE("a member whose log was deleted does not start, even if it had applied nothing yet (A2)") {
  const TempDir directory;
  Options options = test_options(directory / "joiner");
  options.listen = "127.0.0.1:0";
  options.join = {"127.0.0.1:1"};  // no member listens there
  {
    auto joiner = DB::open(options, test_commands());
    REQUIRE(joiner);
  }
  for (const auto& segment : std::filesystem::directory_iterator(directory / "joiner" / "log")) {
    std::filesystem::remove(segment.path());
  }
  const auto again = DB::open(options, test_commands());
  REQUIRE_FALSE(again);
  CHECK(again.error() == Errc::damaged);
}

TEST_CASE("a start applies no uncommitted entries if the log adds a second voter") {
  const TempDir directory;
  Options options = test_options(directory / "member");
  options.bootstrap = true;
  const auto start = [&] {
    return datadir::start({.files = files::posix_file_system(), .random = 1}, options, test_commands()).value();
  };
  Index changed;
  {
    const datadir::DataDir first = start();
    raft::Configuration two;
    two.members.push_back({first.identity().node_id, "127.0.0.1:1", true});
    two.members.push_back({NodeId{first.identity().node_id.value + 1}, "127.0.0.1:2", true});
    const std::string_view args[] = {"key", "value"};
    changed = first.log().last_index().next();
    std::vector<raft::Entry> entries{{.term = first.log().recovered().last_term,
                                      .index = changed,
                                      .type = raft::EntryType::configuration,
                                      .payload = SharedBytes(raft::encode(two))},
                                     {.term = first.log().recovered().last_term,
                                      .index = changed.next(),
                                      .type = raft::EntryType::command,
                                      .payload = state::encode_command({}, 0, "put", args)}};
    for (raft::Entry& entry : entries) raft::seal(entry);
    const log::Log::Write write{std::nullopt, entries, {}};
    REQUIRE(first.log().append({&write, 1}));
  }
  const datadir::DataDir again = start();
  CHECK(again.store().applied_index() < changed);
}

TEST_CASE("a start removes an unused database only if it can tell where that ends") {
  const TempDir directory;
  Options options = written(directory / "member", 1);
  const auto other = options.data_dir / "state.2";
  std::filesystem::copy(options.data_dir / "state.1", other);
  std::filesystem::rename(other / "checkpoint", directory / "checkpoint");
  SUBCASE("the checkpoint cannot be read") {
    std::filesystem::create_directory(other / "checkpoint");
  }
  SUBCASE("it is damaged, and the disk is nearly full") {
    std::ofstream(other / "checkpoint") << "damaged";
    options.disk_reserve_bytes = std::uint64_t{1} << 50;
  }
  std::atomic<int> warnings = 0;
  options.log_sink = [&](LogLevel level, std::string_view line) {
    warnings += level == LogLevel::warning && line.starts_with(other.string() + ".kept");
  };
  CHECK(DB::open(options, test_commands()));
  const auto kept = options.data_dir / "state.2.kept";
  REQUIRE(std::filesystem::exists(kept / "data.mdb"));
  CHECK(warnings == 1);

  // By now, the log may have other entries at the same indexes.
  std::filesystem::remove(kept / "checkpoint");
  std::filesystem::rename(directory / "checkpoint", kept / "checkpoint");
  std::filesystem::copy(kept, other);
  CHECK(DB::open(options, test_commands()));
  CHECK(std::filesystem::exists(kept / "data.mdb"));
  CHECK_FALSE(std::filesystem::exists(other));
}

TEST_CASE("a directory state.01 is the user's own, and is not taken for state.1") {
  const TempDir directory;
  const Options options = written(directory / "member", 1);
  std::filesystem::copy(options.data_dir / "state.1", options.data_dir / "state.01");
  CHECK(DB::open(options, test_commands()));
  for (const char* name : {"state.1", "state.01"}) CHECK(std::filesystem::exists(options.data_dir / name / "data.mdb"));
}

TEST_SUITE_END();
