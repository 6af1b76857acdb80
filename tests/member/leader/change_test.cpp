#include "member/leader/membership.hpp"

#include <doctest/doctest.h>

#include "base/codec.hpp"
#include "member/apply/fenced_members.hpp"
#include "schema/program.hpp"
#include "support/led_core.hpp"
#include "support/store_fixture.hpp"
#include "testing/sim_loop.hpp"

using namespace flotilla;
using flotilla::member::is_done;
using flotilla::services::Change;
using flotilla::services::ChangeAnswer;
using flotilla::services::decode_change;
using flotilla::services::encode;
using Verdict = ChangeAnswer::Verdict;

namespace {

const MemberInfo one{NodeId{1}, "a:1", true};
const MemberInfo two{NodeId{2}, "b:1", true};
const MemberInfo learner{NodeId{3}, "c:1", false};
const MemberInfo joining{NodeId{3}, "c:1", false, true};
const MemberInfo promoted{NodeId{3}, "c:1", true};

std::vector<Change> all_kinds() {
  return {Change::add_learner(NodeId{3}, "c:1"),
          Change::promote(NodeId{3}),
          Change::remove(NodeId{3}),
          Change::replace(NodeId{2}, promoted),
          Change::configure({two, one}, {one, joining}),
          Change::transfer(NodeId{2}),
          Change::transfer(std::nullopt)};
}

/// A leader that is the only voter, with one learner. Its database knows the commands of both.
struct Leader {
  explicit Leader(const MemberInfo& other) : core(test::core_of({one, other})) {
    test::lead(core);
    apply(raft::EntryType::configuration, raft::encode(core.configuration()));
    for (const NodeId id : {one.id, other.id}) {
      apply(raft::EntryType::session,
            state::encode_session({id, 1, id.value, state::Program(*store, {}).command_labels()}));
    }
  }
  void apply(raft::EntryType type, std::string payload) {
    const raft::Entry entry{.term = core.term(),
                            .index = store->applied_index().next(),
                            .type = type,
                            .payload = SharedBytes(std::move(payload))};
    REQUIRE(store->apply({&entry, 1}));
  }
  /// The follower acknowledges the whole log.
  void hear_from(NodeId id) {
    core.step({id, core.id(), core.term(), raft::AppendReply{.accepted = true, .match_index = core.last_index()}});
    test::write_all(core);
  }
  Verdict ask(const Change& change, Index applied_index) {
    return member::carry_out(
               change,
               {.core = core, .store = *store, .applied_index = applied_index, .own_address = one.address, .time = 1})
        .verdict;
  }

  const test::TempDir dir;
  raft::Core core;
  std::unique_ptr<state::Store> store = test::open_store(dir / "state");
};

}  // namespace

TEST_SUITE_BEGIN("member.change");

TEST_CASE("a change is decoded as it was encoded, and a truncated one is refused") {
  for (const Change& change : all_kinds()) {
    const std::string bytes = encode(change);
    CAPTURE(bytes.size());
    CHECK(decode_change(bytes) == change);
    for (std::size_t cut = 0; cut < bytes.size(); ++cut) CHECK_FALSE(decode_change(bytes.substr(0, cut)));
    CHECK_FALSE(decode_change(bytes + "x"));
  }
}

TEST_CASE("the decoder refuses changes with invalid values") {
  const auto bytes = [](std::uint8_t kind, std::uint32_t count, std::uint8_t voter, std::size_t address_bytes) {
    std::string out;
    Encoder encoder(out);
    encoder.u8(kind).u64(1).u64(2).u32(count);
    for (std::uint64_t id = 1; id <= count; ++id) encoder.u64(id).u8(voter).bytes(std::string(address_bytes, 'a'));
    if (kind == 5) encoder.u32(0);
    return out;
  };
  CHECK(decode_change(bytes(5, 64, 1, 512)));
  CHECK_FALSE(decode_change(bytes(5, 65, 1, 1)));
  CHECK_FALSE(decode_change(bytes(5, 1, 1, 513)));
  CHECK_FALSE(decode_change(bytes(5, 1, 2, 1)));
  CHECK_FALSE(decode_change(bytes(0, 1, 1, 1)));  // a join has its own frame
  CHECK_FALSE(decode_change(bytes(9, 1, 1, 1)));
  CHECK_FALSE(decode_change(bytes(1, 0, 0, 1)));
  CHECK_FALSE(decode_change(bytes(4, 2, 1, 1)));
}

