// Directories of version 0.1.0 open with the data that 0.1.0 itself read from them.
#include <fstream>
#include <map>
#include <memory>
#include <mutex>
#include <set>

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <doctest/doctest.h>

#include "datadir/conversion.hpp"
#include "flotilla/rules_of_0_1.hpp"
#include "formats/old_set.hpp"
#include "repair/doctor.hpp"
#include "support/eventually.hpp"

namespace flotilla::golden {
namespace {

namespace fs = std::filesystem;

Options copy_of(const std::string& name, const test::TempDir& dir) {
  fs::copy(recorded(name), dir / name, fs::copy_options::recursive | fs::copy_options::copy_symlinks);
  return options_for(dir / name);
}

std::string contents_of(DB& db) {
  return contents(db.read(Consistency::linearizable, {.timeout = std::chrono::minutes(1)}).value());
}

/// The names and bytes of all files but the locks.
std::map<fs::path, std::string> files_in(const fs::path& directory) {
  std::map<fs::path, std::string> found;
  for (const auto& entry : fs::recursive_directory_iterator(directory)) {
    const fs::path name = entry.path().filename();
    if (entry.is_regular_file() && name != "LOCK" && name != "lock.mdb") found[entry.path()] = text_of(entry.path());
  }
  return found;
}

void overwrite(const fs::path& file, std::size_t offset, std::string_view bytes) {
  REQUIRE(files::posix_file_system().open(file, files::FileSystem::Mode::open).value()->write_at(offset, bytes));
}

/// The members keep the addresses of the recording, but these lead to ports of this process.
class Cluster {
 public:
  DB& start(const std::string& name) {
    Options options = fs::exists(dir_ / name) || name == "new" ? options_for(dir_ / name) : copy_of(name, dir_);
    options.listen = "127.0.0.1:0";
    options.advertise = address_of(name == "new" ? "removed" : name);
    options.join = {address_of("behind")};
    options.dial = [ports = ports_](const Address& address) { return ports->dial(address); };
    DB& db = members_.emplace(name, DB::open(options, todays_commands()).value()).first->second;
    const Address listen = db.status().listen;
    const std::lock_guard lock(ports_->mutex);
    ports_->real[options.advertise] = static_cast<std::uint16_t>(std::stoi(listen.substr(listen.rfind(':') + 1)));
    return db;
  }

  /// Runs a new command, and checks that all members have the same digest after it.
  void check_digests(DB& caller) {
    REQUIRE(caller.command("draw@2@", {"today"}, {.timeout = std::chrono::minutes(1)}).get());
    std::map<Index, std::set<std::uint64_t>> digests;
    REQUIRE(test::eventually([&] {
      digests.clear();
      for (auto& [name, db] : members_) {
        const ReadTxn txn = db.read().value();
        digests[txn.index()].insert(txn.digest());
      }
      return digests.size() == 1;
    }));
    CHECK(digests.begin()->second.size() == 1);
    CHECK_FALSE(digests.begin()->second.contains(0));
    for (auto& [name, db] : members_) {
      // A member that had diverged would also agree in the end, after it got a copy.
      CHECK(db.status().snapshots_installed == (name == "new" ? 1 : 0));
      CHECK((contents_of(db) == contents_of(caller)));
    }
  }

  ~Cluster() {
    const std::lock_guard lock(ports_->mutex);
    ports_->real.clear();
  }

 private:
  struct Ports {
    Result<int> dial(const Address& address) {
      const std::lock_guard lock(mutex);
      if (!real.contains(address)) return fail(Errc::not_found, "this member does not run");
      const sockaddr_in to{AF_INET, htons(real.at(address)), {htonl(INADDR_LOOPBACK)}, {}};
      const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
      if (::connect(socket, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0) return socket;
      ::close(socket);
      return fail(Errc::io_error, "connect");
    }
    std::mutex mutex;
    std::map<Address, std::uint16_t> real;
  };

  static Address address_of(const std::string& member) {
    std::ifstream lines(recorded("addresses.txt"));
    std::string name;
    Address address;
    while (lines >> name >> address && name != member) continue;
    return address;
  }

