#include "state/store.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <new>

#include <sys/resource.h>
#include <unistd.h>

#include "base/assert.hpp"
#include "schema/program.hpp"
#include "state/support.hpp"

using namespace state_test;

namespace {

std::string value_of(Rig& rig, std::string_view table, std::string_view key) {
  const ReadTxn txn = rig.read();
  return std::string(txn.table(table).get(key).value_or("none"));
}

}  // namespace

TEST_SUITE_BEGIN("state.store");

TEST_CASE("after apply, a command's writes and its result are there") {
  Rig rig;
  CHECK(rig.command("put", {"t", "k", "v"}).value() == "v");
  CHECK(value_of(rig, "t", "k") == "v");
  CHECK(rig.store().applied_index() == Index{1});
  CHECK(rig.read().index() == Index{1});
  CHECK(rig.command("get", {"t", "k"}).value() == "v");
}

TEST_CASE("outcomes name the call, index and term of their entries, in log order") {
  Rig rig;
  std::vector<Entry> entries{entry_of(EntryType::noop, 1, ""), session_entry(2, 5, 1, 77),
                             command_entry(3, "put", {"t", "a", "1"}, {77, 1}), entry_of(EntryType::noop, 4, "", 2),
                             command_entry(5, "refuse", {}, {77, 2})};
  entries[4].term = Term{2};
  const auto outcomes = rig.apply(entries).value();
  REQUIRE(outcomes.size() == 3);
  CHECK(outcomes[0].call == CallId{77, 0});
  CHECK(outcomes[0].index == Index{2});
  CHECK(outcomes[0].result);
  CHECK(outcomes[1].call == CallId{77, 1});
  CHECK(outcomes[1].result.value() == "1");
  CHECK(outcomes[2].call == CallId{77, 2});
  CHECK(outcomes[2].term == Term{2});
  CHECK(outcomes[2].result.error() == Errc::not_found);
  CHECK(rig.store().applied().index == Index{5});
  CHECK(rig.store().applied().term == Term{2});
  CHECK(rig.store().applied().time == 1'000'005);
}

TEST_CASE("a command that fails after it wrote leaves nothing behind and does not affect its batch (G13)") {
  for (const char* const bad : {"write_and_refuse", "write_and_throw"}) {
    CAPTURE(bad);
    Rig rig;
    const auto outcomes = rig.apply({command_entry(1, "put", {"t", "a", "1"}), command_entry(2, bad, {"t", "a", "2"}),
                                     command_entry(3, "get", {"t", "a"}), command_entry(4, "count", {"t", "n"}),
                                     command_entry(5, bad, {"new", "b", "2"}), command_entry(6, "count", {"t", "n"})})
                              .value();
    REQUIRE(outcomes.size() == 6);
    CHECK(outcomes[0].result.value() == "1");
    CHECK_FALSE(outcomes[1].result);
    CHECK(outcomes[2].result.value() == "1");
    CHECK(outcomes[3].result.value() == "1");
    CHECK_FALSE(outcomes[4].result);
    CHECK(outcomes[5].result.value() == "2");
    CHECK(value_of(rig, "t", "a") == "1");
    CHECK(value_of(rig, "t", "n") == "2");
    CHECK_FALSE(rig.table("new")->exists());
    CHECK(rig.store().applied_index() == Index{6});
  }
}

TEST_CASE("an error of a command keeps its code and text, and an exception becomes command_failed") {
  Rig rig;
  const auto refused = rig.command("write_and_refuse", {"t", "a", "2"});
  CHECK(refused.error() == Errc::not_found);
  CHECK(refused.error().message() == "refused after writing");
  const auto thrown = rig.command("write_and_throw", {"t", "a", "2"});
  CHECK(thrown.error() == Errc::command_failed);
  CHECK(thrown.error().message() == "the command write_and_throw threw an exception: thrown after writing");
  const auto short_of = rig.command("put", {"t"});
  CHECK(short_of.error() == Errc::command_failed);
  const auto foreign = rig.run([](WriteTxn&) -> Result<Bytes> {
    return flotilla::fail(flotilla::Error(std::make_error_code(std::errc::io_error), "foreign"));
  });
  CHECK(foreign.error() == Errc::command_failed);
  CHECK(foreign.error().message() == "foreign");
  const auto odd = rig.run([](WriteTxn&) -> Result<Bytes> { throw 5; });
  CHECK(odd.error() == Errc::command_failed);
}

