// flotilla::replay() and explain(): return to an earlier log entry, and say what one entry did.
#include "flotilla/replay.hpp"

#include <future>
#include <map>
#include <utility>

#include <fstream>

#include <doctest/doctest.h>

#include "datadir/layout.hpp"
#include "files/file.hpp"
#include "log/log.hpp"
#include "repair/doctor.hpp"
#include "state/store.hpp"
#include "state/values/payload.hpp"
#include "support/copy_killed.hpp"
#include "support/db_fixture.hpp"
#include "support/store_fixture.hpp"

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;

namespace {

using Path = std::filesystem::path;

DB open_db(const Options& options) {
  auto db = DB::open(options, test_commands());
  if (!db) FAIL(db.error().message());
  return std::move(*db);
}

std::uint64_t data_hash(DB& db) {
  return state::Store::content_hash(db.read().value()).value();
}

std::uint64_t data_hash(const Options& options) {
  DB db = open_db(options);
  return data_hash(db);
}

/// Calls a command, and returns the index of its entry.
Index call(DB& db, std::string_view command, const std::vector<std::string>& args, const CallOptions& options = {}) {
  static_cast<void>(db.command(command, args, options).get());
  return db.barrier().get().value();
}

ReplayOptions replay_options(const Path& member_dir, const Path& new_dir = {}) {
  const Options member = test_options(member_dir);
  ReplayOptions options;
  options.member_dir = member_dir;
  options.new_dir = new_dir;
  options.map_size = member.map_size;
  options.log_sink = member.log_sink;
  return options;
}

/// Writes until the log no longer has the entry `index`.
void write_until_trimmed(DB& db, Index index) {
  eventually([&] {
    REQUIRE(db.command("put", {"filler", std::string(4000, 'x')}).get());
    return db.status().first_index > index;
  });
}

/// All files in a directory, with their contents.
std::map<Path, std::string> everything(const Path& directory) {
  std::map<Path, std::string> all;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    std::string& contents = all[entry.path()];
    if (entry.is_symlink()) {
      contents = std::filesystem::read_symlink(entry.path());
    } else if (!entry.is_directory()) {
      contents = files::read_file(files::posix_file_system(), entry.path()).value();
    }
  }
  return all;
}

/// A closed database of one member, and the hash of its data after each command. Its log has the first entry.
struct Past {
  TempDir dir;
  Options options = test_options(dir / "member");
  std::map<Index, std::uint64_t> hashes;
  Index backup;

  Past() {
    DB db = open_db(options);
    for (int i = 0; i < 20; ++i) {
      const std::string key = "key" + std::to_string(i % 7);
      const Index index = i % 5 == 4 ? call(db, "remove", {key}) : call(db, "append", {key, "v"});
      hashes[index] = data_hash(db);
      if (i != 9) continue;
      REQUIRE(db.backup(dir / "backup").get());
      backup = index;
    }
  }
  ReplayOptions to(std::optional<Index> last, const std::string& name = "past") const {
    ReplayOptions replayed = replay_options(options.data_dir, dir / name);
    replayed.last_index = last;
    return replayed;
  }
  /// Replays, opens the result, and returns the hash of its data.
  std::uint64_t hash_at(const ReplayOptions& replayed) const {
    const auto done = replay(replayed, test_commands());
    if (!done) FAIL(done.error().message());
    Options reopened = options;
    reopened.data_dir = replayed.new_dir;
    return data_hash(reopened);
  }
};

bool mentions(const Error& error, const std::string& text) {
  CAPTURE(error.message());
  return error.message().find(text) != std::string::npos;
}

/// Appends a copy of an entry to the log of a member that does not run.
Index append_again(const Path& directory, Index index, bool committed, const SharedBytes& payload = {}) {
  auto log = log::Log::open(files::posix_file_system(), {.directory = directory / "log"}).value();
  raft::Entry entry = log->read(index, 1).value().front();
  entry.index = log->last_index().next();
  entry.term = log->recovered().last_term;
  if (payload.size() > 0) entry.payload = payload;
  raft::seal(entry);
  const log::Log::Write write{std::nullopt, {&entry, 1}, committed ? entry.index : Index{}};
  REQUIRE(log->append({&write, 1}));
  return entry.index;
}

}  // namespace

