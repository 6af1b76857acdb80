// One run of a cluster whose program has mistakes (docs/design.md, "Confirmed answers"). Every answer, read and event must belong to
// the final history, and calls must succeed again once the faults have ended. The seed decides everything.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "checker.hpp"
#include "flotilla/feed.hpp"
#include "program.hpp"
#include "sim/trace.hpp"
#include "testing/machine.hpp"
#include "testing/temp_dir.hpp"

namespace flotilla::sim::answers {

enum class Fault : std::uint8_t {
  kill,
  close,
  power_loss,
  pause,
  partition,
  outage,  ///< a member stays down for so long that an operator may have to act
  lost_disk,
  lost_leader,  ///< kills the leader soon after a call with a mistake, and keeps it down as in an outage
  transfer,
  growth,
  removal,
  suspension  ///< the operator suspends the command
};
inline constexpr std::array<std::string_view, 12> fault_names = {"kill",      "close",  "power_loss", "pause",
                                                                 "partition", "outage", "lost_disk",  "lost_leader",
                                                                 "transfer",  "growth", "removal",    "suspension"};

/// How often things have happened, by their names.
using Counts = std::map<std::string, std::uint64_t, std::less<>>;

class World {
 public:
  World(std::uint64_t seed, bool verbose);
  /// Returns what went wrong, or an empty text.
  std::string run();
  std::string plan() const;
  const Counts& counts() const { return counts_; }
  /// Identifies the course of the run.
  std::uint64_t trace() const { return trace_.hash() + scheduler_.steps(); }

 private:
  enum class Stall : std::uint8_t { none, slow, hung };
  struct Host {
    std::size_t number = 0;
    std::unique_ptr<testing::Machine> machine;
    NodeId id;
    unsigned build = 0;
    unsigned crashes = 0;  ///< since it last ran for a while
    Duration started_at{};
    Duration down_until{};  ///< no supervisor starts it before
    bool is_removed = false;
    Stall stall = Stall::none;  ///< what happens to each command here
    std::uint64_t seen = 0;     ///< the most links that a read has shown here
    Index published;            ///< as last checked
    Subscription subscription;

    bool running() const { return machine->running(); }
  };
  struct Request {
    Call call;
    bool is_named = false;
  };

  // world.cpp
  Host& add_host();
  void start(Host& host);
  void start_later(Host& host, Duration delay);
  void crashed(Host& host);
  void run_until(const std::function<bool()>& done, Duration limit, const std::string& otherwise);
  void hangs(Host& host);
  void watch();
  void recover();
  bool is_settled();
  void check_final_history();
  std::vector<Host*> members();
  Host* leader();
  std::string describe_members();

  // world_clients.cpp
  void act_as_client();
  Call draw_call();
  void send(Host& host, const Request& request);
  void answered(const Host& host, const Request& request, const Result<Bytes>& result);
  void read(Host& host);
  void read_locally(Host& host, std::uint64_t at_least);
  void subscribe(Host& host);

  // world_faults.cpp
  void cause_faults();
  bool strike(Fault fault, Host& host);
  bool may_lose_power(Host& host);
  bool may_lose_disk(const Host& host);
  void lose_leader_soon();
  void act_as_operator();
  void skip(Host& leader);

  // world_stalls.cpp
  void stall();
  void begins(Host& host);
  void expect_progress(Host& host, Duration since);

  Host& any() { return *hosts_[scheduler_.below(hosts_.size())]; }
  void later(Duration delay, Task task) { scheduler_.at(scheduler_.now() + delay, nullptr, std::move(task)); }
  void count(std::string_view what) { ++counts_[std::string(what)]; }
  /// Ends the run, unless `what` is empty.
  void broken(const std::string& what);
  void tell(const std::string& what) const;
  std::string where(const Host& host) const;

  const bool verbose_;
  testing::TempDir directory_;
  Trace trace_;
  testing::SimScheduler scheduler_;
  testing::SimNetwork network_{scheduler_};
  Checker checker_;
  Counts counts_;
  std::string failure_;

  // The plan:
  std::size_t voters_ = 0;
  std::vector<Mistake> mistakes_;
  std::vector<Fault> faults_;
  double mistake_rate_ = 0;
  std::uint64_t trailing_entries_ = 0;
  bool has_little_memory_ = false;  ///< for entries, so that a small backlog stays on the disk

  bool is_recovering_ = false;  ///< clients and faults have ended
  std::uint64_t calls_ = 0;
  std::set<Index> decisions_;
  Index confirmed_;                           ///< the newest entry that the operator has seen confirmed on a leader
  Duration stuck_since_{};                    ///< since when a leader's status has asked for the operator
  Duration disturbed_until_{};                ///< a partition or a pause lasts until then
  Duration shrinking_until_{};                ///< a removal may take effect until then
  Duration calm_until_{};                     ///< no member starts or fails before, because the operator is deciding
  std::vector<std::unique_ptr<Host>> hosts_;  ///< last, because a member that ends completes its calls
};

}  // namespace flotilla::sim::answers
