#include "flotilla/health.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "health/symptoms.hpp"

namespace flotilla {
namespace {

using std::chrono::seconds;
using namespace symptoms;

/// A member that still follows the leader is cut off only after this time.
constexpr seconds stall_max{10};
/// A voter that is further behind delays commands when they need its vote.
constexpr std::uint64_t behind_max = 10'000;
constexpr seconds timer_delay_max{10};

/// Returns the answer that knows most about the cluster of the first member that belongs to one, or nullptr if none does.
/// A leader that was cut off may still believe that it leads, but its term is older.
const Status* best_informed(const std::vector<MemberAnswer>& answers) {
  const auto rank = [](const Status& status) {
    return std::tuple(leads(status), leads(status) ? status.term : Term(), status.commit_index);
  };
  const Status* best = nullptr;
  for (const MemberAnswer& answer : answers) {
    if (!answer.status || answer.status->members.empty()) continue;
    if (best != nullptr && answer.status->cluster_id != best->cluster_id) continue;
    if (best == nullptr || rank(*answer.status) > rank(*best)) best = &*answer.status;
  }
  return best;
}

/// Collects what is wrong with the members of one cluster.
class Assessment {
 public:
  Assessment(const std::vector<MemberAnswer>& answers, const Status& best) : answers_(answers), best_(best) {}

  Health run() {
    health_.cluster_id = best_.cluster_id;
    health_.leader = best_.leader;
    health_.term = best_.term;
    for (const MemberInfo& info : best_.members) add(info);
    std::sort(health_.members.begin(), health_.members.end(), [](const MemberHealth& a, const MemberHealth& b) {
      return std::tuple(a.info.address, !a.info.voter) < std::tuple(b.info.address, !b.info.voter);
    });
    health_.needed = health_.voters / 2 + 1;
    health_.may_fail = failures_tolerated(health_.members);
    const bool available = judge_cluster();
    if (auto change = unfinished_change(health_.members); change && (!available || health_.working < health_.voters))
      health_.problems.insert(health_.problems.begin(), std::move(*change));
    if (available && std::ranges::any_of(health_.members, reports_dispute)) {
      report("The members have different data, and no majority can decide which is right.",
             "Before you start, restart or empty any member, make the right one the leader with `flotilla transfer`. A "
             "member that needs a snapshot gets the leader's data, and then helps to outvote the others.");
    }
    const auto could_lead = [](const MemberHealth& one) { return one.info.voter && one.has_room; };
    if (available && leads(best_) && std::ranges::count_if(health_.members, could_lead) == 1 &&
        storing() > health_.needed) {
      report("Only the leader has room for new commands.",
             "Until another voter has room, do not restart or remove the leader, or transfer its leadership.");
    }
    for (const MemberAnswer& answer : answers_) judge_outsider(answer, available);
    // What has stopped comes before what may become a problem.
    for (const bool works : {false, true}) {
      for (const MemberHealth& member : health_.members) {
        if (member.works == works) judge(member, available);
      }
    }
    health_.condition = !available                 ? Condition::unavailable
                        : health_.problems.empty() ? Condition::healthy
                                                   : Condition::degraded;
    return std::move(health_);
  }

 private:
  const MemberAnswer* answer_of(const MemberInfo& info) const {
    const auto is_its = [&](const MemberAnswer& one) { return one.status && one.status->node_id == info.id; };
    const auto by_address = std::ranges::find(answers_, info.address, &MemberAnswer::address);
    const MemberAnswer* const there = by_address == answers_.end() ? nullptr : &*by_address;
    if (there != nullptr && is_its(*there)) return there;
    const auto by_id = std::ranges::find_if(answers_, is_its);
    return by_id == answers_.end() ? there : &*by_id;
  }
  /// What the leader knows about a member.
  const MemberProgress* progress(NodeId id) const {
    const auto found = std::ranges::find(best_.progress, id, &MemberProgress::id);
    return found == best_.progress.end() ? nullptr : &*found;
  }
  bool is_in_another_cluster(const Status& other) const {
    // An empty member that is ready to form a cluster already has its id, but no members.
    return other.cluster_id && other.cluster_id != best_.cluster_id && !other.members.empty();
  }
  bool leader_hears(const MemberInfo& info) const {
    const MemberProgress* known = progress(info.id);
    return info.id == best_.node_id || (known != nullptr && known->silent < silence_max && known->stalled < stall_max);
  }
  bool helps_leader(const MemberHealth& member) const {
    return leader_hears(member.info) && !(member.status && has_hanging_disk(*member.status));
  }

