// Runs one seed: a cluster with its clients and faults, and the checks after every step and at the end.
#pragma once

#include <array>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "history.hpp"
#include "member.hpp"
#include "oracle.hpp"
#include "plan.hpp"
#include "rollout.hpp"
#include "sim/trace.hpp"
#include "wiretap.hpp"

namespace flotilla::sim {

/// Statistics of one seed.
struct Counts {
  std::uint64_t events = 0;
  std::uint64_t commands = 0;
  std::uint64_t succeeded = 0;
  std::uint64_t refused = 0;
  std::uint64_t unknown = 0;
  std::uint64_t reads = 0;
  std::uint64_t elections = 0;  ///< number of terms that had a leader
  std::uint64_t truncations = 0;
  std::uint64_t configurations = 0;
  std::uint64_t crashes = 0;
  std::uint64_t starts = 0;
  std::uint64_t installs = 0;
  std::uint64_t compactions = 0;
  std::uint64_t consumed = 0;
  std::uint64_t restores = 0;
  Duration simulated{};
  std::array<std::uint64_t, families> faults{};
  std::optional<StepCounts> steps;
};

class World {
 public:
  World(Plan plan, const std::filesystem::path& directory, bool verbose);
  /// Runs the seed. Returns what went wrong, or an empty string.
  std::string run();
  /// When the run ended, counted from the moment when the cluster was formed.
  Duration ended() const { return counts_.simulated - formed_; }
  const Counts& counts() const { return counts_; }
  /// Equal for equal seeds, on every compiler.
  std::uint64_t trace() const { return trace_.hash(); }

 private:
  /// The faults of one member that are not over yet.
  struct Trouble {
    std::optional<Family> family;  ///< why its files fail, or will fail soon
    Errc error = Errc::io_error;
    bool tears = false;              ///< the member loses power when a file call fails
    bool drops = false;              ///< unsynced writes are lost when a file call fails
    std::optional<Duration> struck;  ///< when a file call failed
    bool spares = false;             ///< that call concerned a copy, so the member may continue
    bool mending = false;            ///< the member stopped itself and will be restarted
    bool rotten = false;             ///< the disk is damaged, so the next start must fail
    bool waits = false;              ///< the member stays down until its disk can be set back
    bool set_back = false;           ///< the member may notice that its disk was set back, and stop
  };

  bool has(Family family) const { return plan_.families[position(family)]; }
  void fired(Family family);
  std::uint64_t below(std::uint64_t bound) { return scheduler_.below(bound); }
  Duration between(Duration least, Duration most) { return scheduler_.between(least, most); }
  SimMember& any() { return *members_[below(members_.size())]; }

  void form_cluster();
  void later(Duration delay, std::function<void()> what);
  void client(std::size_t number);
  void watch();
  void overhear(const raft::Message& message);
  const raft::Core* core_of(NodeId id) const;
  void update_outdated(const Error& unconfirmed);
  void run_until_healed(const char* what, const std::function<bool()>& done, Duration longer = {});
  std::string describe() const;
  void check_end();
  std::uint64_t commands_issued() const;
  void check_effort();
  void count();
  void note(std::string_view what, const SimMember& member) const;
  void broken(std::string what) { history_.broken(std::move(what)); }

  // world_members.cpp
  bool change_members(Family family, SimMember& asked);
  SimMember& add_member(bool found, std::vector<Address> join);
  void start_stray();
  void check_placement();
  void tend_members();
  std::optional<services::Change> repair(const raft::Configuration& configuration);
  bool is_whole(const SimMember& member) const;
  std::vector<Address> addresses(const SimMember* without) const;
  bool may_be_removed(const SimMember& member) const;
  void leave(SimMember& member);

  // world_journals.cpp
  bool has_journals() const { return plan_.seed % 3 == 0; }
  void consume();
  void check_journals();

  // world_steps.cpp
  void roll_out();
  void finish_steps();

  // world_faults.cpp
  void fault();
  bool strike(Family family, SimMember& member);
  void partition();
  void start_with_wrong_clocks();
  void slow_down_disk(SimMember& member, Duration until);
  void fall_behind(SimMember& member);
  bool break_files(Family family, SimMember& member);
  void watch_files(SimMember& member);
  void watch_fault(SimMember& member, const Error& fault);
  void space_later(SimMember& member);
  void lose_power(SimMember& member, Duration down_max);
  void up_later(SimMember& member, Duration longest);
  void bring_up(SimMember& member);
  bool damage(Family family, SimMember& member);
  void take_image();
  bool may_be_set_back(const SimMember& member) const;
  void set_back_when_safe(SimMember& member, unsigned attempts);
  void set_back_when_known(SimMember& member, unsigned attempts);
  bool is_known_to_be_old(const SimMember& member) const;
  void replace(SimMember& member);
  void heal();

  const Plan plan_;
  const bool verbose_;
  const std::filesystem::path directory_;
  testing::SimScheduler scheduler_;
  testing::SimNetwork network_;
  History history_;
  Oracle oracle_;
  Trace trace_;
  Wiretap wiretap_;
  std::unique_ptr<Rollout> rollout_;  ///< only with Plan::steps; the commands of the members refer to it
  std::vector<std::unique_ptr<SimMember>> members_;
  std::unique_ptr<testing::Machine> stray_;
  ClusterId cluster_id_;
  const SimMember* unasked_ = nullptr;     ///< no client calls this member, so it applies entries late
  const SimMember* misapplied_ = nullptr;  ///< the only member that applies commands wrongly
  SimMember* outdated_ = nullptr;          ///< the only member with the old program, if any
  std::vector<Family> sudden_;             ///< enabled families that strike at random times
  std::uint64_t trailing_ = 0;
  Duration checkpoint_interval_{};

  Duration formed_{};
  bool healing_ = false;
  bool calm_ = false;     ///< no new fault strikes while this is set
  bool damaged_ = false;  ///< a member has already lost what it promised; only one may
  std::map<const SimMember*, Trouble> troubles_;
  Duration next_status_{};
  std::set<NodeId> leaving_;              ///< members whose removal was requested
  std::map<Index, std::string> records_;  ///< that consumers have read
  Counts counts_;
};

}  // namespace flotilla::sim