TEST_CASE("if many commands of one batch fail, none leaves anything behind") {
  Rig rig;
  std::vector<Entry> entries;
  for (std::uint64_t i = 1; i <= 100; ++i) {
    const std::string key = std::to_string(i);
    entries.push_back(command_entry(i, i % 3 == 0 ? "count" : "write_and_refuse", {"t", i % 3 == 0 ? "n" : key, "x"}));
  }
  const auto outcomes = rig.apply(entries).value();
  REQUIRE(outcomes.size() == 100);
  for (std::size_t i = 0; i < 100; ++i) CHECK(outcomes[i].index == Index{i + 1});
  for (std::size_t i = 0; i < 100; ++i) CHECK(outcomes[i].result.has_value() == ((i + 1) % 3 == 0));
  CHECK(value_of(rig, "t", "n") == "33");
  CHECK(rig.table("t")->size() == 1);
}

TEST_CASE("a table created by a failed command does not exist, and its handle never leads to another table") {
  Rig rig;
  const auto outcomes = rig.apply({command_entry(1, "write_and_refuse", {"lost", "k", "lost"}),
                                   command_entry(2, "put", {"kept", "k", "kept"})})
                            .value();
  CHECK(outcomes[1].result);
  CHECK_FALSE(rig.table("lost")->exists());
  CHECK(rig.read().tables() == std::vector<std::string>{"kept"});
  CHECK(value_of(rig, "kept", "k") == "kept");
  // The name can be used again for a table of the other kind, so nothing remembers the first attempt.
  CHECK(rig.command("add", {"lost", "k", "a"}));
  CHECK(rig.command("add", {"lost", "k", "b"}));
  CHECK(rig.table("lost")->kind() == TableKind::sorted_duplicates);
  CHECK(rig.table("lost")->size() == 2);
  CHECK(rig.table("kept")->size() == 1);
  rig.reopen();
  CHECK(rig.table("lost")->kind() == TableKind::sorted_duplicates);
  CHECK(rig.table("lost")->size() == 2);
  CHECK(value_of(rig, "kept", "k") == "kept");
}

TEST_CASE("a read transaction that is older than a table does not see the table") {
  Rig rig;
  REQUIRE(rig.command("put", {"first", "k", "1"}));
  const ReadTxn old = rig.read();
  REQUIRE(rig.command("put", {"second", "k", "2"}));
  CHECK_FALSE(old.table("second").exists());
  CHECK_FALSE(old.table("second").get("k"));
  CHECK_FALSE(old.table("second").cursor().first());
  CHECK(old.tables() == std::vector<std::string>{"first"});
  CHECK_FALSE(old.error());
  CHECK(old.index() == Index{1});
  CHECK(value_of(rig, "second", "k") == "2");
  // This handle was used, freed by an abort, and then used for another table.
  REQUIRE_FALSE(rig.command("write_and_refuse", {"third", "k", "3"}));
  const ReadTxn middle = rig.read();
  REQUIRE(rig.command("put", {"fourth", "k", "4"}));
  CHECK_FALSE(middle.table("third").exists());
  CHECK_FALSE(middle.table("fourth").get("k"));
  CHECK_FALSE(middle.error());
}

