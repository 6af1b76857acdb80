// How members treat invalid and unauthorized requests. Three real members run in virtual time, and one more host sends
// the requests.
#include <doctest/doctest.h>

#include "services/consensus.hpp"
#include "services/forwarding.hpp"
#include "services/joining.hpp"
#include "services/raft_message.hpp"
#include "support/outside_host.hpp"
#include "support/sim_members.hpp"

using namespace flotilla;
using namespace flotilla::sim;
using namespace std::chrono_literals;

TEST_SUITE_BEGIN("member.protocol");

TEST_CASE("a leader refuses a forwarded call that is late, malformed or names an unknown command") {
  constexpr std::size_t bytes_max = 4096;
  Members members([](MemberOptions& options) { options.entry_bytes_max = bytes_max; });
  SimMember* const leader = members.leader();
  REQUIRE(leader != nullptr);
  OutsideHost outside(members);
  std::vector<services::Refusal> refusals;
  services::Forwarding forwarding(
      outside.context(outside.hello(*leader)),
      {.calls = [](auto) { return std::vector<services::Refusal>(); },
       .refused = [&](auto more) { refusals.insert(refusals.end(), more.begin(), more.end()); },
       .link = [](bool) {}});
  const MemberInfo to{leader->id(), leader->address(), true};
  forwarding.set_leader(&to);
  REQUIRE(members.scheduler.run_until([&] { return forwarding.up(); }, 5s));
  const std::string_view args[] = {"list", "1"};
  const SharedBytes good = state::encode_command({7, 1}, 0, "append", args);
  const SharedBytes unknown = state::encode_command({7, 1}, 0, "no_such_command", args);
  const std::string long_key(bytes_max, 'k');
  const std::string_view long_args[] = {long_key, "1"};
  const SharedBytes large = state::encode_command({7, 1}, 0, "append", long_args);
  const Index last = leader->status().last_index;
  forwarding.send({{.sequence = 1, .attempt = 1, .remaining = 0ms, .payload = good},
                   {.sequence = 2, .attempt = 1, .remaining = 1s, .payload = SharedBytes("malformed")},
                   {.sequence = 3, .attempt = 1, .remaining = 1s, .payload = unknown},
                   {.sequence = 4, .attempt = 1, .remaining = 1s, .payload = large}});
  members.scheduler.run_for(1s);
  CHECK(leader->status().last_index == last);
  REQUIRE(refusals.size() == 4);
  CHECK(refusals[0].code == Errc::timeout);
  CHECK(refusals[1].code == Errc::invalid_argument);
  CHECK(refusals[2].code == Errc::unknown_command);
  CHECK(refusals[3].code == Errc::entry_too_large);
}

TEST_CASE("a member cannot register a session for another member or for another run") {
  Members members;
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  OutsideHost outside(members);
  net::Hello hello = outside.hello(*leader);
  hello.session = 5;
  int broken = 0;
  services::Forwarding forwarding(outside.context(hello),
                                  {.calls = [](auto) { return std::vector<services::Refusal>(); },
                                   .refused = [](const auto&) {},
                                   .link = [&](bool up) { broken += up ? 0 : 1; }});
  const MemberInfo to{leader->id(), leader->address(), true};
  forwarding.set_leader(&to);
  const auto register_session = [&](const state::SessionPayload& session) {
    REQUIRE(members.scheduler.run_until([&] { return forwarding.up(); }, 5s));
    const Index last = leader->status().last_index;
    forwarding.send({{.sequence = 1,
                      .attempt = 1,
                      .type = raft::EntryType::session,
                      .remaining = 1s,
                      .payload = SharedBytes(state::encode_session(session))}});
    members.scheduler.run_for(1s);
    return leader->status().last_index > last;
  };
  CHECK_FALSE(register_session({follower->id(), ~std::uint64_t{0}, 5, {}}));
  CHECK(broken == 1);
  CHECK_FALSE(register_session({follower->id(), 1, 5, {}}));
  CHECK_FALSE(register_session({OutsideHost::id, 2, 5, {}}));
  CHECK_FALSE(register_session({OutsideHost::id, 1, 6, {}}));
  CHECK(broken == 4);
  CHECK(register_session({OutsideHost::id, 1, 5, {}}));
  CHECK_FALSE(follower->status().fault);
}

TEST_CASE("a message with a false sender or receiver is ignored and ends its connection (B12)") {
  Members members;
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  OutsideHost outside(members);
  int broken = 0;
  net::Link link(outside.loop, outside.transport,
                 {.tag = services::consensus_tag,
                  .address = leader->address(),
                  .local = outside.hello(*leader),
                  .expected = leader->id()},
                 {.up = [](const net::Hello&) {}, .frame = [](auto) {}, .down = [&](const Error&) { ++broken; }});
  const auto say = [&](NodeId from, NodeId to) {
    REQUIRE(members.scheduler.run_until([&] { return link.up(); }, 5s));
    link.send(services::encode(raft::Message{from, to, Term{leader->status().term.value + 1}, raft::HeartbeatReply{}}));
    members.scheduler.run_for(100ms);
  };
  const Term term = leader->status().term;
  say(OutsideHost::id, leader->id());
  CHECK(broken == 0);
  say(follower->id(), leader->id());
  CHECK(broken == 1);
  say(OutsideHost::id, follower->id());
  CHECK(broken == 2);
  CHECK(leader->status().role == Role::leader);
  CHECK(leader->status().term == term);
}

