// Copies of a cluster that run beside it or in its place, and returns to old copies, among leaps of the clocks, outages of
// archives and replaced members. Each restore must equal the model. Only a conflict of two writers may make it refuse, and
// it must then restore whichever branch it is told. Like history.cpp, this has a cluster of its own.
#include <set>

#include "journal/journal.hpp"
#include "lifecycle/archived_cluster.hpp"
#include "repair/archive_check.hpp"
#include "repair/archive_restore.hpp"

namespace flotilla::lifecycle::branches {

using namespace std::chrono_literals;
namespace fs = std::filesystem;
using Rows = std::map<std::string, std::string>;

constexpr unsigned steps_per_episode = 5;

/// Copies the files that `known` lacks.
void copy_new(const fs::path& from, const fs::path& to, const fs::path& known) {
  fs::create_directories(to);
  if (!fs::exists(from)) return;
  for (const auto& entry : fs::directory_iterator(from)) {
    const fs::path name = entry.path().filename();
    if (entry.is_directory() && !entry.is_symlink()) {
      copy_new(entry, to / name, known / name);
    } else if (!fs::exists(fs::symlink_status(known / name)) && name.string().find(".tmp") == std::string::npos) {
      fs::copy(entry, to / name, fs::copy_options::copy_symlinks);
    }
  }
}

void copy_new(const fs::path& from, const fs::path& to) {
  copy_new(from, to, to);
}

testing::MachineOptions draw_options(World& world) {
  testing::MachineOptions options;
  options.election_timeout = 400ms;
  options.trailing_entries = 2;
  options.log_cache_bytes = 0;
  options.disk_delay = 200us;
  options.checkpoint_interval = world.draw(2) == 0 ? 50ms : 2s;
  options.journal_interval = world.draw(2) == 0 ? 10ms : 300ms;
  options.log_sink = [&world](LogLevel level, std::string_view line) {
    if (level >= LogLevel::warning) world.say(fmt::format("    {}", line));
  };
  return options;
}

class Life {
 public:
  explicit Life(World& world) : world_(world), options_(draw_options(world)), cluster_(world.draw(10'000), options_) {
    id_ = cluster_.running().status().cluster_id;
    write();
    take_copy();
    write();
  }

  void write() { write_to(cluster_, live_); }

  void unmount() {
    for (const auto& member : cluster_.members) {
      if (fs::exists(member->options().journal_dir)) member->mount(world_.draw(4) == 0);
    }
  }

  void restart_one() {
    cluster_.revive();
    cluster_.stop(any(), static_cast<Stop>(world_.draw(3)));
    cluster_.revive();
  }

  /// The clocks are ahead for one run. A short leap stays, as if the cluster had been idle, so old volumes get merged.
  void leap() {
    const bool stays = world_.draw(2) == 0;
    has_leapt_ = true;
    stop_all(cluster_);
    const std::uint64_t span = (stays ? 2h : 240h) / 1us;
    for (const auto& member : cluster_.members) member->options().clock_ahead += span;
    cluster_.revive();
    write();
    cluster_.scheduler.run_for(1s);
    for (const auto& member : cluster_.members) member->options().clock_ahead -= stays ? 0 : span;
  }

  void replace() {
    cluster_.settle();
    ArchivedMember& member = any();
    member.kill();
    copy_new(member.options().journal_dir, place("retired" + member.host()));
    member.erase_disk();
    cluster_.settle();
  }

  void take_copy() {
    cluster_.settle();
    stop_all(cluster_);
    for (const auto& member : cluster_.members) {
      const fs::path copy = vacant("copy" + member->host());
      copy_new(member->options().data_dir, copy);
      fs::rename(copy / "archive", vacant("copied archive" + member->host()));
    }
    copied_ = live_;
    cluster_.revive();
  }

  /// All members return to their copies, except that one may get an empty disk. Their archives may be away meanwhile.
  void go_back() {
    cluster_.settle();
    stop_all(cluster_);
    const std::size_t emptied = world_.draw(2 * member_count);
    for (std::size_t at = 0; at < member_count; ++at) {
      ArchivedMember& member = *cluster_.members.at(at);
      const fs::path archive = gather_archive(member);
      member.erase_disk();
      if (at == emptied) continue;
      member.plant(archive, member.options().journal_dir);
      member.plant(place("copy" + member.host()), member.options().data_dir);
    }
    if (emptied < member_count) world_.count("returns with a replaced member");
    move_to(copied_);
    if (world_.draw(2) == 0) unmount();
    cluster_.revive();
  }

  /// The copies run on other machines, and write to the archives of the originals.
  void run_copy_beside() {
    cluster_.settle();
    const std::string own_folder = newest_folder(cluster_);
    const auto copy = start_copy();
    Line other = copied_;
    write_to(*copy, other);
    copy->settle();
    const std::string other_folder = newest_folder(*copy);
    if (other_folder.empty() || !has_original_members_) return;
    const bool is_idle = world_.draw(2) == 0;
    if (!is_idle) write();
    cluster_.settle();
    const std::set<fs::path> folders = folders_of(*copy);
    std::set<fs::path> foreign;
    std::ranges::set_difference(folders, folders_of(cluster_), std::inserter(foreign, foreign.end()));
    if (foreign.empty()) return;
    share_archives(*copy, cluster_);
    await_conflict(cluster_);
    cluster_.scheduler.run_for(1s);
    share_archives(cluster_, *copy);
    await_conflict(*copy);
    merge_archives();
    if (const auto refused = restore({}); refused || refused.error() != Errc::diverged)
      throw Violation("a restore chooses between two writers", refused ? "it succeeds" : refused.error().message());
    expect(live_.back(), {.branch = own_folder});
    expect(other.back(), {.branch = other_folder});
    world_.count(is_idle ? "conflicts with an idle original" : "conflicts with a busy original");
    for (const auto& member : cluster_.members) {
      files::FileSystem& disk = member->member().storage().journal()->archive_files();
      for (const fs::path& folder : foreign)
        ArchivedMember::require(files::remove_if_exists(disk, member->options().journal_dir / folder));
      ArchivedMember::require(disk.sync_directory(member->options().journal_dir / id_.text()));
    }
    cluster_.settle();
  }

  /// Whole machines were cloned with their archives, and all archives are copied to one place.
  void run_clone_beside() {
    cluster_.settle();
    const auto clone = start_copy("copied archive");
    Line other = copied_;
    write_to(*clone, other);
    clone->settle();
    merge_archives();
    for (const auto& member : clone->members) copy_new(member->options().journal_dir, place("merged"));
    const auto restored = restore({});
    if (restored ? *restored != live_.back().rows
                 : restored.error() != Errc::diverged && restored.error() != Errc::damaged)
      throw Violation("a restore follows a clone", restored ? "it has wrong rows" : restored.error().message());
    if (!restored) world_.count("refusals of a clone's archive");
  }

  void check_restores() {
    cluster_.settle();
    merge_archives();
    const auto report = repair::check_archive(files::posix_file_system(), place("merged"), id_);
    if (!report || !report->problems.empty())
      throw Violation("an archive is unsound", report ? report->problems.front() : report.error().message());
    expect(live_.back(), {});
    for (const Line* const line : {&live_, &live_, &abandoned_}) {
      if (line->empty()) continue;
      const Moment& moment = line->at(world_.draw(line->size()));
      expect(moment, {.time = moment.time});
      if (line == &abandoned_) world_.count("restores of an abandoned branch");
    }
  }

 private:
  struct Moment {
    std::uint64_t time = 0;
    Rows rows;
  };
  using Line = std::vector<Moment>;

  ArchivedMember& any() { return *cluster_.members.at(world_.draw(member_count)); }
  fs::path place(const std::string& name) const { return cluster_.directory / name; }
  fs::path vacant(const std::string& name) const {
    fs::remove_all(place(name));
    return place(name);
  }
  void stop_all(ArchivedCluster& cluster) {
    for (const auto& member : cluster.members) cluster.stop(*member, world_.draw(2) == 0 ? Stop::close : Stop::kill);
  }

  void write_to(ArchivedCluster& cluster, Line& line) {
    for (std::size_t left = 1 + world_.draw(6); left > 0; --left) {
      const std::string key = std::to_string(world_.draw(40));
      Moment moment = line.empty() ? Moment() : line.back();
      moment.rows[key] = std::to_string(++values_);
      moment.time = std::stoull(cluster.call("set", {key, moment.rows[key]}));
      line.push_back(std::move(moment));
      cluster.scheduler.run_for(30ms);
    }
  }

  /// A time that both branches cover belongs to the later one, so the model forgets it for the earlier one.
  void move_to(const Line& line) {
    abandoned_.insert(abandoned_.end(), live_.begin() + std::ssize(line), live_.end());
    live_ = line;
    const std::uint64_t now = std::max(cluster_.members[0]->wall_clock(), line.back().time);
    std::erase_if(abandoned_, [&](const Moment& moment) { return moment.time >= now; });
  }

  /// Returns a directory with all that any member on this machine has archived.
  fs::path gather_archive(const ArchivedMember& member) const {
    copy_new(member.options().journal_dir, place("retired" + member.host()));
    return place("retired" + member.host());
  }

  /// Starts the copied directories on other machines, with the archives of that name or else with the present ones.
  std::unique_ptr<ArchivedCluster> start_copy(const std::string& archives = {}) {
    auto copy = std::make_unique<ArchivedCluster>(world_.draw(10'000) + 10'000, options_);
    has_original_members_ = true;
    for (std::size_t at = 0; at < member_count; ++at) {
      ArchivedMember& member = *copy->members.at(at);
      const ArchivedMember& original = *cluster_.members.at(at);
      member.kill();
      member.erase_disk();
      member.options().clock_ahead = original.wall_clock() - member.wall_clock();
      const fs::path archive = vacant("planted");
      copy_new(archives.empty() ? original.options().journal_dir : place(archives + member.host()), archive);
      if (archives.empty()) copy_new(place("copied archive" + member.host()), archive);
      member.plant(archive, member.options().journal_dir);
      member.plant(place("copy" + member.host()), member.options().data_dir);
    }
    copy->revive();
    for (std::size_t at = 0; at < member_count; ++at) {
      if (copy->members.at(at)->status().node_id != cluster_.members.at(at)->status().node_id)
        has_original_members_ = false;
    }
    return copy;
  }

  std::set<fs::path> folders_of(const ArchivedCluster& cluster) const {
    std::set<fs::path> folders;
    for (const auto& member : cluster.members) {
      for (const auto& folder : fs::directory_iterator(member->options().journal_dir / id_.text()))
        folders.insert(id_.text() / folder.path().filename());
    }
    return folders;
  }

  std::string newest_folder(const ArchivedCluster& cluster) const {
    const ArchivedMember& member = *cluster.members[0];
    std::string newest;
    for (const journal::Chain& chain :
         journal::list_chains(files::posix_file_system(), member.options().journal_dir, id_).value_or(Chains())) {
      if (chain.member == member.status().node_id && !chain.is_fetched) newest = chain.folder();
    }
    return newest;
  }
  using Chains = std::vector<journal::Chain>;

  /// Each simulated machine has a disk of its own, so new files are carried over.
  void share_archives(const ArchivedCluster& from, ArchivedCluster& to) {
    for (std::size_t at = 0; at < member_count; ++at) {
      const fs::path archive = to.members.at(at)->options().journal_dir;
      copy_new(from.members.at(at)->options().journal_dir, vacant("carried"), archive);
      to.members.at(at)->plant(place("carried"), archive);
    }
  }

  static void await_conflict(ArchivedCluster& cluster) {
    for (const auto& member : cluster.members) {
      cluster.wait_until(member->host() + " reports the conflict", [&] {
        const std::optional<Error> failure = member->journal().failure;
        return failure && *failure == Errc::diverged;
      });
    }
  }

  void merge_archives() {
    const fs::path merged = vacant("merged");
    for (const auto& member : cluster_.members) {
      copy_new(place("retired" + member->host()), merged);
      copy_new(member->options().journal_dir, merged);
    }
  }

  Result<Rows> restore(repair::ArchiveRestore wanted) {
    wanted.archive = place("merged");
    wanted.cluster = id_;
    wanted.map_bytes = 4U << 20;
    const datadir::Surroundings surroundings{.files = files::posix_file_system(), .prepare_ahead = false};
    return repair::restore_moment(surroundings, wanted, vacant("restored")).map([&](const repair::RestoredMoment&) {
      const auto store =
          state::Store::open({.directory = place("restored") / "state", .map_size = wanted.map_bytes}, {}).value();
      const ReadTxn txn = store->read().value();
      Rows rows;
      for (const auto [key, value] : txn.table("t").all()) rows.emplace(key, value);
      return rows;
    });
  }

  void expect(const Moment& moment, const repair::ArchiveRestore& wanted) {
    const std::string what = fmt::format("time {}, branch \"{}\"", wanted.time.value_or(0), wanted.branch);
    const auto rows = restore(wanted);
    const bool may_be_hidden = has_leapt_ && wanted.branch.empty();
    if (!rows && may_be_hidden && rows.error().message().contains("which branch was live")) return;
    if (!rows) throw Violation("a moment cannot be restored", fmt::format("{}: {}", what, rows.error().message()));
    if (*rows != moment.rows) throw Violation("a restore has wrong rows", what);
    world_.count("restores among branches");
  }

  World& world_;
  const testing::MachineOptions options_;
  ArchivedCluster cluster_;
  ClusterId id_;
  Line live_;
  Line copied_;     ///< the beginning of `live_` that the copied directories have
  Line abandoned_;  ///< moments of other branches that --time still reaches
  std::uint64_t values_ = 0;
  bool has_leapt_ = false;
  bool has_original_members_ = false;  ///< no member was replaced since the copy that was started last was taken
};

constexpr auto steps = std::to_array<std::pair<const char*, void (Life::*)()>>({
    {"branches: archives are unmounted", &Life::unmount},
    {"branches: a member restarts", &Life::restart_one},
    {"branches: the clocks leap", &Life::leap},
    {"branches: the clocks leap", &Life::leap},
    {"branches: a member is replaced", &Life::replace},
    {"branches: directories are copied", &Life::take_copy},
    {"branches: directories are put back", &Life::go_back},
    {"branches: directories are put back", &Life::go_back},
    {"branches: a copy runs beside the original", &Life::run_copy_beside},
    {"branches: a clone runs beside the original", &Life::run_clone_beside},
});

class Branches final : public Feature {
 public:
  Branches() {
    verbs = {{"episode", 1, [this](World& world) { play_episode(world); }}};
    expected = {"restores among branches",         "restores of an abandoned branch", "returns with a replaced member",
                "conflicts with an idle original", "conflicts with a busy original",  "refusals of a clone's archive"};
  }

 private:
  void play_episode(World& world) {
    if (!life_) life_ = std::make_unique<Life>(world);
    for (unsigned count = 0; count < steps_per_episode; ++count) {
      const auto& [what, step] = steps.at(world.draw(steps.size()));
      world.say(what);
      world.count(what);
      (*life_.*step)();
      life_->write();
    }
    life_->check_restores();
  }

  std::unique_ptr<Life> life_;
};

const Registered<Branches> registered("branches");

}  // namespace flotilla::lifecycle::branches
