// The transfer of snapshots. Sender and receiver run in virtual time, and tests also send frames by hand.
#include <doctest/doctest.h>

#include <limits>
#include <optional>

#include "base/codec.hpp"
#include "support/transfer_fixture.hpp"

namespace transfer_test {

TEST_SUITE_BEGIN("member.transfer");

TEST_CASE("a snapshot of many chunks arrives over a slow network and can be taken once") {
  World world;
  world.network.weather.chunk_max = 5000;
  world.network.weather.latency_max = 5ms;
  Sender from(world);
  Receiver to(world);
  from.place.write(400, 4000);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return !from.sent.empty() || !from.failed.empty(); }, 60s));
  REQUIRE(from.sent[NodeId{9}].size() == 1);
  CHECK(from.sent[NodeId{9}][0].index == Index{400});
  CHECK(from.sender->first_needed() == Index{400});
  CHECK_FALSE(to.receiver->take(Index{401}));
  const auto taken = to.receiver->take(Index{400});
  REQUIRE(taken);
  CHECK(taken->index == Index{400});
  CHECK_FALSE(to.receiver->take(Index{400}));
  // The log may be trimmed as soon as no receiver needs the entries that follow the snapshot.
  from.sender->tick(waiting);
  CHECK(from.sender->first_needed());
  from.sender->tick(content);
  CHECK_FALSE(from.sender->first_needed());
  CHECK(from.sender->idle());
}

TEST_CASE("receivers share one copy of the database while the log still has the entries that follow it") {
  World world;
  Sender from(world);
  Receiver to(world);
  Receiver other(world, "other");
  from.place.write(10);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return from.sent.size() == 1; }, 60s));
  from.place.write(10);
  from.sender->send({NodeId{9}, "other:1", true}, Term{2}, Index{10});
  REQUIRE(world.scheduler.run_until([&] { return from.sent[NodeId{9}].size() == 2; }, 60s));
  CHECK(from.sent[NodeId{9}][1].index == Index{10});  // shared
  from.sender->send(receiver_member, Term{2}, Index{11});
  REQUIRE(world.scheduler.run_until([&] { return from.sent[NodeId{9}].size() == 3; }, 60s));
  CHECK(from.sent[NodeId{9}][2].index == Index{20});
  // The copy is deleted after a minute without a receiver.
  from.sender->tick(content);
  world.scheduler.run_for(61s);
  from.sender->tick(content);
  from.place.write(10);
  from.sender->send({NodeId{9}, "other:1", true}, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return from.sent[NodeId{9}].size() == 4; }, 60s));
  CHECK(from.sent[NodeId{9}][3].index == Index{30});
}

TEST_CASE("a transfer waits until the sender has applied the entry that its copy must include") {
  World world;
  Sender from(world);
  Receiver to(world);
  from.place.write(10);
  from.sender->send(receiver_member, Term{2}, Index{15});
  world.scheduler.run_for(1s);
  from.sender->tick(waiting);
  CHECK(from.sent.empty());
  from.place.write(10);
  from.sender->tick(waiting);
  REQUIRE(world.scheduler.run_until([&] { return from.sent.size() == 1; }, 60s));
  CHECK(from.sent[NodeId{9}][0].index == Index{20});
}

TEST_CASE("the log is kept for a receiver until it has caught up, but not for ever") {
  World world;
  Sender from(world);
  Receiver to(world);
  from.place.write(100);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return from.sent.size() == 1; }, 60s));
  Known follower{.needs_snapshot = true};
  const auto tick = [&] { from.sender->tick([&](NodeId) { return std::optional<Known>(follower); }); };
  tick();
  CHECK(from.sender->first_needed() == Index{100});
  follower = {.needs_snapshot = false, .lags = true, .matched = Index{100}};
  tick();
  CHECK(from.sender->first_needed() == Index{100});
  follower.matched = Index{150};
  tick();
  CHECK(from.sender->first_needed() == Index{150});
  SUBCASE("the receiver catches up") {
    follower.lags = false;
    tick();
    CHECK_FALSE(from.sender->first_needed());
  }
  SUBCASE("the receiver makes no progress for a minute") {
    world.scheduler.run_for(61s);
    tick();
    CHECK_FALSE(from.sender->first_needed());
  }
  SUBCASE("the log grows too large") {
    from.sender->end_all("too large");
    CHECK_FALSE(from.sender->first_needed());
  }
  CHECK(from.failed.empty());  // the transfer itself succeeded
  SUBCASE("the receiver is removed from the cluster") {
    from.sender->send(receiver_member, Term{2}, Index{1});
    from.sender->tick([](NodeId) { return std::nullopt; });
    CHECK(from.sender->idle());
  }
}

