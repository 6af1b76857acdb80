// A start redoes what the last run has applied, without its commands. A copy of a running member's directory is what a kill leaves.
#include <atomic>
#include <filesystem>
#include <mutex>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "datadir/redo_owner.hpp"
#include "datadir/start.hpp"
#include "flotilla/model.hpp"
#include "state/txn/environment.hpp"
#include "support/copy_killed.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::test {
namespace {

namespace fs = std::filesystem;

/// Builds of one program, whose command "sign" stores and returns the name of its build.
class Builds {
 public:
  Result<DB> open(const fs::path& directory, const std::string& build, Commands more = {}) {
    Options options = base;
    options.data_dir = directory;
    options.checkpoint_interval = std::chrono::hours(1);
    options.log_sink = [this](LogLevel level, std::string_view line) {
      const std::lock_guard lock(mutex_);
      if (level >= LogLevel::warning) warnings_ += std::string(line) + "\n";
    };
    return DB::open(options, commands(build, std::move(more)));
  }
  /// An empty name stands for a build that lacks the command.
  Commands commands(const std::string& build, Commands more = {}) {
    more.add("same", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      txn.table("t").put(args[0], "same");
      return Bytes();
    });
    if (build.empty()) return more;
    return more.add("sign", [this, build](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      ++runs;
      if (!args.empty()) txn.table("t").put(args[0], build);
      return build;
    });
  }
  /// Returns the directory of a member that ran `work` with the build "old" after its last checkpoint, and was then killed.
  template <class Work>
  fs::path killed_after(const Work& work, Commands more = {}, const fs::path& from = {}) {
    const fs::path running = from.empty() ? fresh() : copy_of(from);
    DB db = open(running, "old", std::move(more)).value();
    REQUIRE(db.wait_ready());
    REQUIRE(take_first_checkpoint(db));
    work(db);
    runs = 0;
    return copy_of(running);
  }
  fs::path killed_after_signing() {
    return killed_after([](DB& db) { REQUIRE(db.command("sign", {"k"}).get()); });
  }
  fs::path copy_of(const fs::path& directory) {
    fs::path copy = fresh();
    copy_killed(directory, copy);
    return copy;
  }
  fs::path fresh() { return directory_ / std::to_string(++directories_); }
  std::string warnings() {
    const std::lock_guard lock(mutex_);
    return std::exchange(warnings_, {});
  }

  Options base = test_options({});
  std::atomic<int> runs = 0;

 private:
  TempDir directory_;
  int directories_ = 0;
  std::mutex mutex_;
  std::string warnings_;
};

std::vector<fs::path> redo_segments(const fs::path& directory) {
  std::vector<fs::path> segments;
  for (const auto& file : fs::directory_iterator(datadir::redo_path(directory))) {
    if (file.path().extension() == ".redo") segments.push_back(file.path());
  }
  return segments;
}

void take_segments(const fs::path& from, const fs::path& to) {
  for (const fs::path& segment : redo_segments(to)) fs::remove(segment);
  for (const fs::path& segment : redo_segments(from)) fs::copy(segment, datadir::redo_path(to));
}

bool is_refused_as_changed(const Result<DB>& db) {
  return !db && db.error() == Errc::diverged;
}

struct Before {
  int number = 0;
};
struct After {
  int number = 0;
  int added = 0;
};

}  // namespace

TEST_SUITE_BEGIN("member.redo");

TEST_CASE("after a kill, any build opens with what was acknowledged, and runs none of it again (P8)") {
  for (const std::size_t buffer_bytes : {0, 1 << 20}) {
    Builds builds;
    builds.base.write_buffer_bytes = buffer_bytes;
    const fs::path killed = builds.killed_after_signing();
    for (const char* build : {"old", "edited", ""}) {
      DB db = builds.open(builds.copy_of(killed), build).value();
      CHECK(get(db, "k") == "old");
      CHECK(db.command("same", {"other"}).get());
    }
    CHECK(builds.runs == 0);
    CHECK(builds.warnings().empty());
  }
}