  /// Returns why a member that answers this program does not help the leader; empty if it helps.
  std::string cut_off(const Status& member) const {
    const MemberProgress* known = progress(member.node_id);
    if (known == nullptr || !leads(best_)) return {};
    const auto whole = [](auto time) { return std::chrono::duration_cast<seconds>(time).count(); };
    // Heartbeats may be far apart, but all members get them at the same time.
    auto least = known->silent;
    for (const MemberProgress& other : best_.progress) least = std::min(least, other.silent);
    const bool cannot_answer =
        !member.leader || std::count(member.unreachable.begin(), member.unreachable.end(), best_.node_id) > 0;
    if (cannot_answer ? known->silent >= silence_max : known->silent - least >= stall_max) {
      return fmt::format("the leader has not heard from it for {} s", whole(known->silent));
    }
    const bool gets_snapshot = std::ranges::count(best_.snapshots, member.node_id, &SnapshotTransfer::member) > 0;
    if (known->stalled < stall_max || gets_snapshot || best_.fenced) return {};  // a fenced leader sends no snapshot
    return fmt::format("it has stored none of the leader's new entries for {} s", whole(known->stalled));
  }

  /// A member whose disk is full may have room left in its log, and then still helps to commit.
  bool still_stores(const MemberHealth& member) const {
    const MemberProgress* known = progress(member.info.id);
    return member.status && has_full_disk(*member.status) && known != nullptr && known->stalled < silence_max &&
           known->silent < silence_max && member.status->unwritten != Unwritten::log;
  }

  std::size_t storing() const {
    const auto stores = [this](const MemberHealth& one) { return one.info.voter && (one.works || still_stores(one)); };
    return static_cast<std::size_t>(std::ranges::count_if(health_.members, stores));
  }

  void add(const MemberInfo& info) {
    MemberHealth member{.info = info};
    if (const MemberProgress* known = progress(info.id)) {
      member.lacks = known->lacks;
      if (known->stalled >= silence_max) member.snapshot_failure = known->snapshot_failure;
    }
    const MemberAnswer* answer = answer_of(info);
    if (answer != nullptr && answer->status && answer->status->node_id == info.id &&
        !is_in_another_cluster(*answer->status)) {
      member.status = *answer->status;
      member.works = !member.status->fault && !has_full_disk(*member.status) && !has_hanging_disk(*member.status) &&
                     !has_full_map(*member.status) && cut_off(*member.status).empty();
      member.has_room = member.works && !member.status->refusing;
      const Index applied = member.status->applied_index;
      member.behind = best_.commit_index - std::min(applied, best_.commit_index);
    } else {
      member.lost = answer != nullptr && answer->status;
      member.foreign = member.lost && is_in_another_cluster(*answer->status);
      member.misplaced = member.lost && std::ranges::any_of(best_.members, [&](const MemberInfo& other) {
                           return other.id == answer->status->node_id && other.address != info.address;
                         });
    }
    if (info.voter) {
      ++health_.voters;
      health_.working += member.works ? 1 : 0;
      heard_ += helps_leader(member) ? 1 : 0;
      lost_ += member.lost ? 1 : 0;
    }
    health_.members.push_back(std::move(member));
  }

  void report(std::string what, std::string next = {}) {
    health_.problems.push_back({std::move(what), std::move(next)});
  }

