// A bad day of a cluster, as its operator sees it: `flotilla status` says each time what is wrong and what to do next, and
// the operator does just that.
#include <csignal>
#include <string>

#include <doctest/doctest.h>

#include "cli/served_cluster.hpp"

using namespace flotilla::test;

namespace {

constexpr auto healthy = "healthy, 3 of 3 voters work, 1 may fail";

}  // namespace

TEST_SUITE_BEGIN("cli");

TEST_CASE("on a bad day, each status says what is wrong and what to do next") {
  ServedCluster cluster;
  REQUIRE(cluster.run("put", "accounts alice 90").status == 0);

  // One member is killed, and its disk is lost.
  cluster[1].end(SIGKILL);
  cluster.shows(1, {"degraded, 2 of 3 voters work, none may fail", cluster.address(1) + " does not answer",
                    "If its disk is lost, start it with an empty directory."});
  REQUIRE(cluster.run("put", "accounts bob 50").status == 0);
  cluster.wipe(1);
  cluster[1].start();
  cluster.shows(0, {healthy}, 1);
  CHECK(cluster.run("get", "--local accounts bob", 1).output == "50\n");

  // A rolling restart. Commands succeed in each step.
  for (std::size_t i = 0; i < 3; ++i) {
    REQUIRE(cluster[i].end(SIGTERM) == 0);
    CHECK(cluster.run("put", "accounts carol " + std::to_string(i), (i + 1) % 3).status == 0);
    cluster[i].start();
    CHECK(has(cluster.run("status", "--wait"), healthy));
  }

  // Two members are killed. Local reads go on.
  cluster[1].end(SIGKILL);
  cluster[2].end(SIGKILL);
  cluster.shows(
      2, {"UNAVAILABLE, 1 of 3 voters works, 2 are needed", "1 more voter is enough", "`flotilla recover DIR...`"});
  CHECK(cluster.run("get", "--local accounts alice").output == "90\n");

  // Their disks are lost, too. Empty members do not help, so the status names only the recovery.
  for (const std::size_t lost : {1, 2}) {
    cluster.wipe(lost);
    cluster[lost].start();
  }
  cluster.shows(2, {"The others have lost their data", "`flotilla recover DIR...`"});
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(cluster[i].end(SIGTERM) == 0);
  const Ran recovered = flotilla_program("recover --yes " + cluster.directory(0));
  REQUIRE_MESSAGE(recovered.status == 0, recovered.output);
  cluster[0].start();
  for (const std::size_t lost : {1, 2}) {
    cluster.wipe(lost);
    cluster[lost].start();
  }
  cluster.shows(0, {healthy});
  CHECK(cluster.run("get", "accounts carol", 2).output == "2\n");
}

TEST_SUITE_END();
