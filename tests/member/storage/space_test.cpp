// Members on real file systems that are full: tmpfs, and ext4 on a loop device. They are mounted in a private mount
// namespace, so no other process sees them and none remains. If the system does not allow mounts, the test is skipped
// (exit code 77). The loop device needs root.
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <map>
#include <mutex>

#include "repair/doctor.hpp"
#include "repair/restore.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

using namespace std::chrono_literals;

constexpr int skipped = 77;
constexpr std::size_t value_bytes = 8000;

bool write_file(const char* path, const std::string& text) {
  std::ofstream out(path);
  return static_cast<bool>(out << text << std::flush);
}

/// Creates the private mount namespace. Returns false if the system does not allow it.
bool isolate() {
  const unsigned user = ::getuid();
  const unsigned group = ::getgid();
  if (user == 0) {
    if (::unshare(CLONE_NEWNS) != 0) return false;
  } else {
    if (::unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0) return false;
    write_file("/proc/self/setgroups", "deny");
    if (!write_file("/proc/self/uid_map", "0 " + std::to_string(user) + " 1")) return false;
    if (!write_file("/proc/self/gid_map", "0 " + std::to_string(group) + " 1")) return false;
  }
  return ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
}

class Mount {
 public:
  /// Runs mount(8) with `what` and the directory `where` as arguments.
  Mount(const std::string& what, std::filesystem::path where) : where_(std::move(where)) {
    std::filesystem::create_directories(where_);
    mounted_ = std::system(("mount " + what + " " + where_.string()).c_str()) == 0;
  }
  ~Mount() {
    if (mounted_) ::umount2(where_.c_str(), MNT_DETACH);
  }
  Mount(const Mount&) = delete;
  Mount& operator=(const Mount&) = delete;
  bool mounted() const { return mounted_; }

 private:
  std::filesystem::path where_;
  bool mounted_ = false;
};

/// Puts the log of one member on a small file system, which `log` then owns.
Cluster::Adjust with_small_log(std::size_t member, std::unique_ptr<Mount>& log) {
  return [member, &log, opened = std::size_t{0}](Options& options) mutable {
    options.segment_bytes = 256u << 10;
    options.disk_reserve_bytes = 0;
    if (opened++ == member) log = std::make_unique<Mount>("-t tmpfs -o size=16m none", options.data_dir / "log");
  };
}

/// Takes all space of a file system, to the last block.
class Ballast {
 public:
  explicit Ballast(std::filesystem::path directory) : path_(std::move(directory) / "ballast") {}
  ~Ballast() { release(); }
  void fill() const {
    const int file = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    REQUIRE(file >= 0);
    const std::string zeros(1u << 20, '\0');
    for (std::size_t bytes = zeros.size(); bytes >= 512;) {
      if (::write(file, zeros.data(), bytes) <= 0) bytes /= 2;
    }
    ::close(file);
  }
  void release() const {
    std::error_code ignored;
    std::filesystem::remove(path_, ignored);
  }

 private:
  std::filesystem::path path_;
};

/// A database on a full disk, and the result of each put.
class Subject {
 public:
  explicit Subject(const std::filesystem::path& data_dir) : options_(test_options(data_dir)) {
    options_.segment_bytes = 256u << 10;
    options_.disk_reserve_bytes = 0;
    open();
  }

  void open() { db_.emplace(DB::open(options_, test_commands()).value()); }
  void close() { db_.reset(); }
  DB& db() { return *db_; }

  /// Puts the next key and returns the result.
  Result<Bytes> put(std::chrono::milliseconds timeout = 10s) {
    const std::string key = std::to_string(last_ + 1);
    auto done = db_->command("put", {key, value_of(key)}, CallOptions{.timeout = timeout}).get();
    const Errc code = done ? Errc{} : static_cast<Errc>(done.error().code().value());
    puts_[key] = code;
    ++last_;
    return done;
  }
  /// Puts until one is refused. A missed deadline proves nothing, because a slow sync causes one too.
  void put_until_full() {
    for (int i = 0, late = 0; i < 20'000 && late < 100; ++i) {
      const auto done = put(300ms);
      if (done) continue;
      if (done.error() == Errc::disk_full) return;
      CHECK_MESSAGE((done.error() == Errc::outcome_unknown || done.error() == Errc::timeout), done.error().message());
      ++late;
    }
    FAIL("the disk does not fill");
  }

