// How members communicate over a slow network, and after a restart or a network outage.
#include <doctest/doctest.h>

#include "support/sim_members.hpp"

using namespace flotilla;
using namespace flotilla::sim;
using namespace std::chrono_literals;

TEST_SUITE_BEGIN("member.links");

TEST_CASE("a restarted member hears from the leader within 200 ms, however long it was down") {
  Members members;
  SimMember* const follower = members.follower();
  REQUIRE(follower != nullptr);
  for (const Duration away : {1s, 10s, 30s}) {
    CAPTURE(away.count());
    follower->kill();
    members.scheduler.run_for(away);
    REQUIRE(follower->start().has_value());
    CHECK(members.scheduler.run_until([&] { return follower->status().leader.has_value(); }, 200ms));
    members.scheduler.run_for(5s);
  }
}

TEST_CASE("a follower catches up within 4 s after a network outage, although TCP still waits to resend") {
  Members members;
  members.network.weather.resend_doublings_max = 10;
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  members.cut_off(*follower);
  leader->append("list", false, 5s);
  members.scheduler.run_for(30s);
  REQUIRE(leader->status().role == Role::leader);
  const Index last = leader->status().last_index;
  REQUIRE(follower->status().applied_index < last);
  members.network.heal_all();
  CHECK(members.scheduler.run_until([&] { return follower->status().applied_index >= last; }, 4s));
}

TEST_CASE("a follower reports a connection to the leader that breaks again and again, but not a single break") {
  std::size_t warnings = 0;
  Members members([&](MemberOptions& options) {
    options.log_sink = [&](LogLevel, std::string_view line) { warnings += line.starts_with("calls may not reach"); };
  });
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  const auto break_after = [&](Duration time) {
    members.scheduler.run_for(time);
    members.network.reset(follower->host(), leader->host());
    members.scheduler.run_for(1s);
  };
  for (int rare = 0; rare < 4; ++rare) {
    break_after(20s);
    CHECK_FALSE(follower->status().cannot_forward);
  }
  CHECK(warnings == 0);
  for (int frequent = 0; frequent < 2; ++frequent) break_after(2s);
  CHECK(warnings == 1);
  REQUIRE(follower->status().cannot_forward);
  CHECK(follower->status().cannot_forward->message().find("keeps breaking") != std::string::npos);
  members.scheduler.run_for(15s);
  CHECK_FALSE(follower->status().cannot_forward);
}

TEST_CASE("two of three members elect a leader, even if one of them restarted at another address") {
  Members members;
  for (const auto& member : members.all) member->kill();
  members.all[1]->move_to("10.0.0.9");
  for (SimMember* const member : {members.all[0].get(), members.all[1].get()}) REQUIRE(member->start().has_value());
  CHECK(members.scheduler.run_until([&] { return members.leader() != nullptr; }, 20s));
}

TEST_CASE("a member does not move to a loopback address that the others cannot reach") {
  Members members;
  SimMember& member = *members.all[0];
  const std::string host = member.host();
  member.kill();
  member.move_to("127.0.0.1");
  CHECK(member.start().error() == Errc::invalid_argument);
  member.move_to(host);
  CHECK(member.start().has_value());
}

namespace {

constexpr std::size_t large_bytes = 1u << 20;

/// Makes the network carry about 160 kB/s on each connection.
void slow_down(Members& members) {
  members.network.weather.window_bytes = 8u << 10;
  members.network.weather.latency_min = members.network.weather.latency_max = 50ms;
}

/// Sends a command that needs over 6 s on that network.
SimMember& send_slowly(Members& members) {
  SimMember* const leader = members.leader();
  REQUIRE(leader != nullptr);
  slow_down(members);
  leader->pad_commands(large_bytes);
  leader->append("list", false, 60s);
  return *leader;
}

}  // namespace

TEST_CASE(
    "a command that takes several election timeouts to reach the followers is sent once, and causes no election") {
  Members members;
  std::size_t sent = 0;
  members.network.tap = [&sent](std::uint64_t, std::string_view bytes) { sent += bytes.size(); };
  const Status before = members.leader()->status();
  const SimMember& leader = send_slowly(members);
  members.scheduler.run_for(5s);
  REQUIRE(leader.status().commit_index == before.commit_index);
  members.scheduler.run_for(25s);
  CHECK(sent < 3 * large_bytes);
  for (const auto& member : members.all) {
    CHECK(member->status().term == before.term);
    CHECK(member->status().applied_index > before.last_index);
  }
}

TEST_CASE("a leader that falls silent in the middle of a large command is replaced") {
  Members members;
  const SimMember& leader = send_slowly(members);
  const Term term = leader.status().term;
  members.scheduler.run_for(2s);
  members.cut_off(leader);
  const auto replaced = [&] { return members.leader() != nullptr && members.leader()->status().term > term; };
  CHECK(members.scheduler.run_until(replaced, 5s));
}

TEST_CASE("a new leader stays in office although its first append is large and the network is slow") {
  Members members;
  SimMember* const old = members.leader();
  const Term term = old->status().term;
  slow_down(members);
  members.cut_off(*old);
  members.scheduler.run_for(100ms);
  for (const auto& member : members.all) {
    if (member.get() == old) continue;
    member->pad_commands(large_bytes * 3 / 4);
    member->append("list", false, 60s);
  }
  const auto elected = [&] { return members.leader() != nullptr && members.leader()->status().term > term; };
  REQUIRE(members.scheduler.run_until(elected, 10s));
  const SimMember& leader = *members.leader();
  const Term won = leader.status().term;
  members.scheduler.run_for(40s);
  CHECK(leader.status().role == Role::leader);
  CHECK(leader.status().term == won);
  CHECK(leader.pending_calls() == 0);
}

TEST_CASE("a full leader tries another voter if the first one cannot win an election") {
  Members members([](MemberOptions& options) {
    if (options.bootstrap) {
      options.state_bytes_max = 4u << 20;
    } else {
      options.election_timeout *= 10;  // so that no other voter wins by chance
    }
  });
  SimMember& full = *members.leader();
  for (int added = 0; added < 2; ++added) members.add({full.address()});
  members.scheduler.run_for(60s);
  const SimMember& first = **std::ranges::min_element(members.all.begin() + 1, members.all.end(), {}, &SimMember::id);
  for (const auto& other : members.all) {
    if (other.get() != &full && other.get() != &first) members.network.partition(first.host(), other->host());
  }
  const Term term = full.status().term;
  for (int i = 0; i < 10'000 && !full.status().refusing; ++i) {
    full.append(std::to_string(i).append(400, 'k'), false, 30s);
    members.scheduler.run_for(2ms);
  }
  REQUIRE(members.scheduler.run_until([&] { return members.leader() != nullptr && members.leader() != &full; }, 120s));
  CHECK(members.leader()->status().term.value <= term.value + 3);
}

TEST_SUITE_END();
