#include "member/requests/reads.hpp"

#include <doctest/doctest.h>

#include <vector>

#include "support/led_core.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::member::Reads;

namespace {

raft::Core follower() {
  return test::core_of(test::voters(2));
}

struct Ended {
  std::vector<Result<Index>> results;
  IndexCompletion done() {
    return [this](Result<Index> result) { results.push_back(std::move(result)); };
  }
};

}  // namespace

TEST_SUITE_BEGIN("member.reads");

TEST_CASE("barriers of one turn share a request and end once the read index is applied (C11)") {
  Reads reads(0);
  raft::Core core = follower();
  Ended ended;
  reads.add({1s, ended.done()}, Index{5});
  reads.add({1s, ended.done()}, Index{5});
  reads.request(core);
  reads.answer({1, Index{7}}, Index{5});
  CHECK(ended.results.empty());
  reads.applied(Index{6});
  CHECK(ended.results.empty());
  reads.applied(Index{8});
  REQUIRE(ended.results.size() == 2);
  CHECK(ended.results[0] == Index{8});
  CHECK(reads.size() == 0);
}

TEST_CASE("a barrier ends immediately if its read index is already applied") {
  Reads reads(0);
  raft::Core core = follower();
  Ended ended;
  reads.add({1s, ended.done()}, Index{5});
  reads.request(core);
  reads.answer({1, Index{5}}, Index{5});
  CHECK(ended.results.size() == 1);
}

TEST_CASE("a barrier that no leader confirmed is requested again under a new id until its deadline") {
  Reads reads(0);
  raft::Core core = follower();
  Ended ended;
  reads.add({1s, ended.done()}, Index{5});
  reads.request(core);
  reads.answer({1, std::nullopt}, Index{5});
  reads.tick(500ms, false);
  CHECK(ended.results.empty());
  reads.request(core);
  reads.answer({1, Index{5}}, Index{5});  // an answer to the first request proves nothing
  CHECK(ended.results.empty());
  reads.answer({2, std::nullopt}, Index{5});
  reads.tick(1s, false);
  REQUIRE(ended.results.size() == 1);
  CHECK(ended.results[0].error() == Errc::no_leader);
}

TEST_CASE("a barrier that waits for the answer of the leader ends by its deadline") {
  Reads reads(0);
  raft::Core core = follower();
  Ended ended;
  reads.add({1s, ended.done()}, Index{5});
  reads.request(core);
  reads.tick(999ms, true);
  CHECK(ended.results.empty());
  reads.tick(1s, true);
  REQUIRE(ended.results.size() == 1);
  CHECK(ended.results[0].error() == Errc::timeout);
  CHECK(reads.size() == 0);
}

TEST_CASE("a barrier that waits for apply ends by its deadline") {
  Reads reads(0);
  Ended ended;
  reads.add({1s, ended.done(), Index{9}}, Index{5});
  reads.tick(999ms, true);
  CHECK(ended.results.empty());
  reads.tick(1s, true);
  REQUIRE(ended.results.size() == 1);
  CHECK(ended.results[0].error() == Errc::timeout);
  CHECK(reads.size() == 0);
}

TEST_CASE("end_all() ends every barrier, whatever it waits for") {
  Reads reads(0);
  raft::Core core = follower();
  Ended ended;
  reads.add({1s, ended.done()}, Index{5});
  reads.request(core);
  reads.add({1s, ended.done()}, Index{5});
  reads.add({1s, ended.done(), Index{9}}, Index{5});
  reads.end_all(Error(Errc::closed));
  CHECK(ended.results.size() == 3);
  CHECK(reads.size() == 0);
}

TEST_CASE("a barrier does not use the answer to a request that was sent before it began (C6)") {
  Reads reads(0);
  raft::Core core = follower();
  Ended early, late;
  reads.add({1s, early.done()}, Index{5});
  reads.request(core);
  reads.add({1s, late.done()}, Index{5});
  reads.answer({1, Index{5}}, Index{5});
  CHECK(early.results.size() == 1);
  CHECK(late.results.empty());
}

TEST_CASE("end_all() ends a barrier that waits to be requested again") {
  Reads reads(0);
  raft::Core core = follower();
  Ended ended;
  reads.add({1s, ended.done()}, Index{5});
  reads.request(core);
  reads.answer({1, std::nullopt}, Index{5});
  reads.end_all(Error(Errc::closed));
  REQUIRE(ended.results.size() == 1);
  CHECK(ended.results[0].error() == Errc::closed);
}

TEST_SUITE_END();