  /// Checks that the database refuses commands with a reason, and still reads.
  void check_refuses() {
    eventually([&] { return db_->status().refusing.has_value(); });
    CHECK_FALSE(db_->status().fault);
    CHECK(*db_->status().refusing == Errc::disk_full);
    const auto refused = put();
    REQUIRE_FALSE(refused);
    CHECK(refused.error() == Errc::disk_full);
    CHECK(refused.error().message().find("continues by itself") != std::string::npos);
    CHECK(get(*db_, "1") == value_of("1"));
  }
  /// Checks that the database accepts commands again without a restart.
  void check_resumes() {
    eventually([&] { return !db_->status().refusing.has_value(); });
    CHECK_FALSE(db_->status().fault);
    for (int i = 0; i < 100; ++i) REQUIRE(put());
  }
  /// Checks that acknowledged puts are there and refused ones are not.
  void check_contents() {
    for (const auto& [key, code] : puts_) {
      const std::string found = get(*db_, key);
      if (code == Errc{}) CHECK(found == value_of(key));
      if (code == Errc::disk_full || code == Errc::timeout) CHECK(found == "(none)");
      if (code == Errc::outcome_unknown) CHECK((found == "(none)" || found == value_of(key)));
    }
  }

 private:
  static std::string value_of(const std::string& key) { return key + std::string(value_bytes, 'x'); }

  Options options_;
  std::optional<DB> db_;
  std::map<std::string, Errc> puts_;
  std::uint64_t last_ = 0;
};

/// Fills the disk and frees it again, twice. Then restarts the database.
void run(Subject& subject, const Ballast& ballast) {
  for (int i = 0; i < 50; ++i) REQUIRE(subject.put());
  for (int round = 0; round < 2; ++round) {
    CAPTURE(round);
    ballast.fill();
    subject.put_until_full();
    subject.check_refuses();
    if (round == 0) {  // closes and reopens the database while it waits for space
      subject.close();
      ballast.release();
      subject.open();
      subject.check_contents();
      ballast.fill();
      subject.put_until_full();
      subject.check_refuses();
    }
    ballast.release();
    subject.check_resumes();
    subject.check_contents();
  }
  subject.close();
  subject.open();
  subject.check_contents();
}

}  // namespace

TEST_SUITE_BEGIN("member.space");

TEST_CASE("if the disk of the log is full, commands are refused and reads go on until there is space again (I8)") {
  const TempDir dir;
  const Mount log("-t tmpfs -o size=16m none", dir / "data" / "log");
  REQUIRE(log.mounted());
  Subject subject(dir / "data");
  run(subject, Ballast(dir / "data" / "log"));
}

TEST_CASE("if the disk of the database is full, commands are refused and reads go on until there is space (I8)") {
  const TempDir dir;
  const Mount data("-t tmpfs -o size=64m none", dir / "data");
  REQUIRE(data.mounted());
  const Mount log("-t tmpfs -o size=64m none", dir / "data" / "log");
  REQUIRE(log.mounted());
  Subject subject(dir / "data");
  run(subject, Ballast(dir / "data"));
}

TEST_CASE("if an ext4 file system is full, commands are refused and reads go on until there is space (I8)") {
  const TempDir dir;
  const auto image = dir / "image";
  const std::string make =
      "truncate -s 64m " + image.string() + " && PATH=$PATH:/usr/sbin mkfs.ext4 -q " + image.string();
  REQUIRE(std::system(make.c_str()) == 0);
  const Mount disk("-o loop " + image.string(), dir / "disk");
  if (!disk.mounted()) {
    MESSAGE("skipped: no loop device can be mounted here");
    return;
  }
  Subject subject(dir / "disk" / "data");
  run(subject, Ballast(dir / "disk"));
}