TEST_CASE("a restart continues after the applied index and applies no entry twice") {
  Rig rig;
  std::vector<Entry> entries;
  for (std::uint64_t i = 1; i <= 5; ++i) entries.push_back(command_entry(i, "count", {"t", "n"}));
  REQUIRE(rig.apply({entries.begin(), entries.begin() + 3}));
  const auto before = rig.store().applied();
  rig.reopen();
  CHECK(rig.store().applied().index == Index{3});
  CHECK(rig.store().applied_index() == Index{3});
  CHECK(rig.store().applied().term == before.term);
  CHECK(rig.store().applied().time == before.time);
  CHECK(rig.apply({entries.begin(), entries.begin() + 2}).value().empty());
  const auto outcomes = rig.apply(entries).value();
  REQUIRE(outcomes.size() == 2);
  CHECK(outcomes[0].index == Index{4});
  CHECK(outcomes[1].result.value() == "5");
  CHECK(value_of(rig, "t", "n") == "5");
}

TEST_CASE("a configuration and its index survive a restart (D15)") {
  Rig rig;
  flotilla::raft::Configuration configuration;
  configuration.members = {{NodeId{1}, "a:1", true}, {NodeId{2}, "b:2", false}};
  REQUIRE(rig.apply({entry_of(EntryType::noop, 1, ""),
                     entry_of(EntryType::configuration, 2, flotilla::raft::encode(configuration)),
                     command_entry(3, "put", {"t", "k", "v"})}));
  CHECK(rig.store().applied().configuration == configuration);
  CHECK(rig.store().applied().configuration_index == Index{2});
  // In a batch that runs again, a configuration is applied once. In a batch that fails, it is not applied.
  rig.reopen();
  CHECK(rig.store().applied().configuration == configuration);
  CHECK(rig.store().applied().configuration_index == Index{2});
  auto other = configuration;
  other.members[1].voter = true;
  CHECK_FALSE(rig.apply({entry_of(EntryType::configuration, 4, flotilla::raft::encode(other)),
                         entry_of(EntryType::command, 5, "short")}));
  CHECK(rig.store().applied().configuration == configuration);
  rig.reopen();
  CHECK(rig.store().applied().configuration == configuration);
  REQUIRE(rig.apply({entry_of(EntryType::configuration, 4, flotilla::raft::encode(other)),
                     command_entry(5, "write_and_refuse", {"t", "k", "w"})}));
  CHECK(rig.store().applied().configuration == other);
  CHECK(rig.store().applied().configuration_index == Index{4});
}

TEST_CASE("an entry that a member cannot apply stops it, and nothing of its batch takes effect (I6)") {
  struct Case {
    Entry entry;
    std::string_view part_of_message;
  };
  const std::vector<Case> cases{
      {entry_of(EntryType::command, 3, "short"), "malformed"},
      {entry_of(EntryType::session, 3, "short"), "malformed"},
      {entry_of(EntryType::configuration, 3, "short"), "malformed"},
      {entry_of(static_cast<EntryType>(99), 3, ""), "99"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.part_of_message);
    Rig rig;
    REQUIRE(rig.command("put", {"t", "k", "1"}));
    const auto stopped = rig.apply({command_entry(2, "put", {"t", "k", "2"}), one.entry});
    REQUIRE_FALSE(stopped);
    CHECK(stopped.error() == Errc::stopped);
    CHECK(stopped.error().message().find(one.part_of_message) != std::string::npos);
    CHECK(rig.store().applied().index == Index{1});
    CHECK(value_of(rig, "t", "k") == "1");
    // Every later call fails in the same way until the store is opened again.
    CHECK(rig.command("put", {"t", "k", "3"}).error() == Errc::stopped);
    CHECK(value_of(rig, "t", "k") == "1");
    rig.reopen();
    CHECK(rig.command("put", {"t", "k", "3"}));
  }
}

TEST_CASE("the entries before an unknown command are applied, and the command can be applied with another program") {
  Rig rig;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto partly = rig.apply({command_entry(1, "put", {"t", "k", "1"}), command_entry(2, "missing", {})});
    CHECK(partly.has_value() == (attempt == 0));
    CHECK(rig.store().applied().index == Index{1});
  }
  const auto unknown = rig.apply({command_entry(2, "missing", {})});
  REQUIRE_FALSE(unknown);
  CHECK(unknown.error() == Errc::unknown_command);
  CHECK(unknown.error().message().find("'missing'") != std::string::npos);
  REQUIRE(rig.apply({command_entry(2, "put", {"t", "k", "2"})}));
  CHECK(value_of(rig, "t", "k") == "2");
}

