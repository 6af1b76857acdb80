// Commands that end their process, and entries that are skipped. A copy of the directory that is made while a command
// runs is what a crash in that command leaves. tests/cli/skip_test.py has real crashes.
#include <fstream>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "datadir/interruption.hpp"
#include "datadir/skip.hpp"
#include "flotilla/replay.hpp"
#include "repair/doctor.hpp"
#include "repair/stopped_member.hpp"
#include "support/copy_killed.hpp"
#include "support/store_fixture.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

using Path = std::filesystem::path;

/// A one-member database with the command "fatal", which is harmless here, but calls `during`.
class Scene {
 public:
  Result<DB> open(const Path& directory, std::vector<std::string> skip_entries = {}, bool accept = false) {
    Options options = test_options(directory);
    options.skip_entries = std::move(skip_entries);
    options.accept_changed_replay = accept;
    options.build_id = build;
    options.checkpoint_interval = std::chrono::hours(1);
    options.log_sink = [this](LogLevel, std::string_view line) {
      const std::lock_guard lock(mutex_);
      lines_ += std::string(line) + "\n";
    };
    return DB::open(options, commands());
  }
  Commands commands() {
    return test_commands().add("fatal", [this](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      if (auto put = txn.table("t").put(args[0], "ran"); !put) return fail(put.error());
      if (during) during();
      return Bytes();
    });
  }
  /// Returns the lines that were logged since the last call.
  std::string lines() {
    const std::lock_guard lock(mutex_);
    return std::exchange(lines_, {});
  }
  Path fresh() { return directory_ / std::to_string(++directories_); }
  Path killed(const Path& directory) {
    Path copy = fresh();
    copy_killed(directory, copy);
    return copy;
  }
  /// Returns a directory whose member has died in fatal("a"). The log continues with fatal("b"), with a repetition of
  /// the first request, and with a put.
  Path crash() {
    const Path directory = fresh();
    DB db = open(directory).value();
    REQUIRE(take_first_checkpoint(db));
    REQUIRE(db.command("put", {"before", "kept"}).get());
    const Index before = db.status().last_index;
    std::promise<void> entered;
    std::promise<void> copied;
    bool is_first = true;
    during = [&] {
      if (!std::exchange(is_first, false)) return;
      entered.set_value();
      copied.get_future().wait();
    };
    auto first = db.command("fatal", {"a"}, {.request_id = "order"});
    entered.get_future().wait();
    auto second = db.command("fatal", {"b"});
    auto again = db.command("fatal", {"a"}, {.request_id = "order"});
    auto last = db.command("put", {"after", "kept"});
    eventually([&] { return db.status().stable_index.value >= before.value + 4; });
    Path copy = killed(directory);
    copied.set_value();
    REQUIRE(last.get());
    during = {};
    return copy;
  }
  /// Starts the member, which dies in the first command "fatal" that it runs.
  Path crash_again(const Path& directory) {
    Path copy;
    during = [&] {
      if (copy.empty()) copy = killed(directory);
    };
    REQUIRE(open(directory));
    during = {};
    return copy;
  }

  std::function<void()> during;
  std::string build;  ///< another build runs a command again that has ended two runs

 private:
  TempDir directory_;
  int directories_ = 0;
  std::mutex mutex_;
  std::string lines_;
};

std::optional<datadir::Interruption> interruption_of(const Path& directory) {
  return repair::examine(directory, {}).interruption;
}

state::EntryId fatal_entry(const Path& directory) {
  return interruption_of(directory).value().command.entry;
}

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

std::string why_not(const Result<DB>& db) {
  REQUIRE_FALSE(db);
  return db.error().message();
}

}  // namespace

TEST_SUITE_BEGIN("member.skip");

