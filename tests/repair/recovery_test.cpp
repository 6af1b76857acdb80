// Backups, restores, and what is left after a majority was lost.
#include "repair/recover.hpp"

#include <fstream>
#include <future>
#include <map>
#include <utility>

#include <doctest/doctest.h>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "datadir/start.hpp"
#include "log/format.hpp"
#include "repair/doctor.hpp"
#include "repair/restore.hpp"
#include "support/db_fixture.hpp"
#include "support/store_fixture.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/files/memory_file.hpp"

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;
using flotilla::repair::Examination;

namespace {

using Path = std::filesystem::path;
using Contents = std::map<std::string, std::string>;

datadir::Surroundings surroundings_of(files::FileSystem& files, std::uint64_t random = 1) {
  return {.files = files, .random = random, .prepare_ahead = false};
}

void no_progress(std::uint64_t) {}

/// Checks a backup, and returns what it contains.
Result<state::Content> verified(const Path& file, files::FileSystem& files = files::posix_file_system()) {
  const auto backup = state::read_backup(files, file);
  if (!backup) return fail(backup.error());
  return state::verify_backup(files, file, *backup, no_progress);
}

Result<state::Backup> restored(const Path& file, const Path& directory) {
  return repair::restore(surroundings_of(files::posix_file_system()), file, directory, no_progress);
}

DB opened(const Options& options) {
  auto db = DB::open(options, test_commands());
  if (!db) FAIL(db.error().message());
  return std::move(*db);
}

std::uint64_t hash_of(DB& db) {
  REQUIRE(db.barrier().get());
  return state::Store::content_hash(db.read().value()).value();
}

void put(DB& db, int count) {
  for (int i = 0; i < count; ++i) REQUIRE(db.command("put", {std::to_string(i), std::string(50, 'v')}).get());
}

/// Starts two members with empty directories, which join `first`. Checks that all three are voters with equal contents.
void check_accepts_two_members(DB& first, const Path& directory) {
  std::vector<DB> others;
  for (const char* name : {"second", "third"}) {
    Options options = test_options(directory / name);
    options.listen = "127.0.0.1:0";
    options.join = {first.status().listen};
    others.push_back(opened(options));
  }
  eventually([&] {
    const auto members = first.status().members;
    return members.size() == 3 && std::all_of(members.begin(), members.end(), [](auto& one) { return one.voter; });
  });
  const std::uint64_t expected = hash_of(first);
  for (DB& other : others) CHECK(hash_of(other) == expected);
  for (DB& other : others) CHECK(other.command("put", {"from", "a new member"}).get());
}

std::vector<Examination> examined(const std::vector<Path>& directories) {
  std::vector<Examination> all;
  for (const Path& directory : directories) all.push_back(repair::examine(directory, {.for_recovery = true}));
  return all;
}

/// Copies a directory to a disk in memory, where the copy is durable.
void copy_to(files::MemoryFileSystem& disk, const Path& from, const Path& to) {
  REQUIRE(disk.make_directory(to));
  for (const auto& entry : std::filesystem::directory_iterator(from)) {
    const Path path = to / entry.path().filename();
    if (entry.is_symlink()) {
      REQUIRE(disk.make_link(std::filesystem::read_symlink(entry.path()), path));
    } else if (entry.is_directory()) {
      copy_to(disk, entry.path(), path);
    } else {
      disk.set_contents(path, files::read_file(files::posix_file_system(), entry.path()).value());
    }
  }
  REQUIRE(disk.sync_directory(to));
  REQUIRE(disk.sync_directory(to.parent_path()));
}

/// Runs `change` again and again, and each time cuts the power at another call to the file system. Then calls `check`
/// with the result of `change`.
template <class Change, class Check>
void cut_power_at_every_call(files::MemoryFileSystem& disk, Change change, Check check) {
  const auto before = disk.clone();
  for (const bool survives : {false, true}) {
    for (std::uint64_t call = 0;; ++call) {
      CAPTURE(survives);
      CAPTURE(call);
      disk.become(*before);
      files::FaultyFileSystem faulty(disk);
      faulty.set_fault({.at = call, .from_then_on = true});
      const bool done = change(faulty);
      CHECK(done != faulty.struck());
      disk.crash([&] { return survives; });
      check(done);
      if (!faulty.struck()) break;
    }
  }
}

/// Starts the member and returns its identity and the hash of its data. Checks that it is the only voter.
std::pair<datadir::Identity, std::uint64_t> started_alone(files::FileSystem& files, const Path& directory) {
  const auto started = datadir::start(surroundings_of(files, 7), test_options(directory), test_commands());
  if (!started) FAIL(started.error().message());
  CHECK(started->is_alone());
  return {started->identity(), state::Store::content_hash(started->store().read().value()).value()};
}

}  // namespace

