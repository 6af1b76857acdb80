// Where leadership goes, and which members vote, without an operator.
#include <algorithm>
#include <string>

#include <doctest/doctest.h>

#include "support/sim_members.hpp"

namespace flotilla::sim {
namespace {

using namespace std::chrono_literals;

/// Lets each write of these members take 600 ms, while `at` calls commands.
void write_slowly(Members& members, const std::vector<SimMember*>& slow, SimMember& at, Duration span) {
  for (const Duration end = members.scheduler.now() + span; members.scheduler.now() < end;) {
    for (SimMember* const member : slow) member->pause_disk(members.scheduler.now() + 600ms);
    at.append("list", false, 30s);
    members.scheduler.run_for(610ms);
  }
}

bool comes_to_lead(Members& members, const SimMember& member, Duration within) {
  return members.scheduler.run_until([&] { return members.leader() == &member; }, within);
}

std::size_t voters_of(const SimMember& member) {
  const Status status = member.status();
  return static_cast<std::size_t>(std::ranges::count(status.members, true, &MemberInfo::voter));
}

void prefer_the_third(MemberOptions& options) {
  options.priority = options.host == "10.0.0.3" ? 2 : 0;
}

/// The first member is preferred, and has a map of 1 MiB. The others have 2 and 4 MiB.
void prefer_the_smallest_map(MemberOptions& options) {
  options.priority = options.bootstrap ? 1 : 0;
  options.map_size = std::size_t{1} << (20 + options.host.back() - '1');
}

/// Returns the error of a call that needs room for twice `bytes`. It stores hardly anything, so no map becomes full.
std::optional<Errc> error_of_large_call(Members& members, SimMember& at, std::size_t bytes) {
  const std::string padding(bytes, 'x');
  const std::string operation = std::to_string(members.history.ask(at.session(), "list", false));
  const std::vector<std::string_view> args{"list", operation, padding};
  const auto result = std::make_shared<std::optional<Result<Bytes>>>();
  at.member().command("append", args,
                      member::Done(Completion([result](Result<Bytes> done) { *result = std::move(done); })),
                      {.timeout = 20s});
  REQUIRE(members.scheduler.run_until([&] { return result->has_value(); }, 30s));
  return **result ? std::nullopt : std::optional((*result)->error().errc());
}

TEST_SUITE_BEGIN("member.placement");

TEST_CASE("a leader hands over to a voter whose map has room for a command, and stays if none has") {
  for (const std::size_t caller : {0u, 1u, 2u}) {
    CAPTURE(caller);
    Members members(prefer_the_smallest_map);
    SimMember& at = *members.all[caller];
    REQUIRE(members.leader() == members.all[0].get());
    const Term term = at.status().term;
    CHECK(error_of_large_call(members, at, 2'200'000) == Errc::map_full);
    CHECK(at.status().term == term);
    CHECK_FALSE(error_of_large_call(members, at, 1'200'000));
    CHECK(error_of_large_call(members, at, 2'200'000) == Errc::map_full);
    members.scheduler.run_for(60s);
    CHECK(members.leader() == members.all[2].get());  // no priority brings the small map back
    CHECK(at.status().term.value == term.value + 1);
  }
}

TEST_CASE("a leader refuses a command if the only map with room for it is out of reach") {
  Members members(prefer_the_smallest_map);
  SimMember& leader = *members.all[0];
  members.cut_off(*members.all[2]);
  CHECK(error_of_large_call(members, leader, 1'200'000) == Errc::map_full);
  CHECK_FALSE(error_of_large_call(members, leader, 1000));
  CHECK(members.leader() == &leader);
}

TEST_CASE("a leader whose disk is far slower than the others gives way, says why, and returns once it is sound") {
  Members members([](MemberOptions& options) { options.priority = options.bootstrap ? 1 : 0; });
  SimMember& slow = *members.all[0];
  REQUIRE(members.leader() == &slow);
  write_slowly(members, {&slow}, slow, 5s);
  REQUIRE(members.leader() != nullptr);
  CHECK(members.leader() != &slow);
  CHECK(slow.status().unfit_to_lead.starts_with("its disk has needed"));
  const Term term = slow.status().term;
  write_slowly(members, {&slow}, slow, 60s);
  CHECK(slow.status().term == term);  // its priority does not bring it back
  members.write(slow, 2s);
  CHECK(comes_to_lead(members, slow, 60s));
  CHECK(slow.status().unfit_to_lead.empty());
  CHECK_FALSE(members.history.first_broken());
}

TEST_CASE("a leader stays if all disks are slow, or if only one of its writes was") {
  Members members;
  SimMember& leader = *members.leader();
  const Term term = leader.status().term;
  for (int i = 0; i < 5; ++i) {
    write_slowly(members, {&leader}, leader, 1ms);
    members.write(leader, 200ms);
  }
  write_slowly(members, {members.all[0].get(), members.all[1].get(), members.all[2].get()}, leader, 20s);
  CHECK(leader.status().term == term);
  CHECK(leader.status().unfit_to_lead.empty());
}

TEST_CASE("a leader whose network drops large packets gives way, and says why until that is repaired") {
  Members members;
  SimMember& narrow = *members.leader();
  members.network.drop_large_packets(narrow.host());
  REQUIRE(members.scheduler.run_until([&] { return members.leader() != nullptr && members.leader() != &narrow; }, 20s));
  SimMember& leader = *members.leader();
  members.scheduler.run_for(60s);
  CHECK(members.leader() == &leader);  // it reaches a majority
  CHECK(leader.status().unfit_to_lead.empty());
  CHECK(narrow.status().unfit_to_lead.ends_with("Check the MTU of its network"));
  members.network.pass_large_packets(narrow.host());
  CHECK(members.scheduler.run_until([&] { return narrow.status().unfit_to_lead.empty(); }, 20s));
}

TEST_CASE("leadership comes to rest if the whole network drops large packets") {
  Members members;
  for (const auto& member : members.all) members.network.drop_large_packets(member->host());
  members.scheduler.run_for(60s);
  const Term term = members.all[0]->status().term;
  members.scheduler.run_for(120s);
  CHECK(members.all[0]->status().term == term);
}

TEST_CASE("a leader that is cut off for a while does not blame the size of packets") {
  Members members;
  SimMember& leader = *members.leader();
  members.cut_off(leader);
  CHECK_FALSE(members.scheduler.run_until([&] { return !leader.status().unfit_to_lead.empty(); }, 30s));
}

TEST_CASE("leadership returns to the preferred member after it has been well for a while, and stays there") {
  Members members(prefer_the_third);
  SimMember& preferred = *members.all[2];
  REQUIRE(comes_to_lead(members, preferred, 15s));
  preferred.kill();
  members.scheduler.run_for(5s);
  REQUIRE(preferred.start());
  CHECK_FALSE(comes_to_lead(members, preferred, 9s));
  CHECK(comes_to_lead(members, preferred, 20s));
  const Term term = preferred.status().term;
  members.write(*members.all[0], 30s);
  CHECK(preferred.status().term == term);
  CHECK(members.history.count(Errc::outcome_unknown) == 0);
}

TEST_CASE("a preferred member that keeps losing its leadership gets it ever more rarely") {
  Members members(prefer_the_third);
  SimMember& preferred = *members.all[2];
  unsigned terms = 0;
  for (const Duration end = members.scheduler.now() + 600s; members.scheduler.now() < end;) {
    if (!comes_to_lead(members, preferred, 1s)) continue;
    ++terms;
    preferred.change(services::Change::transfer(members.all[0]->id()), 5s);
    REQUIRE(comes_to_lead(members, *members.all[0], 5s));
  }
  CHECK(terms >= 3);
  CHECK(terms <= 8);
}

TEST_CASE(
    "a learner replaces a voter that has been dead for the set time, and without one the cluster keeps its size") {
  Members members([](MemberOptions& options) {
    options.replace_dead_voter_after = 30s;
    options.join_as_learner = options.host == "10.0.0.4";
  });
  SimMember& leader = *members.leader();
  SimMember& dead = *members.follower();
  dead.kill();
  members.scheduler.run_for(100s);
  CHECK(leader.status().members.size() == 3);
  REQUIRE(dead.start());
  const SimMember& learner = members.add({leader.address()});
  members.scheduler.run_for(5s);
  dead.kill();
  members.scheduler.run_for(28s);
  CHECK(leader.status().members.size() == 4);
  const auto is_replaced = [&] {
    REQUIRE(voters_of(leader) == 3);
    return leader.status().members.size() == 3;
  };
  REQUIRE(members.scheduler.run_until(is_replaced, 5s));
  CHECK(leader.core().configuration().is_voter(learner.id()));
  CHECK_FALSE(leader.core().configuration().contains(dead.id()));
  CHECK_FALSE(members.history.first_broken());
}

TEST_SUITE_END();

}  // namespace
}  // namespace flotilla::sim