  std::string what_restores_a_majority() const {
    if (std::any_of(answers_.begin(), answers_.end(), refuses_the_secret)) {
      return "Other members run, but do not accept this secret or certificate, and they may have a majority. Give all "
             "members the same secret. Replace any certificate that has expired. Do not recover the cluster, unless "
             "they are intruders.";
    }
    if (std::ranges::any_of(health_.members, &MemberHealth::foreign)) {
      return "Other members now belong to another cluster, which may have replaced this one. Read about them below "
             "before you start or recover anything.";
    }
    constexpr std::string_view recovery =
        "stop all members, even empty ones, copy the directories that have data to one machine, and name them all in "
        "one `flotilla recover DIR...`. It first says what may be lost.";
    if (health_.voters - lost_ < health_.needed) {
      const auto is_silent = [](const MemberHealth& one) { return !one.status && !one.lost; };
      return fmt::format(
          "{} have lost their data, or their disks are not mounted: check that first. If the data is gone, {}",
          std::ranges::any_of(health_.members, is_silent)
              ? "A member that does not answer may have the newest data, so find its directory. Others"
              : "The others",
          recovery);
    }
    const std::size_t missing = health_.needed - health_.working;
    const auto hangs = [](const MemberHealth& one) {
      return one.info.voter && one.status && has_hanging_disk(*one.status);
    };
    if (static_cast<std::size_t>(std::ranges::count_if(health_.members, hangs)) >= missing) {
      return "Check the disks that are named below. If a voter does not answer, starting it also helps.";
    }
    return fmt::format(
        "Start the others again: {} more {} enough. If they run, check the network, because they may have a majority "
        "without these members. Only if they are gone for good, {}",
        missing, missing == 1 ? "voter is" : "voters are", recovery);
  }

  std::ptrdiff_t count_voters(bool fenced) const {
    return std::ranges::count_if(health_.members, [fenced](const MemberHealth& member) {
      return member.info.voter && member.status && member.status->fenced == fenced;
    });
  }

  /// Returns false if members that wait for data keep commands from succeeding.
  bool judge_data() {
    if (count_voters(true) > 0 && count_voters(false) == 0) {
      report(
          "No voter that answers has usable data, so no commands complete.",
          "Start a voter whose data is right, or a program that has the commands which the members below lack. If they "
          "report damage and there is no such voter, keep all directories and see \"After a value has changed on the "
          "disk\" in docs/recovery.md. If a command is not deterministic, see \"Members have different data\" in "
          "docs/troubleshooting.md.");
      return false;
    }
    if (!leads(best_) || !best_.fenced) return true;
    report(
        "The leader completes no commands, because its data is wrong or old.",
        "Another voter usually takes over within seconds. If none does, start all voters that do not answer. If that "
        "is impossible or does not help, keep all directories and see "
        "\"After a value has changed on the disk\" in docs/recovery.md.");
    return false;
  }

  /// Whether the leader has begun a change, and too few of the future voters work.
  bool waits_for_next_voters() const {
    if (!leads(best_) || best_.next_members.empty()) return false;
    const auto helps = [&](const MemberInfo& next) {
      const auto known =
          std::ranges::find(health_.members, next.id, [](const MemberHealth& one) { return one.info.id; });
      return next.voter && (known == health_.members.end() ? leader_hears(next) : known->works || helps_leader(*known));
    };
    return 2 * std::ranges::count_if(best_.next_members, helps) <=
           std::ranges::count_if(best_.next_members, &MemberInfo::voter);
  }