TEST_SUITE_BEGIN("member.recovery");

TEST_CASE("a backup that is written under load has exactly the commands up to its index") {
  const TempDir dir;
  Commands commands = test_commands();
  commands.add("mark", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    const std::string index = std::to_string(txn.index().value);
    txn.table("t").put(args[0], index);
    txn.table("u").put(args[0], index);
    return index;
  });
  std::map<std::uint64_t, std::string> log;  // index and key of each command
  {
    DB db = DB::open(test_options(dir / "member"), commands).value();
    int count = 0;
    std::future<Result<void>> backup;
    do {
      std::vector<std::pair<std::string, std::future<Result<Bytes>>>> calls;
      for (int i = 0; i < 64; ++i) {
        const std::string key = std::to_string(count++ % 500);
        calls.emplace_back(key, db.command("mark", {key}));
      }
      // Begins between two commands of this round.
      if (!backup.valid()) backup = db.backup(dir / "backup");
      for (auto& [key, call] : calls) log[std::stoull(call.get().value())] = key;
    } while (backup.wait_for(0s) != std::future_status::ready);
    REQUIRE(backup.get());
  }
  REQUIRE(verified(dir / "backup"));
  const auto backup = restored(dir / "backup", dir / "restored");
  REQUIRE(backup);
  Contents expected;
  for (const auto& [index, key] : log) {
    if (Index{index} <= backup->index) expected[key] = std::to_string(index);
  }
  DB db = DB::open(test_options(dir / "restored"), commands).value();
  const ReadTxn txn = db.read().value();
  for (const char* table : {"t", "u"}) {
    Contents found;
    for (const auto& [key, value] : txn.table(table).all()) found[std::string(key)] = value;
    CHECK(found == expected);
  }
}

TEST_CASE("a backup never replaces a file, and every changed or missing byte is found") {
  const TempDir dir;
  DB db = opened(test_options(dir / "member"));
  put(db, 20);
  const Path file = dir / "backup";
  REQUIRE(db.backup(file).get());
  CHECK(db.backup(file).get().error() == Errc::invalid_argument);
  CHECK(db.backup(dir / "missing" / "backup").get().error() == Errc::not_found);
  std::ofstream(dir / "other.unfinished") << "of another member";
  CHECK(db.backup(dir / "other").get().error() == Errc::invalid_argument);
  CHECK(std::filesystem::file_size(dir / "other.unfinished") == 17);
  CHECK(verified(file));
  const std::string whole = files::read_file(files::posix_file_system(), file).value();
  std::string changed = whole;
  files::MemoryFileSystem disk;
  const auto is_refused = [&](const std::string& bytes) {
    disk.set_contents("/backup", bytes);
    return !verified("/backup", disk).has_value();
  };
  CHECK_FALSE(is_refused(whole));
  std::size_t unnoticed = 0;
  for (char& byte : changed) {
    const char before = std::exchange(byte, static_cast<char>(byte ^ 1));
    if (!is_refused(changed)) ++unnoticed;
    byte = before;
  }
  CHECK(unnoticed == 0);
  for (const std::size_t size :
       {std::size_t{0}, std::size_t{100}, whole.size() / 2, whole.size() - 4096, whole.size() - 1}) {
    CAPTURE(size);
    CHECK(is_refused(whole.substr(0, size)));
  }

  changed[changed.find("vvvv")] = 'w';
  std::ofstream(file, std::ios::binary) << changed;
  CHECK(restored(file, dir / "restored").error() == Errc::damaged);
  CHECK(files::posix_file_system().list(dir / "restored").value() == std::vector<std::string>{"LOCK"});
  std::ofstream(file, std::ios::binary) << whole;
  CHECK(restored(file, dir / "restored"));
}