TEST_CASE("an entry runs the version of its command, and the database knows since when each version is used") {
  Commands commands = test_commands();
  for (const unsigned version : {1u, 3u}) {
    commands.add("versioned", version, [version](WriteTxn& txn, const Args&) -> Result<Bytes> {
      static_cast<void>(txn.table("t").put("version", std::to_string(version)));
      return Bytes();
    });
  }
  Rig rig(commands);
  const auto put = [](std::uint64_t index, std::uint16_t revision) {
    Entry entry = command_entry(index, "versioned", {});
    entry.revision = revision;
    return entry;
  };
  const auto in_use = [&rig] {
    const auto versions = rig.store().machine().nodes()->versions;
    return versions == nullptr ? flotilla::state::VersionInUse() : versions->at("versioned");
  };
  REQUIRE(rig.apply({put(1, 0)}));
  CHECK(value_of(rig, "t", "version") == "1");
  CHECK(in_use() == flotilla::state::VersionInUse{1, Index{0}});
  REQUIRE(rig.apply({put(2, 2), put(3, 2)}));
  CHECK(value_of(rig, "t", "version") == "3");
  CHECK(in_use() == flotilla::state::VersionInUse{3, Index{2}});
  // In a batch that runs again, the change is noted once. In a batch that fails, it is not noted.
  REQUIRE(rig.apply({put(4, 0), command_entry(5, "write_and_refuse", {"t", "k", "w"})}));
  rig.reopen();
  CHECK_FALSE(rig.apply({put(6, 2), entry_of(EntryType::command, 7, "short")}));
  rig.reopen();
  CHECK(in_use() == flotilla::state::VersionInUse{1, Index{4}});
  CHECK(flotilla::state::Program(rig.store(), {}).old_versions(Index{9}) ==
        std::vector{flotilla::OldVersion{"versioned", 1, true}});
  REQUIRE(rig.apply({put(6, 2)}));
  CHECK(flotilla::state::Program(rig.store(), {}).old_versions(Index{5}) ==
        std::vector{flotilla::OldVersion{"versioned", 1, true}});
  CHECK(flotilla::state::Program(rig.store(), {}).old_versions(Index{6}) ==
        std::vector{flotilla::OldVersion{"versioned", 1, false}});
}

TEST_CASE("a command that asks for an impossible amount of memory fails, and later commands are applied (I11)") {
  Rig rig(test_commands()
              .add("bad_alloc",
                   [](WriteTxn& txn, const Args&) -> Result<Bytes> {
                     static_cast<void>(txn.table("t").put("k", "bad"));
                     throw std::bad_alloc();
                   })
              .add("length_error", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
                static_cast<void>(txn.table("t").put("k", "bad"));
                return Bytes(Bytes().max_size() + 1, 'x');
              }));
  std::vector<Entry> entries;
  for (std::uint64_t index = 1; index <= 12; index += 3) {
    entries.push_back(command_entry(index, "bad_alloc", {}));
    entries.push_back(command_entry(index + 1, "count", {"t", "n"}));
    entries.push_back(command_entry(index + 2, "length_error", {}));
  }
  const auto outcomes = rig.apply(entries).value();
  REQUIRE(outcomes.size() == entries.size());
  for (std::size_t at = 0; at < outcomes.size(); at += 3) {
    CHECK(outcomes[at].result.error() == Errc::command_failed);
    CHECK(outcomes[at + 1].result.value() == std::to_string(at / 3 + 1));
    CHECK(outcomes[at + 2].result.error() == Errc::command_failed);
  }
  CHECK(rig.table("t")->get("k") == std::nullopt);
  CHECK(rig.command("bad_alloc", {}).error() == Errc::command_failed);
  CHECK(rig.command("count", {"t", "n"}).value() == "5");
}