TEST_CASE("a member stores no log entry that it could not apply, and ends the connection") {
  Members members;
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  OutsideHost outside(members);
  int broken = 0;
  net::Link link(outside.loop, outside.transport,
                 {.tag = services::consensus_tag,
                  .address = follower->address(),
                  .local = outside.hello(*leader),
                  .expected = follower->id()},
                 {.up = [](const net::Hello&) {}, .frame = [](auto) {}, .down = [&](const Error&) { ++broken; }});
  const auto append = [&](raft::EntryType type, std::string payload) {
    REQUIRE(members.scheduler.run_until([&] { return link.up(); }, 5s));
    const Status status = follower->status();
    const Term term = status.term.next();
    raft::Entry entry{term, status.last_index.next(), type, 0, 0, SharedBytes(std::move(payload))};
    raft::seal(entry);
    const raft::AppendRequest request{
        status.last_index, *follower->core().term_at(status.last_index), entry.index, {entry}};
    link.send(services::encode(raft::Message{OutsideHost::id, follower->id(), term, request}));
    members.scheduler.run_for(100ms);
  };
  append(raft::EntryType{9}, "");
  CHECK(broken == 1);
  append(raft::EntryType::command, "xyz");
  CHECK(broken == 2);
  append(raft::EntryType::session, "xyz");
  CHECK(broken == 3);
  members.scheduler.run_for(5s);
  CHECK_FALSE(follower->status().fault);
  CHECK(members.leader() != nullptr);
}

TEST_CASE("an earlier run of a restarted member cannot connect, even while the later run is disconnected (P4)") {
  Members members;
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  const std::uint64_t now = follower->status().incarnation;
  OutsideHost outside(members);
  const auto connect = [&](std::uint64_t incarnation) {
    auto link = std::make_unique<net::Link>(
        outside.loop, outside.transport,
        net::Link::Options{.tag = services::consensus_tag,
                           .address = leader->address(),
                           .local = {leader->status().cluster_id, follower->id(), incarnation, {}},
                           .expected = leader->id()},
        net::Link::Events{.up = [](const net::Hello&) {}, .frame = [](auto) {}, .down = [](const Error&) {}});
    return members.scheduler.run_until([&] { return link->up(); }, 3s);
  };
  CHECK(connect(now + 2));
  members.scheduler.run_for(1s);
  CHECK_FALSE(connect(now + 1));
  CHECK(connect(now + 2));
}

TEST_CASE("the administration service ends a connection that sends a frame above 64 KiB or nothing for 10 s") {
  Members members;
  SimMember* const leader = members.leader();
  REQUIRE(leader != nullptr);
  OutsideHost outside(members);
  int ended = 0;
  net::Link link(
      outside.loop, outside.transport,
      {.tag = services::administration_tag, .address = leader->address(), .local = {{}, OutsideHost::id, 1, {}}},
      {.up = [](const net::Hello&) {}, .frame = [](auto) {}, .down = [&](const Error&) { ++ended; }});
  const auto is_up = [&] { return link.up(); };
  REQUIRE(members.scheduler.run_until(is_up, 5s));
  link.send({.type = 1, .parts = {SharedBytes(std::string((64u << 10) + 1, 'x'))}});
  members.scheduler.run_for(10ms);
  CHECK(ended == 1);
  REQUIRE(members.scheduler.run_until(is_up, 5s));
  members.scheduler.run_for(9s);
  CHECK(ended == 1);
  members.scheduler.run_for(2s);
  CHECK(ended == 2);
}

TEST_CASE("a new member cannot take the address of a member that still answers there, and is told why") {
  Members members;
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  OutsideHost outside(members);
  std::string why;
  const services::Joiner joiner(outside.context({{}, OutsideHost::id, 1, follower->address()}),
                                {.addresses = {leader->address()}},
                                {.admitted = [](const ClusterId&) { FAIL("it was admitted"); },
                                 .refused = [&](std::string reason) { why = std::move(reason); },
                                 .removed = [](const Error&) {}});
  members.scheduler.run_for(10s);
  CHECK(leader->core().configuration().find(OutsideHost::id) == nullptr);
  CHECK(why.find(leader->address() + ": " + follower->address() + " is the address of member") == 0);
  CHECK(why.find("answers there") != std::string::npos);
}

TEST_CASE("a member without entries may be admitted to another cluster, and then stays in it (D14)") {
  Members members;
  OutsideHost outside(members);
  REQUIRE(outside.mux.listen("10.0.0.9:7000"));
  const ClusterId first{1, 2};
  const ClusterId second{3, 4};
  int asked = 0;
  const auto join = [&](const MemberInfo&, const net::Hello&) {
    return services::JoinAnswer{std::nullopt, asked++ == 0 ? first : second, {}};
  };
  const services::Administration administration(outside.context({first, OutsideHost::id, 1, {}}),
                                                {services::join_request(join)});
  SimMember& joiner = members.add({"10.0.0.9:7000"});
  members.scheduler.run_for(10s);
  CHECK(asked > 1);
  CHECK_FALSE(joiner.status().fault);
  CHECK(joiner.status().cluster_id == second);
  joiner.kill();
  REQUIRE(joiner.start().has_value());
  members.scheduler.run_for(1ms);
  CHECK(joiner.status().cluster_id == second);
}

TEST_SUITE_END();