TEST_CASE("a restored cluster has the data and named requests of the old one, and accepts new members") {
  const TempDir dir;
  const CallOptions order{.request_id = "order 1"};
  std::uint64_t expected = 0;
  ClusterId old;
  {
    Cluster cluster(3);
    put(cluster[0], 20);
    REQUIRE(cluster[0].command("append", {"list", "x"}, order).get());
    DB& follower = cluster[cluster.follower()];
    expected = hash_of(follower);
    old = follower.status().cluster_id;
    REQUIRE(follower.backup(dir / "backup").get());
  }
  REQUIRE(restored(dir / "backup", dir / "first"));
  CHECK(restored(dir / "backup", dir / "first").error() == Errc::invalid_argument);
  Options options = test_options(dir / "first");
  options.listen = "127.0.0.1:0";
  DB db = opened(options);
  CHECK(hash_of(db) == expected);
  CHECK(db.status().cluster_id != old);
  CHECK(db.command("append", {"list", "x"}, order).get() == Bytes("x"));
  CHECK(get(db, "list") == "x");
  check_accepts_two_members(db, dir.path());
}

/// The options with which README.md lets members start: the same list on each of them.
void list_all_members(Cluster& cluster) {
  std::vector<Address> addresses;
  for (std::size_t i = 0; i < cluster.size(); ++i) addresses.push_back(cluster.options(i).listen);
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    cluster.options(i).bootstrap = false;
    cluster.options(i).join.clear();
    cluster.options(i).cluster = addresses;
  }
}

Result<void> recover(const std::vector<Path>& directories) {
  const auto survivors = examined(directories);
  const auto chosen = repair::choose_survivor(survivors);
  if (!chosen) return fail(chosen.error());
  return repair::recover(surroundings_of(files::posix_file_system()), survivors, *chosen);
}

TEST_CASE("after a majority was lost, one member continues with everything that it had, and empty ones join it") {
  Cluster cluster(3);
  put(cluster[0], 20);
  const std::size_t left = cluster.follower();
  const std::uint64_t expected = hash_of(cluster[left]);
  const Path directory = cluster.options(left).data_dir;
  const ClusterId old = cluster[left].status().cluster_id;
  CHECK(recover({directory}).error() == Errc::in_use);
  for (std::size_t i = 0; i < 3; ++i) cluster.stop(i);
  for (std::size_t i = 0; i < 3; ++i) {
    if (i != left) std::filesystem::remove_all(cluster.options(i).data_dir);
  }

  const auto outdated = examined({directory});
  cluster.start(left);
  cluster.stop(left);
  CHECK(repair::recover(surroundings_of(files::posix_file_system()), outdated, 0).error() == Errc::in_use);

  REQUIRE(recover({directory}));
  CHECK(recover({directory}).error() == Errc::invalid_argument);

  list_all_members(cluster);
  cluster.start(left);
  CHECK(hash_of(cluster[left]) == expected);
  CHECK(cluster[left].status().cluster_id != old);
  for (std::size_t i = 0; i < 3; ++i) {
    if (i != left) cluster.start(i);
  }
  eventually([&] {
    const auto members = cluster[left].status().members;
    return members.size() == 3 && std::all_of(members.begin(), members.end(), [](auto& one) { return one.voter; });
  });
  for (std::size_t i = 0; i < 3; ++i) CHECK(hash_of(cluster[i]) == expected);
}

TEST_CASE("a survivor can continue although its log ends with its own removal, which was never committed") {
  Cluster cluster(2);
  put(cluster[0], 20);
  const std::size_t left = cluster.follower();
  const std::uint64_t expected = hash_of(cluster[left]);
  const raft::Configuration without{.members = {cluster[left].leader().value()}};
  const Path directory = cluster.options(left).data_dir;
  cluster.stop(left);
  cluster.stop(1 - left);
  {
    const Examination::Last last = examined({directory}).front().last.value();
    raft::Entry entry{.term = last.term,
                      .index = last.index.next(),
                      .type = raft::EntryType::configuration,
                      .time = last.time,
                      .payload = SharedBytes(raft::encode(without))};
    raft::seal(entry);
    const auto log = log::Log::open(files::posix_file_system(), {.directory = datadir::log_path(directory)}).value();
    const log::Log::Write write{std::nullopt, {&entry, 1}, last.index};
    REQUIRE(log->append({&write, 1}));
  }
  REQUIRE(recover({directory}));
  cluster.start(left);
  CHECK(hash_of(cluster[left]) == expected);
}

