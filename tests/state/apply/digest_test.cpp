// The digest of Applied: equal if the commands did the same, and different if anything that they did has changed.
#include "state/values/digest.hpp"

#include <doctest/doctest.h>

#include <algorithm>

#include "base/random.hpp"
#include "state/support.hpp"

using namespace state_test;
using flotilla::Random;

namespace {

/// test_commands(), and others that remove things.
Commands writing_commands() {
  Commands commands = test_commands();
  commands.add("insert", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    static_cast<void>(txn.table(args[0]).insert(args[1], args[2]));
    return Bytes();
  });
  commands.add("remove", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    static_cast<void>(txn.table(args[0]).remove(args[1]));
    return Bytes();
  });
  commands.add("remove_pair", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    static_cast<void>(txn.duplicates_table(args[0]).remove(args[1], args[2]));
    return Bytes();
  });
  commands.add("clear", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    static_cast<void>(txn.table(args[0]).clear());
    return Bytes();
  });
  return commands;
}

/// Calls of all commands, some of them repeated or named. Few keys, so that many writes change what is there.
std::vector<Entry> random_log(Random& random, std::uint64_t count) {
  constexpr std::uint64_t session = 7;
  std::vector<Entry> log{session_entry(1, 1, 1, session)};
  while (log.size() < count) {
    const std::uint64_t index = log.size() + 1;
    constexpr const char* names[] = {"put",    "put",    "add",         "count",  "refuse",          "write_and_refuse",
                                     "insert", "remove", "remove_pair", "random", "write_and_throw", "clear"};
    const std::string_view name = names[random.next() % std::size(names)];
    const std::string table = (name == "add" || name == "remove_pair" ? "d" : "t") + std::to_string(random.next() % 3);
    const std::string key = name == "count" ? "n" : "k" + std::to_string(random.next() % 4);
    const std::string value = std::to_string(random.next() % 4);
    const bool repeated = random.next() % 8 == 0;
    const CallId call = random.next() % 2 == 0 ? CallId{} : CallId{session, repeated ? index / 2 + 1 : index};
    // Some requests expire before they are repeated, and their rows are removed at the pace of the batches.
    const std::string id = random.next() % 4 == 0 ? "r" + std::to_string(random.next() % 4) : "";
    log.push_back(command_entry(index, name, {table, key, value}, call, 0, {id, 20}));
  }
  return log;
}

/// Applies the log in batches of random sizes, with restarts in between.
std::uint64_t digest_after(const std::vector<Entry>& log, Random& random) {
  Rig rig(writing_commands());
  while (rig.next_index() <= log.size()) {
    const std::uint64_t done = rig.next_index() - 1;
    const std::uint64_t count = std::min<std::uint64_t>(1 + random.next() % 40, log.size() - done);
    const auto begin = log.begin() + static_cast<std::ptrdiff_t>(done);
    REQUIRE(rig.apply({begin, begin + static_cast<std::ptrdiff_t>(count)}));
    const std::uint64_t digest = rig.store().applied().digest;
    if (random.next() % 16 != 0) continue;
    rig.reopen();
    REQUIRE(rig.store().applied().digest == digest);
  }
  return rig.store().applied().digest;
}

std::uint64_t digest_after(std::vector<Entry> log) {
  Rig rig(writing_commands());
  REQUIRE(rig.apply(std::move(log)));
  return rig.store().applied().digest;
}

}  // namespace

TEST_SUITE_BEGIN("state.digest");

TEST_CASE("stores that apply the same commands in other batches have the same digest (P8)") {
  const std::uint64_t first = first_seed();
  for (std::uint64_t seed = first; seed < first + 20; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const auto log = random_log(random, 300);
    const std::uint64_t digest = digest_after(log);
    CHECK(digest_after(log, random) == digest);
    CHECK(digest_after(log, random) == digest);
  }
}

TEST_CASE("every change of a write, of the order or of an outcome changes the digest (P8)") {
  const auto after = [](std::string_view name, std::vector<std::string_view> args) {
    return digest_after({command_entry(1, "put", {"t", "k", "v"}), command_entry(2, "put", {"u", "k", "v"}),
                         command_entry(3, "add", {"d", "k", "v"}), command_entry(4, name, std::move(args)),
                         entry_of(EntryType::noop, 5, "")});
  };
  std::vector<std::uint64_t> digests{after("get", {"t", "k"}),
                                     after("put", {"t", "k", "w"}),
                                     after("put", {"t", "k", "v"}),
                                     after("put", {"u", "k", "v"}),
                                     after("put", {"t", "l", "v"}),
                                     after("put", {"t", "kv", ""}),
                                     after("put", {"new", "k", "v"}),
                                     after("add", {"new", "k", "v"}),
                                     after("remove", {"t", "k"}),
                                     after("remove", {"u", "k"}),
                                     after("clear", {"t"}),
                                     after("clear", {"u"}),
                                     after("remove_pair", {"d", "k", "v"}),
                                     after("refuse", {}),
                                     after("write_and_throw", {"t", "k", "w"})};
  digests.push_back(digest_after({command_entry(1, "put", {"u", "k", "v"}), command_entry(2, "put", {"t", "k", "v"}),
                                  command_entry(3, "add", {"d", "k", "v"}), command_entry(4, "get", {"t", "k"}),
                                  entry_of(EntryType::noop, 5, "")}));
  std::sort(digests.begin(), digests.end());
  CHECK(std::adjacent_find(digests.begin(), digests.end()) == digests.end());
}

TEST_CASE("what changes nothing does not count as a write") {
  const auto after = [](std::string_view name, std::vector<std::string_view> args) {
    return digest_after({command_entry(1, "put", {"t", "k", "v"}), command_entry(2, name, std::move(args))});
  };
  const std::uint64_t nothing = after("get", {"t", "k"});
  CHECK(after("insert", {"t", "k", "w"}) == nothing);
  CHECK(after("remove", {"t", "none"}) == nothing);
  CHECK(after("remove", {"none", "k"}) == nothing);
  CHECK(after("clear", {"none"}) == nothing);
  CHECK(after("write_and_refuse", {"t", "k", "w"}) == after("refuse", {}));
}

TEST_SUITE_END();