TEST_CASE("the sender waits longer and longer between attempts to reach a receiver") {
  World world;
  Sender from(world);
  from.place.write(10);
  std::vector<Duration> failed_at;
  while (failed_at.size() < 10) {
    from.sender->send(receiver_member, Term{2}, Index{1});
    const int before = from.failed[NodeId{9}];
    while (from.failed[NodeId{9}] == before) {
      world.scheduler.run_for(100ms);
      from.sender->tick(waiting);
      REQUIRE(world.scheduler.now() < 10min);
    }
    failed_at.push_back(world.scheduler.now());
  }
  CHECK(failed_at[1] - failed_at[0] >= 1s);
  CHECK(failed_at[4] - failed_at[3] >= 8s);
  CHECK(failed_at[9] - failed_at[8] >= 32s);
  CHECK(failed_at[9] - failed_at[8] < 45s);
}

TEST_CASE("a transfer fails without a connection, and can be started again") {
  World world;
  Sender from(world);
  from.place.write(10);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return from.failed[NodeId{9}] == 1; }, 60s));
  CHECK(from.sender->idle());
  Receiver to(world);
  from.sender->send(receiver_member, Term{2}, Index{1});
  for (int second = 0; second < 5; ++second) {
    world.scheduler.run_for(1s);
    from.sender->tick(waiting);
  }
  CHECK(from.sent.size() == 1);
}

TEST_CASE("a transfer fails if the receiver sends nothing for a minute (H14)") {
  World world;
  Sender from(world);
  Receiver to(world);
  from.place.write(100, 4000);
  world.scheduler.pause(&to.bulk, world.scheduler.now() + 10min);
  from.sender->send(receiver_member, Term{2}, Index{1});
  for (int second = 0; second < 55; ++second) {
    world.scheduler.run_for(1s);
    from.sender->tick(waiting);
  }
  CHECK(from.failed.empty());
  for (int second = 0; second < 15; ++second) {
    world.scheduler.run_for(1s);
    from.sender->tick(waiting);
  }
  CHECK(from.failed[NodeId{9}] == 1);
  CHECK(from.sender->idle());
}

TEST_CASE("a transfer that failed goes on with the same copy, because the log is kept for it") {
  World world;
  Sender from(world);
  Receiver to(world);
  from.place.write(100, 4000);
  world.scheduler.pause(&to.bulk, world.scheduler.now() + 70s);
  const auto tick_for = [&](int seconds) {
    for (int second = 0; second < seconds; ++second) {
      world.scheduler.run_for(1s);
      from.sender->tick(waiting);
    }
  };
  from.sender->send(receiver_member, Term{2}, Index{1});
  tick_for(69);
  REQUIRE(from.failed[NodeId{9}] == 1);
  from.place.write(100);
  CHECK(from.sender->first_needed() == Index{100});
  SUBCASE("the receiver comes back") {
    from.sender->send(receiver_member, Term{2}, Index{100});
    CHECK(from.sender->first_needed() == Index{100});
    tick_for(10);
    REQUIRE(from.sent[NodeId{9}].size() == 1);
    CHECK(from.sent[NodeId{9}][0].index == Index{100});
  }
  SUBCASE("the receiver stays away") {
    tick_for(61);
    CHECK_FALSE(from.sender->first_needed());
  }
}