namespace {

/// While this exists, the process can allocate little more memory than it has now.
class LittleMemory {
 public:
  LittleMemory() {
    REQUIRE(::getrlimit(RLIMIT_DATA, &before_) == 0);
    std::ifstream pages("/proc/self/statm");
    rlim_t data = 0;
    for (int field = 0; field < 6; ++field) pages >> data;
    const rlim_t little = data * static_cast<rlim_t>(::sysconf(_SC_PAGESIZE)) + (rlim_t{32} << 20);
    const rlimit tight{std::min(little, before_.rlim_max), before_.rlim_max};
    REQUIRE(::setrlimit(RLIMIT_DATA, &tight) == 0);
  }
  ~LittleMemory() { ::setrlimit(RLIMIT_DATA, &before_); }
  LittleMemory(const LittleMemory&) = delete;
  LittleMemory& operator=(const LittleMemory&) = delete;

 private:
  rlimit before_{};
};

}  // namespace

// qemu-user ignores RLIMIT_DATA, which would limit the emulator too. tests/ports/port.sh sets the variable.
TEST_CASE("a command that lacks memory on this member only is applied when there is memory again" *
          doctest::skip(std::getenv("UNDER_QEMU") != nullptr)) {
  bool is_short = true;
  Rig rig;
  rig.set_body([&](WriteTxn& txn) -> Result<Bytes> {
    static_cast<void>(txn.table("t").put("k", "v"));
    if (is_short) throw std::bad_alloc();
    return "done";
  });
  const std::vector<Entry> entries{command_entry(1, "count", {"t", "n"}), command_entry(2, "body", {})};
  {
    const LittleMemory little;
    for (int attempt = 0; attempt < 5; ++attempt) {
      CHECK(rig.apply(entries).error() == Errc::disk_full);
      CHECK(rig.store().applied_index() == Index{0});
    }
  }
  is_short = false;
  const auto outcomes = rig.apply(entries).value();
  CHECK(outcomes.at(0).result.value() == "1");
  CHECK(outcomes.at(1).result.value() == "done");
  CHECK(value_of(rig, "t", "k") == "v");
}

TEST_CASE("a broken invariant inside a command stops this member, even if the command catches it") {
  for (const bool caught : {false, true}) {
    Rig rig;
    flotilla::set_assert_handler([](const char*, const char*, int) { throw std::logic_error("broken"); });
    const auto stopped = rig.run([&](WriteTxn&) -> Result<Bytes> {
      try {
        FLOTILLA_ASSERT(rig.store().applied_index() == Index{99});
      } catch (const std::logic_error&) {
        if (!caught) throw;
      }
      return "all is well";
    });
    flotilla::set_assert_handler(nullptr);
    CHECK(stopped.error() == Errc::stopped);
    CHECK(rig.store().applied_index() == Index{0});
  }
}

namespace {

/// Five such values do not fit into a map of 1 MiB and its reserve of 64 MiB.
constexpr std::size_t fifteen_megabytes = 15'000'000;

/// A store with a small map, and a command that puts such a value.
struct SmallMap : Rig {
  SmallMap() : Rig(commands(), [](StoreOptions& options) { options.map_size = 1u << 20; }) {}
  static Commands commands() {
    return test_commands().add("fill", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      static_cast<void>(txn.table("t").put(args[0], std::string(fifteen_megabytes, 'x')));
      return Bytes();
    });
  }
};

}  // namespace

TEST_CASE("if the map has no room for a batch, its first part is applied, and the rest with a larger map (G5)") {
  SmallMap rig;
  std::vector<Entry> entries;
  for (std::uint64_t index = 1; index <= 5; ++index) {
    entries.push_back(command_entry(index, "fill", {std::to_string(index)}));
  }
  CHECK(rig.apply(entries).value().size() == 4);
  CHECK(rig.store().applied_index() == Index{4});
  for (int attempt = 0; attempt < 2; ++attempt) {
    CHECK(rig.apply(entries).error() == Errc::map_full);
    CHECK(rig.store().applied_index() == Index{4});
  }
  CHECK(rig.table("t")->size() == 4);
  rig.options().map_size = 64u << 20;
  rig.reopen();
  CHECK(rig.apply(entries).value().size() == 1);
  CHECK(rig.table("t")->size() == 5);
}

