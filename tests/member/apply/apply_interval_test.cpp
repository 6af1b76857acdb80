// How soon a member applies entries that no call on it waits for. Three real members run in virtual time.
#include <doctest/doctest.h>

#include "support/sim_members.hpp"

using namespace flotilla;
using namespace flotilla::sim;
using namespace std::chrono_literals;

namespace {

constexpr Duration step = 100us;

/// Calls a command on the leader every millisecond.
void load(Members& members, std::size_t calls, const std::function<void()>& at_each_step) {
  SimMember* const leader = members.leader();
  REQUIRE(leader != nullptr);
  for (std::size_t call = 0; call < calls; ++call) {
    leader->append("k" + std::to_string(call), false, 10s);
    for (Duration passed{}; passed < 1ms; passed += step) {
      members.scheduler.run_for(step);
      at_each_step();
    }
  }
}

}  // namespace

TEST_SUITE_BEGIN("member.apply_interval");

TEST_CASE("voters apply at once, whatever apply_interval says") {
  Members members([](MemberOptions& options) { options.apply_interval = 10s; });
  load(members, 20, [] {});
  members.scheduler.run_for(50ms);
  CHECK(members.follower()->status().applied_index == members.leader()->status().last_index);
}

TEST_CASE("an idle learner applies all entries of one apply_interval together, and not later") {
  const std::chrono::milliseconds interval = 5ms;
  Members members([interval](MemberOptions& options) {
    options.apply_interval = interval;
    options.checkpoint_log_bytes = options.checkpoint_growth_bytes = 256u << 10;  // the map is small
  });
  SimMember* const learner = &members.add_learner();
  constexpr std::size_t calls = 400;
  std::size_t batches = 0;
  Index applied = learner->status().applied_index;
  Duration behind_since = members.scheduler.now();
  Duration published_at{};
  Duration longest{};
  load(members, calls, [&] {
    const Status status = learner->status();
    if (std::exchange(applied, status.applied_index) != status.applied_index) {
      // The entries of one interval may be published in several parts.
      batches += members.scheduler.now() - std::exchange(published_at, members.scheduler.now()) > 1ms ? 1U : 0U;
      behind_since = members.scheduler.now();
    }
    if (status.applied_index == status.commit_index) behind_since = members.scheduler.now();
    longest = std::max(longest, members.scheduler.now() - behind_since);
  });
  CHECK(batches <= calls * 1ms / interval + 1);
  CHECK(batches >= calls * 1ms / interval / 2);
  CHECK(longest <= interval + 1ms);  // waiting for the applier, and the steps of this test
  members.scheduler.run_for(interval + 10ms);
  CHECK(learner->status().applied_index == members.leader()->status().applied_index);
}

TEST_CASE("under load, a learner from which no one reads applies 20 intervals together, until a read comes") {
  Members members([](MemberOptions& options) {
    options.apply_interval = 5ms;
    options.subscribes = false;
    options.checkpoint_log_bytes = options.checkpoint_growth_bytes = 256u << 10;
  });
  SimMember* const learner = &members.add_learner();
  const auto largest_batch = [&] {
    std::uint64_t largest = 0;
    Index applied = learner->status().applied_index;
    load(members, 250, [&] {
      const Index now = learner->status().applied_index;
      largest = std::max(largest, now - std::exchange(applied, now));
    });
    return largest;
  };
  CHECK(largest_batch() == doctest::Approx(100).epsilon(0.1));
  learner->read_local("k");
  load(members, 30, [] {});  // the learner notices the read at its next tick
  CHECK(largest_batch() <= 10);
}

TEST_CASE("apply_interval does not delay calls, reads, full batches or the first command after a pause") {
  Members members([](MemberOptions& options) { options.apply_interval = 10s; });
  SimMember* const learner = &members.add_learner();
  const auto caught_up = [&] { return learner->status().applied_index >= members.leader()->status().applied_index; };
  SUBCASE("a call") {
    load(members, 20, [] {});
    REQUIRE_FALSE(caught_up());
    learner->append("k", false, 10s);
    CHECK(members.scheduler.run_until([&] { return learner->pending_calls() == 0; }, 100ms));
    CHECK(caught_up());
  }
  SUBCASE("a read") {
    load(members, 20, [] {});
    REQUIRE_FALSE(caught_up());
    learner->read_linearizable("k", 10s);
    CHECK(members.scheduler.run_until(caught_up, 100ms));
  }
  SUBCASE("the first command after a pause") {
    members.scheduler.run_for(11s);
    members.leader()->append("k", false, 10s);
    const Index before = learner->status().applied_index;
    CHECK(members.scheduler.run_until([&] { return learner->status().applied_index > before; }, 100ms));
  }
  SUBCASE("a full batch") {
    const Index before = learner->status().applied_index;
    load(members, 3, [] {});
    for (int call = 0; call < 200; ++call) members.leader()->append("k" + std::to_string(call), false, 10s);
    CHECK(members.scheduler.run_until([&] { return learner->status().applied_index - before >= 64; }, 100ms));
  }
}

TEST_SUITE_END();