TEST_CASE("the sender or the receiver can be destroyed at any step of a transfer (H15)") {
  World world;
  world.network.weather.chunk_max = 5000;
  world.network.weather.latency_max = 2ms;
  for (int steps = 0; steps < 400; steps += 7) {
    Sender from(world, "sender" + std::to_string(steps));
    Receiver to(world, "receiver" + std::to_string(steps));
    from.place.write(30, 4000);
    from.sender->send({NodeId{9}, "receiver" + std::to_string(steps) + ":1", true}, Term{2}, Index{1});
    for (int step = 0; step < steps; ++step) world.scheduler.step();
    if (steps % 2 == 0) {
      from.sender.reset();
      world.scheduler.run_for(2s);
    } else {
      to.receiver.reset();
      world.scheduler.run_for(2s);
    }
  }
}

TEST_CASE("the receiver refuses an invalid transfer and still accepts a valid one") {
  World world;
  Receiver to(world, "receiver", 1u << 20);
  Host host(world.network, world.scheduler, "raw");
  RawSender raw(world, host, 5);
  SUBCASE("the sender is not the leader") {
    to.leader = NodeId{6};
    raw.begin(2, 10, 100);
    REQUIRE(world.scheduler.run_until([&] { return !raw.answers.empty(); }, 10s));
    CHECK(raw.state() == 2);
  }
  SUBCASE("two transfers at once on one connection") {
    raw.begin(2, 10, 100);
    raw.begin(2, 10, 100);
  }
  SUBCASE("the connection ends in the middle") {
    raw.begin(2, 10, 1000);
    REQUIRE(world.scheduler.run_until([&] { return raw.state() == 0; }, 10s));
    raw.chunk(0, 500);
    REQUIRE(world.scheduler.run_until([&] { return raw.answers.size() == 2; }, 10s));
    CHECK(to.holds_files());
    world.network.reset("raw", "receiver");
    world.scheduler.run_for(30s);
    to.receiver->tick();
    world.scheduler.run_for(1s);
    CHECK(to.holds_files());  // the sender may come back
    world.scheduler.run_for(30s);
    to.receiver->tick();
  }
  SUBCASE("the snapshot is larger than bytes_max") {
    raw.begin(2, 10, (1u << 20) + 1);
    REQUIRE(world.scheduler.run_until([&] { return !raw.answers.empty(); }, 10s));
    CHECK(raw.state() == 2);
  }
  SUBCASE("the size is the largest possible number") {
    raw.begin(2, 10, std::numeric_limits<std::uint64_t>::max());
    REQUIRE(world.scheduler.run_until([&] { return !raw.answers.empty(); }, 10s));
    CHECK(raw.state() == 2);
  }
  SUBCASE("the sender has an earlier term") {
    raw.begin(1, 10, 100);
    REQUIRE(world.scheduler.run_until([&] { return !raw.answers.empty(); }, 10s));
    CHECK(raw.state() == 2);
  }
  SUBCASE("another snapshot is being installed") {
    Sender from(world);
    from.place.write(10);
    from.sender->send(receiver_member, Term{2}, Index{1});
    REQUIRE(world.scheduler.run_until([&] { return from.sent.size() == 1; }, 60s));
    REQUIRE(to.receiver->take(Index{10}));
    raw.begin(2, 10, 100);
    REQUIRE(world.scheduler.run_until([&] { return !raw.answers.empty(); }, 10s));
    CHECK(raw.state() == 2);
    CHECK(to.holds_files());  // it is being installed
    std::filesystem::remove_all(to.place.directory.incoming());
    to.receiver->release();
  }
  SUBCASE("a chunk comes before the transfer has begun") {
    raw.chunk(0, 10);
  }
  SUBCASE("the snapshot has no bytes") {
    raw.begin(2, 10, 0);
  }
  SUBCASE("the snapshot has index 0") {
    raw.begin(2, 0, 100);
  }
  SUBCASE("the first frame is too short") {
    REQUIRE(raw.link->send(frame_of(1, "x")));
  }
  SUBCASE("a frame has an unknown type") {
    REQUIRE(raw.link->send(frame_of(9, "x")));
  }
  SUBCASE("a chunk skips bytes") {
    raw.begin(2, 10, 1000);
    REQUIRE(world.scheduler.run_until([&] { return raw.state() == 0; }, 10s));
    raw.chunk(1, 10);
  }
  SUBCASE("a chunk goes beyond the announced size") {
    raw.begin(2, 10, 100);
    REQUIRE(world.scheduler.run_until([&] { return raw.state() == 0; }, 10s));
    raw.chunk(0, 101);
  }
  SUBCASE("the sender exceeds its window while the disk is paused") {
    raw.begin(2, 10, 1u << 20);
    REQUIRE(world.scheduler.run_until([&] { return raw.state() == 0; }, 10s));
    world.scheduler.pause(&to.bulk, world.scheduler.now() + 1s);
    for (std::uint64_t i = 0; i < 600; ++i) raw.chunk(i * 1000, 1000);
    world.scheduler.run_for(100ms);
    CHECK(raw.downs == 0);  // within the window
    raw.chunk(600'001, 1000);
  }
  SUBCASE("the hash is not the announced one") {
    raw.begin(2, 10, 100);
    REQUIRE(world.scheduler.run_until([&] { return raw.state() == 0; }, 10s));
    raw.chunk(0, 100);
    REQUIRE(world.scheduler.run_until([&] { return raw.answers.size() == 2; }, 10s));
    CHECK(raw.state() == 2);
    CHECK_FALSE(to.receiver->take(Index{1}));
  }
  if (raw.state() != 2) {
    REQUIRE(world.scheduler.run_until([&] { return raw.downs > 0; }, 10s));
  }
  world.scheduler.run_for(2s);
  CHECK_FALSE(to.holds_files());  // no part of it remains on the disk
  // A valid snapshot still arrives.
  Sender good(world, "good", 6);
  good.place.write(10);
  good.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return good.sent.size() == 1; }, 60s));
  CHECK(to.receiver->take(Index{10}));
}