TEST_CASE("the id of an entry never changes its form, and no typo in it names another entry") {
  const std::string text = "4711-9f3a01c26b7c";
  CHECK(state::parse_entry_id(text).value() == state::EntryId{Index{4711}, 0x9f3a01c2});
  for (std::size_t at = 0; at < text.size(); ++at) {
    CHECK_FALSE(state::parse_entry_id(std::string(text).erase(at, 1)));
    for (const char typo : std::string_view("0123456789abcdef- ")) {
      CHECK_FALSE(state::parse_entry_id(std::string(text).insert(at, 1, typo)));
      if (typo != text[at]) CHECK_FALSE(state::parse_entry_id(std::string(text).replace(at, 1, 1, typo)));
    }
  }
  for (const char* const wrong : {"", "-", "4711", "4711-"}) CHECK_FALSE(state::parse_entry_id(wrong));
  Scene scene;
  const Path directory = scene.fresh();
  CHECK(has(why_not(scene.open(directory, {"4711"})), "Options::skip_entries"));
  CHECK_FALSE(std::filesystem::exists(directory));
}

TEST_CASE("the trace has the bytes that FORMAT.md describes") {
  const TempDir directory;
  files::FileSystem& files = files::posix_file_system();
  const state::UnfinishedCommand earlier{{Index{7}, 0x0a0b0c0d}, "old@3", 2};
  const state::CommandTrace::Origin origin{.boot = 1, .build = 2, .inherited = Index{3}};
  const auto trace = state::CommandTrace::open(files, directory / "running", earlier, origin).value();
  const raft::Entry entry{.index = Index{5}, .crc = 0x01020304, .revision = 1};
  trace->begin(entry, "new");
  using namespace std::string_literals;
  const std::string rest(125, '\0');
  CHECK(files::read_file(files, directory / "running").value() ==
        "FLOTRUNS\1\0\0\0\2\0\0\0"s + "\5\0\0\0\0\0\0\0\4\3\2\1\1\0\3\0new"s + rest +
            "\7\0\0\0\0\0\0\0\x0d\x0c\x0b\x0a\2\0\3\0old"s + rest +
            "\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0"s);
  CHECK(state::CommandTrace::read_unfinished(files, directory / "running") ==
        state::UnfinishedCommand{state::id_of(entry), "new@2", 1});
  trace->end();
  CHECK(state::CommandTrace::read_unfinished(files, directory / "running") == earlier);
  CHECK_FALSE(state::CommandTrace::read_running(files, directory / "running"));
}

TEST_CASE("a start names the command in which the last run ended before it runs that command again") {
  Scene scene;
  const Path crashed = scene.crash();
  const std::string id = state::to_text(fatal_entry(crashed));
  scene.lines();
  std::optional<std::string> logged;
  scene.during = [&] {
    if (!logged) logged = scene.lines();
  };
  REQUIRE(scene.open(crashed));
  CHECK(has(logged.value(), "has ended during the command fatal of entry"));
  CHECK(has(logged.value(), "flotilla skip " + id));
}

TEST_CASE("only a command that has ended two runs counts as fatal, and one that has returned is forgotten") {
  Scene scene;
  const Path once = scene.crash();
  CHECK(interruption_of(once).value().command.label == "fatal");
  CHECK_FALSE(repair::examine(once, {}).has_fatal_entry());
  const Path twice = scene.crash_again(scene.killed(once));
  CHECK(fatal_entry(twice) == fatal_entry(once));
  CHECK(repair::examine(twice, {}).has_fatal_entry());
  CHECK(repair::examine(twice, {}).sound());  // so that `flotilla recover` accepts it

  DB uncorrected = scene.open(scene.killed(twice)).value();
  CHECK(get(uncorrected, "a") == "(none)");
  scene.build = "corrected";
  DB db = scene.open(twice).value();
  REQUIRE(db.command("put", {"k", "v"}).get());
  CHECK(get(db, "a") == "ran");
  CHECK_FALSE(interruption_of(scene.killed(twice)));
}