TEST_SUITE_BEGIN("member.recovery");

TEST_CASE("a replay to an entry gives the data that the database had there, and does not change the old directory") {
  const Past past;
  const auto before = everything(past.options.data_dir);
  for (const auto& at : past.hashes) {
    const Index index = at.first;
    const std::uint64_t hash = at.second;
    CAPTURE(index.value);
    const std::string name = std::to_string(index.value);
    CHECK(past.hash_at(past.to(index, name)) == hash);
    if (index < past.backup) continue;
    ReplayOptions from_backup = past.to(index, name + " from backup");
    from_backup.backup = past.dir / "backup";
    CHECK(past.hash_at(from_backup) == hash);
  }
  CHECK(past.hash_at(past.to(std::nullopt)) == past.hashes.rbegin()->second);
  CHECK(everything(past.options.data_dir) == before);
}

TEST_CASE("a replay saves the data of a member whose identity file is lost or damaged") {
  const Past past;
  SUBCASE("lost") {
    std::filesystem::remove(past.options.data_dir / "node");
  }
  SUBCASE("damaged") {
    std::filesystem::resize_file(past.options.data_dir / "node", 30);
  }
  ReplayOptions all = past.to(std::nullopt);
  all.include_uncertain = true;
  CHECK(past.hash_at(all) == past.hashes.rbegin()->second);
  ReplayOptions with_backup = past.to(std::nullopt, "other");
  with_backup.backup = past.dir / "backup";
  CHECK(past.hash_at(with_backup) == past.hashes.rbegin()->second);
  DB foreign = open_db(test_options(past.dir / "foreign"));
  call(foreign, "put", {"foreign", "1"});
  with_backup.backup = past.dir / "foreign backup";
  with_backup.new_dir = past.dir / "mixed";
  REQUIRE(foreign.backup(with_backup.backup).get());
  CHECK(mentions(replay(with_backup, test_commands()).error(), "belongs to another cluster"));
  with_backup.last_index = foreign.barrier().get().value();  // no later digest can then expose the backup
  CHECK(mentions(replay(with_backup, test_commands()).error(), "unknown whether the backup belongs"));
  with_backup.last_index.reset();
  with_backup.accept_changed_replay = true;
  CHECK(mentions(replay(with_backup, test_commands()).error(), "unknown whether the backup belongs"));
}

TEST_CASE("a replay saves all data of a truncated database") {
  const Past past;
  std::filesystem::resize_file(past.options.data_dir / "state/data.mdb", 4096);
  CHECK(mentions(DB::open(past.options, test_commands()).error(), "`flotilla recover`"));
  CHECK(past.hash_at(past.to(std::nullopt)) == past.hashes.rbegin()->second);
}

TEST_CASE("a replay to a time includes the commands up to that time") {
  const TempDir dir;
  LogTime at;
  std::uint64_t expected = 0;
  const auto time_of = [](DB& db) {
    return LogTime(std::chrono::microseconds(std::stoll(*db.command("time", {}).get())));
  };
  {
    DB db = open_db(test_options(dir / "member"));
    call(db, "put", {"key", "good"});
    expected = data_hash(db);
    at = time_of(db);
    while (time_of(db) == at) {
    }
    call(db, "put", {"key", "bad"});
  }
  ReplayOptions options = replay_options(dir / "member", dir / "past");
  options.last_time = at;
  const auto done = replay(options, test_commands());
  REQUIRE(done);
  CHECK(done->time == at);
  REQUIRE(done->next_time);
  CHECK(*done->next_time > at);
  CHECK(data_hash(test_options(dir / "past")) == expected);

  options.new_dir = dir / "end";
  options.last_time = at + 1h;
  const auto end = replay(options, test_commands());
  REQUIRE(end);
  CHECK_FALSE(end->next_time);
}

