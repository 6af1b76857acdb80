#include "state/rows/sessions.hpp"

#include <doctest/doctest.h>

#include <set>

#include "base/codec.hpp"
#include "state/support.hpp"

using namespace state_test;
using flotilla::state::Sessions;

namespace {

constexpr std::uint64_t session = 100;

std::string count_of(Rig& rig, std::string_view key) {
  return std::string(rig.table("t")->get(key).value_or("0"));
}

/// A store with one open session.
struct Open : Rig {
  Open() { REQUIRE(Rig::session(1, 1, state_test_session)); }
  static constexpr std::uint64_t state_test_session = 100;
};

}  // namespace

TEST_SUITE_BEGIN("state.sessions");

TEST_CASE("a call takes effect once, and every later copy gets the same answer (C2)") {
  Open rig;
  CHECK(rig.command("count", {"t", "k"}, {session, 1}).value() == "1");
  CHECK(rig.command("count", {"t", "k"}, {session, 1}).value() == "1");
  // The second copy may be in the same batch.
  const auto index = rig.next_index();
  const auto outcomes = rig.apply({command_entry(index, "count", {"t", "k"}, {session, 2}),
                                   command_entry(index + 1, "count", {"t", "k"}, {session, 2}),
                                   command_entry(index + 2, "count", {"t", "k"}, {session, 1})})
                            .value();
  CHECK(outcomes[0].result.value() == "2");
  CHECK(outcomes[1].result.value() == "2");
  CHECK(outcomes[2].result.value() == "1");
  rig.reopen();
  CHECK(rig.command("count", {"t", "k"}, {session, 2}).value() == "2");
  CHECK(count_of(rig, "k") == "2");
}

TEST_CASE("a second copy of a failed call gets the same code and text, even after a restart") {
  Open rig;
  const auto first = rig.command("write_and_refuse", {"t", "k", "v"}, {session, 1});
  const auto refused = rig.command("refuse", {}, {session, 2});
  REQUIRE_FALSE(rig.run([](WriteTxn&) -> Result<Bytes> { throw std::runtime_error("only here"); }));
  const auto thrown = rig.command("write_and_throw", {"t", "k", "v"}, {session, 3});
  CHECK(thrown.error().message() == "the command write_and_throw threw an exception: thrown after writing");
  for (int round = 0; round < 2; ++round) {
    CHECK(rig.command("write_and_refuse", {"t", "k", "v"}, {session, 1}).error().message() == first.error().message());
    CHECK(rig.command("write_and_refuse", {"t", "k", "v"}, {session, 1}).error().code() == first.error().code());
    CHECK(rig.command("refuse", {}, {session, 2}).error().message() == refused.error().message());
    // The text of an exception may differ between members, so it is not kept.
    const auto again = rig.command("write_and_throw", {"t", "k", "v"}, {session, 3});
    CHECK(again.error() == Errc::command_failed);
    CHECK(again.error().message() != thrown.error().message());
    rig.reopen();
  }
}

TEST_CASE("a command whose session is not open is refused and changes nothing") {
  Open rig;
  CHECK(rig.command("count", {"t", "k"}, {session + 1, 1}).error() == Errc::proposal_dropped);
  CHECK(count_of(rig, "k") == "0");
}

TEST_CASE("the results of acknowledged calls are forgotten, and later copies of these calls are refused") {
  Open rig;
  for (std::uint64_t i = 1; i <= 5; ++i) REQUIRE(rig.command("count", {"t", "k"}, {session, i}));
  REQUIRE(rig.command("count", {"t", "k"}, {session, 6}, 5));
  CHECK(rig.command("count", {"t", "k"}, {session, 4}).error() == Errc::proposal_dropped);
  CHECK(rig.command("count", {"t", "k"}, {session, 5}).value() == "5");
  // A late copy with an older acknowledgement changes nothing. Sequence 0 is always below the acknowledged ones.
  CHECK(rig.command("count", {"t", "k"}, {session, 3}, 2).error() == Errc::proposal_dropped);
  CHECK(rig.command("count", {"t", "k"}, {session, 0}).error() == Errc::proposal_dropped);
  CHECK(rig.command("count", {"t", "k"}, {session, 7}, 9).error() == Errc::proposal_dropped);
  rig.reopen();
  CHECK(rig.command("count", {"t", "k"}, {session, 8}).error() == Errc::proposal_dropped);
  CHECK(count_of(rig, "k") == "6");
}