TEST_CASE("after a kill, a retry gets the first result although the new build computes another (P8)") {
  Builds builds;
  const fs::path killed =
      builds.killed_after([](DB& db) { REQUIRE(db.command("sign", {}, {.request_id = "r"}).get()); });
  DB db = builds.open(killed, "edited").value();
  CHECK(db.command("sign", {}, {.request_id = "r"}).get().value() == "old");
  CHECK(db.command("sign", {}, {.request_id = "s"}).get().value() == "edited");
}

TEST_CASE("after a kill, a program needs to fit only the newest schema, and refused starts cost nothing") {
  Builds builds;
  constexpr auto before = model::table<int, Before>("rows");
  constexpr auto during = model::table<int, After>("rows", model::layout<Before, After>("added"));
  constexpr auto after = model::table<int, After>("rows", model::layout("added"));
  const auto migrate = [](DB& db) { REQUIRE(db.migrate()); };
  const fs::path killed =
      builds.killed_after(migrate, Commands().add(during), builds.killed_after(migrate, Commands().add(before)));
  const auto identity = [&] {
    return datadir::read_identity(files::posix_file_system(), datadir::identity_path(killed));
  };
  const datadir::Identity first = identity().value();
  const auto refused = builds.open(killed, "old", Commands().add(before));
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::version_unsupported);
  CHECK(identity().value() == first);
  CHECK(builds.open(killed, "old", Commands().add(after)));
}

TEST_CASE("the records outlast starts that end early") {
  Builds builds;
  const fs::path killed = builds.killed_after_signing();
  files::FileSystem& files = files::posix_file_system();
  datadir::Identity identity = datadir::read_identity(files, datadir::identity_path(killed)).value();
  for (const bool stores_identity : {true, true, false}) {
    datadir::begin_run(identity, identity.incarnation);
    datadir::pass_on_redo_log(files, {.data_dir = killed}, identity);
    if (stores_identity) REQUIRE(datadir::write_identity(files, datadir::identity_path(killed), identity));
  }
  DB db = builds.open(killed, "edited").value();
  CHECK(get(db, "k") == "old");
}

TEST_CASE("a build that has started once needs no other after a power loss (P8)") {
  Builds builds;
  Options options = builds.base;
  options.data_dir = builds.killed_after_signing();
  // Without a member, no checkpoint follows the start.
  REQUIRE(datadir::start({.files = files::posix_file_system()}, options, builds.commands("edited")));
  lose_redo_log(options.data_dir);
  DB db = builds.open(options.data_dir, "edited").value();
  CHECK(get(db, "k") == "old");
}

TEST_CASE("without usable records, the commands run again, and a changed one is refused (P8)") {
  Builds builds;
  const fs::path killed = builds.killed_after_signing();
  files::FileSystem& files = files::posix_file_system();
  datadir::Identity identity = datadir::read_identity(files, datadir::identity_path(killed)).value();
  SUBCASE("a power loss has taken them") {
    lose_redo_log(killed);
  }
  SUBCASE("a power loss has torn them") {
    const fs::path segment = redo_segments(killed).at(0);
    fs::resize_file(segment, fs::file_size(segment) - 1);
  }
  SUBCASE("a release without a redo log has run since") {
    datadir::begin_run(identity, 77);
    REQUIRE(datadir::write_identity(files, datadir::identity_path(killed), identity));
  }
  SUBCASE("the member has found damage that its commands may have read") {
    REQUIRE(files::write_file_durably(files, state::damage_marker(datadir::state_path(killed)), ""));
  }
  SUBCASE("a recovery has made a new cluster") {
    REQUIRE(datadir::make_only_voter({.files = files}, killed, identity, 0));
  }
  CHECK(is_refused_as_changed(builds.open(killed, "edited")));
  CHECK(is_refused_as_changed(builds.open(killed, "edited")));
  DB db = builds.open(killed, "old").value();
  CHECK(get(db, "k") == "old");
}