TEST_CASE("a start that fails on a full disk says how much space it needs, and so does doctor") {
  const TempDir dir;
  const Mount disk("-t tmpfs -o size=32m none", dir / "disk");
  REQUIRE(disk.mounted());
  Options options = test_options(dir / "disk" / "data");
  options.disk_reserve_bytes = 0;  // the default is more than the whole disk has
  REQUIRE(DB::open(options, test_commands()).value().command("put", {"k", "v"}).get());
  const Ballast ballast(dir / "disk");
  std::filesystem::create_directories(options.data_dir / "state.2" / "checkpoint");
  ballast.fill();
  const auto refused = DB::open(options, test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::disk_full);
  CHECK(refused.error().message().find("state.2.kept is not in use") != std::string::npos);
  const auto found = repair::examine(options.data_dir, {});
  CHECK(found.sound());
  for (const std::string& text : {refused.error().message(), found.start.back()}) {
    CAPTURE(text);
    CHECK(text.find("is full") != std::string::npos);
    CHECK(text.find("a start needs up to 8192 KiB") != std::string::npos);
  }
  ballast.release();
  auto db = DB::open(options, test_commands());
  REQUIRE(db);
  CHECK(get(*db, "k") == "v");
}

TEST_CASE("doctor says that a member cannot start on a read-only file system") {
  const TempDir dir;
  const Mount disk("-t tmpfs -o size=128m none", dir / "disk");
  REQUIRE(disk.mounted());
  const Options options = test_options(dir / "disk" / "data");
  REQUIRE(DB::open(options, test_commands()));
  REQUIRE(std::system(("mount -o remount,ro " + std::filesystem::path(dir / "disk").string()).c_str()) == 0);
  CHECK(repair::examine(options.data_dir, {}).start.back().find("read-only file system") != std::string::npos);
}

TEST_CASE("doctor tells a disk without free inodes from one without free space") {
  const TempDir dir;
  const Mount disk("-t tmpfs -o size=64m,nr_inodes=64 none", dir / "disk");
  REQUIRE(disk.mounted());
  Options options = test_options(dir / "disk" / "data");
  options.disk_reserve_bytes = 0;
  REQUIRE(DB::open(options, test_commands()).value().command("put", {"k", "v"}).get());
  for (int i = 0; i < 64; ++i) write_file((dir / "disk" / std::to_string(i)).c_str(), "");
  CHECK(repair::examine(options.data_dir, {}).start.back().find("inodes for only 0 more") != std::string::npos);
}

TEST_CASE("a backup is refused before the spool drops records, and the spool leaves inodes for commands") {
  const TempDir dir;
  const Mount disk("-t tmpfs -o size=256m,nr_inodes=200 none", dir / "disk");
  REQUIRE(disk.mounted());
  Options options = test_options(dir / "disk" / "data");
  options.disk_reserve_bytes = 16U << 20;
  options.journal_dir = "/dev/null/archive";
  options.journal_spool_bytes_max = 32U << 20;
  auto db = DB::open(options, test_commands());
  REQUIRE(db);
  const auto write = [&](std::size_t bytes) {
    return db->command("put", {"k", std::string(bytes, 'v')}).get() && db->checkpoint().get();
  };
  for (int count = 0; count < 200; ++count) REQUIRE(write(count < 28 ? 1'000'000 : 1));
  const auto spool_bytes = [&] {
    std::uint64_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(options.data_dir / "journal_spool"))
      bytes += file.file_size();
    return bytes;
  };
  const std::filesystem::path other = dir / "disk" / "other";
  const std::filesystem::path backup = dir / "disk" / "backup";
  const auto is_backup_refused = [&] {
    const Result<void> made = db->backup(backup).get();
    return !made && made.error() == Errc::disk_full;
  };
  write_file(other.c_str(), std::string(std::filesystem::space(dir / "disk").available - (45U << 20), 'x'));
  CHECK(is_backup_refused());
  REQUIRE(write(1));
  CHECK(spool_bytes() > 28'000'000);
  std::filesystem::remove(other);
  CHECK(db->backup(backup).get());
  std::filesystem::remove(backup);

  struct statvfs space {};
  for (int count = 0; ::statvfs(options.data_dir.c_str(), &space) == 0 && space.f_favail > 16; ++count)
    write_file((dir / "disk" / std::to_string(count)).c_str(), "");
  CHECK(is_backup_refused());
  REQUIRE(write(1));
  CHECK(std::distance(std::filesystem::directory_iterator(options.data_dir / "journal_spool"), {}) <= 8);
}

