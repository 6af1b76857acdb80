#include "db/open/rejoin.hpp"

#include <algorithm>

#include "datadir/layout.hpp"
#include "datadir/set_aside.hpp"
#include "support/change_bytes.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::test {
namespace {

using namespace std::chrono_literals;

TEST_CASE("a member finds damage that nobody reads, and gets a copy") {
  Cluster cluster(3, [](Options& options) { options.check_interval = 20ms; });
  cluster[1].command_until_known("put", {"key", "a precious value"}).value();
  eventually([&] { return cluster[1].status().checks_done > 0; });
  const std::uint64_t copies = cluster[1].status().snapshots_installed;
  REQUIRE(change_bytes(cluster.options(1).data_dir / "state/data.mdb", "precious", "specious") > 0);
  eventually([&] { return cluster[1].status().snapshots_installed > copies; });
  CHECK(get(cluster[1], "key") == "a precious value");
}

TEST_CASE("a member with a damaged log rejoins only if it may, and only beside a healthy majority") {
  Cluster cluster(3);
  for (const char* const value : {"a precious value", "later", "last"})
    cluster[1].command_until_known("put", {value, value}).value();
  const NodeId old = cluster.id(1);
  cluster.stop(1);
  Options& options = cluster.options(1);
  for (const auto& file : std::filesystem::directory_iterator(options.data_dir / "log"))
    change_bytes(file, "precious", "specious");
  const auto refusal = [&] {
    Options hasty = options;
    hasty.command_timeout = 0s;
    const auto db = DB::open(hasty, test_commands());
    return db ? Errc() : db.error().errc();
  };
  CHECK(refusal() == Errc::damaged);
  options.rejoin_if_damaged = true;
  cluster.stop(2);
  CHECK(refusal() == Errc::damaged);
  CHECK_FALSE(std::filesystem::exists(options.data_dir / "damaged"));
  cluster.start(2);
  options.command_timeout = 60s;
  SUBCASE("at once") {}
  SUBCASE("after an interruption") {
    std::filesystem::create_directory(options.data_dir / "damaged.tmp");
    std::filesystem::rename(options.data_dir / "log", options.data_dir / "damaged.tmp/log");
  }
  cluster.start(1);
  CHECK(cluster.id(1) != old);
  eventually([&] {
    const std::vector<MemberInfo> members = cluster[1].status().members;
    return std::ranges::count_if(members, [&](const MemberInfo& one) { return one.voter && one.id != old; }) == 3;
  });
  cluster[1].barrier().get().value();
  CHECK(get(cluster[1], "a precious value") == "a precious value");
  for (const char* const name : {"node", "log/synced", "state/data.mdb"})
    CHECK(std::filesystem::exists(options.data_dir / "damaged" / name));
}

TEST_CASE("only a healthy majority of its own cluster makes a member dispensable") {
  const datadir::Identity own{.cluster_id = {1, 1}, .node_id = NodeId{3}};
  const auto is_dispensable = [&](const std::function<void(Status&, Status&)>& change) {
    Status leader{.cluster_id = own.cluster_id, .node_id = NodeId{1}, .role = Role::leader};
    leader.members = {{NodeId{1}, "a:1", true}, {NodeId{2}, "b:1", true}, {NodeId{3}, "c:1", true}};
    Status follower{.cluster_id = own.cluster_id, .node_id = NodeId{2}};
    change(leader, follower);
    return db::check_dispensable({leader, follower}, "c:1", own).has_value();
  };
  CHECK(is_dispensable([](Status&, Status&) {}));
  CHECK_FALSE(is_dispensable([](Status&, Status& follower) { follower.fenced = true; }));
  CHECK_FALSE(is_dispensable([](Status&, Status& follower) { follower.not_ready = "behind"; }));
  CHECK_FALSE(is_dispensable([](Status& leader, Status& follower) { follower = leader; }));
  CHECK_FALSE(is_dispensable([](Status& leader, Status& follower) {
    leader.cluster_id = follower.cluster_id = {2, 2};
  }));
  CHECK_FALSE(is_dispensable([](Status& leader, Status&) { leader.role = Role::candidate; }));
  CHECK_FALSE(is_dispensable([](Status& leader, Status&) { leader.members[1].voter = false; }));
  CHECK_FALSE(is_dispensable([](Status& leader, Status&) { leader.members[2].id = NodeId{4}; }));
  CHECK_FALSE(is_dispensable([](Status& leader, Status&) { leader.next_members = leader.members; }));
}

TEST_CASE("a directory is not set aside during a recovery, and forms no cluster afterwards") {
  const TempDir directory;
  const Options options = test_options(directory / "data");
  REQUIRE(DB::open(options, {}).value().close());
  const auto confirm = [](const auto&) -> Result<Address> { return "a:1"; };
  files::FileSystem& files = files::posix_file_system();
  REQUIRE(datadir::begin_change(files, options.data_dir, "recover", "Run it again"));
  CHECK_FALSE(datadir::set_aside(options.data_dir, confirm));
  REQUIRE(datadir::end_change(files, options.data_dir, "recover"));
  CHECK(datadir::set_aside(options.data_dir, confirm));
  CHECK(datadir::read_expected(files, options.data_dir).value() == "a:1");
}

}  // namespace
}  // namespace flotilla::test