TEST_CASE("a replay does not begin with a checkpoint that a majority has outvoted") {
  const TempDir dir;
  Options options = test_options(dir / "member");
  short_log(options);
  {
    DB db = open_db(options);
    write_until_trimmed(db, Index{1});
  }
  std::ofstream(options.data_dir / "state" / "diverged").close();
  const auto refused = replay(replay_options(options.data_dir, dir / "new"), test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::diverged);
}

TEST_CASE("a replay begins with the checkpoint if the log no longer has its first entry") {
  const TempDir dir;
  Options options = test_options(dir / "running");
  short_log(options);
  {
    DB db = open_db(options);
    write_until_trimmed(db, Index{1});
  }
  options.checkpoint_interval = 1h;
  DB db = open_db(options);
  call(db, "put", {"key", "1"});
  const Index wanted = call(db, "put", {"key", "2"});
  const std::uint64_t expected = data_hash(db);
  call(db, "put", {"key", "3"});
  copy_killed(dir / "running", dir / "member");
  ReplayOptions replayed = replay_options(dir / "member", dir / "past");
  replayed.last_index = wanted;
  REQUIRE(replay(replayed, test_commands()));
  CHECK(data_hash(test_options(dir / "past")) == expected);

  replayed.new_dir = dir / "older";
  replayed.last_index = db.status().checkpoint_index.previous();
  const auto refused = replay(replayed, test_commands());
  REQUIRE_FALSE(refused);
  CHECK(mentions(refused.error(), "already includes"));
}

TEST_CASE("the log of any member continues a backup of the cluster, and the result is a cluster of its own") {
  const TempDir dir;
  Cluster cluster(3);
  call(cluster[0], "put", {"key", "old"});
  REQUIRE(cluster[cluster.leader()].backup(dir / "backup").get());
  const Index wanted = call(cluster[0], "put", {"key", "good"});
  call(cluster[0], "put", {"key", "bad"});
  const std::size_t follower = cluster.follower();
  REQUIRE(cluster[follower].barrier().get());
  const ClusterId old = cluster[follower].status().cluster_id;
  ReplayOptions options = replay_options(cluster.options(follower).data_dir, dir / "past");
  options.backup = dir / "backup";
  options.last_index = wanted;
  const auto running = replay(options, test_commands());
  REQUIRE_FALSE(running);
  CHECK(running.error() == Errc::in_use);
  cluster.stop(follower);
  REQUIRE(replay(options, test_commands()));
  DB db = open_db(test_options(dir / "past"));
  CHECK(get(db, "key") == "good");
  CHECK(db.status().cluster_id != old);
  CHECK(db.status().members.size() == 1);
  REQUIRE(db.command("put", {"key", "new"}).get());
}

TEST_CASE("a replay includes an entry that was applied, although no block of the log says that it is committed (P7)") {
  Cluster cluster(3);
  const Index last = call(cluster[0], "append", {"key", "x"});
  cluster.stop(0);
  const Path directory = cluster.options(0).data_dir;
  const Index applied = append_again(directory, last, false);
  {
    auto log = log::Log::open(files::posix_file_system(), {.directory = directory / "log"}).value();
    REQUIRE(log->note_applied(log->recovered().last_term, {applied, 0}));
  }
  const TempDir dir;
  ReplayOptions options = replay_options(directory, dir / "past");
  options.accept_changed_replay = true;  // the digest above is made up
  CHECK(replay(options, test_commands()).value().index == applied);
}