TEST_CASE("commands are refused while they would wait for a checkpoint that cannot be written (I8)") {
  const TempDir dir;
  const Mount data("-t tmpfs -o size=256m,nr_inodes=64 none", dir / "data");
  const Mount log("-t tmpfs -o size=64m none", dir / "data" / "log");
  REQUIRE((data.mounted() && log.mounted()));
  Subject subject(dir / "data");
  REQUIRE(subject.put());
  for (int i = 0; i < 64; ++i) write_file((dir / "data" / std::to_string(i)).c_str(), "");
  subject.put_until_full();
  subject.check_refuses();
  CHECK(subject.db().status().unwritten == Unwritten::database);
  for (int i = 0; i < 64; ++i) std::filesystem::remove(dir / "data" / std::to_string(i));
  subject.check_resumes();
  subject.check_contents();
}

TEST_CASE("a start on a full disk names the database that a member with wrong data keeps") {
  const TempDir dir;
  const Mount disk("-t tmpfs -o size=32m none", dir / "disk");
  REQUIRE(disk.mounted());
  const Options options = test_options(dir / "disk");
  REQUIRE(DB::open(options, test_commands()));
  REQUIRE(write_file((dir / "disk" / "state" / "diverged").c_str(), ""));
  std::filesystem::create_directory(dir / "disk" / "state.9");
  const Ballast ballast(dir / "disk" / "state.9");
  ballast.fill();
  const auto refused = DB::open(options, test_commands());
  REQUIRE_FALSE(refused);
  CHECK_MESSAGE(refused.error().message().find("state.9.kept is not in use") != std::string::npos,
                refused.error().message());
}

TEST_CASE("the status shows a failed checkpoint until the member has made up for it") {
  const TempDir dir;
  const Mount data("-t tmpfs -o size=64m,nr_inodes=64 none", dir / "data");
  REQUIRE(data.mounted());
  Options options = test_options(dir / "data");
  options.disk_reserve_bytes = 0;
  options.checkpoint_interval = 1h;
  auto db = DB::open(options, test_commands()).value();
  REQUIRE(db.checkpoint().get());
  REQUIRE(db.command("put", {"k", "v"}).get());
  for (int i = 0; i < 64; ++i) write_file((dir / "data" / std::to_string(i)).c_str(), "");
  REQUIRE_FALSE(db.checkpoint().get());
  eventually([&] { return db.status().cannot_checkpoint.has_value(); });
  for (int i = 0; i < 64; ++i) std::filesystem::remove(dir / "data" / std::to_string(i));
  eventually([&] { return !db.status().cannot_checkpoint; });
}