TEST_CASE("a full map has room again after a checkpoint has released pages") {
  SmallMap rig;
  for (int i = 0; i < 4; ++i) REQUIRE(rig.command("fill", {"k"}));
  const std::vector<Entry> fifth{command_entry(5, "fill", {"k"})};
  CHECK(rig.apply(fifth).error() == Errc::map_full);
  REQUIRE(rig.store().disk().checkpoint());
  CHECK(rig.apply(fifth));
}

TEST_CASE("an error of LMDB never becomes the result of a command") {
  Rig rig(test_commands(), [](StoreOptions& options) { options.map_size = 1u << 20; });
  const std::string large(fifteen_megabytes, 'x');
  const auto full = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    auto table = txn.table("t");
    for (const char* const key : {"1", "2", "3", "4"}) CHECK(table.put(key, large));
    CHECK(table.put("k", large).error() == Errc::map_full);
    CHECK(table.put("k", "small").error() == Errc::map_full);
    CHECK_FALSE(table.get("k"));
    return "all is well";
  });
  CHECK(full.error() == Errc::map_full);
  CHECK(rig.store().applied_index() == Index{0});
}

TEST_CASE("the time of a command is that of its entry, and never decreases") {
  Rig rig;
  std::vector<std::int64_t> times;
  rig.set_body([&](WriteTxn& txn) -> Result<Bytes> {
    times.push_back(txn.time().time_since_epoch().count());
    return Bytes();
  });
  std::vector<Entry> entries{command_entry(1, "body", {}), command_entry(2, "body", {}), command_entry(3, "body", {})};
  entries[0].time = 50;
  entries[1].time = 40;
  entries[2].time = 60;
  REQUIRE(rig.apply(entries));
  CHECK(times == std::vector<std::int64_t>{50, 50, 60});
}

TEST_CASE("the random values of a command depend on its entry only") {
  Rig one;
  Rig two;
  std::vector<std::string> alone;
  for (std::uint64_t i = 1; i <= 4; ++i) alone.push_back(one.command("random", {}).value());
  const auto together =
      two.apply({command_entry(1, "random", {}), command_entry(2, "random", {}), command_entry(3, "random", {}),
                 command_entry(4, "random", {}), command_entry(5, "write_and_refuse", {"t", "k", "v"})})
          .value();
  for (std::size_t i = 0; i < 4; ++i) CHECK(together[i].result.value() == alone[i]);
  CHECK(std::set<std::string>(alone.begin(), alone.end()).size() == 4);
  CHECK(alone[0].substr(0, alone[0].find(' ')) != alone[0].substr(alone[0].find(' ') + 1));
}

TEST_CASE("another database, or a restored one, does not repeat the random values of an index") {
  const auto drawn_at = [](std::uint64_t time) {
    Entry entry = command_entry(1, "random", {});
    entry.time = time;
    return Rig().apply({entry}).value().at(0).result.value();
  };
  CHECK(drawn_at(50) != drawn_at(51));
  CHECK(drawn_at(50) == "8328085412217535119 10239803730707651803");  // see FORMAT.md; old logs depend on it
}

TEST_CASE("inside_command() is true only while a command runs, even if the command throws") {
  Rig rig;
  CHECK_FALSE(flotilla::state::inside_command());
  REQUIRE_FALSE(rig.run([](WriteTxn&) -> Result<Bytes> {
    CHECK(flotilla::state::inside_command());
    throw std::runtime_error("x");
  }));
  CHECK_FALSE(flotilla::state::inside_command());
}

