// Members that were restored from a backup, and members that find a second cluster.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "repair/restore.hpp"
#include "support/rounds.hpp"
#include "support/temp_dir.hpp"
#include "testing/machine.hpp"

namespace flotilla::sim {
namespace {

using namespace std::chrono_literals;

class Machine : public testing::Machine {
 public:
  using testing::Machine::Machine;

  /// Copies a real directory to the empty disk.
  void load(const std::filesystem::path& from) {
    files::FileSystem& disk = disk_files();
    for (const auto& entry : std::filesystem::recursive_directory_iterator(from)) {
      const std::filesystem::path path = options().data_dir / entry.path().lexically_relative(from);
      if (entry.is_symlink()) {
        REQUIRE(disk.make_link(std::filesystem::read_symlink(entry), path));
      } else if (entry.is_directory()) {
        REQUIRE(disk.make_directory(path));
      } else if (path.filename() != "lock.mdb") {
        REQUIRE(
            files::write_file_durably(disk, path, files::read_file(files::posix_file_system(), entry.path()).value()));
      }
      REQUIRE(disk.sync_directory(path.parent_path()));
    }
  }
};

/// Three machines that list each other. None of them runs at first.
class Site {
 public:
  explicit Site(std::uint64_t seed = 1) : scheduler(seed) {
    commands_.add("put", [](WriteTxn& txn, const Args& args) {
      return txn.table("t").put(args[0], "1").map([](auto&&...) { return Bytes(); });
    });
    for (const char* const host : {"10.0.0.1", "10.0.0.2", "10.0.0.3"}) {
      all.push_back(machine(host));
      all.back()->options().cluster = {"10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000"};
    }
  }

  /// Makes a backup of a new cluster that has this one key.
  std::filesystem::path backup(const std::string& key) {
    const auto source = machine("10.0.1.1");
    source->options().bootstrap = true;
    REQUIRE(start(*source));
    REQUIRE(put(*source, key));
    source->close();
    scheduler.run_for(3s);
    const std::filesystem::path file = directory_ / key;
    const auto store =
        state::Store::open({.directory = source->options().data_dir / "state", .map_size = source->options().map_size},
                           commands_)
            .value();
    REQUIRE(store->disk().backup(file, ClusterId{1, 1}, 0));
    return file;
  }
  void restore(Machine& machine, const std::filesystem::path& file) {
    const test::TempDir scratch;
    REQUIRE(repair::restore({.files = files::posix_file_system(), .random = scheduler.random(), .prepare_ahead = false},
                            file, scratch / "new", [](std::uint64_t) {}));
    machine.load(scratch / "new");
  }
  Result<void> start(Machine& machine) { return machine.start(commands_); }
  void start_all() {
    for (const auto& machine : all) REQUIRE(start(*machine));
  }
  Result<Bytes> put(Machine& machine, std::string_view key) {
    std::optional<Result<Bytes>> result;
    machine.member().command("put", {&key, 1},
                             member::Done(Completion([&](Result<Bytes> got) { result = std::move(got); })), {});
    REQUIRE(scheduler.run_until([&] { return result.has_value(); }, 20s));
    return result.value_or(Bytes());
  }
  static bool has(Machine& machine, std::string_view key) {
    const auto txn = machine.member().read();
    return txn && txn->table("t").get(key);
  }
  bool becomes_one_cluster() {
    const auto is_whole = [&](const auto& machine) {
      const Status status = machine->status();
      return status.not_ready.empty() && status.cluster_id == all[0]->status().cluster_id &&
             std::ranges::count(status.members, true, &MemberInfo::voter) == 3;
    };
    return scheduler.run_until([&] { return std::ranges::all_of(all, is_whole); }, 60s);
  }
  void cut_off(const Machine& one) {
    for (const auto& other : all) {
      if (other.get() != &one) network.partition(one.host(), other->host());
    }
  }

 private:
  std::unique_ptr<Machine> machine(const std::string& host) {
    testing::MachineOptions options;
    options.host = host;
    options.data_dir = directory_ / host;
    return std::make_unique<Machine>(scheduler, network, options);
  }

  test::TempDir directory_;
  Commands commands_;