TEST_CASE("a database that is deleted from a full disk is saved as a backup among the temporary files") {
  const TempDir dir;
  const Mount disk("-t tmpfs -o size=32m none", dir / "disk");
  REQUIRE(disk.mounted());
  Options options = test_options(dir / "disk" / "data");
  std::mutex mutex;
  std::vector<std::filesystem::path> saved;
  options.log_sink = [&](LogLevel, std::string_view line) {
    constexpr std::string_view verb = "flotilla restore ";
    if (line.find(verb) == std::string_view::npos) return;
    line.remove_prefix(line.find(verb) + verb.size());
    const std::lock_guard lock(mutex);
    saved.emplace_back(line.substr(0, line.find(' ')));
  };
  options.disk_reserve_bytes = 0;
  {
    auto db = DB::open(options, test_commands()).value();
    REQUIRE(db.barrier().get());
    REQUIRE(db.checkpoint().get());  // the next one is not due for a while
    REQUIRE(db.command("put", {"k", "v"}).get());
    const Ballast ballast(dir / "disk");
    ballast.fill();
    SUBCASE("its data file") {
      std::filesystem::remove(options.data_dir / "state" / "data.mdb");
    }
    SUBCASE("its log") {
      std::filesystem::rename(options.data_dir / "log", dir / "disk" / "moved");
    }
    SUBCASE("its checkpoint") {  // renaming frees no space
      std::filesystem::rename(options.data_dir / "state" / "checkpoint", dir / "disk" / "moved");
    }
    eventually([&] { return db.status().fault.has_value(); });
    static_cast<void>(db.close());
  }
  REQUIRE(saved.size() == 1);
  CHECK(repair::restore({files::posix_file_system(), 7}, saved[0], dir / "restored", [](auto...) {}));
  std::filesystem::remove(saved[0]);
  std::filesystem::remove(saved[0].parent_path());
  auto db = DB::open(test_options(dir / "restored"), test_commands());
  REQUIRE(db);
  CHECK(get(*db, "k") == "v");
}

TEST_CASE("a member that lacks disk space because of its own unused pages makes room by itself") {
  const TempDir dir;
  const Mount disk("-t tmpfs -o size=96m none", dir / "disk");
  REQUIRE(disk.mounted());
  Options options = test_options(dir / "disk" / "data");
  options.segment_bytes = 256u << 10;
  options.disk_reserve_bytes = 16u << 20;
  options.trailing_entries = 0;
  DB db = DB::open(options, test_commands()).value();
  const std::string value(1u << 20, 'v');
  for (int i = 0; i < 30; ++i) REQUIRE(db.command("put", {std::to_string(i), value}).get());
  for (int i = 0; i < 30; ++i) REQUIRE(db.command("remove", {std::to_string(i)}).get());
  REQUIRE(db.checkpoint().get());
  const auto free = [&] { return std::filesystem::space(dir / "disk").available; };
  eventually([&] { return free() > (56u << 20); });  // the log is trimmed
  // Too little is left now, unless the member has compacted its database already, which then has another 30 MiB.
  std::ofstream(dir / "disk" / "others") << std::string(46u << 20, 'x');
  eventually([&] { return !db.status().refusing && free() > (32u << 20); });
  REQUIRE(db.command("put", {"k", "v"}).get());
}