TEST_CASE("an entry that may be uncommitted is not replayed") {
  Cluster cluster(3);
  const Index last = call(cluster[0], "append", {"key", "x"});
  cluster.stop(0);
  const Path directory = cluster.options(0).data_dir;
  const Index uncommitted = append_again(directory, last, false);
  const TempDir dir;
  ReplayOptions options = replay_options(directory, dir / "past");
  const auto done = replay(options, test_commands());
  REQUIRE(done);
  CHECK(done->index < uncommitted);
  CHECK(done->uncertain_entries == uncommitted - done->index);
  {
    DB db = open_db(test_options(dir / "past"));
    CHECK(get(db, "key") == "x");
  }

  ReplayOptions whole = replay_options(directory, dir / "whole");
  whole.include_uncertain = true;
  CHECK(replay(whole, test_commands()).value().index == uncommitted);

  options.new_dir = dir / "more";
  options.last_index = uncommitted;
  CHECK(replay(options, test_commands()).error() == Errc::invalid_argument);
  const auto explained = explain(options, uncommitted, test_commands());
  REQUIRE(explained);
  CHECK(explained->command == "append");
  REQUIRE_FALSE(explained->effect);
  CHECK(mentions(explained->effect.error(), "committed"));
}

TEST_CASE("a replay is refused if the log does not continue the backup") {
  const Past past;
  ReplayOptions options = past.to(std::nullopt);
  const auto refusal = [&](const std::string& text) {
    const auto done = replay(options, test_commands());
    REQUIRE_FALSE(done);
    CHECK(mentions(done.error(), text));
    CHECK_FALSE(std::filesystem::exists(options.new_dir / "node"));
    return done.error().code();
  };
  SUBCASE("the backup already includes the mistake") {
    options.backup = past.dir / "backup";
    options.last_index = past.backup.previous();
    CHECK(refusal("with an older backup") == make_error_code(Errc::invalid_argument));
  }
  SUBCASE("the backup is of another cluster") {
    REQUIRE(open_db(test_options(past.dir / "other")).backup(past.dir / "foreign").get());
    options.backup = past.dir / "foreign";
    CHECK(refusal("another cluster") == make_error_code(Errc::invalid_argument));
  }
  SUBCASE("the backup has another history of the same cluster") {
    const auto store = open_store(past.dir / "state");
    for (std::uint64_t index = 1; index <= 10; ++index) {
      const raft::Entry entry = command_entry(index, "put", {"key", "value"});
      REQUIRE(store->apply({&entry, 1}));
    }
    const ClusterId same = open_db(past.options).status().cluster_id;
    REQUIRE(store->disk().backup(past.dir / "other history", same, 0));
    options.backup = past.dir / "other history";
    CHECK(refusal("do not belong together") == make_error_code(Errc::invalid_argument));
  }
  SUBCASE("the log ends before the backup") {
    copy_killed(past.options.data_dir, past.dir / "shorter");
    {
      DB db = open_db(past.options);
      call(db, "put", {"key", "new"});
      REQUIRE(db.backup(past.dir / "newer").get());
    }
    options.member_dir = past.dir / "shorter";
    options.backup = past.dir / "newer";
    CHECK(refusal("Use the log of another member") == make_error_code(Errc::not_found));
  }
  SUBCASE("entries between the backup and the log are missing") {
    {
      Options trimming = past.options;
      short_log(trimming);
      DB db = open_db(trimming);
      write_until_trimmed(db, past.backup.next());
    }
    options.backup = past.dir / "backup";
    CHECK(refusal("the entries " + std::to_string(past.backup.value + 1) + " to ") == make_error_code(Errc::not_found));
    options.last_index = past.backup;
    CHECK(refusal("restore a backup from that point") == make_error_code(Errc::not_found));
    options.last_index.reset();
    options.last_time = LogTime(1s);
    CHECK(refusal("restore a backup from that point") == make_error_code(Errc::not_found));
    options.backup.clear();
    CHECK(refusal("restore a backup from that point") == make_error_code(Errc::not_found));
  }
  SUBCASE("the directory of the member is named as the new one") {
    options.new_dir = options.member_dir / "past";
    CHECK(refusal("must not be changed") == make_error_code(Errc::invalid_argument));
  }
  SUBCASE("the new directory is not empty") {
    options.new_dir = past.dir.path();
    CHECK(refusal("is not empty") == make_error_code(Errc::invalid_argument));
  }
  SUBCASE("a backup is named as the directory of the member") {
    options.member_dir = past.dir / "backup";
    CHECK(refusal("is not a directory") == make_error_code(Errc::not_found));
  }
}