  const test::TempDir dir_;
  const std::shared_ptr<Ports> ports_ = std::make_shared<Ports>();
  std::map<std::string, DB> members_;
};

}  // namespace

TEST_SUITE_BEGIN("formats.conversion");

TEST_CASE("a closed and a killed directory of 0.1.0 open whole, and go on by today's rules") {
  for (const std::string name : {"closed", "killed"}) {
    CAPTURE(name);
    const test::TempDir dir;
    const Options options = copy_of(name, dir);
    const auto untouched = files_in(dir.path());
    const repair::Examination before = repair::examine(options.data_dir, {});
    REQUIRE(before.sound());
    CHECK(before.start.front().starts_with("converts"));
    const auto unusable = repair::examine(options.data_dir, {.for_recovery = true}).problems;
    REQUIRE(unusable.size() == 1);  // it must not call the log damaged
    CHECK(unusable.front().error == Errc::version_unsupported);
    CHECK((files_in(dir.path()) == untouched));

    DB db = DB::open(options, todays_commands()).value();
    CHECK((contents_of(db) == text_of(recorded(name + ".txt"))));
    CHECK(db.status().node_id == before.identity->node_id);
    CHECK(db.status().cluster_id == before.identity->cluster_id);
    CHECK(db.status().incarnation == before.identity->incarnation + 1);
    CHECK(db.status().first_index == before.log->first_index);
    CHECK(db.command("put", {"redis:mine", "k", "v"}).get().error() == Errc::invalid_argument);
    CHECK(db.command("refuse", {"error"}).get().error() == Errc::command_failed);
    CHECK(db.command("draw", {"today"}).get());
    const std::string later = contents_of(db);
    REQUIRE(db.close());

    CHECK(repair::examine(options.data_dir, {}).sound());  // this verifies the new checksums
    db = DB::open(options, todays_commands()).value();
    CHECK((contents_of(db) == later));
  }
}

TEST_CASE(
    "a killed program that was built with FLOTILLA_API=0 opens whole, and needs its rules only to run entries again") {
  for (const bool has_redo_log : {true, false}) {
    for (const bool is_wrapped : {true, false}) {
      CAPTURE(has_redo_log);
      CAPTURE(is_wrapped);
      const test::TempDir dir;
      const Options options = copy_of("api_0", dir);
      if (!has_redo_log) fs::remove_all(options.data_dir / "redo");
      auto db = DB::open(options, is_wrapped ? with_rules_of_0_1(todays_commands()) : todays_commands());
      if (!is_wrapped && !has_redo_log) {
        REQUIRE_FALSE(db);
        CHECK(db.error() == Errc::diverged);
        continue;
      }
      REQUIRE_MESSAGE(db, db.error().message());
      CHECK((contents_of(*db) == text_of(recorded("api_0.txt"))));
      CHECK(db->command("refuse", {"error"}).get().error() == (is_wrapped ? Errc::overloaded : Errc::command_failed));
    }
  }
}

TEST_CASE("members that are converted at different entries agree on their data and digests") {
  // `behind` gets entries of 0.1.0 from the other member. The last two of `leader` are not committed.
  for (const std::string second : {"leader", "installed"}) {
    CAPTURE(second);
    Cluster cluster;
    DB& behind = cluster.start("behind");
    const Index converted_at = behind.status().applied_index;
    CHECK(cluster.start(second).status().commit_index > converted_at);
    CHECK((contents_of(behind) == text_of(recorded("behind_and_" + second + ".txt"))));
    cluster.check_digests(behind);
    cluster.check_digests(cluster.start(second == "leader" ? "installed" : "leader"));
    if (second == "leader") continue;
    DB& added = cluster.start("new");
    REQUIRE(added.wait_ready(4));
    cluster.check_digests(added);
  }
}

TEST_CASE("a converted member keeps its vote, and knows which of its entries are not committed") {
  const test::TempDir dir;
  const Options options = copy_of("leader", dir);
  const log::Log::Recovered before = repair::examine(options.data_dir, {}).log.value();
  REQUIRE(before.hard_state.voted_for);
  REQUIRE(before.commit_index < before.last_index);
  REQUIRE(datadir::read_or_convert_identity(files::posix_file_system(), options, todays_commands()));
  const log::Log::Recovered after = repair::examine(options.data_dir, {}).log.value();
  CHECK(after.hard_state == before.hard_state);
  CHECK(after.commit_index == before.commit_index);
  CHECK(after.last_index == before.last_index);
}

TEST_CASE("a directory of 0.1.0 that holds no member yet becomes a new one") {
  const test::TempDir dir;
  const Options options = copy_of("joining", dir);
  SUBCASE("it was waiting for its cluster") {}
  SUBCASE("its first start was interrupted") {
    fs::remove(options.data_dir / "node");
  }
  DB db = DB::open(options, todays_commands()).value();
  CHECK(db.command("draw", {"today"}).get());
}

TEST_CASE("a torn write at the end of a log of 0.1.0 is left out") {
  const test::TempDir dir;
  const Options options = copy_of("closed", dir);
  const log::SegmentFile last = repair::examine(options.data_dir, {}).segments.back().segment;
  overwrite(options.data_dir / "log" / log::segment_name(last.id), last.bytes - 512, std::string(512, 'x'));
  CHECK(repair::examine(options.data_dir, {}).torn_tail);
  DB db = DB::open(options, todays_commands()).value();
  CHECK((contents_of(db) == text_of(recorded("closed.txt"))));
}

TEST_CASE("a directory that cannot be converted is refused, and stays as 0.1.0 left it") {
  const test::TempDir dir;
  Options options = copy_of("killed", dir);
  const repair::Examination found = repair::examine(options.data_dir, {});
  const fs::path log = options.data_dir / "log";
  const fs::path data = options.data_dir / "state/data.mdb";
  Commands commands = todays_commands();
  Errc expected = Errc::damaged;
  SUBCASE("the program lacks a command that must run again") {
    commands = standard_commands();
    expected = Errc::unknown_command;
  }
  SUBCASE("the options name another cluster") {
    options.cluster_id = {1, 2};
    expected = Errc::wrong_cluster;
  }
  SUBCASE("the log is damaged") {
    overwrite(log / log::segment_name(found.segments.front().segment.id), 1024 + 20, "x");
  }
  SUBCASE("the log is empty") {
    fs::remove_all(log);
    fs::create_directory(log);
  }
  SUBCASE("the log is missing") {
    fs::remove_all(log);
  }
  SUBCASE("the pages are damaged") {
    const std::size_t page = found.checkpoint->meta.page_bytes();
    const std::string bytes = text_of(data);
    for (std::size_t at = 0; (at = bytes.find("first.2", at + 1)) != std::string::npos;) {
      overwrite(data, at / page * page + 12, "\xff\xff\xff\xff");
    }
  }
  SUBCASE("the identity is lost") {
    fs::remove(options.data_dir / "node");
  }
  SUBCASE("the identity and the database are lost") {
    for (const char* name : {"node", "state", "state.1"}) fs::remove_all(options.data_dir / name);
  }
  const auto untouched = files_in(dir.path());
  const auto db = DB::open(options, commands);
  REQUIRE_FALSE(db);
  CHECK_MESSAGE(db.error() == expected, db.error().message());
  CHECK((files_in(dir.path()) == untouched));
}

TEST_CASE("a log of today that has lost its other files is not taken for the remains of 0.1.0") {
  const test::TempDir dir;
  const Options options = options_for(dir / "data");
  REQUIRE(DB::open(options, todays_commands()).value().command("draw", {"today"}).get());
  for (const char* name : {"node", "state", "state.1", "log/synced"}) fs::remove_all(options.data_dir / name);
  const auto untouched = files_in(dir.path());
  CHECK_FALSE(DB::open(options, todays_commands()));
  CHECK((files_in(dir.path()) == untouched));
}

TEST_SUITE_END();

}  // namespace flotilla::golden