TEST_CASE("a trace that is older than the checkpoint, or of another log, accuses no command") {
  Scene scene;
  const Path crashed = scene.crash();
  const Path closed = scene.killed(crashed);
  REQUIRE(scene.open(closed));
  for (const Path& directory : {closed, scene.crash()}) {
    std::filesystem::copy(crashed / "running", directory, std::filesystem::copy_options::overwrite_existing);
    CHECK_FALSE(interruption_of(directory));
  }
}

TEST_CASE("a member starts although its trace is malformed or cannot be written") {
  Scene scene;
  const Path directory = scene.crash();
  std::ofstream(directory / "running") << "FLOTRUNS";
  REQUIRE(scene.open(directory));
  std::filesystem::remove(directory / "running");
  std::filesystem::create_directory(directory / "running");
  DB db = scene.open(directory).value();
  CHECK(db.command("fatal", {"c"}).get());
  CHECK(has(scene.lines(), "the next start cannot name it"));
}

TEST_CASE(
    "exactly the skipped entry of a batch fails, also for a repeated request and after a start without the option") {
  Scene scene;
  const Path directory = scene.crash();
  const state::EntryId entry = fatal_entry(directory);
  const auto check = [&](DB db) {
    CHECK(get(db, "before") == "kept");
    CHECK(get(db, "a") == "(none)");
    CHECK(get(db, "b") == "ran");
    CHECK(get(db, "after") == "kept");
    const auto repeated = db.command("fatal", {"a"}, {.request_id = "order"}).get();
    REQUIRE_FALSE(repeated);
    CHECK(repeated.error() == Errc::command_failed);
    CHECK(has(repeated.error().message(), "it was skipped"));
  };
  DB db = scene.open(directory, {state::to_text(entry)}).value();
  REQUIRE(db.command("put", {"k", "v"}).get());
  const Path killed = scene.killed(directory);
  check(std::move(db));
  check(scene.open(scene.killed(killed)).value());
  check(scene.open(directory, {state::to_text(entry)}).value());  // the option has stayed

  const ReplayOptions past{.member_dir = killed, .new_dir = scene.fresh(), .map_size = 64u << 20};
  REQUIRE(replay(past, scene.commands()));
  check(scene.open(past.new_dir, {state::to_text(entry)}).value());
  const CommandEffect effect = explain(past, entry.index, scene.commands()).value().effect.value();
  CHECK(effect.run == CommandEffect::Run::refused);
  CHECK(effect.writes.empty());
}

TEST_CASE("a replay warns before it runs a command that has ended the member") {
  Scene scene;
  std::string lines;
  const ReplayOptions past{.member_dir = scene.crash(),
                           .new_dir = scene.fresh(),
                           .map_size = 64u << 20,
                           .log_sink = [&](LogLevel, std::string_view line) { lines += line; }};
  scene.during = [&] { CHECK(has(lines, "has ended during the command fatal")); };
  REQUIRE(replay(past, scene.commands()));
  CHECK_FALSE(lines.empty());
}

TEST_CASE("the id of another cluster's entry makes no command fail, before or after its index") {
  Scene scene;
  const state::EntryId entry = fatal_entry(scene.crash());
  const Path young = scene.fresh();
  DB db = scene.open(young, {state::to_text(entry)}).value();
  REQUIRE(db.command("put", {"k", "v"}).get());
  REQUIRE(db.status().last_index < entry.index);
  CHECK(has(scene.lines(), "only if exactly that one arrives"));
  while (db.status().last_index <= entry.index) REQUIRE(db.command("fatal", {"k"}).get());

  const Path other = scene.crash_again(scene.crash());
  REQUIRE(fatal_entry(other).index == entry.index);
  scene.build = "corrected";
  DB second = scene.open(other, {state::to_text(entry)}).value();
  CHECK(get(second, "a") == "ran");
  const Path passed = scene.fresh();
  for (DB third = scene.open(passed).value(); third.status().last_index <= entry.index;) {
    REQUIRE(third.command("fatal", {"k"}).get());
  }
  CHECK(has(repair::StoppedMember::open(passed).value().check(entry).error().message(), "another cluster"));
  REQUIRE(scene.open(passed, {state::to_text(entry)}));
  CHECK(has(scene.lines(), "is ignored"));
}