TEST_CASE("a sender that does not wait for the receiver's disk is disconnected before it fills the memory") {
  World world;
  Receiver to(world);
  Host host(world.network, world.scheduler, "raw");
  RawSender raw(world, host, 5);
  raw.begin(2, 10, 64u << 20);
  REQUIRE(world.scheduler.run_until([&] { return raw.state() == 0; }, 10s));
  world.scheduler.pause(&to.bulk, world.scheduler.now() + 1h);
  constexpr std::size_t chunk = 256u << 10;
  for (std::uint64_t i = 0; i < 8; ++i) {
    raw.chunk(i * chunk, chunk);
    world.scheduler.run_for(100ms);
  }
  CHECK(raw.downs == 0);
  raw.chunk(8 * chunk, 1);
  REQUIRE(world.scheduler.run_until([&] { return raw.downs > 0; }, 10s));
}

TEST_CASE("a snapshot of a newer leader replaces that of an older one, but not the reverse") {
  World world;
  Receiver to(world);
  Host host(world.network, world.scheduler, "raw");
  RawSender old_leader(world, host, 5);
  RawSender new_leader(world, host, 6);
  old_leader.begin(3, 10, 1000);
  REQUIRE(world.scheduler.run_until([&] { return old_leader.state() == 0; }, 10s));
  new_leader.begin(4, 20, 1000);
  REQUIRE(world.scheduler.run_until([&] { return new_leader.state() == 0 && old_leader.downs == 1; }, 10s));
  old_leader.up = false;
  REQUIRE(world.scheduler.run_until([&] { return old_leader.up; }, 10s));
  old_leader.begin(3, 10, 1000);
  REQUIRE(world.scheduler.run_until([&] { return old_leader.state() == 2; }, 10s));
  new_leader.chunk(0, 500);
  REQUIRE(world.scheduler.run_until([&] { return new_leader.answers.size() == 2; }, 10s));
  CHECK(new_leader.state() == 0);
}

