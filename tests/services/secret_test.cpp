// Clusters whose members recognise each other by a secret. Real members run in virtual time.
#include <fstream>

#include <doctest/doctest.h>

#include "flotilla/testing.hpp"
#include "net/tls/secrets.hpp"
#include "support/supervised.hpp"

using namespace flotilla;
using namespace std::chrono_literals;

namespace {

std::filesystem::path make_secret(const std::filesystem::path& path) {
  std::ofstream(path) << net::new_secret();
  std::filesystem::permissions(path, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  return path;
}

Commands put() {
  return Commands().add("put", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table("t").put(args[0], args[1]);
    return Bytes();
  });
}

}  // namespace

TEST_SUITE_BEGIN("member.secret");

TEST_CASE("a cluster with a secret survives crashes and partitions like any other") {
  const test::TempDir dir;
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    CAPTURE(seed);
    testing::ClusterOptions options{.seed = seed};
    options.options.secret_file = make_secret(dir / std::to_string(seed));
    options.options.trailing_entries = 10;
    testing::Cluster cluster(put(), options);
    std::size_t written = 0;
    const std::function<void()> client = [&] {
      cluster.command(cluster.random() % cluster.size(), "put", {std::to_string(cluster.random() % 100), "v"},
                      [&](const Result<Bytes>& result) { written += result ? 1 : 0; });
      cluster.after(20ms, client);
    };
    client();
    cluster.run_with_faults(10s);
    const Result<void> agreed = cluster.settle();
    if (!agreed) FAIL(agreed.error().message());
    CHECK(written > 50);
  }
}

TEST_CASE("a member with another secret does not take part, and says why") {
  sim::Supervised members;
  const auto secret = make_secret(members.directory / "secret");
  for (const auto& member : members.all) member->options().secret_file = secret;
  members.start_all();
  members.await_whole();
  members.close(2);
  members[2].options().secret_file = make_secret(members.directory / "another");
  members.start(2);
  members.scheduler.run_for(20s);
  REQUIRE(members[2].status().no_leader);
  CHECK(sim::mentions(members[2].status().no_leader->message(), "Options::secret_file"));
  members.write(0, 10);
  members.close(2);
  members[2].options().secret_file = secret;
  members.start(2);
  members.await_whole();
  members.check_equal();
}

TEST_SUITE_END();
