// The golden files in tests/formats check the effects of real old entries. These cases check how their rules are chosen.
#include <doctest/doctest.h>

#include "state/earlier/sessions.hpp"
#include "state/support.hpp"
#include "state/txn/database.hpp"
#include "state/txn/write_txn_state.hpp"
#include "state/values/run_notes.hpp"

using namespace state_test;

namespace earlier_rules_test {

namespace state = flotilla::state;

enum class Release : std::uint8_t { v1_2, v1_3, today };

state::Shapes shapes_of(Release release) {
  state::Shapes shapes;
  if (release != Release::v1_2) state::RunNotes().add_to(shapes);
  if (release == Release::v1_3) shapes.begin()->second.pop_back();
  return shapes;
}

Commands with_probe(Commands commands) {
  return commands.add("rules", [](WriteTxn&, const Args&) -> Result<Bytes> {
    const state::EntryRules rules = flotilla::detail::rules_in_force();
    return Bytes(rules.is_strict ? "strict" : "lax") + (rules.keeps_failed_timers ? " since 1.3" : " until 1.2");
  });
}

/// The first two members are voters, and the third is a learner.
struct Members : Rig {
  explicit Members(Commands commands = {}) : Rig(with_probe(std::move(commands))) {
    flotilla::raft::Configuration all;
    for (std::uint64_t id = 1; id <= 3; ++id)
      all.members.push_back({.id = NodeId{id}, .address = "host:" + std::to_string(id), .voter = id <= 2});
    REQUIRE(apply({entry_of(EntryType::configuration, next_index(), flotilla::raft::encode(all))}));
  }
  void start(std::uint64_t id, Release release) {
    const state::SessionPayload payload{NodeId{id}, next_index(), next_index(), {}, shapes_of(release)};
    REQUIRE(only(apply({entry_of(EntryType::session, next_index(), state::encode_session(payload))})));
  }
  auto apply_call(std::string_view name, std::uint8_t rules_version) {
    Entry entry = command_entry(next_index(), name, {});
    entry.rules_version = rules_version;
    return apply({entry});
  }
  Result<Bytes> old_command(std::string_view name) { return only(apply_call(name, 0)); }
};

TEST_CASE("an old entry has the rules that its voters had, and a new one has all") {
  Members members;
  CHECK(members.old_command("rules").value() == "lax until 1.2");
  members.start(1, Release::v1_3);
  members.start(2, Release::v1_2);
  members.start(3, Release::v1_2);
  CHECK(members.old_command("rules").value() == "lax until 1.2");
  CHECK(members.command("rules", {}).value() == "strict since 1.3");
  members.start(2, Release::v1_3);
  CHECK(members.old_command("rules").value() == "lax since 1.3");
}

TEST_CASE("an entry with the rules of a later release stops the member, and is not accepted from a leader") {
  Members members;
  const auto applied = members.apply_call("rules", flotilla::raft::newest_rules_version + 1);
  REQUIRE_FALSE(applied);
  CHECK(applied.error() == Errc::stopped);
  state::CommandPayload payload;
  CHECK_FALSE(state::is_readable({.rules_version = flotilla::raft::newest_rules_version + 1}, payload));
}

TEST_CASE("an old call of __upgrade_format keeps its result") {
  Members members;
  members.start(3, Release::v1_2);
  members.start(1, Release::v1_3);
  members.start(2, Release::v1_3);
  const Result<Bytes> refused = members.old_command("__upgrade_format");
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::command_failed);
  members.start(3, Release::v1_3);
  CHECK(members.old_command("__upgrade_format"));

  Members with_own(Commands().add("__upgrade_format", [](WriteTxn&, const Args&) -> Result<Bytes> { return "own"; }));
  CHECK(with_own.old_command("__upgrade_format").value() == "own");
}

TEST_CASE("a voter that has not returned since the upgrade counts as having the newer built-in commands") {
  using Labels = std::vector<std::string>;
  const Labels recorded{"__tokens", "put"};
  const Labels own{"__tokens_1.2@2", "mine", "put"};
  CHECK(state::earlier::commands_after_upgrade(recorded, shapes_of(Release::v1_3), own) ==
        Labels{"__tokens", "__tokens_1.2@2", "put"});
  CHECK(state::earlier::commands_after_upgrade(recorded, shapes_of(Release::today), own) == recorded);
}

}  // namespace earlier_rules_test