TEST_CASE("a record is not redone for another entry that has taken its index") {
  Builds builds;
  const fs::path running = builds.fresh();
  fs::path lost_tail;
  fs::path with_tail;
  {
    DB db = builds.open(running, "old").value();
    REQUIRE(db.wait_ready());
    REQUIRE(take_first_checkpoint(db));
    REQUIRE(db.command("sign", {"kept"}).get());
    lost_tail = builds.copy_of(running);
    for (const char* key : {"a", "b", "c", "d"}) REQUIRE(db.command("sign", {key}).get());
    with_tail = builds.copy_of(running);
  }
  // With relaxed durability, a power loss can take the end of the log and spare its records.
  take_segments(with_tail, lost_tail);
  SUBCASE("while the log ends before it") {}
  SUBCASE("once the log has another call there") {
    const auto log = log::Log::open(files::posix_file_system(), {.directory = datadir::log_path(lost_tail)}).value();
    raft::Entry entry = log->read(log->last_index(), 1).value().at(0);
    entry.index = entry.index.next();
    entry.payload = state::encode_command({}, 0, "same", std::vector<std::string_view>{"other"});
    raft::seal(entry);
    const log::Log::Write write{std::nullopt, {&entry, 1}, entry.index};
    REQUIRE(log->append({&write, 1}));
  }
  DB db = builds.open(lost_tail, "edited").value();
  CHECK(get(db, "kept") == "old");
  CHECK(get(db, "a") == "(none)");
  CHECK(builds.warnings().empty());
}

TEST_CASE("records that contradict the digests in the Raft log are dropped, and the commands run again") {
  Builds builds;
  const fs::path killed = builds.killed_after_signing();
  files::FileSystem& files = files::posix_file_system();
  const fs::path other = builds.copy_of(killed);
  lose_redo_log(other);
  // Makes records of the same entry with another effect.
  const auto store = state::Store::open({.directory = datadir::state_path(other), .map_size = builds.base.map_size},
                                        builds.commands("edited"))
                         .value();
  const auto log = log::Log::open(files, {.directory = datadir::log_path(other)}).value();
  REQUIRE(files.make_directory(datadir::redo_path(other)));
  store->keep_redo_log(std::make_shared<state::RedoLog>(files, datadir::redo_path(other)));
  REQUIRE(store->apply(log->read(store->applied_index().next(), SIZE_MAX).value()));
  take_segments(other, killed);

  DB db = builds.open(killed, "old").value();
  CHECK(get(db, "k") == "old");
  CHECK(builds.warnings().starts_with("the redo log cannot be used"));
}

TEST_CASE("accept_changed_replay keeps what has a record, and lists the calls that it changes (P8)") {
  Builds builds;
  const fs::path killed = builds.killed_after_signing();
  builds.base.accept_changed_replay = true;
  DB with_records = builds.open(builds.copy_of(killed), "edited").value();
  CHECK(get(with_records, "k") == "old");
  CHECK(builds.warnings().empty());

  lose_redo_log(killed);
  DB db = builds.open(killed, "edited").value();
  CHECK(get(db, "k") == "edited");
  CHECK(builds.warnings().find("'sign'. A caller may have got the earlier result") != std::string::npos);
}

TEST_CASE("a checkpoint removes the records that it includes") {
  Builds builds;
  const fs::path directory = builds.fresh();
  DB db = builds.open(directory, "old").value();
  REQUIRE(db.wait_ready());
  REQUIRE(take_first_checkpoint(db));
  REQUIRE(db.command("sign", {"a"}).get());
  CHECK(redo_segments(directory).size() == 1);
  REQUIRE(db.checkpoint().get());
  CHECK(redo_segments(directory).empty());
  REQUIRE(db.command("sign", {"b"}).get());
  DB restarted = builds.open(builds.copy_of(directory), "edited").value();
  CHECK(get(restarted, "b") == "old");
}

TEST_SUITE_END();

}  // namespace flotilla::test
