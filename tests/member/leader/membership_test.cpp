#include "services/joining.hpp"

#include <optional>

#include <doctest/doctest.h>

#include "base/codec.hpp"
#include "member/requests/changes.hpp"
#include "net/support.hpp"
#include "services/support.hpp"

namespace membership_test {

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;
using flotilla::services::Administration;
using flotilla::services::Change;
using flotilla::services::ChangeAnswer;
using flotilla::services::JoinAnswer;
using flotilla::services::Joiner;

namespace {

const ClusterId cluster{1, 2};
constexpr std::uint8_t any_bytes_frame = 98;  ///< the world answers this request, regardless of its body

/// A member that receives requests and records them.
struct World {
  World() { REQUIRE(mux.listen("far:1")); }
  JoinAnswer join(const MemberInfo& member, const net::Hello& from) {
    joined.push_back(member);
    without_cluster_id.push_back(!from.cluster_id);
    return answer;
  }

  testing::SimScheduler scheduler{7};
  testing::SimNetwork network{scheduler};
  Host near{network, scheduler, "near"};
  Host far{network, scheduler, "far"};
  net::Mux mux{far.loop, far.transport, {}};
  JoinAnswer answer{std::nullopt, cluster, {}};
  std::vector<MemberInfo> joined;
  std::vector<bool> without_cluster_id;
  std::vector<Change> changes;
  Administration administration{
      context_of(far, mux, {cluster, NodeId{2}, 1, "far:1"}),
      {services::join_request([this](const MemberInfo& member, const net::Hello& from) { return join(member, from); }),
       services::change_request([this](const Change& change) {
         changes.push_back(change);
         return ChangeAnswer{};
       }),
       {any_bytes_frame, [](const net::Hello&, std::string_view) { return std::optional(frame_of(1, "answer")); }}}};
};

/// Sends one frame to the world's member.
struct Client {
  Client(World& world, ClusterId stated, std::uint8_t type, std::string body)
      : link(world.near.loop, world.near.transport,
             {.tag = services::administration_tag,
              .address = "far:1",
              .local = {stated, NodeId{1}, 1, "near:1"},
              .limits = {},
              .log_sink = {}},
             {.up =
                  [this, type, body](const net::Hello&) {
                    net::Frame frame{.type = type, .parts = {}};
                    frame.parts.emplace_back(std::string(body));
                    link.send(std::move(frame));
                  },
              .frame = [this](const net::ReceivedFrame&) { ++answers; },
              .down = [this](const Error&) { ++downs; }}) {
    world.scheduler.run_for(20ms);
  }
  int answers = 0;
  int downs = 0;
  net::Link link;
};

std::string change_body(const Change& change) {
  std::string body;
  Encoder(body).u64(1).raw(encode(change));
  return body;
}

std::string join_body(std::uint64_t id, std::uint8_t flags, std::string_view address) {
  std::string body;
  Encoder(body).u64(id).u8(flags).bytes(address);
  return body;
}

constexpr std::uint8_t join_frame = 1;

}  // namespace

TEST_SUITE_BEGIN("member.membership");

TEST_CASE("a change is accepted only from a process that states the cluster id (D18)") {
  World world;
  const Change change = Change::remove(NodeId{2});
  const Client outsider(world, {}, services::change_frame, change_body(change));
  CHECK(world.changes.empty());
  CHECK(outsider.answers == 0);
  CHECK(outsider.downs > 0);
  const Client member(world, cluster, services::change_frame, change_body(change));
  CHECK(world.changes == std::vector{change});
  CHECK(member.answers == 1);
  CHECK(member.downs == 0);
}

TEST_CASE("a process can request to join only for itself, with or without the cluster id (D18)") {
  World world;
  CHECK(Client(world, {}, join_frame, join_body(2, 0, "near:1")).downs > 0);
  CHECK(Client(world, cluster, join_frame, join_body(2, 0, "near:1")).downs > 0);
  CHECK(world.joined.empty());
  CHECK(Client(world, {}, join_frame, join_body(1, 0, "near:1")).answers == 1);
  CHECK(Client(world, cluster, join_frame, join_body(1, 0, "near:1")).answers == 1);
  CHECK(world.without_cluster_id == std::vector{true, false});
}

TEST_CASE("a malformed request ends its connection and has no other effect (H10)") {
  World world;
  const std::string good = change_body(Change::promote(NodeId{2}));
  for (std::size_t cut = 0; cut < good.size(); ++cut) {
    CHECK(Client(world, cluster, services::change_frame, good.substr(0, cut)).downs > 0);
  }
  CHECK(Client(world, cluster, 99, good).downs > 0);
  CHECK(Client(world, {}, join_frame, join_body(0, 0, "a:1")).downs > 0);
  CHECK(Client(world, {}, join_frame, join_body(1, 2, "a:1")).downs > 0);
  CHECK(Client(world, {}, join_frame, join_body(1, 0, "")).downs > 0);
  CHECK(Client(world, {}, join_frame, join_body(1, 0, std::string(1000, 'a'))).downs > 0);
  CHECK(world.changes.empty());
  CHECK(world.joined.empty());
}

TEST_CASE("a new member requests to be a voter or a learner, and learns that it was admitted or removed") {
  for (const bool as_learner : {false, true}) {
    for (const bool removed : {false, true}) {
      CAPTURE(as_learner);
      CAPTURE(removed);
      World world;
      if (removed) world.answer.refused = Error(Errc::removed);
      std::optional<ClusterId> admitted;
      std::optional<Error> turned_away;
      Joiner joiner(context_of(world.near, world.mux, {{}, NodeId{1}, 1, "near:1"}),
                    {.as_learner = as_learner, .addresses = {"absent:1", "far:1"}},
                    {.admitted = [&](const ClusterId& id) { admitted = id; },
                     .removed = [&](const Error& why) { turned_away = why; }});
      world.scheduler.run_for(10s);
      REQUIRE_FALSE(world.joined.empty());
      CHECK(world.joined[0] == MemberInfo{NodeId{1}, "near:1", false, !as_learner});
      CHECK(admitted.has_value() == !removed);
      CHECK(turned_away.has_value() == removed);
    }
  }
}

TEST_CASE("a new member tries its next address if the redirects of the first one never end") {
  World world;
  world.answer = {Error(Errc::not_leader), cluster, "far:1"};
  std::string reasons;
  const Joiner joiner(context_of(world.near, world.mux, {{}, NodeId{1}, 1, "near:1"}),
                      {.addresses = {"far:1", "absent:1"}},
                      {.refused = [&](std::string all) { reasons = std::move(all); }});
  CHECK(world.scheduler.run_until([&] { return reasons.find("absent:1") != std::string::npos; }, 10s));
}

TEST_CASE("a request above 64 KiB does not reach its handler (H10)") {
  World world;
  const Client largest(world, {}, any_bytes_frame, std::string(64u << 10, 'x'));
  CHECK(largest.answers == 1);
  const Client too_large(world, {}, any_bytes_frame, std::string((64u << 10) + 1, 'x'));
  CHECK(too_large.answers == 0);
  CHECK(too_large.downs > 0);
}

TEST_SUITE_END();

}  // namespace membership_test