TEST_CASE("a small disk does not fill with unused pages, however many commands replace the same data") {
  const TempDir dir;
  const Mount disk("-t tmpfs -o size=128m none", dir / "disk");
  REQUIRE(disk.mounted());
  Options options = test_options(dir / "disk" / "data");
  options.segment_bytes = 256u << 10;
  options.disk_reserve_bytes = 16u << 20;
  options.map_size = std::size_t{1} << 30;  // otherwise, the map limits the file
  options.trailing_entries = 0;
  DB db = DB::open(options, test_commands()).value();
  const std::string value(20'000, 'v');
  for (int i = 0; i < 20'000; ++i) {  // 400 MB
    const auto done = db.command("put", {std::to_string(i % 300), value}).get();
    REQUIRE_MESSAGE(done, (done ? "" : done.error().message()));
  }
  CHECK(std::filesystem::space(dir / "disk").available > options.disk_reserve_bytes);
}

TEST_CASE("a member that is killed on a full disk loses no acknowledged command") {
  const TempDir dir;
  const Mount disk("-t tmpfs -o size=32m none", dir / "disk");
  REQUIRE(disk.mounted());
  const Ballast ballast(dir / "disk");
  int pipe[2];
  REQUIRE(::pipe(pipe) == 0);
  const pid_t child = ::fork();
  if (child != 0) ::close(pipe[1]);
  if (child == 0) {
    Subject subject(dir / "disk" / "data");
    for (int i = 0; i < 50; ++i) static_cast<void>(subject.put());
    ballast.fill();
    subject.put_until_full();
    static_cast<void>(::write(pipe[1], "x", 1));
    ::pause();
  }
  char told = 0;
  REQUIRE(::read(pipe[0], &told, 1) == 1);
  REQUIRE(::kill(child, SIGKILL) == 0);
  ::waitpid(child, nullptr, 0);
  Options options = test_options(dir / "disk" / "data");
  options.segment_bytes = 256u << 10;
  options.disk_reserve_bytes = 0;  // the default is more than the whole disk has
  auto full = DB::open(options, test_commands());
  if (!full) {
    INFO(full.error().message());
    CHECK(full.error() == Errc::disk_full);
    ballast.release();
    full = DB::open(options, test_commands());
  }
  REQUIRE(full);
  for (int key = 1; key <= 50; ++key) CHECK(get(*full, std::to_string(key)).size() > value_bytes);
  ballast.release();
  eventually([&] { return !full->status().refusing; });
  REQUIRE(full->command("put", {"after", "1"}).get());
}

TEST_CASE("a leader on a full disk transfers its leadership, and catches up once there is space (I8)") {
  std::unique_ptr<Mount> log;
  Cluster cluster(3, with_small_log(0, log));
  eventually([&] { return cluster.leader() == 0 || cluster[0].transfer_leadership(cluster.id(0)).get(); });
  REQUIRE(log->mounted());
  const Ballast ballast(cluster.path() / "0" / "log");
  ballast.fill();
  const std::string value(value_bytes, 'x');
  std::vector<std::string> acknowledged;
  const auto put = [&](std::size_t through) {
    const std::string key = std::to_string(acknowledged.size());
    if (cluster[through].command("put", {key, value}, CallOptions{.timeout = 2s}).get()) acknowledged.push_back(key);
  };
  eventually([&] {
    put(1);
    return cluster[0].status().refusing.has_value();
  });
  eventually([&] {
    put(1);
    return cluster.leader() != 0;
  });
  const std::size_t before = acknowledged.size();
  eventually([&] {
    put(1);
    return acknowledged.size() >= before + 50;
  });
  CHECK_FALSE(cluster[0].status().fault);
  ballast.release();
  eventually([&] { return cluster[0].status().applied_index >= cluster[1].status().commit_index; });
  eventually([&] { return !cluster[0].status().refusing; });
  for (const std::string& key : acknowledged) CHECK(get(cluster[0], key) == value);
  cluster.stop(0);
  log.reset();
}

TEST_CASE("a transfer of leadership to a full member does not keep commands waiting until its deadline") {
  std::unique_ptr<Mount> log;
  Cluster cluster(3, with_small_log(2, log));
  REQUIRE(log->mounted());
  const Ballast ballast(cluster.path() / "2" / "log");
  ballast.fill();
  for (int i = 0; i < 200; ++i) REQUIRE(cluster[0].command("put", {"k", std::string(value_bytes, 'x')}).get());
  DB& leader = cluster[cluster.leader()];
  auto transferred = leader.transfer_leadership(cluster.id(2), {.timeout = 60s});
  for (int i = 0; i < 200; ++i) REQUIRE(leader.command("put", {"k", "v"}, {.timeout = 10s}).get());
  ballast.release();
  CHECK(transferred.get());
  cluster.stop(2);
  log.reset();
}

TEST_CASE("a leader refuses commands while full followers keep it from committing, and names them") {
  std::unique_ptr<Mount> log;
  Cluster cluster(2, with_small_log(0, log));
  eventually([&] { return cluster.leader() == 1 || cluster[1].transfer_leadership(cluster.id(1)).get(); });
  REQUIRE(log->mounted());
  const Ballast ballast(cluster.path() / "0" / "log");
  ballast.fill();
  const std::string value(value_bytes, 'x');
  std::size_t puts = 0;
  eventually([&] {
    const auto done = cluster[1].command("put", {std::to_string(++puts), value}, CallOptions{.timeout = 300ms}).get();
    return !done && done.error() == Errc::disk_full &&
           done.error().message().find("disk space, memory or file descriptors are short at " +
                                       cluster.options(0).listen) != std::string::npos;
  });
  eventually([&] { return cluster[1].status().refusing.has_value(); });  // the alert for refused commands needs this
  ballast.release();
  eventually([&] { return cluster[1].command("put", {"after", "1"}).get().has_value(); });
  CHECK(get(cluster[1], std::to_string(puts)) == "(none)");
  cluster.stop(0);
  log.reset();
}

TEST_CASE("commands are refused while free disk space is below the reserve, and accepted again afterwards") {
  TempDir dir;
  const Mount disk("-t tmpfs -o size=64m none", dir / "disk");
  REQUIRE(disk.mounted());
  Options options = test_options(dir / "disk" / "data");
  options.segment_bytes = 256u << 10;
  options.disk_reserve_bytes = 32u << 20;
  const std::filesystem::path ballast = dir / "disk" / "ballast";
  std::atomic<int> refusals = 0;
  std::atomic<int> ends = 0;
  options.log_sink = [&](LogLevel, std::string_view line) {
    refusals += line.starts_with("new commands are refused: ");
    ends += line == "new commands are accepted again";
  };
  auto db = DB::open(options, test_commands()).value();
  REQUIRE(db.command("put", {"a", "1"}).get());
  const int file = ::open(ballast.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  REQUIRE(file >= 0);
  REQUIRE(::posix_fallocate(file, 0, 40 << 20) == 0);
  eventually([&] { return db.status().refusing.has_value(); });
  const auto refused = db.command("put", {"b", "1"}).get();
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::disk_full);
  CHECK(refused.error().message().find("Options::disk_reserve_bytes") != std::string::npos);
  CHECK(get(db, "a") == "1");
  REQUIRE(::ftruncate(file, 0) == 0);
  ::close(file);
  eventually([&] { return !db.status().refusing; });
  REQUIRE(db.command("put", {"b", "1"}).get());
  eventually([&] { return ends == 1; });
  CHECK(refusals == 1);
}

TEST_CASE("a leader on a full disk transfers its leadership also if the maps of all members are full (I8)") {
  std::size_t opened = 0;
  std::unique_ptr<Mount> disk;
  Cluster cluster(3, [&](Options& options) {
    options.map_size = 1u << 20;
    options.disk_reserve_bytes = 1u << 20;
    if (opened++ == 0) disk = std::make_unique<Mount>("-t tmpfs -o size=32m none", options.data_dir);
  });
  REQUIRE(disk->mounted());
  int keys = 0;
  eventually([&] {
    static_cast<void>(cluster[0].command("put", {std::to_string(++keys), std::string(30'000, 'x')}).get());
    return cluster[0].status().refusing && cluster[1].status().refusing && cluster[2].status().refusing;
  });
  eventually([&] { return cluster.leader() == 0 || cluster[0].transfer_leadership(cluster.id(0)).get(); });
  const Ballast ballast(cluster.path() / "0");
  ballast.fill();
  eventually([&] { return cluster.leader() != 0; });
  cluster.stop(0);
  disk.reset();
}

TEST_SUITE_END();

int main(int count, char** values) {
  if (!isolate()) {
    std::puts("skipped: this system does not allow a mount namespace");
    return skipped;
  }
  doctest::Context context(count, values);
  return context.run();
}
