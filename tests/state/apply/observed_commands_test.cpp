#include "state/apply/observed_commands.hpp"

#include <doctest/doctest.h>

#include "state/support.hpp"

using namespace state_test;
using flotilla::Write;
using flotilla::state::CommandRun;

namespace {

struct Seen {
  std::string command;
  std::uint64_t index;
  Result<Bytes> result;
  bool threw;
  std::vector<Write> writes;
};

Result<Bytes> change_much(WriteTxn& txn, const Args& args) {
  auto table = txn.table("t");
  table.put("a", "1");
  table.put("b", "2");
  table.remove("a");
  table.remove("missing");
  txn.duplicates_table("d").put("k", "x");
  txn.duplicates_table("d").remove("k", "x");
  txn.table("empty").clear();
  table.clear();
  if (args[0] == "throw") throw std::runtime_error("on purpose");
  if (args[0] == "fail") return flotilla::fail(Errc::command_failed, "refused");
  return Bytes("done");
}

}  // namespace

TEST_CASE("each run of a command is seen with its writes in order") {
  using enum Write::Operation;
  std::vector<Seen> seen;
  Commands commands;
  commands.add("change", change_much).add("change", 2, change_much);
  commands.add_removing("remove", [](WriteTxn&, const Args&) { return Bytes(); });
  commands = flotilla::state::observed(commands, [&seen](CommandRun run) {
    seen.push_back({std::string(run.command), run.index.value, run.result, run.threw, std::move(run.writes)});
  });
  CHECK(commands.removes("remove"));
  CHECK(!commands.removes("change"));

  Rig rig(commands);
  REQUIRE(rig.apply({command_entry(1, "change", {"succeed"}), command_entry(2, "change", {"throw"}),
                     command_entry(3, "change", {"fail"})}));
  const std::vector<Write> writes = {{put, "t", "a", "1"}, {put, "t", "b", "2"},         {remove, "t", "a", ""},
                                     {put, "d", "k", "x"}, {remove_pair, "d", "k", "x"}, {clear, "t", "", ""}};
  REQUIRE(seen.size() >= 3);
  for (const Seen& run : seen) {
    CHECK(run.command == "change");
    CHECK(run.writes == writes);
    CHECK(run.threw == (run.index == 2));
    CHECK(run.result.has_value() == (run.index == 1));
  }
  CHECK(seen.front().result == Bytes("done"));
}