  /// Returns whether commands succeed.
  bool judge_cluster() {
    if (leads(best_) && best_.refusing) {
      report(fmt::format("The leader refuses new commands: {}", sentence(*best_.refusing)));
      return false;
    }
    if (!judge_data()) return false;
    const bool majority = health_.working >= health_.needed || (leads(best_) && heard_ >= health_.needed);
    const auto full = std::count_if(health_.members.begin(), health_.members.end(), [](const MemberHealth& member) {
      return member.info.voter && member.status && has_full_disk(*member.status);
    });
    if (storing() < health_.needed && health_.working + static_cast<std::size_t>(full) >= health_.needed) {
      report(fmt::format("Commands need {} of the {} voters, and {} cannot store them.", health_.needed, health_.voters,
                         full),
             "Give them what they lack, as described below. Local reads still work, and the members then continue by "
             "themselves.");
      return false;
    }
    if (!majority) {
      report(fmt::format("Commands need {} of the {} voters, but {}. Members that run still answer local reads.",
                         health_.needed, health_.voters,
                         health_.working == 0 ? "none works" : "only " + count(health_.working, "works", "work")),
             what_restores_a_majority());
      return false;
    }
    if (waits_for_next_voters()) {
      report("Commands wait, because too few of the future voters work.");
      return false;
    }
    // After a quick restart, the others may still name their former leader.
    const MemberAnswer* const named = health_.leader ? answer_of(*health_.leader) : nullptr;
    if (!health_.leader || (!leads(best_) && named != nullptr && named->status)) {
      report(fmt::format("No member leads. An election usually takes one or two seconds.{}",
                         best_.no_leader ? " One member gives this reason: " + sentence(*best_.no_leader) : ""),
             count_voters(true) > 0
                 ? "The best candidate may be waiting for a repair of its data. That delays the election, "
                   "so wait for a minute."
                 : "If this lasts, check the network between the members, and the addresses that they advertise. If "
                   "their disks need seconds to sync, raise Options::election_timeout.");
      return false;
    }
    if (leads(best_) && is_unproven(best_, health_.needed)) {
      report("The new leader has committed nothing yet.", "If this lasts, check the disks, the network and its MTU.");
      return false;
    }
    const auto applies = [](const MemberHealth& one) { return one.status && !has_hanging_command(*one.status); };
    if (std::ranges::none_of(health_.members, applies)) {
      report("New commands wait, because earlier ones are still running on every member that answers.");
      return false;
    }
    const auto forwards = [](const MemberHealth& one) {
      return one.status && one.status->leader && !one.status->cannot_forward;
    };
    if (leads(best_) || std::ranges::any_of(health_.members, forwards)) return true;
    report("The leader does not answer, and no member that answers can pass calls on to it.",
           "If this lasts, check the leader's network, its MTU and its credentials. If the other voters are a "
           "majority, you can also stop the leader, so that they elect a new one.");
    return false;
  }

  void report_two_clusters(const Address& ours, const Address& other) {
    if (!second_clusters_.insert(other).second) return;
    report(fmt::format("There are two clusters: {} belongs to this one, and {} to another one.", ours, other),
           "Find out which one has the data that you need. A cluster that was formed on empty disks lacks the earlier "
           "data. After `flotilla recover`, each may have writes that the other lacks. Stop all members of the cluster "
           "that you do not need. Then move their directories away, and start them with --join (Options::join). Keep "
           "the directories: writes that they have accepted are only there.");
  }

  /// The caller may have named addresses that the configuration lacks. Most are another name for a member.
  void judge_outsider(const MemberAnswer& answer, bool available) {
    if (!answer.status || std::ranges::count(best_.members, answer.address, &MemberInfo::address) > 0) return;
    const Status& other = *answer.status;
    if (is_in_another_cluster(other)) {
      health_.outsiders.push_back(answer.address);
      const auto is_reported = [&](const MemberAnswer& one) {
        return one.status && one.status->cluster_id == other.cluster_id &&
               (second_clusters_.contains(one.address) ||
                std::ranges::count(best_.members, one.address, &MemberInfo::address) > 0);
      };
      if (std::ranges::none_of(answers_, is_reported)) report_two_clusters(own_address(best_), answer.address);
      return;
    }
    if (available && other.members.empty() && !other.foreign_caller.empty() && other.no_leader) {
      report(fmt::format("{} runs, but has not joined: {}", answer.address, sentence(*other.no_leader)));
    }
    for (const MemberHealth& member : health_.members) {
      if (!available && member.status && answer_of(member.info) == &answer) {
        report(
            fmt::format("The row of {} describes the member that answers at {}.", member.info.address, answer.address),
            "If it has moved, the cluster records its new address once a majority works.");
      }
      if (!member.status || !are_copies(*member.status, other)) continue;
      health_.outsiders.push_back(answer.address);
      second_clusters_.insert(answer.address);
      report(fmt::format("{} and {} run copies of one directory.", member.info.address, answer.address),
             "Each may have accepted writes that the other lacks, so find out which one has the data that you need. "
             "Stop the other, move its directory away and keep it. Then start it with --join (Options::join).");
    }
  }