TEST_CASE("calls of a session may arrive in any order, and each takes effect once (C22)") {
  Open rig;
  CHECK(rig.command("count", {"t", "k"}, {session, 9}).value() == "1");
  CHECK(rig.command("count", {"t", "k"}, {session, 2}).value() == "2");
  CHECK(rig.command("count", {"t", "k"}, {session, 5}).value() == "3");
  rig.reopen();
  CHECK(rig.command("count", {"t", "k"}, {session, 2}).value() == "2");
  CHECK(rig.command("count", {"t", "k"}, {session, 9}).value() == "1");
  CHECK(rig.command("count", {"t", "k"}, {session, 5}, 4).value() == "3");
  CHECK(rig.command("count", {"t", "k"}, {session, 2}).error() == Errc::proposal_dropped);
}

TEST_CASE("a new session ends the earlier one of the same member, unless its incarnation is not higher") {
  Open rig;
  REQUIRE(rig.session(2, 1, 200));
  REQUIRE(rig.command("count", {"t", "k"}, {session, 1}));
  CHECK(rig.session(1, 3, 101));
  CHECK(rig.command("count", {"t", "k"}, {session, 2}).error() == Errc::proposal_dropped);
  CHECK(rig.command("count", {"t", "k"}, {session, 1}).error() == Errc::proposal_dropped);
  CHECK(rig.command("count", {"t", "k"}, {101, 1}).value() == "2");
  CHECK(rig.command("count", {"t", "k"}, {200, 1}).value() == "3");
  CHECK(rig.session(1, 2, 102).error() == Errc::proposal_dropped);
  CHECK(rig.session(1, 3, 103).error() == Errc::proposal_dropped);
  rig.reopen();
  CHECK(rig.session(1, 3, 104).error() == Errc::proposal_dropped);
  CHECK(rig.session(1, 1, session).error() == Errc::proposal_dropped);
  // A second copy of the entry that registered the open session does not end it.
  CHECK(rig.session(1, 3, 101));
  CHECK(rig.command("count", {"t", "k"}, {101, 1}).value() == "2");
}

TEST_CASE("a session number that is in use cannot be registered again") {
  Open rig;
  CHECK(rig.session(2, 1, session).error() == Errc::proposal_dropped);
  CHECK(rig.session(2, 1, 0).error() == Errc::proposal_dropped);
  CHECK(rig.session(2, 1, 200));
}

TEST_CASE("the session of a member ends when the member is removed") {
  Open rig;
  REQUIRE(rig.session(2, 1, 200));
  flotilla::raft::Configuration both;
  both.members = {{NodeId{1}, "a", true}, {NodeId{2}, "b", true}};
  flotilla::raft::Configuration one;
  one.members = {{NodeId{1}, "a", true}};
  const auto apply = [&](const flotilla::raft::Configuration& configuration) {
    REQUIRE(rig.apply({entry_of(EntryType::configuration, rig.next_index(), flotilla::raft::encode(configuration))}));
  };
  apply(both);
  auto joint = one;
  joint.outgoing = both.members;
  apply(joint);
  CHECK(rig.command("count", {"t", "k"}, {200, 1}));
  apply(one);
  CHECK(rig.command("count", {"t", "k"}, {200, 2}).error() == Errc::proposal_dropped);
  CHECK(rig.command("count", {"t", "k"}, {session, 1}));
  CHECK(rig.session(2, 1, 200).error() == Errc::proposal_dropped);
}

TEST_CASE("a removed member can never register a session again") {
  Open rig;
  flotilla::raft::Configuration both;
  both.members = {{NodeId{1}, "a", true}, {NodeId{2}, "b", false}};  // member 2 never registered a session
  flotilla::raft::Configuration one;
  one.members = {{NodeId{1}, "a", true}};
  const auto apply = [&](const flotilla::raft::Configuration& configuration) {
    REQUIRE(rig.apply({entry_of(EntryType::configuration, rig.next_index(), flotilla::raft::encode(configuration))}));
  };
  apply(both);
  CHECK_FALSE(rig.store().was_removed(NodeId{2}));
  apply(one);
  CHECK(rig.store().was_removed(NodeId{2}));
  CHECK_FALSE(rig.store().was_removed(NodeId{1}));
  CHECK(rig.session(2, 1'000'000, 200).error() == Errc::proposal_dropped);
  rig.reopen();
  CHECK(rig.store().was_removed(NodeId{2}));
  CHECK(rig.session(2, 2'000'000, 201).error() == Errc::proposal_dropped);
}