TEST_CASE("after an interrupted replay, no member starts until it is repeated") {
  const Past past;
  const ReplayOptions options = past.to(past.backup);
  std::filesystem::create_directory(options.new_dir);
  REQUIRE(datadir::begin_change(files::posix_file_system(), options.new_dir, "replay", "Run it again"));
  const auto refused = DB::open(test_options(options.new_dir), test_commands());
  REQUIRE_FALSE(refused);
  CHECK(mentions(refused.error(), "`flotilla replay` was interrupted"));
  CHECK_FALSE(repair::examine(options.new_dir, {}).sound());
  CHECK(past.hash_at(options) == past.hashes.at(past.backup));
}

TEST_CASE("a replay does not read a directory whose recovery was interrupted") {
  const Past past;
  REQUIRE(datadir::begin_change(files::posix_file_system(), past.options.data_dir, "recover", "Run it again"));
  const auto refused = replay(past.to(std::nullopt), test_commands());
  REQUIRE_FALSE(refused);
  CHECK(mentions(refused.error(), "`flotilla recover` was interrupted"));
}

TEST_CASE("a replay fails and names the command if a command has a different effect than when it first ran") {
  const Past past;
  const Index last = past.hashes.rbegin()->first;
  Commands changed = test_commands();
  changed.replace(Commands().add("append", [last](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    Bytes value(txn.table("t").get(args[0]).value_or(""));
    value.append(txn.index().value + 3 < last.value ? args[1] : "changed");
    txn.table("t").put(args[0], value);
    return value;
  }));
  for (const auto& at : past.hashes) {
    const Index index = at.first;
    const std::uint64_t hash = at.second;
    CAPTURE(index.value);
    ReplayOptions options = past.to(index, std::to_string(index.value));
    const auto done = replay(options, changed);
    if (done) {
      Options reopened = past.options;
      reopened.data_dir = options.new_dir;
      CHECK(data_hash(reopened) == hash);
      continue;
    }
    CHECK(done.error() == Errc::diverged);
    CHECK(mentions(done.error(), "'append'"));
  }
  ReplayOptions accepting = past.to(std::nullopt, "accepted");
  accepting.accept_changed_replay = true;
  CHECK(replay(accepting, changed));
  const auto lacking = replay(past.to(past.backup, "lacking"), Commands());
  REQUIRE_FALSE(lacking);
  CHECK(lacking.error() == Errc::unknown_command);
}

TEST_CASE("a changed command is found even if the log has no digest of its entry") {
  const TempDir dir;
  Index last;
  {
    DB db = open_db(test_options(dir / "member"));
    std::vector<std::future<Result<Bytes>>> calls;  // many entries share a block, and so the digest in it
    for (int i = 0; i < 100; ++i) calls.push_back(db.command("append", {"key", "v"}));
    for (auto& call : calls) REQUIRE(call.get());
    last = call(db, "append", {"key", "v"});
  }
  Commands changed = test_commands();
  changed.replace(
      Commands().add("append", [middle = last.value - 50](WriteTxn& txn, const Args& args) -> Result<Bytes> {
        Bytes value(txn.table("t").get(args[0]).value_or(""));
        value.append(txn.index().value == middle ? "changed" : args[1]);
        txn.table("t").put(args[0], value);
        return value;
      }));
  for (std::uint64_t back = 45; back <= 55; ++back) {
    ReplayOptions options = replay_options(dir / "member", dir / std::to_string(back));
    options.last_index = Index{last.value - back};
    const auto done = replay(options, changed);
    CHECK((back > 50 || !done));
    if (!done) CHECK(done.error() == Errc::diverged);
  }
}