TEST_CASE("a chunk from another connection does not become part of a snapshot (F7)") {
  World world;
  Receiver to(world);
  Host host(world.network, world.scheduler, "raw");
  RawSender leader(world, host, 5);
  RawSender other(world, host, 6);
  leader.begin(2, 10, 1000);
  REQUIRE(world.scheduler.run_until([&] { return leader.state() == 0; }, 10s));
  other.chunk(0, 500);
  REQUIRE(world.scheduler.run_until([&] { return other.downs == 1; }, 10s));
  CHECK(leader.downs == 0);
  leader.chunk(0, 500);
  REQUIRE(world.scheduler.run_until([&] { return leader.answers.size() == 2; }, 10s));
  CHECK(leader.state() == 0);
  CHECK(other.answers.empty());
}

TEST_CASE("a transfer goes on where it was, even if only the sender has noticed that its connection broke") {
  World world;
  Receiver to(world);
  Host host(world.network, world.scheduler, "raw");
  RawSender broken(world, host, 1);
  broken.begin(2, 10, 1000);
  broken.chunk(0, 400);
  world.scheduler.run_for(1s);
  RawSender next(world, host, 1);
  next.begin(2, 10, 1000);
  world.scheduler.run_for(1s);
  REQUIRE_FALSE(next.answers.empty());
  CHECK(next.answers.back() == broken.answers.back());  // both name the bytes that were written
}

TEST_CASE("an invalid answer of the receiver ends the transfer") {
  World world;
  Sender from(world);
  from.place.write(10);
  Host host(world.network, world.scheduler, "receiver");
  net::Mux mux(host.loop, host.transport, {});
  REQUIRE(mux.listen("receiver:1"));
  std::string answer;
  SUBCASE("the answer is malformed") {
    answer = "x";
  }
  SUBCASE("it acknowledges more than was sent") {
    Encoder(answer).u8(0).u64(UINT64_MAX).bytes({});
  }
  SUBCASE("it reports the transfer as complete too early") {
    Encoder(answer).u8(1).u64(0).bytes({});
  }
  SUBCASE("it has an unknown state") {
    Encoder(answer).u8(3).u64(0).bytes({});
  }
  std::optional<net::LinkServer> server;
  server.emplace(
      host.loop, mux,
      net::LinkServer::Options{.tag = services::snapshots_tag,
                               .local = hello_of(9, "receiver:1"),
                               .log_sink = [](LogLevel, std::string_view) {}},
      net::LinkServer::Events{
          .up = [](auto, const net::Hello&) -> Result<void> { return {}; },
          .frame = [&](auto connection, const net::ReceivedFrame&) { server->send(connection, frame_of(3, answer)); },
          .down = [](auto, const Error&) {}});
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return from.failed[NodeId{9}] == 1; }, 10s));
  CHECK(from.sent.empty());
}

TEST_CASE("a received snapshot that is not installed for a minute is deleted") {
  World world;
  Sender from(world);
  Receiver to(world);
  from.place.write(10);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return from.sent.size() == 1; }, 60s));
  to.receiver->tick();
  world.scheduler.run_for(1s);
  CHECK(to.holds_files());
  world.scheduler.run_for(61s);
  to.receiver->tick();
  world.scheduler.run_for(1s);
  CHECK_FALSE(to.holds_files());
  CHECK_FALSE(to.receiver->take(Index{10}));
}

TEST_CASE("a snapshot whose index is not the announced one is refused") {
  World world;
  Receiver to(world);
  Place place;
  place.write(10);
  const auto copy = place.store->disk().copy(place.dir / "copy").value();
  Host host(world.network, world.scheduler, "raw");
  RawSender raw(world, host, 5);
  std::string body;
  Encoder(body).u64(2).u64(11).u64(2).u64(copy.bytes()).u64(copy.hash().high).u64(copy.hash().low);
  REQUIRE(raw.link->send(frame_of(1, body)));
  REQUIRE(world.scheduler.run_until([&] { return raw.state() == 0; }, 10s));
  std::string chunk;
  Encoder(chunk).u64(0).raw(copy.read(0, copy.bytes()).value());
  REQUIRE(raw.link->send(frame_of(2, chunk)));
  REQUIRE(world.scheduler.run_until([&] { return raw.answers.size() == 2; }, 10s));
  CHECK(raw.state() == 2);
  CHECK_FALSE(to.receiver->take(Index{1}));
}