TEST_CASE("lost members that come back never exchange data with the recovered one (I12)") {
  Cluster cluster(3);
  put(cluster[0], 5);
  for (std::size_t i = 0; i < 3; ++i) cluster.stop(i);
  REQUIRE(recover({cluster.options(0).data_dir}));
  list_all_members(cluster);
  // Otherwise, it would refuse commands once it has found the old cluster.
  cluster.options(0).cluster_id = examined({cluster.options(0).data_dir}).front().identity.value().cluster_id;
  for (std::size_t i = 0; i < 3; ++i) cluster.start(i);
  for (int i = 0; i < 20; ++i) {
    REQUIRE(cluster[0].command("put", {"cluster", "new"}).get());
    REQUIRE(cluster[1].command("put", {"cluster", "old"}).get());
  }
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE(cluster[i].barrier().get());
    CHECK(get(cluster[i], "cluster") == (i == 0 ? "new" : "old"));
  }
  CHECK(cluster[0].status().members.size() == 1);
  CHECK(cluster[1].status().members.size() == 3);
}

TEST_CASE("a recovery lets no second survivor continue, unless its mark is removed") {
  Cluster cluster(5);
  put(cluster[0], 5);
  cluster.stop(4);
  put(cluster[0], 5);
  REQUIRE(cluster[3].barrier().get());
  const Path longest = cluster.options(3).data_dir;
  const Path shorter = cluster.options(4).data_dir;
  for (std::size_t i = 0; i < 4; ++i) cluster.stop(i);
  REQUIRE(recover({shorter, longest}));
  CHECK(std::filesystem::exists(longest / "recovered"));
  CHECK(recover({shorter}).error() == Errc::rolled_back);
  CHECK(DB::open(cluster.options(4), test_commands()).error() == Errc::rolled_back);
  std::filesystem::remove(shorter / "rolled_back");
  CHECK(recover({shorter}));
}

TEST_CASE("a restore accepts a new file system, and removes no file of the user") {
  const TempDir directory;
  const Path data = directory / "new";
  std::filesystem::create_directories(data / "lost+found");
  REQUIRE(opened(test_options(directory / "old")).backup(directory / "backup").get());
  SUBCASE("the directory is a mount point") {
    CHECK(restored(directory / "backup", data));
    CHECK(std::filesystem::exists(data / "lost+found"));
  }
  SUBCASE("the backup was moved into the directory of an interrupted restore") {
    REQUIRE(datadir::begin_change(files::posix_file_system(), data, "restore", ""));
    std::filesystem::rename(directory / "backup", data / "backup");
    CHECK_FALSE(restored(data / "backup", data));
    CHECK(std::filesystem::exists(data / "backup"));
  }
}

TEST_CASE("a recovery does not salvage a log that has a newer format") {
  const TempDir dir;
  opened(test_options(dir / "data"));
  const Path segment = dir / "data" / "log" / log::segment_name(1);
  std::string bytes = files::read_file(files::posix_file_system(), segment).value();
  put_fixed(bytes.data() + 8, log::format_version + 1);
  put_fixed(bytes.data() + log::block_header_bytes - 4, crc32c({bytes.data(), log::block_header_bytes - 4}));
  std::ofstream(segment, std::ios::binary) << bytes;
  const Examination found = repair::examine(dir / "data", {.for_recovery = true});
  CHECK_FALSE(found.needs_salvage);
  REQUIRE(found.problems.size() == 1);
  CHECK(found.problems.front().error == Errc::version_unsupported);
}

TEST_CASE("a member that loses its log takes a checkpoint without being closed") {
  const TempDir dir;
  DB db = opened(test_options(dir / "data"));
  put(db, 5);
  REQUIRE(std::filesystem::remove(dir / "data" / "log" / log::segment_name(1)));
  eventually([&] { return db.status().fault.has_value(); });
  CHECK(db.status().fault.value() == Errc::damaged);
  eventually([&] { return state::read_checkpoint(dir / "data" / "state").value().index == db.status().applied_index; });
}

TEST_CASE("close() does not hide that the log is gone") {
  const TempDir dir;
  DB db = opened(test_options(dir / "data"));
  std::filesystem::resize_file(dir / "data" / "log" / log::segment_name(1), 0);
  CHECK((!db.close() || db.status().fault));
}

