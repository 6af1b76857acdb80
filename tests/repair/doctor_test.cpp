// `flotilla doctor` reports the state of a data directory and does not change it.
#include "repair/doctor.hpp"

#include <fstream>
#include <map>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "base/codec.hpp"
#include "cli/offline/doctor_report.hpp"
#include "datadir/directory_lock.hpp"
#include "datadir/start.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "log/format.hpp"
#include "state/txn/environment.hpp"
#include "support/copy_killed.hpp"
#include "support/db_fixture.hpp"
#include "support/program.hpp"
#include "support/read_whole.hpp"

using namespace flotilla;
using namespace flotilla::test;
using flotilla::repair::Examination;
using flotilla::repair::examine;

namespace {

using Path = std::filesystem::path;

void flip(const Path& path, std::uint64_t offset) {
  std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
  file.seekg(static_cast<std::streamoff>(offset));
  const char byte = static_cast<char>(file.get() ^ 1);
  file.seekp(static_cast<std::streamoff>(offset));
  file.put(byte);
  REQUIRE(file.flush());
}

/// All files in a directory, with their contents.
std::map<Path, std::string> everything(const Path& directory) {
  std::map<Path, std::string> all;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    if (entry.is_symlink()) {
      all[entry.path()] = std::filesystem::read_symlink(entry.path());
    } else {
      all[entry.path()] = entry.is_directory() ? "" : read_whole(entry.path());
    }
  }
  return all;
}

/// Examines a directory, and checks that this does not change it.
Examination examined(const Path& directory, bool content = true) {
  const auto before = everything(directory);
  Examination found = examine(directory, {.content = content});
  CHECK(everything(directory) == before);
  return found;
}

/// Checks that there is exactly one problem, and returns it.
const Examination::Problem& problem_of(const Examination& found) {
  REQUIRE(found.problems.size() == 1);
  CHECK(found.start.empty());
  return found.problems.front();
}

bool says(const Examination& found, std::string_view text) {
  return std::any_of(found.start.begin(), found.start.end(),
                     [&](const std::string& step) { return step.find(text) != std::string::npos; });
}

/// The directory of a closed one-member cluster, with the hash and the index of its contents.
struct Closed {
  TempDir dir;
  Path directory = dir / "member";
  Path segment = directory / "log" / log::segment_name(1);
  Options options = test_options(directory);
  std::uint64_t hash = 0;
  Index applied;

  Closed() {
    auto db = DB::open(options, test_commands());
    REQUIRE(db);
    for (int i = 0; i < 200; ++i) REQUIRE(db->command("put", {"key" + std::to_string(i), std::string(500, 'v')}).get());
    const auto txn = db->read();
    REQUIRE(txn);
    hash = state::Store::content_hash(*txn).value();
    applied = txn->index();
  }
};

Ran doctor(const std::string& words) {
  return flotilla_program("doctor " + words);
}

/// Evaluates a Python expression, in which `x` is the JSON object that doctor printed.
std::string of_json(const std::string& json, const TempDir& dir, const std::string& expression) {
  std::ofstream(dir / "json") << json;
  const Ran ran = run("python3 -c 'import json,sys; x=json.load(open(sys.argv[1])); print(" + expression + ")' " +
                      (dir / "json").string());
  REQUIRE(ran.status == 0);
  return ran.output.substr(0, ran.output.size() - 1);
}

}  // namespace

TEST_SUITE_BEGIN("member.doctor");

TEST_CASE("doctor reports a closed member as sound, with its log, checkpoint and content hash") {
  const Closed closed;
  const Examination found = examined(closed.directory);
  CHECK(found.sound());
  CHECK(found.locked);
  CHECK_FALSE(found.live);
  REQUIRE(found.identity);
  CHECK(found.identity->incarnation == 1);
  REQUIRE(found.log);
  CHECK(found.log->first_index == Index{1});
  CHECK(found.log->last_index >= closed.applied);
  CHECK_FALSE(found.torn_tail);
  REQUIRE(found.checkpoint);
  REQUIRE(found.content);
  CHECK(found.content->applied.index == found.checkpoint->index);
  CHECK(found.content->hash == closed.hash);
  REQUIRE(found.content->tables.size() == 1);
  CHECK(found.content->tables.front().pairs == 200);
  CHECK(says(found, "raises the incarnation to 2"));
  CHECK(says(found, "no other member"));
}