 public:
  testing::SimScheduler scheduler;
  testing::SimNetwork network{scheduler};
  std::vector<std::unique_ptr<Machine>> all;
};

TEST_SUITE_BEGIN("member.split");

TEST_CASE("members that were restored from one backup form one cluster, whenever each of them starts") {
  for (std::uint64_t seed = 1; seed <= test::rounds(30); ++seed) {
    CAPTURE(seed);
    Site site(seed);
    site.network.weather.latency_max = site.scheduler.between(1ms, 40ms);
    const auto file = site.backup("old");
    const std::size_t first = seed % 3;
    for (std::size_t i = 0; i < 3; ++i) {
      Machine& machine = *site.all[(first + i) % 3];
      if (i == 0 || site.scheduler.chance(0.8)) site.restore(machine, file);  // the others may also be empty
      REQUIRE(site.start(machine));
      if (site.scheduler.chance(0.2)) {
        site.scheduler.run_for(site.scheduler.between(0ms, 200ms));
        machine.lose_power([&] { return site.scheduler.chance(0.5); });
        REQUIRE(site.start(machine));
      }
      const Duration gaps[] = {site.scheduler.between(0ms, 50ms), site.scheduler.between(3100ms, 3300ms),
                               site.scheduler.between(0s, 6s)};
      site.scheduler.run_for(gaps[site.scheduler.below(3)]);
    }
    REQUIRE(site.becomes_one_cluster());
    REQUIRE(site.put(*site.all[2], "new"));
    site.scheduler.run_for(1s);
    for (const auto& machine : site.all) CHECK((Site::has(*machine, "old") && Site::has(*machine, "new")));
  }
}

TEST_CASE("members that find each other in different clusters refuse commands until an operator decides") {
  Site site;
  for (std::size_t i = 0; i < 3; ++i) site.restore(*site.all[i], site.backup("key" + std::to_string(i)));
  site.start_all();
  site.scheduler.run_for(3s);
  Machine& chosen = *site.all[0];
  for (const auto& machine : site.all) {
    CHECK(site.put(*machine, "lock").error() == Errc::wrong_cluster);
    CHECK(machine->status().second_cluster);
    CHECK(machine->status().not_ready == "this member has found a second cluster");
  }
  SUBCASE("neither silence nor a restart decides") {
    site.cut_off(chosen);
    site.scheduler.run_for(30s);
    CHECK_FALSE(site.put(chosen, "lock"));
    site.network.heal_all();
    site.network.weather.latency_min = site.network.weather.latency_max = 50ms;
    chosen.kill();
    REQUIRE(site.start(chosen));
    CHECK_FALSE(site.put(chosen, "lock"));
  }
  SUBCASE("the others start again with empty directories") {
    for (const std::size_t i : {1u, 2u}) {
      site.all[i]->kill();
      site.all[i]->erase_disk();
    }
    for (const std::size_t i : {1u, 2u}) REQUIRE(site.start(*site.all[i]));
    REQUIRE(site.becomes_one_cluster());
    CHECK(site.put(*site.all[1], "lock"));
    CHECK(Site::has(*site.all[1], "key0"));
  }
  SUBCASE("the options name the cluster") {
    chosen.options().cluster_id = chosen.status().cluster_id;
    chosen.kill();
    REQUIRE(site.start(chosen));
    CHECK(site.put(chosen, "lock"));
    CHECK_FALSE(site.put(*site.all[1], "lock"));
  }
}

TEST_CASE("a member that formed a cluster while it was cut off refuses commands, and does not stop the majority") {
  Site site;
  const auto file = site.backup("old");
  for (const auto& machine : site.all) site.restore(*machine, file);
  Machine& stray = *site.all[0];
  site.cut_off(stray);
  for (const auto& machine : site.all) {
    REQUIRE(site.start(*machine));
    site.scheduler.run_for(5s);
  }
  site.network.heal_all();
  site.scheduler.run_for(10s);
  CHECK(site.put(stray, "lock").error() == Errc::wrong_cluster);
  CHECK(site.put(*site.all[1], "lock"));
  CHECK(site.all[2]->status().not_ready.empty());
}

TEST_CASE("several restored members wait for a silent one, which may have begun their cluster") {
  Site site;
  const auto file = site.backup("old");
  for (const auto& machine : site.all) site.restore(*machine, file);
  REQUIRE(site.start(*site.all[0]));
  site.scheduler.run_for(5s);
  REQUIRE(site.put(*site.all[0], "first"));
  site.all[0]->kill();
  for (const std::size_t i : {1u, 2u}) REQUIRE(site.start(*site.all[i]));
  site.scheduler.run_for(60s);
  CHECK_FALSE(site.put(*site.all[1], "second"));
  REQUIRE(site.start(*site.all[0]));
  REQUIRE(site.becomes_one_cluster());
  CHECK(Site::has(*site.all[2], "first"));
}

TEST_CASE("an empty member does not decide between two backups") {
  for (std::uint64_t seed = 1; seed <= test::rounds(20); ++seed) {
    CAPTURE(seed);
    Site site(seed);
    site.network.weather.latency_max = site.scheduler.between(1ms, 40ms);
    site.restore(*site.all[0], site.backup("older"));
    site.restore(*site.all[1], site.backup("newer"));
    for (const auto& machine : site.all) {
      REQUIRE(site.start(*machine));
      site.scheduler.run_for(site.scheduler.between(0ms, 100ms));
    }
    site.scheduler.run_for(10s);
    CHECK(site.all[2]->status().members.empty());
  }
}

TEST_CASE("a member without a leader does not stop a restored one at whose side it returns") {
  Site site;
  site.start_all();
  REQUIRE(site.becomes_one_cluster());
  for (const auto& machine : site.all) machine->kill();
  site.all[0]->erase_disk();
  site.restore(*site.all[0], site.backup("old"));
  REQUIRE(site.start(*site.all[0]));
  REQUIRE(site.start(*site.all[1]));
  site.scheduler.run_for(10s);
  CHECK(site.put(*site.all[0], "new"));
  REQUIRE(site.start(*site.all[2]));  // now the old cluster has a majority
  site.scheduler.run_for(10s);
  CHECK_FALSE(site.put(*site.all[0], "newer"));
  CHECK(site.put(*site.all[1], "newer"));
}

TEST_CASE("copies of one directory refuse commands") {
  Site site;
  Machine& original = *site.all[0];
  site.restore(original, site.backup("old"));
  REQUIRE(site.start(original));
  REQUIRE(site.put(original, "new"));
  original.close();
  site.scheduler.run_for(3s);
  site.all[1]->load(original.options().data_dir);
  REQUIRE(site.start(original));
  REQUIRE(site.start(*site.all[1]));
  site.scheduler.run_for(2s);
  CHECK_FALSE(site.put(original, "lock"));
  CHECK_FALSE(site.put(*site.all[1], "lock"));
}

TEST_CASE("a member with Options::cluster_id takes no other cluster, and forms none") {
  Site site;
  site.start_all();
  REQUIRE(site.becomes_one_cluster());
  const ClusterId id = site.all[0]->status().cluster_id;
  Machine& last = *site.all[2];
  last.kill();
  last.options().cluster_id = {id.high, id.low + 1};
  CHECK(site.start(last).error() == Errc::wrong_cluster);
  last.erase_disk();
  REQUIRE(site.start(last));
  site.scheduler.run_for(20s);
  CHECK(last.status().members.empty());
  CHECK(std::ranges::count(site.all[0]->status().members, last.status().node_id, &MemberInfo::id) == 0);
  last.kill();
  last.options().cluster_id = id;
  REQUIRE(site.start(last));
  REQUIRE(site.becomes_one_cluster());
  for (const auto& machine : site.all) {
    machine->kill();
    machine->erase_disk();
    machine->options().cluster_id = id;
  }
  site.start_all();
  site.scheduler.run_for(20s);
  for (const auto& machine : site.all) CHECK_FALSE(machine->status().leader);
  last.kill();
  last.erase_disk();
  last.options().cluster.clear();
  last.options().bootstrap = true;
  CHECK(site.start(last).error() == Errc::wrong_cluster);
}

TEST_SUITE_END();

}  // namespace
}  // namespace flotilla::sim
