#include "raft/tail.hpp"

#include <map>

#include "base/random.hpp"
#include "raft/cluster.hpp"
#include "raft/log_writes.hpp"

using namespace flotilla;
using namespace flotilla::raft;
using namespace flotilla::raft::testing;

TEST_SUITE_BEGIN("raft.tail");

TEST_CASE("an unknown term is reported as unknown, never as zero (B7, E11)") {
  Tail tail(Index{10}, Term{3}, 0);
  tail.append(entry(11, 3));
  tail.append(entry(12, 5));
  CHECK_FALSE(tail.term_at(Index{9}).has_value());
  CHECK(tail.term_at(Index{10}) == Term{3});
  CHECK(tail.term_at(Index{12}) == Term{5});
  CHECK_FALSE(tail.term_at(Index{13}).has_value());
}

TEST_CASE("only the place before the first entry has term zero") {
  const Tail tail(Index{}, Term{}, 0);
  CHECK(tail.term_at(Index{}) == Term{});
  CHECK(tail.last_index() == Index{});
}

TEST_CASE("a slice ends before the first entry that does not fit, but has at least one (B5)") {
  Tail tail(Index{}, Term{}, 0);
  tail.append(entry(1, 1, "a"));
  tail.append(entry(2, 1, std::string(1000, 'b')));
  tail.append(entry(3, 1, "c"));
  CHECK(tail.slice(Index{1}, Index{3}, 100).size() == 1);
  CHECK(tail.slice(Index{2}, Index{3}, 1).size() == 1);
  CHECK(tail.slice(Index{1}, Index{3}, 1u << 20).size() == 3);
  CHECK(tail.slice(Index{1}, Index{2}, 1u << 20).size() == 2);
}

TEST_CASE("the terms and the time of entries stay known after the entries have left memory") {
  Tail tail(Index{}, Term{}, 0);
  for (std::uint64_t i = 1; i <= 10; ++i) {
    Entry next = entry(i, 1 + i / 4, "x");
    next.time = 100 + i;
    tail.append(next);
  }
  for (std::uint64_t i = 1; i <= 6; ++i) CHECK(tail.pop().index == Index{i});
  CHECK(tail.memory_first_index() == Index{7});
  CHECK_FALSE(tail.in_memory(Index{6}));
  CHECK(tail.term_at(Index{3}) == Term{1});
  CHECK(tail.bytes(Index{6}, Index{10}) == 4 * (record_header_bytes + 1));
  while (tail.in_memory(Index{10})) tail.pop();
  CHECK(tail.last_time() == 110);
  CHECK(tail.last_term() == Term{3});
  tail.forget_terms(Index{5});
  CHECK_FALSE(tail.term_at(Index{4}).has_value());
  CHECK(tail.term_at(Index{5}) == Term{2});
  CHECK(tail.broken() == nullptr);
}

TEST_CASE("after random appends, truncations and evictions, the terms are those of a plain vector (B21)") {
  Random random(7);
  for (int run = 0; run < 200; ++run) {
    Tail tail(Index{5}, Term{2}, 0);
    std::vector<std::uint64_t> terms{2};  // of 5 ...
    for (int step = 0; step < 60; ++step) {
      const std::uint64_t last = 4 + terms.size();
      switch (random.below(4)) {
        case 0:
        case 1: {
          const std::uint64_t term = terms.back() + (random.below(4) == 0 ? 1 : 0);
          tail.append(entry(last + 1, term, std::string(random.below(9), 'x')));
          terms.push_back(term);
          break;
        }
        case 2: {
          const std::uint64_t lowest = tail.memory_first_index().value - 1;
          const std::uint64_t kept = lowest + random.below(last - lowest + 1);
          tail.truncate(Index{kept});
          terms.resize(kept - 4);
          break;
        }
        case 3:
          for (const Index through{5 + random.below(last - 4)}; tail.in_memory(through);) tail.pop();
          break;
      }
      const char* broken = tail.broken();
      REQUIRE_MESSAGE(broken == nullptr, broken);
      for (std::uint64_t index = 5; index < 5 + terms.size(); ++index) {
        REQUIRE(tail.term_at(Index{index}) == Term{terms[index - 5]});
      }
      const std::uint64_t wanted = 1 + random.below(terms.back() + 1);
      std::optional<Index> expected;
      for (std::uint64_t index = 5; index < 5 + terms.size(); ++index) {
        if (terms[index - 5] <= wanted) expected = Index{index};
      }
      REQUIRE(tail.last_not_above(Term{wanted}, tail.last_index()) == expected);
    }
  }
}

TEST_SUITE_END();

TEST_SUITE_BEGIN("raft.durability");

TEST_CASE("an entry is durable when its write and all writes before it are complete") {
  LogWrites writes(Index{3});
  const std::uint64_t first = writes.take(Index{5});
  const std::uint64_t second = writes.take(Index{9});
  CHECK(writes.complete(first));
  CHECK(writes.stable_index() == Index{5});
  CHECK(writes.complete(second));
  CHECK(writes.stable_index() == Index{9});
  CHECK_FALSE(writes.complete(first));
}

TEST_CASE("a write that completes late proves nothing about the entries that replaced its own (B9, B11)") {
  LogWrites writes(Index{3});
  const std::uint64_t old_write = writes.take(Index{9});
  writes.truncate(Index{5});
  const std::uint64_t new_write = writes.take(Index{9});
  writes.complete(old_write);
  CHECK(writes.stable_index() == Index{5});
  writes.complete(new_write);
  CHECK(writes.stable_index() == Index{9});
}

TEST_CASE("an entry that left the log no longer counts as durable") {
  LogWrites writes(Index{9});
  writes.truncate(Index{5});
  CHECK(writes.stable_index() == Index{5});
  CHECK(writes.queued_index() == Index{5});
}

TEST_CASE("a Ready without entries is complete together with those before it") {
  LogWrites writes(Index{3});
  writes.take(Index{5});
  const std::uint64_t empty = writes.take(Index{5});
  CHECK(writes.complete(empty));
  CHECK(writes.stable_index() == Index{5});
  CHECK(writes.persisted() == 2);
}

TEST_SUITE_END();
