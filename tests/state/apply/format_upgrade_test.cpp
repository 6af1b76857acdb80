#include "state/apply/format_upgrade.hpp"

#include <doctest/doctest.h>

#include "state/support.hpp"
#include "state/txn/database.hpp"
#include "state/values/run_notes.hpp"

using namespace state_test;

namespace format_upgrade_test {

namespace state = flotilla::state;

enum class Release : std::uint8_t { v1_2, v1_3 };

/// The first two members are voters, and the others learners.
struct Members : Rig {
  explicit Members(std::uint64_t count, Commands commands = {}) : Rig(std::move(commands)) { configure(count); }

  void configure(std::uint64_t count) {
    flotilla::raft::Configuration all;
    for (std::uint64_t id = 1; id <= count; ++id)
      all.members.push_back({.id = NodeId{id}, .address = "host:" + std::to_string(id), .voter = id <= 2});
    REQUIRE(apply({entry_of(EntryType::configuration, next_index(), flotilla::raft::encode(all))}));
  }
  void start(std::uint64_t id, Release release) {
    state::SessionPayload payload{NodeId{id}, next_index(), next_index(), {}};
    if (release == Release::v1_3) state::RunNotes().add_to(payload.shapes);
    REQUIRE(only(apply({entry_of(EntryType::session, next_index(), state::encode_session(payload))})));
  }
  std::uint32_t format() {
    const state::Environment& env = store().database()->environment();
    const auto txn = state::lmdb::Txn::begin_read(env.handle()).value();
    std::string_view row;
    REQUIRE(state::Rows(txn.get(), env.reserved()).get(state::format_key, row) == 0);
    return state::decode_format(row).value();
  }
};

TEST_CASE("a new database takes format 8 once all its members have started, or those that have not are removed") {
  for (const bool removes : {false, true}) {
    Members members(3);
    members.start(1, Release::v1_3);
    members.start(2, Release::v1_3);
    members.reopen();
    members.start(1, Release::v1_3);
    CHECK(members.format() == 5);
    removes ? members.configure(2) : members.start(3, Release::v1_3);
    CHECK(members.format() == 8);
  }
}

TEST_CASE("a database that release 1.2 has served keeps its format, even if it gains a member") {
  for (const bool is_first : {false, true}) {
    Members members(2);
    members.start(1, is_first ? Release::v1_2 : Release::v1_3);
    members.start(2, Release::v1_2);
    members.start(1, Release::v1_3);
    members.start(2, Release::v1_3);
    members.start(2, Release::v1_3);
    members.configure(3);
    members.start(3, Release::v1_3);
    CHECK(members.format() == 5);
  }
}

TEST_CASE("an operator upgrades the format only if no voter or learner runs release 1.2") {
  Members members(3);
  members.start(3, Release::v1_2);
  members.start(1, Release::v1_3);
  members.start(2, Release::v1_3);
  const Result<Bytes> refused = members.command(state::upgrade_format_command, {});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message().find("host:3") != std::string::npos);
  members.start(3, Release::v1_3);
  CHECK(members.format() == 5);
  for (int again = 0; again < 2; ++again) {
    CHECK(members.command(state::upgrade_format_command, {}));
    CHECK(members.format() == 8);
  }
}

TEST_CASE("a command of the application with that name keeps its result, and changes no format") {
  const auto own = [](WriteTxn&, const Args&) -> Result<Bytes> { return "own"; };
  Members members(1, Commands().add(std::string(state::upgrade_format_command), own));
  members.start(1, Release::v1_2);
  CHECK(members.command(state::upgrade_format_command, {}).value() == "own");
  CHECK(members.format() == 5);
}

}  // namespace format_upgrade_test