TEST_CASE("a request that reached the log too late is explained as refused, not as repeated") {
  const TempDir dir;
  Index put;
  {
    DB db = open_db(test_options(dir / "member"));
    put = call(db, "put", {"key", "old"});
  }
  const std::string_view args[] = {"key", "late"};
  const Index late = append_again(dir / "member", put, true,
                                  state::encode_command({}, 0, "put", args, {.id = "once", .memory = 1, .until = 1}));
  const auto effect = explain(replay_options(dir / "member"), late, test_commands()).value().effect.value();
  CHECK(mentions(effect.result.error(), "too late"));
  CHECK(effect.run == CommandEffect::Run::refused);
}

TEST_CASE("an entry is explained by its command, result and writes") {
  const TempDir dir;
  const CallOptions order{.request_id = "order 1"};
  Index put;
  Index thrown;
  Index first_request;
  Index repeated_request;
  {
    DB db = open_db(test_options(dir / "member"));
    call(db, "put", {"key", "old"});
    put = call(db, "append", {"key", " and new"});
    thrown = call(db, "throw", {"key"});
    first_request = call(db, "append", {"list", "x"}, order);
    repeated_request = call(db, "append", {"list", "x"}, order);
  }
  const Index repeated_call = append_again(dir / "member", repeated_request, true);
  const Index received_call = append_again(dir / "member", first_request, true);  // its caller has the result
  const auto before = everything(dir / "member");
  ReplayOptions options = replay_options(dir / "member");
  const auto explained = [&](Index index) {
    auto found = explain(options, index, test_commands());
    if (!found) FAIL(found.error().message());
    CHECK(found->index == index);
    return std::move(*found);
  };
  const Explanation of_put = explained(put);
  CHECK(of_put.kind == Explanation::Kind::command);
  CHECK(of_put.command == "append");
  CHECK(of_put.args == std::vector<Bytes>{"key", " and new"});
  CHECK(of_put.time > LogTime());
  REQUIRE(of_put.effect);
  CHECK(of_put.effect->run == CommandEffect::Run::ran);
  CHECK(of_put.effect->result == Bytes("old and new"));
  CHECK(of_put.effect->writes == std::vector<Write>{{Write::Operation::put, "t", "key", "old and new"}});

  const Explanation of_throw = explained(thrown);
  REQUIRE(of_throw.effect);
  CHECK(of_throw.effect->run == CommandEffect::Run::ran);
  REQUIRE_FALSE(of_throw.effect->result);
  CHECK(mentions(of_throw.effect->result.error(), "on purpose"));
  CHECK(of_throw.effect->writes.size() == 1);

  const Explanation of_request = explained(repeated_request);
  CHECK(of_request.request_id == "order 1");
  REQUIRE(of_request.effect);
  CHECK(of_request.effect->run == CommandEffect::Run::repeated_request);
  CHECK(of_request.effect->result == Bytes("x"));
  CHECK(of_request.effect->writes.empty());

  const Explanation of_call = explained(repeated_call);
  REQUIRE(of_call.effect);
  CHECK(of_call.effect->run == CommandEffect::Run::repeated_call);
  CHECK(of_call.effect->result == Bytes("x"));
  CHECK(explained(received_call).effect.value().run == CommandEffect::Run::repeated_call);

  const Explanation first = explained(Index{1});
  CHECK(first.kind == Explanation::Kind::configuration);
  CHECK(first.members.size() == 1);
  std::map<Explanation::Kind, int> kinds;
  for (Index index{2}; index < put; ++index) ++kinds[explained(index).kind];
  CHECK(kinds[Explanation::Kind::session] >= 1);

  // Without the commands of the application, the log still says what was called.
  const auto unknown = explain(options, put, Commands());
  REQUIRE(unknown);
  CHECK(unknown->command == "append");
  REQUIRE_FALSE(unknown->effect);
  CHECK(unknown->effect.error() == Errc::unknown_command);

  CHECK(explain(options, Index{0}, test_commands()).error() == Errc::invalid_argument);
  CHECK(explain(options, Index{1000}, test_commands()).error() == Errc::not_found);
  CHECK(everything(dir / "member") == before);
}

TEST_SUITE_END();
