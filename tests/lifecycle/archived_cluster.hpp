// Three simulated members with archives, whose disks an operator can unmount, copy and replace.
#pragma once

#include <array>
#include <filesystem>
#include <memory>

#include "flotilla/model/consumers.hpp"
#include "flotilla/model/tokens.hpp"
#include "lifecycle/world.hpp"
#include "testing/machine.hpp"
#include "testing/temp_dir.hpp"

namespace flotilla::lifecycle {

class ArchivedMember final : public testing::Machine {
 public:
  using Machine::Machine;

  Status::Journal journal() const { return status().journal.value_or(Status::Journal()); }
  bool is_mounted() const { return !std::filesystem::exists(options().data_dir / "away"); }
  void mount(bool is_wanted) {
    if (is_wanted == is_mounted()) return;
    const std::string away = options().data_dir / "away";
    const std::string here = options().journal_dir;
    require(disk_files().rename(is_wanted ? away : here, is_wanted ? here : away));
    require(disk_files().sync_directory(options().data_dir));
  }
  /// Puts a real directory on the simulated disk.
  void plant(const std::filesystem::path& from, const std::filesystem::path& to) {
    if (to != options().data_dir) require(disk_files().make_directory(to));
    for (const auto& entry : std::filesystem::directory_iterator(from)) {
      const std::filesystem::path path = to / entry.path().filename();
      if (entry.is_symlink()) {
        require(disk_files().make_link(std::filesystem::read_symlink(entry), path));
      } else if (entry.is_directory()) {
        plant(entry, path);
      } else if (path.filename() != "lock.mdb") {
        const auto file = disk_files().open(path, files::FileSystem::Mode::create).value();
        const std::string bytes = files::read_file(files::posix_file_system(), entry.path()).value();
        if (!bytes.empty()) require(file->write_at(0, bytes));
        require(file->sync());
      }
    }
    require(disk_files().sync_directory(to));
  }
  static void require(const Result<void>& done) {
    if (!done) throw Violation("the operator's step fails", done.error().message());
  }
};

class ArchivedCluster {
 public:
  ArchivedCluster(std::uint64_t seed, testing::MachineOptions options) : scheduler(seed), requests_(seed << 32) {
    options.cluster = {"10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000"};
    options.plain_text = true;
    for (std::size_t at = 0; at < member_count; ++at) {
      options.host = fmt::format("10.0.0.{}", at + 1);
      options.data_dir = directory / options.host;
      options.journal_dir = options.data_dir / "archive";
      members.at(at) = std::make_unique<ArchivedMember>(scheduler, network, options);
    }
    settle();
  }

  void wait_until(const std::string& what, const std::function<bool()>& is_done) {
    for (const auto end = scheduler.now() + std::chrono::minutes(1); !is_done();
         scheduler.run_for(std::chrono::milliseconds(20))) {
      if (scheduler.now() > end) throw Violation("the history is stuck", "a minute passes before " + what);
    }
  }
  ArchivedMember& running() { return *members.at(members[0]->running() ? 0 : 1); }

  /// Repeats a call under one request id until it succeeds.
  Bytes call(std::string_view name, const std::vector<std::string>& args) {
    return *call_until(name, args, [](const Error&) { return false; });
  }
  /// Also ends with an error that `is_final`.
  Result<Bytes> call_until(std::string_view name, const std::vector<std::string>& args,
                           bool (*is_final)(const Error&)) {
    const CallOptions options{.request_id = std::to_string(++requests_)};
    const auto result = std::make_shared<std::optional<Result<Bytes>>>();
    Result<Bytes> answer;
    wait_until(fmt::format("{} succeeds", name), [&] {
      const Completion done = [result](Result<Bytes> outcome) { *result = std::move(outcome); };
      running().member().command(name, std::vector<std::string_view>(args.begin(), args.end()), member::Done(done),
                                 options);
      scheduler.run_until([&] { return result->has_value(); });
      answer = std::exchange(*result, std::nullopt).value_or(fail(Error(Errc::timeout)));
      return answer || is_final(answer.error());
    });
    return answer;
  }

  /// Starts the members that are down, and waits until all vote and have caught up.
  void revive() {
    Commands commands;
    commands.add(model::consumers, model::tokens).add("ping", [](WriteTxn&, const Args&) { return Bytes(); });
    commands.add("set", [](WriteTxn& txn, const Args& args) {
      if (args[1].empty()) txn.table("t").remove(args[0]);
      if (!args[1].empty()) txn.table("t").put(args[0], args[1]);
      return std::to_string(txn.time().time_since_epoch().count());
    });
    for (std::size_t at = 0; at < member_count; ++at) {
      if (members.at(at)->running()) continue;
      Commands own = commands;
      own.add(programs.at(at));
      ArchivedMember::require(members.at(at)->start(own));
    }
    call("ping", {});
    const Index newest = running().status().applied_index;
    for (const auto& member : members) {
      wait_until(member->host() + " votes", [&] {
        const Status status = member->status();
        const auto is_own_vote = [&](const MemberInfo& one) { return one.id == status.node_id && one.voter; };
        return status.applied_index >= newest && status.next_members.empty() &&
               std::ranges::any_of(status.members, is_own_vote);
      });
    }
  }
  /// Also mounts all archives, and waits until they restore the newest entry.
  void settle() {
    for (const auto& member : members) member->mount(true);
    revive();
    const Index newest = running().status().applied_index;
    for (const auto& member : members) {
      wait_until(member->host() + " has a healthy archive", [&] {
        const Status::Journal journal = member->journal();
        return journal.last_index >= newest && journal.behind.count() == 0 && journal.spool_bytes == 0 &&
               journal.first_index && !journal.failure;
      });
    }
  }
  void stop(ArchivedMember& member, Stop how) {
    if (how == Stop::close) member.close();
    if (how == Stop::kill) member.kill();
    if (how == Stop::power_loss) member.lose_power([this] { return scheduler.chance(0.5); });
    scheduler.run_until([&] { return !member.running(); });
  }

  testing::TempDir directory;
  testing::SimScheduler scheduler;
  testing::SimNetwork network{scheduler};
  std::array<std::unique_ptr<ArchivedMember>, member_count> members;
  std::array<Commands, member_count> programs;  ///< what each member has besides, from its next start on

 private:
  /// Begins at another number for each seed, because a copy of a cluster remembers the ids of its original.
  std::uint64_t requests_;
};

}  // namespace flotilla::lifecycle