TEST_CASE("stores that apply the same entries in different batches are equal in every row (G4)") {
  std::vector<Entry> entries;
  std::uint64_t index = 0;
  entries.push_back(session_entry(++index, 1, 1, 11));
  entries.push_back(session_entry(++index, 2, 1, 22));
  const char* const names[] = {"put", "count", "write_and_refuse", "refuse", "write_and_throw", "add", "random"};
  std::uint64_t sequence = 0;
  for (std::uint64_t i = 0; i < 300; ++i) {
    const std::string key = std::to_string(i * 7919 % 40);
    const char* const name = names[i * 31 % 7];
    const std::string table = std::string(name) + std::to_string(i / 100);
    ++sequence;
    entries.push_back(command_entry(++index, name, {table, key, key}, {i % 2 == 0 ? 11u : 22u, sequence},
                                    sequence > 20 ? sequence - 20 : 0));
    if (i % 10 == 0) {  // a second copy of the same call
      entries.push_back(command_entry(++index, name, {table, key, key}, {i % 2 == 0 ? 11u : 22u, sequence}));
    }
  }
  using Dump = decltype(dump({}));
  std::optional<Dump> expected;
  std::optional<std::uint64_t> expected_hash;
  std::vector<std::string> expected_results;
  for (const std::size_t size : {std::size_t{1}, std::size_t{2}, std::size_t{7}, std::size_t{64}, entries.size()}) {
    CAPTURE(size);
    Rig rig;
    std::vector<std::string> results;
    for (std::size_t at = 0; at < entries.size(); at += size) {
      const auto part = std::span<const Entry>(entries).subspan(at, std::min(size, entries.size() - at));
      const auto outcomes = rig.store().apply(part);
      REQUIRE(outcomes);
      for (const Outcome& outcome : *outcomes) {
        results.push_back(outcome.result ? "ok " + *outcome.result : outcome.result.error().message());
      }
    }
    const auto hash = Store::content_hash(rig.read()).value();
    rig.close();
    const auto rows = dump(rig.options().directory);
    if (!expected) {
      expected = rows;
      expected_hash = hash;
      expected_results = results;
    }
    CHECK(rows == *expected);
    CHECK(hash == *expected_hash);
    CHECK(results == expected_results);
  }
}

TEST_CASE("two databases have the same content hash if and only if their contents are the same") {
  const auto hash_of = [](const std::vector<std::vector<std::string_view>>& commands) {
    Rig rig;
    for (const auto& command : commands) {
      REQUIRE(rig.command(command[0], {command.begin() + 1, command.end()}));
    }
    return Store::content_hash(rig.read()).value();
  };
  const auto one = hash_of({{"put", "t", "a", "1"}, {"put", "t", "b", "2"}});
  CHECK(one == hash_of({{"put", "t", "b", "2"}, {"put", "t", "a", "0"}, {"put", "t", "a", "1"}}));
  CHECK(one != hash_of({{"put", "t", "a", "1"}, {"put", "t", "b", "3"}}));
  CHECK(one != hash_of({{"put", "u", "a", "1"}, {"put", "u", "b", "2"}}));
  CHECK(one != hash_of({{"put", "t", "a", "1"}}));
  CHECK(one != hash_of({{"add", "t", "a", "1"}, {"add", "t", "b", "2"}}));
  CHECK(hash_of({{"put", "t", "ab", "c"}}) != hash_of({{"put", "t", "a", "bc"}}));
}

TEST_CASE("a store does not open with a command whose name is malformed") {
  TempDir dir;
  Commands commands;
  commands.add("", [](WriteTxn&, const Args&) -> Result<Bytes> { return Bytes(); });
  CHECK(Store::open(options_in(dir.path()), commands).error() == Errc::invalid_argument);
}

TEST_CASE("read transactions that are not kept for reuse free their slots") {
  Rig rig(test_commands(), [](StoreOptions& options) { options.readers_max = 150; });
  for (int round = 0; round < 5; ++round) {
    CAPTURE(round);
    std::vector<ReadTxn> open;
    for (int i = 0; i < 150; ++i) {
      auto txn = rig.store().read();
      REQUIRE(txn);
      open.push_back(std::move(*txn));
    }
  }
}

TEST_SUITE_END();