TEST_CASE("the future of a backup fails with would_deadlock inside a completion") {
  const TempDir dir;
  std::promise<std::future<Result<Backup>>> begun;
  DB db = opened(test_options(dir / "data"));
  db.command("put", {"a", "1"}, [&](const Result<Bytes>&) { begun.set_value(db.backup()); });
  const Result<Backup> backup = begun.get_future().get().get();
  REQUIRE_FALSE(backup);
  CHECK(backup.error() == Errc::would_deadlock);
}

TEST_CASE("a member without a majority makes a backup only if that may be old") {
  const TempDir dir;
  Cluster cluster(3, [](Options& options) { options.command_timeout = std::chrono::seconds(1); });
  REQUIRE(cluster[0].command("put", {"a", "1"}, {.timeout = std::chrono::minutes(1)}).get());
  cluster.stop(1);
  cluster.stop(2);
  auto saved = cluster[0].backup(dir / "backup");
  CHECK_FALSE(cluster[0].backup().get());
  CHECK_FALSE(saved.get());
  CHECK_FALSE(std::filesystem::exists(dir / "backup"));
  CHECK(cluster[0].backup(dir / "backup", Consistency::local).get());
}

TEST_CASE("a backup is refused inside the data directory, where a member may remove it") {
  const TempDir dir;
  DB db = DB::open(test_options(dir / "data"), test_commands()).value();
  for (const auto& path : {dir / "data" / "state.7", dir / "data" / "sub" / "backup", std::filesystem::path()}) {
    const auto refused = db.backup(path).get();
    REQUIRE_FALSE(refused);
    CHECK(refused.error() == Errc::invalid_argument);
  }
}

TEST_SUITE_END();

// These have a single thread, so the thread sanitizer does not run them.
TEST_SUITE_BEGIN("member.power_loss");

TEST_CASE("a power loss during a backup leaves a complete file or none") {
  const TempDir place;
  files::MemoryFileSystem disk(place.path());
  const TempDir dir;
  const auto store = open_store(dir / "state");
  const auto entry = first_entry();
  REQUIRE(store->apply({&entry, 1}));
  const Path file = place / "backup";
  REQUIRE(store->disk().compact_to(dir / "copy", 0));
  const std::string data = files::read_file(files::posix_file_system(), dir / "copy" / "data.mdb").value();
  state::SnapshotHasher hasher;
  hasher.add(data);
  cut_power_at_every_call(
      disk,
      [&](files::FileSystem& files) {
        const auto copy = [&](const Path& path) -> Result<state::Copied> {
          const auto to = files.open(path, files::FileSystem::Mode::create);
          const Result<void> written = to ? (*to)->write_at(0, data) : fail(to.error());
          return written.map([&] { return state::Copied{data.size(), hasher.hash()}; });
        };
        return state::write_backup(files, file, {1, 1}, copy).has_value();
      },
      [&](bool done) {
        const bool exists = disk.exists(file).value();
        CHECK(exists >= done);
        if (exists) CHECK(verified(file, disk));
      });
}

/// Checks that no member starts in the directory, and that the message names the command to repeat.
void check_refused(files::FileSystem& files, const Path& directory, const std::string& command) {
  const auto started = datadir::start(surroundings_of(files), test_options(directory), test_commands());
  REQUIRE_FALSE(started);
  CHECK(started.error() == Errc::damaged);
  CHECK(started.error().message().find(command) != std::string::npos);
  CHECK_FALSE(repair::examine(directory, {}).sound());
}

TEST_CASE("a power loss during a restore leaves the complete member, none, or a directory that is refused") {
  const TempDir dir;
  std::uint64_t expected = 0;
  {
    DB db = opened(test_options(dir / "member"));
    put(db, 5);
    expected = hash_of(db);
    REQUIRE(db.backup(dir / "backup").get());
  }
  const TempDir place;
  files::MemoryFileSystem disk(place.path());
  const Path directory = place / "restored";
  disk.set_contents(place / "backup", files::read_file(files::posix_file_system(), dir / "backup").value());
  const auto restore = [&](files::FileSystem& files) {
    return repair::restore(surroundings_of(files), place / "backup", directory, no_progress).has_value();
  };
  cut_power_at_every_call(disk, restore, [&](bool done) {
    const bool is_interrupted = disk.exists(datadir::unfinished_path(directory, "restore")).value();
    const bool has_member = disk.exists(datadir::identity_path(directory)).value();
    if (is_interrupted) check_refused(disk, directory, "flotilla restore");
    if (is_interrupted || !has_member) {
      CHECK_FALSE(done);
      REQUIRE(restore(disk));
    }
    CHECK(started_alone(disk, directory).second == expected);
  });
}

