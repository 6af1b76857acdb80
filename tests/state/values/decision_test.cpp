#include "state/values/decision.hpp"

#include <doctest/doctest.h>

#include <string>

#include "flotilla/caller.hpp"

namespace flotilla::state::decision_test {

struct Crashes {
  /// Each state passes through its row, as it does at a start.
  void decide(Decision::Kind kind, CrashingInput input) {
    decided =
        decode_decided(encode(Decided::after(
                           &decided, {.kind = kind, .entry = Index{1}, .input = std::move(input), .index = Index{2}})))
            .value();
  }
  void crash(std::string_view caller, unsigned times = 1, const std::string& command = "order") {
    for (unsigned i = 0; i < times; ++i) decide(Decision::Kind::fail, {command, ++hash, {7}, std::string(caller)});
  }
  bool refuses(std::string_view caller, std::uint64_t build = 7) const {
    return decided.suspends("order", caller, {build});
  }

  Decided decided;
  std::uint64_t hash = 0;
};

TEST_CASE("a command is suspended first for the caller whose inputs crash it, and for all after three named callers") {
  Crashes cluster;
  cluster.crash("ann", 2);
  CHECK_FALSE(cluster.refuses("ann"));
  cluster.crash("ann", 10);
  cluster.crash(model::visitor, 10);
  cluster.crash("bob");
  CHECK(cluster.refuses("ann"));
  CHECK(cluster.refuses(model::visitor));
  CHECK_FALSE(cluster.refuses("bob"));
  CHECK_FALSE(cluster.refuses(""));
  cluster.crash("cat");
  CHECK(cluster.refuses(""));
  CHECK(cluster.refuses("dan"));
  CHECK_FALSE(cluster.refuses("ann", 8));
}

TEST_CASE("three inputs of the application suspend only their command, and never one of the library") {
  Crashes cluster;
  for (const char* const command : {"other", "__transaction", "__schema"}) cluster.crash("", 3, command);
  CHECK_FALSE(cluster.refuses(""));
  CHECK(cluster.decided.suspends("other", "ann", {7}));
  CHECK_FALSE(cluster.decided.suspends("__transaction", "", {7}));
  CHECK_FALSE(cluster.decided.suspends("__schema", "", {7}));
}

TEST_CASE("an operator's suspension outlasts builds and other crashes, and a resumption ends both kinds") {
  Crashes cluster;
  cluster.crash("", 3);
  cluster.decide(Decision::Kind::suspend, {.command = "order", .builds = {}});
  SUBCASE("alone") {}
  SUBCASE("after many crashes") {
    cluster.crash("", Decided::inputs_max, "other");
  }
  CHECK(cluster.refuses("ann", 8));
  cluster.decide(Decision::Kind::resume, {.command = "order", .builds = {}});
  CHECK_FALSE(cluster.refuses("ann"));
}

}  // namespace flotilla::state::decision_test