TEST_CASE("a member that has applied an entry refuses to skip it, whether it was killed or closed") {
  Scene scene;
  const Path closed = scene.fresh();
  DB db = scene.open(closed).value();
  REQUIRE(take_first_checkpoint(db));
  REQUIRE(db.command("fatal", {"a"}).get());
  const Index index = db.read()->index();
  REQUIRE(db.command("put", {"k", "v"}).get());
  const Path killed = scene.killed(closed);
  const state::EntryId entry = repair::StoppedMember::open(killed).value().command_at(index).value().entry;
  REQUIRE(db.close());
  for (const Path& directory : {killed, closed}) {
    CHECK_FALSE(repair::StoppedMember::open(directory).value().check(entry));
    CHECK(has(why_not(scene.open(directory, {state::to_text(entry)})), "has already applied"));
    CHECK_FALSE(std::filesystem::exists(directory / "skipped"));
  }

  SUBCASE("a line that was added by hand makes the replay differ") {
    std::ofstream(killed / "skipped") << state::to_text(entry);
    const auto opened = scene.open(killed);
    REQUIRE_FALSE(opened);
    CHECK(opened.error() == Errc::diverged);
  }
  SUBCASE("accept_changed_replay gives up the result, unless a checkpoint has it") {
    const Path without_records = scene.killed(killed);
    lose_redo_log(without_records);
    CHECK(interruption_of(scene.crash_again(without_records)).value().was_applied);
    CHECK_FALSE(scene.open(closed, {state::to_text(entry)}, true));
    DB changed = scene.open(killed, {state::to_text(entry)}, true).value();
    CHECK(get(changed, "a") == "(none)");
  }
}

TEST_CASE("the verb also knows that a member has applied the last entry of its log") {
  Scene scene;
  const Path directory = scene.fresh();
  DB db = scene.open(directory).value();
  REQUIRE(db.command("fatal", {"a"}).get());
  auto killed = repair::StoppedMember::open(scene.killed(directory)).value();
  CHECK_FALSE(killed.check(killed.command_at(db.status().applied_index).value().entry));
}

TEST_CASE("the list of skipped entries may have a byte order mark, but a wrong line stops the start") {
  Scene scene;
  const Path directory = scene.crash();
  const std::string id = state::to_text(fatal_entry(directory));
  std::ofstream(directory / "skipped") << "1" << id << "\n";
  CHECK(scene.open(directory).error() == Errc::damaged);
  CHECK(repair::examine(directory, {}).refused());
  std::ofstream(directory / "skipped") << "\xFF\xFE" << id[0] << '\0';
  const Error in_utf16 = scene.open(directory).error();
  CHECK(in_utf16 == Errc::damaged);
  CHECK(in_utf16.message().find("Save the file as UTF-8") != std::string::npos);
  std::ofstream(directory / "skipped") << "\xEF\xBB\xBF" << id << " \r\n\r\n4711-9f3a01c26b7c";
  CHECK_FALSE(interruption_of(directory));
  DB db = scene.open(directory).value();
  CHECK(get(db, "a") == "(none)");
}

TEST_CASE("the copy of a compaction skips the same entries while it catches up") {
  const TempDir directory;
  const auto store = open_store(directory / "state");
  const std::vector entries{first_entry(), command_entry(2, "put", {"k", "v"})};
  store->machine().safeguards().skipped = {state::id_of(entries[1])};
  REQUIRE(store->apply(std::span(entries).first(1)));
  REQUIRE(store->disk().compact_to(directory / "copy", 0));
  const auto copy = store->open_compacted(directory / "copy").value();
  CHECK_FALSE(copy->apply(entries).value().at(0).result);
}

TEST_SUITE_END();