TEST_CASE("if a batch is undone, its changes to sessions are undone, too") {
  Open rig;
  const auto index = rig.next_index();
  // Each of these entries changes a session. Then a command makes the batch run again.
  const auto outcomes =
      rig.apply({session_entry(index, 2, 1, 200), command_entry(index + 1, "count", {"t", "k"}, {200, 1}),
                 command_entry(index + 2, "count", {"t", "k"}, {session, 1}),
                 command_entry(index + 3, "write_and_refuse", {"t", "x", "v"}, {session, 2}),
                 command_entry(index + 4, "count", {"t", "k"}, {session, 1}), session_entry(index + 5, 2, 2, 201),
                 command_entry(index + 6, "write_and_throw", {"t", "x", "v"}, {201, 1}),
                 command_entry(index + 7, "count", {"t", "k"}, {201, 2})})
          .value();
  REQUIRE(outcomes.size() == 8);
  CHECK(outcomes[0].result);
  CHECK(outcomes[1].result.value() == "1");
  CHECK(outcomes[2].result.value() == "2");
  CHECK(outcomes[3].result.error() == Errc::not_found);
  CHECK(outcomes[4].result.value() == "2");
  CHECK(outcomes[5].result);
  CHECK(outcomes[6].result.error() == Errc::command_failed);
  CHECK(outcomes[7].result.value() == "3");
  CHECK(count_of(rig, "k") == "3");
  CHECK(rig.command("count", {"t", "k"}, {200, 2}).error() == Errc::proposal_dropped);
}