TEST_CASE("a received change that adds a learner never adds a voter") {
  const Change honest = Change::add_learner(learner.id, learner.address);
  Change forged = honest;
  forged.members.front().voter = true;
  CHECK(decode_change(encode(forged)) == honest);
}

TEST_CASE("is_done() decides from the list of members whether a change has taken effect") {
  const auto done = [](const Change& change, std::vector<MemberInfo> members) { return is_done(change, members); };
  CHECK(done(Change::add_learner(NodeId{3}, "c:1"), {one, learner}));
  CHECK_FALSE(done(Change::add_learner(NodeId{3}, "c:1"), {one, joining}));  // it would become a voter by itself
  CHECK_FALSE(done(Change::add_learner(NodeId{3}, "d:1"), {one, learner}));
  CHECK_FALSE(done(Change::add_learner(NodeId{3}, "c:1"), {one}));
  CHECK(done(Change::promote(NodeId{3}), {one, promoted}));
  CHECK_FALSE(done(Change::promote(NodeId{3}), {one, learner}));
  CHECK_FALSE(done(Change::promote(NodeId{3}), {one}));
  CHECK(done(Change::remove(NodeId{3}), {one}));
  CHECK_FALSE(done(Change::remove(NodeId{3}), {one, learner}));
  CHECK(done(Change::replace(NodeId{2}, promoted), {one, promoted}));
  CHECK_FALSE(done(Change::replace(NodeId{2}, promoted), {one, two, promoted}));
  CHECK_FALSE(done(Change::replace(NodeId{2}, promoted), {one, learner}));
  CHECK(done(Change::configure({two, one}), {one, two}));
  CHECK(done(Change::configure({one, joining}), {one, learner}));
  CHECK_FALSE(done(Change::configure({two, one}), {one, two, learner}));
  CHECK(done(Change::join(joining), {one, learner}));
  CHECK(done(Change::join(joining), {one, promoted}));
  CHECK_FALSE(done(Change::join({NodeId{3}, "d:1", false, true}), {one, promoted}));
}

TEST_CASE("a late list of all members does not undo what its caller has not seen") {
  const auto verdict = [](std::vector<MemberInfo> wanted, std::vector<MemberInfo> seen) {
    Leader leader(learner);
    leader.hear_from(learner.id);
    return leader.ask(Change::configure(std::move(wanted), std::move(seen)), leader.core.last_index());
  };
  const MemberInfo before_move{learner.id, "d:1", false};
  CHECK(verdict({one}, {one, two}) == Verdict::refused);
  CHECK(verdict({one, before_move}, {one, before_move}) == Verdict::refused);
  CHECK(verdict({one}, {one, learner}) == Verdict::appended);
  CHECK(verdict({one, promoted}, {one}) == Verdict::appended);  // its own first step has added the learner
}

TEST_CASE("a learner that waits for a copy becomes a voter only after its repair") {
  Leader leader(joining);
  leader.hear_from(joining.id);
  member::FencedMembers fenced;
  const auto set_fenced = [&](NodeId id, bool is_fenced) { fenced.set(id, is_fenced, leader.core.configuration()); };
  set_fenced(joining.id, true);
  const member::LeaderView view{.core = leader.core,
                                .store = *leader.store,
                                .applied_index = leader.core.last_index(),
                                .own_address = one.address,
                                .time = 1,
                                .fenced = &fenced};
  CHECK(member::carry_out(Change::promote(joining.id), view).verdict == Verdict::later);
  CHECK_FALSE(member::upkeep(leader.core, *leader.store, one.address, &fenced));
  const ChangeAnswer alone = member::carry_out(Change::configure({promoted}), view);
  CHECK(alone.reason.message().find("wait for a repair") != std::string::npos);
  set_fenced(NodeId{8}, true);  // not in the configuration yet
  set_fenced(joining.id, false);
  CHECK(fenced.contains(NodeId{8}));
  CHECK(member::upkeep(leader.core, *leader.store, one.address, &fenced));
}

