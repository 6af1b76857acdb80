// Where a batch ends, and how often its commands run.
#include <map>
#include <string>
#include <vector>

#include "state/support.hpp"

using namespace state_test;

TEST_SUITE_BEGIN("state.batch");

TEST_CASE("a batch runs again only if a command failed after it created a table, or changed very much") {
  int runs = 0;
  Commands commands = test_commands();
  commands.add("seen", [&runs](WriteTxn&, const Args&) -> Result<Bytes> {
    ++runs;
    return Bytes();
  });
  Rig rig(commands);
  REQUIRE(rig.apply({command_entry(1, "seen", {}), command_entry(2, "refuse", {})}));
  CHECK(runs == 1);
  REQUIRE(rig.apply({command_entry(3, "seen", {}), command_entry(4, "write_and_refuse", {"t", "k", "v"})}));
  CHECK(runs == 3);
  REQUIRE(rig.run([](WriteTxn& txn) -> Result<Bytes> {
    txn.table("t").put("k", std::string(17u << 20, 'v'));
    return Bytes();
  }));
  REQUIRE(rig.apply({command_entry(6, "seen", {}), command_entry(7, "write_and_refuse", {"t", "other", "v"})}));
  CHECK(runs == 4);
  REQUIRE(rig.apply({command_entry(8, "seen", {}), command_entry(9, "write_and_refuse", {"t", "k", "v"})}));
  CHECK(runs == 6);
  CHECK(rig.table("t")->size() == 1);
  CHECK(rig.table("t")->get("k").value().size() == 17u << 20);
}

TEST_CASE("no command runs more than twice, however many others of its batch fail after a write") {
  std::map<std::string, int> runs;
  Commands commands = test_commands();
  commands.add("seen", [&runs](WriteTxn&, const Args& args) -> Result<Bytes> {
    ++runs[std::string(args[0])];
    return Bytes();
  });
  Rig rig(commands);
  std::vector<Entry> entries;
  for (std::uint64_t i = 1; i <= 200; ++i) {
    entries.push_back(command_entry(i, i % 5 == 0 ? "write_and_refuse" : "seen", {std::to_string(i), "k", "v"}));
  }
  CHECK(rig.apply(entries).value().size() == 200);
  for (const auto& run : runs) CHECK(run.second == 2);
}

TEST_CASE("apply() returns after commands that wrote very much, so that a checkpoint can free their pages") {
  Commands commands = test_commands();
  commands.add("grow", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    for (int i = 0; i < 33; ++i) txn.table("t").put("k", std::string(1u << 20, static_cast<char>(i)));
    return Bytes();
  });
  Rig rig(commands);
  const std::vector entries{command_entry(1, "grow", {}), command_entry(2, "grow", {}), command_entry(3, "grow", {})};
  CHECK(rig.store().apply(entries).value().size() == 2);
  CHECK(rig.store().applied_index() == Index{2});
  CHECK(rig.store().apply(entries).value().size() == 1);
}

TEST_CASE("many failed commands of a large session do not inflate the file") {
  for (const std::uint64_t each : {1, 2}) {
    Rig rig;
    REQUIRE(rig.session(1, 1, 9));
    rig.fill(9, 40);
    std::vector<Entry> entries;
    for (std::uint64_t i = 0; i < 400; ++i) {
      entries.push_back(command_entry(rig.next_index() + i, i % each == 0 ? "write_and_refuse" : "put",
                                      {i % each == 0 ? "new" : "t", "k", "v"}, {9, 41 + i}));
    }
    CHECK(rig.apply(entries).value().size() < entries.size());
    CHECK(rig.store().disk().file_bytes() < 40u << 20);
  }
}

TEST_SUITE_END();