TEST_CASE("closed members have the same content hash if they have the same applied index") {
  Cluster cluster(3);
  for (int i = 0; i < 20; ++i) REQUIRE(cluster[0].command("put", {std::to_string(i), "value"}).get());
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(cluster[i].barrier().get());
  for (std::size_t i = 0; i < 3; ++i) cluster.stop(i);
  std::map<Index, std::uint64_t> hashes;
  for (std::size_t i = 0; i < 3; ++i) {
    const Examination found = examined(cluster.options(i).data_dir);
    REQUIRE(found.sound());
    CHECK(says(found, "looks for the leader of its cluster, which has 3 members"));
    CHECK(found.content->applied.configuration.members.size() == 3);
    const auto& hash = hashes.emplace(found.content->applied.index, *found.content->hash).first->second;
    CHECK(hash == found.content->hash);
  }
}

TEST_CASE("doctor names the entries that the next start of a killed member applies") {
  TempDir dir;
  Options options = test_options(dir / "running");
  options.checkpoint_interval = std::chrono::hours(1);
  auto db = DB::open(options, test_commands());
  REQUIRE(db);
  REQUIRE(take_first_checkpoint(*db));
  for (int i = 0; i < 10; ++i) REQUIRE(db->command("put", {"k", std::to_string(i)}).get());
  copy_killed(dir / "running", dir / "killed");
  const Examination found = examined(dir / "killed");
  REQUIRE(found.sound());
  CHECK(found.checkpoint->index < found.log->last_index);
  CHECK(says(found, "applies entries " + std::to_string(found.checkpoint->index.value + 1) + " to " +
                        std::to_string(found.log->last_index.value)));
}

TEST_CASE("doctor reports the position of a torn log tail and does not count it as damage") {
  const Closed closed;
  const Examination whole = examined(closed.directory);
  REQUIRE(whole.sound());
  // Right after the last block, where the next one would begin.
  const std::string bytes = read_whole(closed.segment);
  const std::uint64_t end = log::whole_sectors(bytes.find_last_not_of('\0') + 1);
  flip(closed.segment, end + 5);
  const Examination found = examined(closed.directory);
  CHECK(found.sound());
  REQUIRE(found.torn_tail);
  CHECK(found.torn_tail->segment == log::segment_name(1));
  CHECK(found.torn_tail->offset == end);
  CHECK(says(found, "torn tail"));
}

TEST_CASE("a flipped bit in the log is reported as damage, with its segment and offset") {
  const Closed closed;
  flip(closed.segment, 1024 + 140);
  const Examination found = examined(closed.directory);
  const auto& problem = problem_of(found);
  CHECK(problem.part == "log");
  CHECK(problem.error == Errc::damaged);
  CHECK(problem.error.message().find(closed.segment.string() + " at ") != std::string::npos);
  CHECK_FALSE(found.log);
  CHECK(found.segments.size() >= 1);
  CHECK(found.content);  // the rest is still examined
  CHECK(DB::open(closed.options, test_commands()).error().message() == problem.error.message());
}

TEST_CASE("doctor reports a missing or damaged checkpoint with the same error as DB::open()") {
  const Closed closed;
  const Path checkpoint = closed.directory / "state" / "checkpoint";
  SUBCASE("missing") {
    std::filesystem::remove(checkpoint);
  }
  SUBCASE("damaged") {
    flip(checkpoint, 60);
  }
  const Examination found = examined(closed.directory);
  CHECK(problem_of(found).part == "checkpoint");
  CHECK(DB::open(closed.options, test_commands()).error().message() == problem_of(found).error.message());
}