  void judge(const MemberHealth& member, bool available) {
    if (member.lost) return judge_lost(member.info, available);
    if (!member.status) return judge_silent(member.info, available);
    const Status& status = *member.status;
    const std::string& name = member.info.address;
    if (status.fault) {
      const bool keeps_directory = !(*status.fault == Errc::removed || *status.fault == Errc::rolled_back);
      const std::string advice =
          keeps_directory ? "Repair the cause, then start it again."
          : available     ? "Move its data directory away, and start it again with an empty one."
                          : "Keep its data directory. With an empty one, it can only join once a majority works again.";
      return report(fmt::format("{} has stopped: {}", name, sentence(*status.fault)), advice);
    }
    if (has_hanging_disk(status)) {
      return report(fmt::format("The disk of {} has not finished a write for {} s.", name,
                                std::chrono::duration_cast<seconds>(status.log_waiting).count()),
                    "Check the disk or its storage system. The member continues by itself when the write ends.");
    }
    if (has_hanging_command(status)) {
      return report(fmt::format("Running commands have held up {} for {} s, and all later ones wait.", name,
                                status.command_running / seconds(1)),
                    "Its log names any slow ones. A restart runs them again. If one never ends, see \"A command "
                    "crashes every member\" in docs/troubleshooting.md.");
    }
    const MemberProgress* const known = progress(member.info.id);
    const auto transfer = std::ranges::find(best_.snapshots, member.info.id, &SnapshotTransfer::member);
    if (known != nullptr && known->stalled >= silence_max && transfer != best_.snapshots.end() && !status.refusing) {
      return report(state_of(*transfer, name, member.snapshot_failure),
                    best_.fenced ? "" : "Do not restart any member until it has caught up.");
    }
    if (!member.snapshot_failure.empty() && !status.refusing) {
      return report(
          fmt::format("{} needs a snapshot, but the leader's last attempt failed: {}.", name, member.snapshot_failure),
          "Remove the cause. The leader tries again by itself.");
    }
    if (const std::string why = cut_off(status); !why.empty() && !has_full_disk(status)) {
      if (const auto& cause = status.cannot_forward) {
        return report(fmt::format("{} runs, but {}. It reports: {}", name, why, sentence(*cause)));
      }
      return report(
          fmt::format("{} runs, but {}.{}", name, why,
                      status.no_leader ? " It reports: " + sentence(*status.no_leader) : ""),
          "Check the network between it and the leader, in both directions. Check that this is its right address "
          "(--advertise), and that they trust each other's certificates. Then check its disk and its log.");
    }
    if (status.cannot_forward) {
      report(fmt::format("Calls through {} time out: {}", name, sentence(*status.cannot_forward)));
    }
    // A member that was just admitted may still have its reason from before.
    if (available && !member.info.joining && !status.leader && status.no_leader &&
        status.unwritten != Unwritten::snapshot) {
      report(fmt::format("{} finds no leader, so its calls fail: {}", name, sentence(*status.no_leader)));
    }
    if (status.refusing && !leads(status)) {
      const std::string_view effect = has_full_map(status)     ? "applies no commands"
                                      : !has_full_disk(status) ? "would refuse new commands if it led"
                                      : !still_stores(member)  ? "cannot store new commands"
                                      : status.unwritten == Unwritten::nothing
                                          ? "will soon be unable to store new commands"
                                          : "completes no calls, and will soon be unable to store new commands";
      report(fmt::format("{} {}: {}", name, effect, sentence(*status.refusing)),
             has_full_disk(status) ? std::string(shortage_of(status).advice) : "");
    }
    const bool has_joined = std::any_of(health_.members.begin(), health_.members.end(), [&](const MemberHealth& other) {
      return other.status && other.info.address == status.foreign_caller;
    });
    if (!status.foreign_caller.empty() && !has_joined) report_two_clusters(name, status.foreign_caller);
    for (const MemberHealth& other : health_.members) {
      if (!is_link_broken(member, other) || (is_link_broken(other, member) && other.info.id < member.info.id)) continue;
      report(fmt::format("{} cannot connect to {}, so they may be unable to replace the leader.", name,
                         other.info.address),
             "Check the network between them, their certificates, and the addresses that they advertise. Until then, "
             "do not restart or remove the leader, or transfer its leadership.");
    }
    if (status.bad_credentials) {
      report(fmt::format("{} still uses its previous credentials: {}", name, sentence(*status.bad_credentials)),
             "Correct the file. Do not restart the member until then.");
    }
    if (!status.expiring_certificate.empty()) {
      report(fmt::format("On {}, {}.", name, status.expiring_certificate),
             "Renew it as docs/troubleshooting.md describes, which needs no restart. New connections fail once a "
             "certificate has expired.");
    }
    if (available && status.timers_overdue >= timer_delay_max) {
      report(fmt::format("A timer has been due for {} s, but has not run.",
                         std::chrono::duration_cast<seconds>(status.timers_overdue).count()),
             "Timers wait until all voters have their command and can decode its arguments. The leader's log then "
             "names the command. Otherwise, more timers are due than the cluster can run.");
    }
    for (const std::string& command : status.commands_without_version) {
      report(fmt::format("Some or all calls of '{}' fail, or its timers wait: the voters' programs differ.", command),
             "A voter lacks the command, a common version or a new field. Restart it with the right program.");
    }
    if (status.diverged) {
      const std::string_view what = *status.diverged == Errc::damaged           ? "reports damaged data"
                                    : *status.diverged == Errc::unknown_command ? "has fallen behind"
                                    : status.fenced                             ? "reports different data"
                                                    : "has compared the members, and reports different data";
      report(fmt::format("{} {}: {}", name, what, sentence(*status.diverged)),
             *status.diverged == Errc::unknown_command ? "If this lasts or recurs, upgrade its program." : "");
    }
    if (member.info.joining && !member.lacks.empty()) {
      report(fmt::format("{} cannot become a voter: {}.", name, member.lacks),
             "Restart it with the program that the voters run.");
    } else if (member.behind.value_or(0) > behind_max) {
      report(fmt::format("{} is {} entries behind.", name, *member.behind),
             "It catches up by itself. Do not restart another member until then.");
    } else if (member.info.joining) {
      report(fmt::format("{} is joining, and receives the data.", name),
             "Do not stop another member until it is a voter.");
    }
    for (const Problem& one : problems_of_machine(name, status)) health_.problems.push_back(one);
  }