TEST_CASE("a session keeps at most 16,384 unacknowledged results, and a call refused for that stays refused") {
  Open rig;
  std::vector<Entry> entries;
  std::uint64_t index = rig.next_index();
  for (std::uint64_t i = 1; i <= Sessions::results_max + 2; ++i) {
    entries.push_back(command_entry(index++, "count", {"t", "k"}, {session, i}));
  }
  const auto outcomes = rig.apply(entries).value();
  CHECK(outcomes[Sessions::results_max - 1].result.value() == std::to_string(Sessions::results_max));
  CHECK(outcomes[Sessions::results_max].result.error() == Errc::session_full);
  CHECK(outcomes[Sessions::results_max + 1].result.error() == Errc::session_full);
  rig.reopen();
  // Known answers are still given. An acknowledgement makes room for new calls, but not for refused ones.
  CHECK(rig.command("count", {"t", "k"}, {session, 7}).value() == "7");
  CHECK(rig.command("count", {"t", "k"}, {session, 20'000}, 100));
  CHECK(rig.command("count", {"t", "k"}, {session, Sessions::results_max + 1}, 100).error() == Errc::session_full);
  CHECK(count_of(rig, "k") == std::to_string(Sessions::results_max + 1));
}

TEST_CASE("a session keeps at most 4 MiB of results, and a command whose result does not fit takes no effect") {
  Open rig;
  const std::string kept(flotilla::state::StoredResult::bytes_max, 'x');
  const std::uint64_t fit = Sessions::result_bytes_max / kept.size();
  rig.fill(session, fit - 1);
  CHECK(rig.command("put", {"t", "b", "small"}, {session, fit}));
  CHECK(rig.command("put", {"t", "c", kept}, {session, fit + 1}).error() == Errc::session_full);
  CHECK_FALSE(rig.table("t")->contains("c"));
  CHECK(rig.command("put", {"t", "d", "small"}, {session, fit + 2}));
  rig.reopen();
  CHECK(rig.command("put", {"t", "filler", kept}, {session, 1}).value() == kept);
  CHECK(rig.command("put", {"t", "c", kept}, {session, fit + 1}, 3).error() == Errc::session_full);
  CHECK(rig.command("put", {"t", "e", kept}, {session, fit + 3}, 3));
  // A result that is too large for any session is a failure of the command.
  const auto huge =
      rig.run([](WriteTxn&) -> Result<Bytes> { return std::string(Sessions::result_bytes_max + 1, 'x'); });
  CHECK(huge.error() == Errc::command_failed);
}

TEST_CASE("results over 64 KiB do not fill a session") {
  Open rig;
  const std::string large(1'500'000, 'x');
  for (std::uint64_t i = 1; i <= 10; ++i) {
    CHECK(rig.command("put", {"t", std::to_string(i), large}, {session, i}).value() == large);
  }
  // A second copy of a call does not run it again, and says that the command took effect.
  REQUIRE(rig.command("put", {"t", "1", "later"}, {session, 11}));
  CHECK(rig.command("put", {"t", "1", large}, {session, 1}).error() == Errc::already_applied);
  CHECK(rig.table("t")->get("1") == "later");
}

TEST_CASE("a session ends after too many refusals") {
  Open rig;
  std::vector<Entry> entries;
  std::uint64_t index = rig.next_index();
  for (std::uint64_t i = 1; i <= Sessions::answers_max + 2; ++i) {
    entries.push_back(command_entry(index++, "count", {"t", "k"}, {session, i}));
  }
  const auto outcomes = rig.apply(entries).value();
  CHECK(outcomes[Sessions::answers_max].result.error() == Errc::session_full);
  CHECK(outcomes[Sessions::answers_max + 1].result.error() == Errc::proposal_dropped);
  CHECK(rig.command("count", {"t", "k"}, {session, 5}).error() == Errc::proposal_dropped);
}

TEST_CASE("an error of a command never looks like an answer of the library") {
  Open rig;
  const std::set<Errc> kept = {Errc::invalid_argument, Errc::not_found, Errc::too_many_tables};
  for (int number = 1; number <= 50; ++number) {
    const auto code = static_cast<Errc>(number);
    const std::uint64_t call = static_cast<std::uint64_t>(number);
    CAPTURE(number);
    rig.set_body([&](WriteTxn&) -> Result<Bytes> { return flotilla::fail(code, "not really"); });
    const auto expected = kept.contains(code) ? code : Errc::command_failed;
    for (int times = 0; times < 2; ++times) {  // the second answer comes from the session
      CHECK(rig.command("body", {}, {session, call}).error() == expected);
      CHECK(rig.command("body", {}, {session, call}).error().message() == "not really");
    }
  }
}

TEST_CASE("a command without a session runs each time that it is applied") {
  Rig rig;
  CHECK(rig.command("count", {"t", "k"}).value() == "1");
  CHECK(rig.command("count", {"t", "k"}).value() == "2");
}

TEST_CASE("a session row can be decoded, and a damaged one is refused") {
  flotilla::state::Session one;
  one.node_id = NodeId{3};
  one.incarnation = 4;
  one.acknowledged_below = 5;
  one.store({5, 0, "result"});
  one.store({9, 11, "text"});
  one.store({7, 42, ""});
  const std::string bytes = encode(one);
  const auto back = flotilla::state::decode_session_row(bytes);
  REQUIRE(back);
  CHECK(encode(*back) == bytes);
  CHECK(back->find(9)->bytes == "text");
  CHECK(back->find(7)->result().error() == Errc::session_full);
  CHECK_FALSE(back->find(6));
  CHECK(back->count == 2);
  CHECK(back->bytes == 10);
  for (std::size_t cut = 0; cut < bytes.size(); ++cut) {
    CHECK_FALSE(flotilla::state::decode_session_row(bytes.substr(0, cut)));
  }
  CHECK_FALSE(flotilla::state::decode_session_row(bytes + "x"));
  std::string below = bytes;
  below[28] = 4;  // sequence of the first result
  CHECK_FALSE(flotilla::state::decode_session_row(below));
}

TEST_CASE("a session row is refused if a result follows the highest possible sequence") {
  std::string row;
  flotilla::Encoder(row).u64(7).u64(1).u64(5).u32(2).u64(~0ull).u16(0).bytes("").u64(1).u16(0).bytes("");
  CHECK_FALSE(flotilla::state::decode_session_row(row));
}

TEST_CASE("a command that cannot run in this process has no result, and runs after the next start") {
  bool loaded = false;
  Commands commands = test_commands();
  commands.add("plugin", [&loaded](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.table("t").put("k", "v");
    if (!loaded) throw flotilla::StopMember("the plugin is not loaded");
    return Bytes();
  });
  Rig rig(commands);
  const auto applied = rig.apply({command_entry(1, "plugin", {})});
  REQUIRE(applied.error() == Errc::stopped);
  CHECK(applied.error().message().find("plugin of entry 1: the plugin is not loaded") != std::string::npos);
  loaded = true;
  rig.reopen();
  CHECK(rig.apply({command_entry(1, "plugin", {})}));
}

TEST_SUITE_END();