TEST_CASE("doctor reports a damaged identity file with the same error as DB::open()") {
  const Closed closed;
  flip(closed.directory / "node", 35);
  const Examination found = examined(closed.directory);
  CHECK(found.problems.front().part == "identity");
  CHECK(DB::open(closed.options, test_commands()).error().message() == found.problems.front().error.message());
}

TEST_CASE("doctor finds a changed byte in the header of a database page") {
  const Closed closed;
  const auto meta = state::read_checkpoint(closed.directory / "state").value().meta;
  const auto root = get_fixed<std::uint64_t>(meta.main_tree().data() + 40);  // MDB_db's md_root
  flip(closed.directory / "state" / "data.mdb", root * meta.page_bytes() + 12);
  const Examination found = examined(closed.directory);
  CHECK(problem_of(found).part == "database");
  CHECK(problem_of(found).error.message().find("page " + std::to_string(root) + " of data.mdb") != std::string::npos);
  // Without the content, only the checkpoint is examined, which does not cover the pages.
  CHECK(examined(closed.directory, false).sound());
}

TEST_CASE("doctor reports a database whose applied index differs from its checkpoint") {
  const Closed closed;
  auto checkpoint = state::read_checkpoint(closed.directory / "state").value();
  checkpoint.index = checkpoint.index.previous();
  REQUIRE(state::write_checkpoint(closed.directory / "state", checkpoint, false));
  const Examination found = examined(closed.directory);
  CHECK(problem_of(found).part == "database");
  CHECK(DB::open(closed.options, test_commands()).error().message() == problem_of(found).error.message());
}

TEST_CASE("doctor reports a log that belongs to another member") {
  const Closed closed;
  TempDir dir;
  {
    Options options = test_options(dir / "other");
    auto db = DB::open(options, test_commands());
    REQUIRE(db);
    REQUIRE(db->command("put", {"k", "v"}).get());
  }
  std::filesystem::remove_all(closed.directory / "log");
  std::filesystem::copy(dir / "other" / "log", closed.directory / "log");
  const Examination found = examined(closed.directory);
  CHECK(problem_of(found).part == "mixed");
  CHECK(DB::open(closed.options, test_commands()).error().message() == problem_of(found).error.message());
}

TEST_CASE("after an interrupted snapshot installation, doctor says that the next start resets the log") {
  const Closed closed;
  TempDir dir;
  Options options = test_options(dir / "joiner");
  options.listen = "127.0.0.1:0";
  options.join = {"127.0.0.1:1"};  // no member listens there
  REQUIRE(DB::open(options, test_commands()));
  const Path state = dir / "joiner" / "state";
  std::filesystem::copy(closed.directory / "state" / "data.mdb", state / "data.mdb",
                        std::filesystem::copy_options::overwrite_existing);
  auto checkpoint = state::read_checkpoint(closed.directory / "state").value();
  checkpoint.installed = true;
  REQUIRE(state::write_checkpoint(state, checkpoint, false));
  std::filesystem::create_directory(dir / "joiner" / "state.7.tmp");

  const Examination found = examined(dir / "joiner");
  CHECK(found.sound());
  CHECK(found.checkpoint->installed);
  CHECK(found.leftovers == std::vector<std::string>{"state.7.tmp"});
  CHECK(says(found, "removes state.7.tmp"));
  CHECK(says(found, "resets the log to continue after entry " + std::to_string(checkpoint.index.value)));
  const auto started = datadir::start({.files = files::posix_file_system(), .random = 1}, options, test_commands());
  REQUIRE(started);
  CHECK(started->restored().first_index == checkpoint.index.next());
}