  void judge_lost(const MemberInfo& info, bool available) {
    const Status& other = *answer_of(info)->status;
    if (is_in_another_cluster(other)) {
      return report(
          fmt::format("{} belongs to another cluster, so it takes no part in this one.", info.address),
          "If somebody made that cluster with `flotilla recover`, `restore` or `replay` to replace this one, stop the "
          "members of this one and keep their directories. If you are not sure, or if this one has kept working, first "
          "look at the data of both. If that cluster is a mistake, move the data directory of that member away. Then "
          "start it with an empty one and with --join or --cluster (Options::join, Options::cluster).");
    }
    const auto successor = std::ranges::find(best_.members, other.node_id, &MemberInfo::id);
    const auto is_twin = [&](const MemberAnswer& one) {
      return one.address == successor->address && one.status && one.status->node_id == other.node_id;
    };
    if (successor != best_.members.end() && successor->address != info.address &&
        std::ranges::any_of(answers_, is_twin)) {
      return report(
          fmt::format("{} answers as the same member as {}. Either it runs a copy of that member's directory, or both "
                      "addresses lead to one process.",
                      info.address, successor->address),
          leader_hears(info) || (best_.leader && best_.leader->id == info.id)
              ? "The others hear from the right member there, so check where that address leads from this machine."
              : fmt::format(
                    "If it is one process, leave it up and run `flotilla remove {}`. If it is a copy, stop it, and "
                    "keep its directory until the cluster is healthy. Start the member there with its own "
                    "directory, or with an empty one if that is lost.",
                    info.address));
    }
    if (successor != best_.members.end() && successor->joining) return;  // it is reported itself
    if (successor != best_.members.end() && info.joining) {
      return report(
          fmt::format("An earlier start of {} with an empty directory has left a second entry.", info.address),
          "The member has its data again. The leader removes that entry by itself.");
    }
    if (successor != best_.members.end() && !available) {
      return report(
          fmt::format("{0} runs with the directory of the member that was at {1}. The row of {1} describes it.",
                      info.address, successor->address),
          "Keep that directory. If you run `flotilla recover`, name it too.");
    }
    if (other.applied_index && !available) {
      return report(fmt::format("{} runs with a different directory, which has no vote, but data up to entry {}.",
                                info.address, other.applied_index.value),
                    "Keep that directory. If you run `flotilla recover`, name it too.");
    }
    const bool was_member = std::ranges::count(other.members, other.node_id, &MemberInfo::id) > 0;
    if (was_member && successor == best_.members.end() && other.commit_index < best_.commit_index) {
      return report(fmt::format("{} runs with an earlier directory, which another one has replaced.", info.address),
                    "Keep both directories, and see \"A disk was not mounted\" in docs/troubleshooting.md.");
    }
    std::string what =
        fmt::format("{} runs with an empty directory, so its disk is lost or not mounted.", info.address);
    if (!available) return report(std::move(what));
    if (!other.no_leader)
      return report(std::move(what), "It takes its old place and receives the data. Wait until it has caught up.");
    report(fmt::format("{} It has not joined yet: {}", what, sentence(*other.no_leader)),
           fmt::format("If this lasts for a minute, restart it with --join {} (Options::join), and without --cluster.",
                       health_.leader->address));
  }

