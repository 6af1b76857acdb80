#include "member/apply/calls.hpp"

#include <doctest/doctest.h>

#include "support/options.hpp"

using flotilla::Bytes;
using flotilla::Errc;
using flotilla::Error;
using flotilla::Result;
using flotilla::member::Calls;
using flotilla::member::Done;

namespace {

Done ignore() {
  return Done(flotilla::Completion([](Result<Bytes>) {}));
}

std::uint64_t begin(Calls& calls, std::size_t bytes = 1) {
  Done done = ignore();
  return calls.begin(bytes, done).value().id.sequence;
}

}  // namespace

TEST_SUITE_BEGIN("member.calls");

TEST_CASE("a call can be ended only once") {
  const flotilla::Options options = flotilla::test::pending_limits(100, 10);
  Calls calls(7, options);
  int ended = 0;
  Done done(flotilla::Completion([&](Result<Bytes>) { ++ended; }));
  const auto ticket = calls.begin(1, done);
  REQUIRE(ticket);
  CHECK(ticket->id.session == 7);
  auto first = calls.take(ticket->id.sequence);
  REQUIRE(first);
  (*first)(Bytes("x"));
  CHECK_FALSE(calls.take(ticket->id.sequence));
  CHECK(ended == 1);
  CHECK(calls.size() == 0);
}

TEST_CASE("calls are numbered in order, and acknowledged_below is the oldest pending one (B13)") {
  const flotilla::Options options = flotilla::test::pending_limits(100, 10);
  Calls calls(7, options);
  Done done = ignore();
  CHECK(calls.begin(1, done).value().acknowledged_below == 1);
  const std::uint64_t second = begin(calls);
  const std::uint64_t third = begin(calls);
  CHECK(second == 2);
  static_cast<void>(calls.take(second));
  Done fourth = ignore();
  CHECK(calls.begin(1, fourth).value().acknowledged_below == 1);
  static_cast<void>(calls.take(1));
  Done fifth = ignore();
  CHECK(calls.begin(1, fifth).value().acknowledged_below == third);
}

TEST_CASE("a call beyond the limit of bytes or calls fails with overloaded until other calls have ended") {
  const flotilla::Options options = flotilla::test::pending_limits(100, 3);
  Calls calls(7, options);
  const std::uint64_t first = begin(calls, 60);
  Done done = ignore();
  CHECK(calls.begin(60, done).error() == Errc::overloaded);
  begin(calls, 20);
  begin(calls, 20);
  CHECK(calls.begin(0, done).error() == Errc::overloaded);
  static_cast<void>(calls.take(first));
  CHECK(calls.begin(60, done));
}

TEST_CASE("a call that is larger than the limit is accepted if no other call is pending") {
  const flotilla::Options options = flotilla::test::pending_limits(100, 3);
  Calls calls(7, options);
  CHECK(begin(calls, 1000) == 1);
}

TEST_CASE("a call that is refused keeps its completion, so the caller can still end it") {
  const flotilla::Options options = flotilla::test::pending_limits(100, 3);
  Calls calls(7, options);
  calls.refuse_new(Error(Errc::stopped));
  bool ended = false;
  Done done(flotilla::Completion([&](Result<Bytes> result) { ended = result.error() == Errc::stopped; }));
  const auto ticket = calls.begin(1, done);
  REQUIRE_FALSE(ticket);
  done(flotilla::fail(ticket.error()));
  CHECK(ended);
}

TEST_CASE("an exception from a completion does not reach the thread that completes calls") {
  Done done(flotilla::Completion([](Result<Bytes>) { throw 1; }));
  CHECK_NOTHROW(done(Bytes()));
}

TEST_CASE("a call fails with overloaded if outstanding_max calls have begun since the oldest pending one") {
  const flotilla::Options options = flotilla::test::pending_limits(1u << 30, 1u << 30);
  Calls calls(7, options);
  begin(calls);
  for (std::uint64_t i = 1; i < flotilla::member::outstanding_max; ++i) static_cast<void>(calls.take(begin(calls)));
  Done done = ignore();
  const auto refused = calls.begin(1, done);
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::overloaded);
}

TEST_SUITE_END();