TEST_CASE("a voter is not asked to lead while it waits for a copy, or it lacks the log of the last attempt (P8)") {
  raft::Core core = test::core_of({one, two, promoted});
  core.campaign();
  test::write_all(core);
  core.step({two.id, one.id, Term{2}, raft::VoteReply{.pre = true, .granted = true}});
  test::write_all(core);
  core.step({two.id, one.id, Term{2}, raft::VoteReply{.granted = true}});
  test::write_all(core);
  REQUIRE(core.role() == Role::leader);
  core.step({two.id, one.id, core.term(), raft::AppendReply{.accepted = true, .match_index = core.last_index()}});
  test::write_all(core);
  const test::TempDir dir;
  const auto store = test::open_store(dir / "state");
  member::FencedMembers fenced;
  fenced.set(two.id, true, core.configuration());
  member::Transfers transfers;
  const member::LeaderView view{.core = core,
                                .store = *store,
                                .applied_index = core.last_index(),
                                .own_address = one.address,
                                .time = 1,
                                .fenced = &fenced,
                                .transfers = &transfers};
  CHECK(member::carry_out(Change::transfer(two.id), view).verdict == Verdict::later);
  fenced.set(two.id, false, core.configuration());
  transfers[two.id] = {core.term(), core.last_index().next()};
  CHECK(member::carry_out(Change::transfer(two.id), view).verdict == Verdict::later);
  transfers[two.id].index = core.last_index();
  CHECK(member::carry_out(Change::transfer(two.id), view).verdict == Verdict::begun);
}

TEST_CASE("a joining learner becomes a voter only once it has caught up (D11)") {
  Leader leader(joining);
  const auto wanted = [&] { return member::upkeep(leader.core, *leader.store, one.address); };
  CHECK_FALSE(wanted());
  leader.hear_from(joining.id);
  REQUIRE(wanted());
  CHECK(wanted()->members == std::vector{one, promoted});
}

TEST_CASE("a joining learner is removed once the voter that it was to replace is back at their address") {
  for (const Address& address : {one.address, joining.address}) {
    Leader leader({joining.id, address, false, true});
    const auto wanted = [&] { return member::upkeep(leader.core, *leader.store, one.address); };
    CHECK_FALSE(wanted());
    for (int ticks = 0; ticks < 100; ++ticks) leader.core.tick();
    REQUIRE(wanted().has_value() == (address == one.address));
    if (wanted()) CHECK(wanted()->members == std::vector{one});
  }
}

TEST_CASE("a member that joins at the address of a learner replaces it, and stays a learner") {
  Leader leader(learner);
  Change change = Change::join({NodeId{4}, learner.address, false, true});
  change.id = learner.id;
  REQUIRE(leader.ask(change, Index{1}) == Verdict::appended);
  const MemberInfo successor{NodeId{4}, learner.address, false, false};
  CHECK(leader.core.configuration().members == std::vector{one, successor});
}

TEST_CASE("a dead learner that has all entries is reported as silent, not as behind") {
  Leader leader(learner);
  leader.hear_from(learner.id);
  for (int ticks = 0; ticks < 100; ++ticks) leader.core.tick();
  const ChangeAnswer answer = member::carry_out(
      Change::promote(learner.id),
      {.core = leader.core, .store = *leader.store, .applied_index = Index{1}, .own_address = one.address, .time = 1});
  CHECK(answer.reason.message() ==
        "member 0000000000000003 does not answer the leader. Start it, or check the network");
}

TEST_CASE("a change waits until the leader has applied the previous one and knows which members were removed (D8)") {
  Leader leader(learner);
  REQUIRE(leader.ask(Change::remove(learner.id), Index{1}) == Verdict::appended);
  test::write_all(leader.core);
  const Index removal = leader.core.configuration_index();
  REQUIRE(leader.core.commit_index() == removal);
  const Change back = Change::add_learner(learner.id, learner.address);
  CHECK(leader.ask(back, removal.previous()) == Verdict::later);
  leader.apply(raft::EntryType::configuration, raft::encode(leader.core.configuration()));
  CHECK(leader.ask(back, removal) == Verdict::refused);
}

TEST_SUITE_END();