  void judge_silent(const MemberInfo& info, bool available) {
    const MemberAnswer* answer = answer_of(info);
    const MemberProgress* known = progress(info.id);
    std::string what = fmt::format("{} does not answer: {}.", info.address,
                                   answer == nullptr ? "it was not asked" : answer->status.error().message());
    // A new leader has not heard from it at all, and a new learner may never have run.
    const bool never =
        known != nullptr && best_.leader_known_for > seconds(0) && known->silent + seconds(1) >= best_.leader_known_for;
    if (known != nullptr && !never && (info.voter || known->match_index)) {
      what += fmt::format(" The leader last heard from it {} s ago{}.", known->silent / seconds(1),
                          leader_hears(info) ? ", so it may still run" : "");
    }
    if (!available) return report(std::move(what));  // the first problem says what to do
    if (answer != nullptr && refuses_the_secret(*answer)) {
      return report(std::move(what),
                    leader_hears(info)
                        ? "It runs, so do not replace it. Correct its files or those of this program."
                        : "If it runs, correct its secret or certificates, and do not replace it. If only "
                          "a proxy answers there, start the member again, or replace it.");
    }
    const bool shares_address = std::ranges::count(best_.members, info.address, &MemberInfo::address) > 1;
    const std::string name = shares_address ? fmt::format("{:016x}", info.id.value) : info.address;
    const std::string if_gone = info.voter ? fmt::format("replace {} NEW_ADDRESS", name) : "remove " + name;
    // An even number of voters suggests that its successor has joined as an additional one.
    const bool is_spare = info.voter && health_.voters % 2 == 0;
    report(
        std::move(what),
        fmt::format("Start it again. If it runs, check the network. If it does not start, its log says why. If its "
                    "disk is lost, start it with an empty directory. {}If the machine is gone for good: flotilla {}",
                    is_spare ? "If a new voter has already taken over, `flotilla remove` is enough. " : "", if_gone));
  }

  const std::vector<MemberAnswer>& answers_;
  const Status& best_;
  std::size_t heard_ = 0;              ///< voters from which the leader hears
  std::size_t lost_ = 0;               ///< voters that have lost their data
  std::set<Address> second_clusters_;  ///< members of other clusters that were reported
  Health health_;
};

Health assess_answers(const std::vector<MemberAnswer>& answers) {
  if (const Status* best = best_informed(answers)) return Assessment(answers, *best).run();
  Health health;
  for (const MemberAnswer& answer : answers) {
    if (!answer.status) {
      health.problems.push_back(
          {fmt::format("{} does not answer: {}.", answer.address, answer.status.error().message()),
           refuses_the_secret(answer) ? "Unless only a proxy answers, it runs, and its cluster may work. Give it and "
                                        "this program the same secret or authority. Renew any expired certificate."
                                      : ""});
    } else {
      const std::string why = answer.status->no_leader ? ": " + answer.status->no_leader->message() : "";
      health.problems.push_back({fmt::format("{} waits for its cluster{}.", answer.address, why), {}});
    }
  }
  return health;
}

}  // namespace

Health assess(const std::vector<MemberAnswer>& answers) {
  Health health = assess_answers(answers);
  const auto was_not_asked = [](const MemberAnswer& one) { return !one.status && lacks_files(one.status.error()); };
  if (health.condition != Condition::healthy && std::ranges::any_of(answers, was_not_asked)) {
    health.problems.insert(
        health.problems.begin(),
        {"The process that asks the members has no free file descriptors, so they may work although "
         "they seem not to answer.",
         "Raise its limit of open files, or ask from another process. Change no member until then."});
  }
  return health;
}

}  // namespace flotilla