TEST_CASE("a power loss during a recovery leaves the old member, the new one, or a directory that is refused") {
  const TempDir place;
  files::MemoryFileSystem disk(place.path());
  const Path directory = place / "member";
  std::uint64_t expected = 0;
  ClusterId old;
  {
    Cluster cluster(3);
    put(cluster[0], 5);
    expected = hash_of(cluster[2]);
    old = cluster[2].status().cluster_id;
    cluster.stop(2);
    copy_to(disk, cluster.options(2).data_dir, directory);
  }
  const auto recover = [&](files::FileSystem& files) {
    const auto survivors = examined({directory});
    REQUIRE(repair::choose_survivor(survivors));
    return repair::recover(surroundings_of(files), survivors, 0).has_value();
  };
  cut_power_at_every_call(disk, recover, [&](bool done) {
    const bool is_interrupted = disk.exists(datadir::unfinished_path(directory, "recover")).value();
    const bool is_old = datadir::read_identity(disk, datadir::identity_path(directory)).value().cluster_id == old;
    if (is_interrupted) check_refused(disk, directory, "flotilla recover");
    if (is_interrupted || is_old) {
      CHECK_FALSE(done);
      REQUIRE(recover(disk));
    }
    const auto [identity, hash] = started_alone(disk, directory);
    CHECK(identity.cluster_id != old);
    CHECK(hash == expected);
  });
}

TEST_CASE("a power loss during a salvage loses none of the entries that can be saved") {
  const TempDir place;
  files::MemoryFileSystem disk(place.path());
  const Path directory = place / "member";
  const TempDir dir;
  Options options = test_options(dir / "member");
  options.segment_bytes = 64u << 10;
  const auto run = [&](int commands) {
    DB db = opened(options);
    put(db, commands);
    return hash_of(db);
  };
  run(2);
  copy_to(disk, options.data_dir, directory);
  const std::uint64_t expected = run(5);
  copy_to(disk, options.data_dir / "log", directory / "log");  // the log is now ahead of the checkpoint
  disk.set_contents(directory / "node",
                    files::read_file(files::posix_file_system(), options.data_dir / "node").value());
  disk.set_contents(directory / "log" / log::segment_name(9), "the segments before this one are missing");
  REQUIRE(examined({directory}).front().needs_salvage);
  const auto recover = [&](files::FileSystem& files) {
    return repair::recover(surroundings_of(files), examined({directory}), 0).has_value();
  };
  cut_power_at_every_call(disk, recover, [&](bool done) {
    if (repair::choose_survivor(examined({directory}))) {
      CHECK_FALSE(done);
      check_refused(disk, directory, "flotilla recover");
      REQUIRE(recover(disk));
    }
    CHECK(started_alone(disk, directory).second == expected);
  });
}

TEST_CASE("a changed command is still refused after a salvage") {
  const TempDir dir;
  const Options options = test_options(dir / "member");
  opened(options);
  using enum std::filesystem::copy_options;
  std::filesystem::copy(options.data_dir, dir / "copy", recursive | copy_symlinks);
  REQUIRE(opened(options).command("put", {"k", "v"}).get());
  for (const char* const name : {"log", "node"})  // the log is then ahead of the checkpoint
    std::filesystem::copy(options.data_dir / name, dir / "copy" / name, recursive | overwrite_existing);
  std::ofstream(dir / "copy" / "log" / log::segment_name(9)) << "the segments before this one are missing";
  REQUIRE(repair::recover(surroundings_of(files::posix_file_system()), examined({dir / "copy"}), 0));
  Commands changed = test_commands();
  changed.replace(Commands().add("put", [](WriteTxn&, const Args&) -> Result<Bytes> { return Bytes(); }));
  const auto refused = DB::open(test_options(dir / "copy"), changed);
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::diverged);
}

TEST_CASE("a backup that cannot be restored does not pass its check") {
  const TempDir directory;
  const Path file = directory / "backup";
  REQUIRE(open_store(directory / "without_members")->disk().backup(file, {1, 1}, 0).has_value());
  REQUIRE_FALSE(restored(file, directory / "restored").has_value());
  const auto content = verified(file);
  REQUIRE_FALSE(content.has_value());
  CHECK(content.error() == Errc::damaged);
}

TEST_SUITE_END();