TEST_CASE("a link to an old database does not cost the current one") {
  Closed closed;
  const Path link = closed.directory / "state";
  std::filesystem::copy(closed.directory / "state.1", closed.dir / "old");
  closed.options.segment_bytes = 64u << 10;
  closed.options.trailing_entries = 1;
  {
    auto db = DB::open(closed.options, test_commands()).value();
    REQUIRE(db.compact().get());
    for (int i = 0; i < 40; ++i) REQUIRE(db.command("put", {"large", std::string(200'000, 'v')}).get());
    REQUIRE(db.checkpoint().get());
    eventually([&] { return db.status().first_index > closed.applied.next(); });
  }
  const auto current = everything(closed.directory / "state.2");
  std::filesystem::rename(closed.dir / "old", closed.directory / "state.1");
  std::filesystem::remove(link);
  std::filesystem::create_symlink("state.1", link);
  const std::string repair = "ln -sfn state.2 " + link.string();

  const auto refused = DB::open(closed.options, test_commands());
  REQUIRE_FALSE(refused);
  REQUIRE(everything(closed.directory / "state.2") == current);
  CHECK(refused.error().message().find(repair) != std::string::npos);
  CHECK(problem_of(examined(closed.directory)).error.message() == refused.error().message());
  const auto check_no_salvage = [&] {
    const Ran ran = flotilla_program("recover --salvage --yes " + closed.directory.string());
    CHECK(ran.status != 0);
    CHECK_MESSAGE(ran.output.find("ln -sfn") != std::string::npos, ran.output);
  };
  check_no_salvage();
  std::filesystem::rename(closed.directory / "log", closed.dir / "log");
  check_no_salvage();
  std::filesystem::rename(closed.dir / "log", closed.directory / "log");

  REQUIRE(run(repair).status == 0);
  CHECK(DB::open(closed.options, test_commands()));
}

TEST_CASE("a start that cannot use the linked database keeps the other one, and names it") {
  Closed closed;
  closed.options.disk_reserve_bytes = std::uint64_t{1} << 40;  // even if the disk is nearly full
  const Path linked = closed.directory / "state.1";
  std::filesystem::copy(linked, closed.directory / "state.2");
  const auto current = everything(closed.directory / "state.2");
  SUBCASE("without a data file") {
    std::filesystem::remove(linked / "data.mdb");
  }
  SUBCASE("with a short data file") {
    std::filesystem::resize_file(linked / "data.mdb", 8192);
  }
  SUBCASE("with outvoted data") {
    std::ofstream(state::divergence_marker(linked)).flush();
  }
  SUBCASE("without a directory") {
    std::filesystem::remove_all(linked);
  }
  const std::string repair = "ln -sfn state.2 " + (closed.directory / "state").string();
  CHECK(problem_of(examined(closed.directory)).error.message().find(repair) != std::string::npos);
  const auto refused = DB::open(closed.options, test_commands());
  REQUIRE_FALSE(refused);
  REQUIRE(everything(closed.directory / "state.2") == current);
  CHECK(refused.error().message().find(repair) != std::string::npos);

  REQUIRE(run(repair).status == 0);
  CHECK(DB::open(closed.options, test_commands()));
  CHECK_FALSE(std::filesystem::exists(linked));
}

TEST_CASE("a member that waits for the data of others keeps its other database") {
  Cluster cluster(2);
  cluster.stop(0);
  cluster.stop(1);
  const Path directory = cluster.options(0).data_dir;
  std::filesystem::copy(directory / "state", directory / "state.2");
  std::ofstream(state::divergence_marker(directory / "state")).flush();
  const auto started =
      datadir::start({.files = files::posix_file_system(), .random = 1}, cluster.options(0), test_commands());
  REQUIRE(started);
  CHECK(started->needs_copy());
  std::filesystem::create_directory(started->directory().incoming());
  CHECK(started->directory().stage(started->directory().incoming()).value().number == 3);
  CHECK(std::filesystem::exists(directory / "state.2" / "data.mdb"));
}

TEST_CASE("old files that were copied back do not cost the newer database") {
  const Closed closed;
  REQUIRE(run(fmt::format("cp -a {} {}", closed.directory.string(), (closed.dir / "old").string())).status == 0);
  {
    auto db = DB::open(closed.options, test_commands()).value();
    REQUIRE(db.command("put", {"newer", "value"}).get());
    REQUIRE(db.compact().get());
  }
  REQUIRE(
      run(fmt::format("cd {} && rm -r log && cp -a ../old/log ../old/node ../old/state.1 .", closed.directory.string()))
          .status == 0);
  CHECK(problem_of(examined(closed.directory)).error.message().find("ln -sfn") == std::string::npos);
  SUBCASE("a salvage gives a member that works") {
    REQUIRE(flotilla_program("recover --salvage --yes " + closed.directory.string()).status == 0);
    auto db = DB::open(closed.options, test_commands()).value();
    CHECK(db.command("put", {"newest", "value"}).get());
  }
  SUBCASE("the link is old too") {
    REQUIRE(run("ln -sfn state.1 " + (closed.directory / "state").string()).status == 0);
    CHECK(says(examined(closed.directory), "renames state.2 to state.2.kept"));
    for (int i = 0; i < 3; ++i) CHECK(DB::open(closed.options, test_commands()).value().compact().get());
    CHECK(says(examined(closed.directory), "state.2.kept may have data"));
    // The steps of docs/recovery.md.
    const Path rescued = closed.dir / "rescued";
    REQUIRE(run(fmt::format("mkdir {0} && cp -a {1}/state.2.kept {0}/state.1 && ln -s state.1 {0}/state",
                            rescued.string(), closed.directory.string()))
                .status == 0);
    const Ran ran = flotilla_program("recover --salvage --yes " + rescued.string());
    REQUIRE_MESSAGE(ran.status == 0, ran.output);
    CHECK(DB::open(test_options(rescued), test_commands()).value().get("t", "newer").value() == "value");
  }
}

TEST_CASE("doctor notices an old copy of the file `node`") {
  const Closed closed;
  std::filesystem::copy(closed.directory / "node", closed.dir / "node");
  REQUIRE(DB::open(closed.options, test_commands()).value().command("put", {"newer", "value"}).get());
  CHECK(examined(closed.directory).is_fit());
  std::filesystem::rename(closed.dir / "node", closed.directory / "node");
  CHECK(says(examined(closed.directory), "older than the data"));
  CHECK(flotilla_program("doctor " + closed.directory.string()).status != 0);
  REQUIRE(flotilla_program("recover --yes " + closed.directory.string()).status == 0);
  auto db = DB::open(closed.options, test_commands()).value();
  CHECK(db.command("put", {"newest", "value"}).get());
  CHECK(get(db, "newer") == "value");
}

TEST_CASE("doctor reports that a member was removed from its cluster") {
  Cluster cluster(3);
  const std::size_t gone = cluster.follower();
  REQUIRE(cluster[cluster.leader()].remove(cluster.id(gone)).get());
  eventually([&] { return cluster[gone].status().fault.has_value(); });
  cluster.stop(gone);
  const Examination found = examined(cluster.options(gone).data_dir);
  CHECK(problem_of(found).error == Errc::removed);
}

TEST_CASE("doctor reports an empty directory as sound, because a start creates a member in it") {
  const TempDir directory;
  const Examination found = examined(directory.path());
  CHECK(found.sound());
  CHECK_FALSE(found.locked);
  CHECK(says(found, "creates a new member"));
  CHECK_FALSE(std::filesystem::exists(directory / "LOCK"));
}

TEST_CASE("doctor reports a missing identity file or log") {
  const Closed closed;
  SUBCASE("identity") {
    std::filesystem::remove(closed.directory / "node");
  }
  SUBCASE("log") {
    std::filesystem::remove_all(closed.directory / "log");
  }
  SUBCASE("segments") {
    std::filesystem::remove(closed.segment);
  }
  const Examination found = examined(closed.directory);
  REQUIRE_FALSE(found.sound());
  CHECK(DB::open(closed.options, test_commands()).error().message() == found.problems.front().error.message());
}

TEST_CASE("doctor explains how to repair a copy in which the link to the database became a directory") {
  const Closed closed;
  const Path copy = closed.dir / "copy";
  std::filesystem::copy(closed.directory, copy, std::filesystem::copy_options::recursive);
  REQUIRE_FALSE(std::filesystem::is_symlink(copy / "state"));
  const Examination found = examined(copy);
  CHECK(problem_of(found).error.message().find("ln -s state.N state") != std::string::npos);
  Options options = closed.options;
  options.data_dir = copy;
  CHECK(DB::open(options, test_commands()).error().message() == problem_of(found).error.message());
  std::filesystem::remove_all(copy / "state");
  std::filesystem::create_directory_symlink("state.1", copy / "state");
  CHECK(DB::open(options, test_commands()));
}

TEST_CASE("doctor says if a start would not notice the damage") {
  const Closed closed;
  const Examination sound = examined(closed.directory);
  const Path file = closed.directory / "state" / "data.mdb";
  const auto examine_damage = [&closed] { return examine(closed.directory, {.verify_bytes_max = 0}); };
  // The last pages may be free, and every start checks the roots of the trees.
  for (std::uint64_t page = sound.checkpoint->meta.last_page();; --page) {
    REQUIRE(page > 1);
    const std::uint64_t offset = page * sound.checkpoint->meta.page_bytes();
    flip(file, offset);
    const Examination one = examine_damage();
    if (!one.sound() && !one.refused()) break;
    flip(file, offset);
  }
  const Examination found = examine_damage();
  CHECK(cli::doctor_text(found).find("a start would not notice") != std::string::npos);
  CHECK(examine(closed.directory, {}).refused());
  Options options = closed.options;
  CHECK_FALSE(DB::open(options, test_commands()));
  options.verify_bytes_max = 0;
  CHECK(DB::open(options, test_commands()));
}

TEST_CASE("doctor reports a missing directory") {
  const TempDir directory;
  const Examination found = examine(directory / "none", {});
  CHECK(problem_of(found).error == Errc::not_found);
}

TEST_CASE("no member starts in a directory that doctor examines, but a second doctor may examine it too") {
  const Closed closed;
  const auto held = datadir::DirectoryLock::share(closed.directory);
  REQUIRE(held);
  CHECK(examined(closed.directory).sound());
  const auto db = DB::open(closed.options, test_commands());
  REQUIRE_FALSE(db);
  CHECK(db.error() == Errc::in_use);
  CHECK(db.error().message().find("doctor") != std::string::npos);
}

TEST_CASE("doctor examines the directory of a running member and does not affect it") {
  TempDir dir;
  const Options options = test_options(dir / "member");
  auto db = DB::open(options, test_commands());
  REQUIRE(db);
  for (int i = 0; i < 10; ++i) REQUIRE(db->command("put", {std::to_string(i), "v"}).get());
  const Ran ran = doctor("--json " + (dir / "member").string());
  CHECK(ran.status == 0);
  CHECK(of_json(ran.output, dir, "x[\"live\"][\"process\"]") == std::to_string(::getpid()));
  CHECK(of_json(ran.output, dir, "x[\"content\"][\"tables\"][0][\"pairs\"]") == "10");
  CHECK(of_json(ran.output, dir, "x[\"content\"][\"index\"]") == std::to_string(db->status().applied_index.value));
  CHECK(of_json(ran.output, dir, "x[\"log\"], x[\"start\"], x[\"content\"][\"hash\"]") == "None [] None");
  CHECK(of_json(ran.output, dir, "x[\"segments\"][0][\"first_block\"]") == "1");
  CHECK(doctor((dir / "member").string()).output.find("shows the member at one moment") != std::string::npos);
  REQUIRE(db->command("put", {"after", "v"}).get());
  // In the member's own process LMDB must not open the file a second time.
  CHECK(examine(dir / "member", {}).problems.front().error == Errc::in_use);
  REQUIRE(db->command("put", {"later", "v"}).get());
}

TEST_CASE("flotilla doctor returns the documented exit status and prints JSON and help") {
  const Closed closed;
  const Ran sound = doctor("--json " + closed.directory.string());
  CHECK(sound.status == 0);
  CHECK(of_json(sound.output, closed.dir, "x[\"sound\"], x[\"live\"], x[\"locked\"], x[\"database\"]") ==
        "True None True state.1");
  char hash[17];
  std::snprintf(hash, sizeof hash, "%016llx", static_cast<unsigned long long>(closed.hash));
  CHECK(of_json(sound.output, closed.dir, "x[\"content\"][\"hash\"]") == hash);
  CHECK(of_json(doctor("--no-content --json " + closed.directory.string()).output, closed.dir, "x[\"content\"]") ==
        "None");
  CHECK(doctor(closed.directory.string()).output.find("verdict     sound") != std::string::npos);
  CHECK(doctor("--help").status == 0);
  CHECK(doctor("2>&1").status == 64);
  CHECK(doctor("--wrong " + closed.directory.string() + " 2>&1").status == 64);

  flip(closed.segment, 1024 + 140);
  std::filesystem::rename(closed.directory, closed.dir / "odd \"name\"\n");
  const Ran damaged = doctor("--json '" + (closed.dir / "odd \"name\"\n").string() + "'");
  CHECK(damaged.status == 1);
  CHECK(of_json(damaged.output, closed.dir,
                "x[\"sound\"], x[\"problems\"][0][\"part\"], x[\"problems\"][0][\"code\"]") == "False log 33");
  CHECK(of_json(damaged.output, closed.dir, "x[\"directory\"]") == (closed.dir / "odd \"name\"\n").string());
}

TEST_CASE("the program verifies a backup and restores it, and recovers no member that can start") {
  const Closed closed;
  const std::string path = closed.dir.path();
  REQUIRE(DB::open(closed.options, test_commands()).value().backup(path + "/backup").get());
  const Ran verified = flotilla_program("verify " + path + "/backup");
  CHECK(verified.status == 0);
  CHECK(verified.output.find("table       t: 200 pairs") != std::string::npos);
  CHECK(of_json(flotilla_program("verify --json " + path + "/backup").output, closed.dir,
                "x[\"sound\"], x[\"content\"][\"tables\"][0][\"pairs\"]") == "True 200");
  CHECK(flotilla_program("verify " + path + "/member/node").status == 1);
  CHECK(flotilla_program("restore " + path + "/backup " + path + "/restored").status == 0);
  CHECK(flotilla_program("restore " + path + "/backup " + path + "/restored").status == 1);
  CHECK(flotilla_program("restore " + path + "/backup").status == 64);
  CHECK(flotilla_program("recover --yes " + path + "/restored").status == 1);
  Options options = closed.options;
  options.data_dir = path + "/restored";
  auto db = DB::open(options, test_commands());
  REQUIRE(db);
  CHECK(state::Store::content_hash(db->read().value()) == closed.hash);
}

TEST_CASE("LMDB's own tools can read data/state") {
  const Closed closed;
  const std::string state = (closed.directory / "state").string();
  const Ran stat = run("mdb_stat -s t " + state);
  CHECK(stat.status == 0);
  CHECK(stat.output.find("Entries: 200") != std::string::npos);
  const Ran dump = run("mdb_dump -p -s t " + state);
  CHECK(dump.status == 0);
  CHECK(dump.output.find(" key199\n " + std::string(500, 'v')) != std::string::npos);  // a checksum follows
  // The member can still start afterwards.
  CHECK(DB::open(closed.options, test_commands()));
}

TEST_SUITE_END();