TEST_CASE("a received snapshot cannot be taken after the transfer of a newer one has begun (F7)") {
  World world;
  Sender from(world);
  Receiver to(world);
  from.place.write(10);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return from.sent.size() == 1; }, 60s));
  Host host(world.network, world.scheduler, "raw");
  RawSender leader(world, host, 5);
  leader.begin(3, 20, 1000);
  REQUIRE(world.scheduler.run_until([&] { return leader.state() == 0; }, 10s));
  CHECK_FALSE(to.receiver->take(Index{1}));
}

TEST_CASE("if a receiver gets an older copy, the log is kept from the last entry of that copy (F13)") {
  World world;
  Sender from(world);
  Receiver to(world);
  from.place.write(10);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return from.sent[NodeId{9}].size() == 1; }, 60s));
  from.place.write(5);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return from.sent[NodeId{9}].size() == 2; }, 60s));
  CHECK(from.sent[NodeId{9}][1].index == Index{10});
  CHECK(from.sender->first_needed() == Index{10});
}

TEST_CASE("a receiver whose disk hangs keeps answering, so that the sender does not give up (F12)") {
  World world;
  Receiver to(world);
  Host host(world.network, world.scheduler, "raw");
  RawSender from(world, host, 1);
  world.scheduler.pause(&to.bulk, world.scheduler.now() + 1h);
  from.begin(2, 5, 1u << 20);
  for (int round = 0; round < 4; ++round) {
    world.scheduler.run_for(snapshot_patience / 2);
    const std::size_t before = from.answers.size();
    to.receiver->tick();
    CHECK(world.scheduler.run_until([&] { return from.answers.size() > before; }, 1s));
  }
}

TEST_CASE("a copy that the disk has changed is replaced, and its original does not count as damaged") {
  World world;
  Sender from(world);
  Receiver to(world);
  from.place.write(10, 100'000);
  from.sender->send(receiver_member, Term{2}, Index{1});
  const auto damage_copy = [&] {
    for (const auto& open : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code ignored;
      if (std::filesystem::read_symlink(open, ignored).string().find("state.copy") == std::string::npos) continue;
      return (std::fstream(open.path()).seekp(500'000) << '?').good();
    }
    return false;
  };
  REQUIRE(world.scheduler.run_until(damage_copy, 10s));
  REQUIRE(world.scheduler.run_until([&] { return !from.failed.empty(); }, 10s));
  from.sender->send(receiver_member, Term{2}, Index{1});
  world.scheduler.run_for(2s);
  from.sender->tick(waiting);
  CHECK(world.scheduler.run_until([&] { return !from.sent.empty(); }, 10s));
  CHECK_FALSE(from.is_damaged);
}

TEST_CASE("a receiver that refuses its snapshots does not keep the log from being trimmed") {
  World world;
  Sender from(world);
  Receiver to(world, "receiver", 1);
  from.place.write(10);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return !from.failed.empty(); }, 10s));
  from.sender->send(receiver_member, Term{2}, Index{1});
  from.place.write(10);
  REQUIRE(from.place.store->disk().checkpoint());
  from.sender->tick(waiting);
  from.sender->drop_refused_copy(1);
  CHECK(from.sender->first_needed() == Index{10});
  from.sender->drop_refused_copy(1u << 20);
  CHECK(from.sender->first_needed() == Index{20});
}

TEST_CASE("a snapshot that is much larger than the window arrives at the first attempt") {
  World world;
  Sender from(world);
  Receiver to(world);
  from.place.write(4 * snapshot_window_bytes / snapshot_chunk_bytes, snapshot_chunk_bytes);
  from.sender->send(receiver_member, Term{2}, Index{1});
  REQUIRE(world.scheduler.run_until([&] { return !from.sent.empty() || !from.failed.empty(); }, 60s));
  CHECK(from.failed.empty());
}

TEST_SUITE_END();

}  // namespace transfer_test
