// The rules about one member, and about an address that the configuration lacks.
#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "health/assessment.hpp"
#include "health/symptoms.hpp"

namespace flotilla::symptoms {
namespace {

using std::chrono::seconds;

constexpr seconds timer_delay_max{10};
constexpr seconds time_ahead_max{1};
/// Members compare their clocks every ten seconds, so a paused process can cause smaller differences.
constexpr seconds clock_error_max{60};
/// With less free space, a member will soon refuse commands.
constexpr std::uint64_t free_disk_min = std::uint64_t{512} << 20;
/// The operator should have time to react. With a later end, the measured rate says too little.
constexpr std::chrono::hours disk_full_soon{12};

/// `status` is what the subject has answered.
template <class Subject>
using Rule = std::variant<Finding (*)(const Assessment& facts, const Subject& subject, const Status& status),
                          Problems (*)(const Assessment& facts, const Subject& subject, const Status& status)>;

/// What has stopped comes before what may become a problem.
std::vector<const MemberHealth*> worst_first(const Assessment& facts) {
  std::vector<const MemberHealth*> members;
  for (const bool works : {false, true}) {
    for (const MemberHealth& member : facts.health.members) {
      if (member.works == works) members.push_back(&member);
    }
  }
  return members;
}

Problem two_clusters(const Address& ours, const Address& other) {
  return Problem{
      fmt::format("There are two clusters: {} belongs to this one, and {} to another one.", ours, other),
      "Find out which one has the data that you need. A cluster that was formed on empty disks lacks the earlier "
      "data. After `flotilla recover`, each may have writes that the other lacks. Stop all members of the cluster "
      "that you do not need. Then move their directories away, and start them with --join (Options::join). Keep "
      "the directories: writes that they have accepted are only there."};
}

// --- A member that has not answered

Finding judge_lost(const Assessment& facts, const MemberInfo& info) {
  const Status& other = *facts.answer_of(info)->status;
  if (facts.is_in_another_cluster(other)) {
    return Problem{
        fmt::format("{} belongs to another cluster, so it takes no part in this one.", info.address),
        "If somebody made that cluster with `flotilla recover`, `restore` or `replay` to replace this one, stop the "
        "members of this one and keep their directories. If you are not sure, or if this one has kept working, first "
        "look at the data of both. If that cluster is a mistake, move the data directory of that member away. Then "
        "start it with an empty one and with --join or --cluster (Options::join, Options::cluster)."};
  }
  const auto successor = std::ranges::find(facts.best.members, other.node_id, &MemberInfo::id);
  const auto is_twin = [&](const MemberAnswer& one) {
    return one.address == successor->address && one.status && one.status->node_id == other.node_id;
  };
  if (successor != facts.best.members.end() && successor->address != info.address &&
      std::ranges::any_of(facts.answers, is_twin)) {
    return Problem{
        fmt::format("{} answers as the same member as {}. Either it runs a copy of that member's directory, or both "
                    "addresses lead to one process.",
                    info.address, successor->address),
        facts.leader_hears(info) || (facts.best.leader && facts.best.leader->id == info.id)
            ? "The others hear from the right member there, so check where that address leads from this machine."
            : fmt::format(
                  "If it is one process, leave it up and run `flotilla remove {}`. If it is a copy, stop it, and "
                  "keep its directory until the cluster is healthy. Start the member there with its own "
                  "directory, or with an empty one if that is lost.",
                  info.address)};
  }
  if (successor != facts.best.members.end() && successor->joining) return std::nullopt;  // it is reported itself
  if (successor != facts.best.members.end() && info.joining) {
    return Problem{fmt::format("An earlier start of {} with an empty directory has left a second entry.", info.address),
                   "The member has its data again. The leader removes that entry by itself."};
  }
  if (successor != facts.best.members.end() && !facts.available) {
    return Problem{
        fmt::format("{0} runs with the directory of the member that was at {1}. The row of {1} describes it.",
                    info.address, successor->address),
        "Keep that directory. If you run `flotilla recover`, name it too."};
  }
  if (other.applied_index && !facts.available) {
    return Problem{fmt::format("{} runs with a different directory, which has no vote, but data up to entry {}.",
                               info.address, other.applied_index.value),
                   "Keep that directory. If you run `flotilla recover`, name it too."};
  }
  const bool was_member = std::ranges::count(other.members, other.node_id, &MemberInfo::id) > 0;
  if (was_member && successor == facts.best.members.end() && other.commit_index < facts.best.commit_index) {
    return Problem{fmt::format("{} runs with an earlier directory, which another one has replaced.", info.address),
                   "Keep both directories, and see \"A disk was not mounted\" in docs/troubleshooting.md."};
  }
  std::string what = fmt::format("{} runs with an empty directory, so its disk is lost or not mounted.", info.address);
  if (!facts.available) return Problem{std::move(what), {}};
  if (!other.no_leader)
    return Problem{std::move(what), "It takes its old place and receives the data. Wait until it has caught up."};
  return Problem{
      fmt::format("{} It has not joined yet: {}", what, sentence(*other.no_leader)),
      fmt::format("If this lasts for a minute, restart it with --join {} (Options::join), and without --cluster.",
                  facts.health.leader->address)};
}

Finding judge_silent(const Assessment& facts, const MemberInfo& info) {
  const MemberAnswer* answer = facts.answer_of(info);
  const MemberProgress* known = facts.progress(info.id);
  std::string what = fmt::format("{} does not answer: {}.", info.address,
                                 answer == nullptr ? "it was not asked" : answer->status.error().message());
  // A new leader has not heard from it at all, and a new learner may never have run.
  const bool never = known != nullptr && facts.best.leader_known_for > seconds(0) &&
                     known->silent + seconds(1) >= facts.best.leader_known_for;
  if (known != nullptr && !never && (info.voter || known->match_index)) {
    what += fmt::format(" The leader last heard from it {} s ago{}.", known->silent / seconds(1),
                        facts.leader_hears(info) ? ", so it may still run" : "");
  }
  if (!facts.available) return Problem{std::move(what), {}};  // the first problem says what to do
  if (answer != nullptr && refuses_the_secret(*answer)) {
    return Problem{std::move(what),
                   facts.leader_hears(info)
                       ? "It runs, so do not replace it. Correct its files or those of this program."
                       : "If it runs, correct its secret or certificates, and do not replace it. If only "
                         "a proxy answers there, start the member again, or replace it."};
  }
  if (answer != nullptr && runs_another_release(*answer))
    return Problem{std::move(what), "It runs, so do not replace it. Start it with the same release as the others."};
  if (facts.follows_unseen_leader() && std::ranges::count(facts.best.unreachable, info.id) == 0) {
    return Problem{fmt::format("{} But {} is connected to it.", what, own_address(facts.best)),
                   "It probably runs, so do not replace it. Ask from a machine that reaches it."};
  }
  const bool shares_address = std::ranges::count(facts.best.members, info.address, &MemberInfo::address) > 1;
  const std::string name = shares_address ? fmt::format("{:016x}", info.id.value) : info.address;
  const std::string if_gone = info.voter ? fmt::format("replace {} NEW_ADDRESS", name) : "remove " + name;
  // An even number of voters suggests that its successor has joined as an additional one.
  const bool is_spare = info.voter && facts.health.voters % 2 == 0;
  return Problem{
      std::move(what),
      fmt::format("Start it again. If it runs, check the network. If it does not start, its log says why. If its "
                  "disk is lost, start it with an empty directory. {}If the machine is gone for good: flotilla {}",
                  is_spare ? "If a new voter has already taken over, just remove this one. " : "", if_gone)};
}

// --- A member that has come to a halt

Finding has_stopped(const Assessment& facts, const MemberHealth& member, const Status& status) {
  if (status.fault) {
    const bool keeps_directory = !(*status.fault == Errc::removed || *status.fault == Errc::rolled_back);
    const std::string advice =
        keeps_directory   ? "Repair the cause, then start it again."
        : facts.available ? "Move its data directory away, and start it again with an empty one."
                          : "Keep its data directory. With an empty one, it can only join once a majority works again.";
    return Problem{fmt::format("{} has stopped: {}", member.info.address, sentence(*status.fault)), advice};
  }
  return std::nullopt;
}

Finding disk_hangs(const Assessment&, const MemberHealth& member, const Status& status) {
  if (has_hanging_disk(status)) {
    return Problem{fmt::format("The disk of {} has not finished a write for {} s.", member.info.address,
                               std::chrono::duration_cast<seconds>(status.log_waiting).count()),
                   "Check the disk or its storage system. The member continues by itself when the write ends."};
  }
  return std::nullopt;
}

Finding command_hangs(const Assessment&, const MemberHealth& member, const Status& status) {
  if (has_hanging_command(status) && !status.slow_command.empty()) {
    return Problem{
        fmt::format("Running commands have held up {} for {} s, and all later ones wait. It is in the command {}.",
                    member.info.address, status.command_running / seconds(1), status.slow_command),
        status.confirmed_index > status.applied_index
            ? "The other members have gone on. If it never ends, kill this member and start it again, twice if "
              "necessary."
            : fmt::format("If it never ends, run `flotilla skip {}`. If further calls would hang too, first run "
                          "`flotilla suspend {}`. See \"A command crashes every member\" in docs/troubleshooting.md.",
                          status.slow_entry, status.slow_command)};
  }
  if (has_hanging_command(status)) {
    return Problem{fmt::format("Running commands have held up {} for {} s, and all later ones wait.",
                               member.info.address, status.command_running / seconds(1)),
                   "Its log names any slow ones. `flotilla suspend COMMAND` refuses further calls of one."};
  }
  return std::nullopt;
}

Finding receives_snapshot(const Assessment& facts, const MemberHealth& member, const Status& status) {
  const MemberProgress* const known = facts.progress(member.info.id);
  const auto transfer = std::ranges::find(facts.best.snapshots, member.info.id, &SnapshotTransfer::member);
  if (known != nullptr && known->stalled >= silence_max && transfer != facts.best.snapshots.end() && !status.refusing) {
    // A snapshot has only confirmed data, which may not reach the entry that has admitted this member.
    if (transfer->bytes == 0 && facts.best.unconfirmed)
      return Problem{member.info.address + " gets its snapshot once the entries that wait are confirmed.", ""};
    return Problem{state_of(*transfer, member.info.address, member.snapshot_failure),
                   facts.best.fenced ? "" : "Do not restart any member until it has caught up."};
  }
  return std::nullopt;
}

Finding snapshot_failed(const Assessment&, const MemberHealth& member, const Status& status) {
  if (!member.snapshot_failure.empty() && !status.refusing) {
    return Problem{fmt::format("{} needs a snapshot, but the leader's last attempt failed: {}.", member.info.address,
                               member.snapshot_failure),
                   "Remove the cause. The leader tries again by itself."};
  }
  return std::nullopt;
}

Finding is_cut_off(const Assessment& facts, const MemberHealth& member, const Status& status) {
  if (const std::string why = facts.cut_off(status); !why.empty() && !has_full_disk(status)) {
    if (const auto& cause = status.cannot_forward) {
      return Problem{fmt::format("{} runs, but {}. It reports: {}", member.info.address, why, sentence(*cause)), {}};
    }
    return Problem{
        fmt::format("{} runs, but {}.{}", member.info.address, why,
                    status.no_leader ? " It reports: " + sentence(*status.no_leader) : ""),
        "Check the network between it and the leader, in both directions. Check that this is its right address "
        "(--advertise), and that they trust each other's certificates. Then check the MTU of its network, its disk and "
        "its log."};
  }
  return std::nullopt;
}

/// The first one that applies is the only problem that is reported for its member.
constexpr NamedRule<Finding (*)(const Assessment&, const MemberHealth&, const Status&)> halt_rules[] = {
    {"member_stopped", has_stopped},      {"disk_hangs", disk_hangs},           {"command_hangs", command_hangs},
    {"member_behind", receives_snapshot}, {"snapshot_failed", snapshot_failed}, {"member_cut_off", is_cut_off},
};

Finding find_halt(const Assessment& facts, const MemberHealth& member, const Status& status) {
  for (const auto& [kind, rule] : halt_rules) {
    Finding found = rule(facts, member, status);
    if (found) return Problem{std::move(found->what), std::move(found->next), std::string(kind), member.info.address};
  }
  return std::nullopt;
}

// --- Any other member

Finding cannot_forward(const Assessment&, const MemberHealth& member, const Status& status) {
  if (status.cannot_forward) {
    return Problem{fmt::format("Calls through {} time out: {}", member.info.address, sentence(*status.cannot_forward)),
                   {}};
  }
  return std::nullopt;
}

Finding finds_no_leader(const Assessment& facts, const MemberHealth& member, const Status& status) {
  // A member that was just admitted may still have its reason from before.
  if (facts.available && !member.info.joining && !status.leader && status.no_leader &&
      status.unwritten != Unwritten::snapshot) {
    return Problem{
        fmt::format("{} finds no leader, so its calls fail: {}", member.info.address, sentence(*status.no_leader)), {}};
  }
  return std::nullopt;
}

Finding refuses_commands(const Assessment& facts, const MemberHealth& member, const Status& status) {
  if (status.refusing && !leads(status)) {
    const std::string_view effect = has_full_map(status)          ? "applies no commands"
                                    : !has_full_disk(status)      ? "would refuse new commands if it led"
                                    : !facts.still_stores(member) ? "cannot store new commands"
                                    : status.unwritten == Unwritten::nothing
                                        ? "will soon be unable to store new commands"
                                        : "completes no calls, and will soon be unable to store new commands";
    return Problem{fmt::format("{} {}: {}", member.info.address, effect, sentence(*status.refusing)),
                   has_full_disk(status) ? std::string(shortage_of(status).advice) : ""};
  }
  return std::nullopt;
}

/// Several members may know the same caller. Only the first of them reports it.
Finding is_called_by_another_cluster(const Assessment& facts, const MemberHealth& member, const Status& status) {
  const Address& caller = status.foreign_caller;
  if (caller.empty() || facts.is_known_outsider(caller)) return std::nullopt;
  const auto is_caller = [&](const MemberHealth& other) { return other.status && other.info.address == caller; };
  if (std::ranges::any_of(facts.health.members, is_caller)) return std::nullopt;  // it has joined since
  for (const MemberHealth* const earlier : worst_first(facts)) {
    if (earlier == &member) break;
    if (earlier->status && earlier->status->foreign_caller == caller && !find_halt(facts, *earlier, *earlier->status))
      return std::nullopt;
  }
  return two_clusters(member.info.address, caller);
}

Problems has_broken_links(const Assessment& facts, const MemberHealth& member, const Status&) {
  Problems problems;
  for (const MemberHealth& other : facts.health.members) {
    if (!is_link_broken(member, other) || (is_link_broken(other, member) && other.info.id < member.info.id)) continue;
    problems.push_back(
        {fmt::format("{} cannot connect to {}, so they may be unable to replace the leader.", member.info.address,
                     other.info.address),
         "Check the network between them, their certificates, and the addresses that they advertise. Until then, "
         "do not restart or remove the leader, or transfer its leadership."});
  }
  return problems;
}

Finding has_bad_credentials(const Assessment&, const MemberHealth& member, const Status& status) {
  if (status.bad_credentials) {
    return Problem{fmt::format("{} still uses its previous credentials: {}", member.info.address,
                               sentence(*status.bad_credentials)),
                   "Correct the file. Do not restart the member until then."};
  }
  return std::nullopt;
}

Finding certificate_expires(const Assessment&, const MemberHealth& member, const Status& status) {
  if (!status.expiring_certificate.empty()) {
    return Problem{fmt::format("On {}, {}.", member.info.address, status.expiring_certificate),
                   "Renew it as docs/troubleshooting.md describes, which needs no restart. New connections fail once a "
                   "certificate has expired."};
  }
  return std::nullopt;
}

Finding timer_is_overdue(const Assessment& facts, const MemberHealth&, const Status& status) {
  const auto suspended = std::ranges::find(status.suspended_commands, "", &Status::SuspendedCommand::caller);
  if (facts.available && status.timers_overdue >= timer_delay_max && suspended != status.suspended_commands.end()) {
    return Problem{fmt::format("A timer has been due for {} s, but has not run.", status.timers_overdue / seconds(1)),
                   fmt::format("The timers of {} wait while that command is suspended. `flotilla timers` lists them.",
                               suspended->command)};
  }
  if (facts.available && status.timers_overdue >= timer_delay_max) {
    return Problem{
        fmt::format("A timer has been due for {} s, but has not run.",
                    std::chrono::duration_cast<seconds>(status.timers_overdue).count()),
        "`flotilla timers` lists them. A timer waits until all voters have its command and read its arguments alike, "
        "and until `flotilla migrate` has run the steps that it needs. If it should never run, pass its id to the "
        "action "
        "`cancel` of that subcommand. Otherwise, more timers are due than the cluster can run."};
  }
  return std::nullopt;
}

Finding holds_answers(const Assessment& facts, const MemberHealth& member, const Status& status) {
  if (!status.unconfirmed) return std::nullopt;
  // In an outage, all members usually have the same cause, which the first problem names.
  const MemberHealth* const first = facts.first_unconfirmed();
  if (facts.is_unconfirmed && first->status->unconfirmed->message() == status.unconfirmed->message())
    return std::nullopt;
  return Problem{fmt::format("{} confirms no answers: {}", member.info.address, sentence(*status.unconfirmed)), {}};
}

Finding has_diverged(const Assessment&, const MemberHealth& member, const Status& status) {
  if (status.diverged && !(status.unconfirmed && reports_dispute(member))) {
    const std::string_view what = *status.diverged == Errc::damaged           ? "reports damaged data"
                                  : *status.diverged == Errc::unknown_command ? "has fallen behind"
                                  : status.fenced                             ? "reports different data"
                                                  : "has compared the members, and reports different data";
    return Problem{fmt::format("{} {}: {}", member.info.address, what, sentence(*status.diverged)),
                   *status.diverged == Errc::unknown_command ? "If this lasts or recurs, upgrade its program." : ""};
  }
  return std::nullopt;
}

Finding catches_up(const Assessment&, const MemberHealth& member, const Status&) {
  if (member.info.joining && !member.lacks.empty()) {
    return Problem{fmt::format("{} cannot become a voter: {}.", member.info.address, member.lacks),
                   "Restart it with the program that the voters run."};
  }
  if (member.behind.value_or(0) > behind_max) {
    return Problem{fmt::format("{} is {} entries behind.", member.info.address, *member.behind),
                   "It catches up by itself. Do not restart another member until then."};
  }
  if (member.info.joining) {
    return Problem{fmt::format("{} is joining, and receives the data.", member.info.address),
                   "Do not stop another member until it is a voter."};
  }
  return std::nullopt;
}

/// Reports what no other rule describes.
Finding is_not_ready(const Assessment& facts, const MemberHealth& member, const Status& status) {
  const bool is_described = status.fenced || status.unconfirmed || status.cannot_forward || status.second_cluster ||
                            status.unwritten != Unwritten::nothing || catches_up(facts, member, status) ||
                            finds_no_leader(facts, member, status);
  const std::string work = unfinished_work(member, facts.health.members);
  if (!facts.available || is_described || work.empty()) return std::nullopt;
  return Problem{fmt::format("{} is not ready: {}", member.info.address, sentence(work)),
                 member.info.voter ? "Do not stop another member until it is." : ""};
}

Finding sees_second_cluster(const Assessment& facts, const MemberHealth& member, const Status& status) {
  const bool is_outage = leads(facts.best) && status.node_id == facts.best.node_id;
  if (!status.second_cluster || is_outage) return std::nullopt;
  return Problem{fmt::format("{} refuses commands: {}", member.info.address, sentence(*status.second_cluster)), {}};
}

Finding is_unfit_to_lead(const Assessment&, const MemberHealth& member, const Status& status) {
  if (status.unfit_to_lead.empty()) return std::nullopt;
  return Problem{fmt::format("{} should not lead: {}", member.info.address, sentence(status.unfit_to_lead)),
                 "Repair its disk or its network. Until then, it passes leadership on if another voter can take it."};
}

Finding listens_only_on_loopback(const Assessment&, const MemberHealth& member, const Status& status) {
  if (status.only_on_loopback.empty()) return std::nullopt;
  return Problem{
      fmt::format("{} may be out of the others' reach: {}", member.info.address, sentence(status.only_on_loopback)),
      {}};
}

Finding cannot_checkpoint(const Assessment&, const MemberHealth& member, const Status& status) {
  if (status.cannot_checkpoint && !has_full_disk(status)) {
    return Problem{
        fmt::format("{} cannot take a checkpoint: {}", member.info.address, sentence(*status.cannot_checkpoint)),
        "End the shortage, or the member will refuse commands later. If it lacks disk space or inodes, do not "
        "restart it until then."};
  }
  return std::nullopt;
}

Finding has_damaged_log(const Assessment&, const MemberHealth& member, const Status& status) {
  if (!status.damaged_log) return std::nullopt;
  return Problem{fmt::format("{} has a damaged log: {}", member.info.address, sentence(*status.damaged_log)),
                 "It drops that part after its next checkpoint. Do not restart it until then, and check its disk."};
}

Finding disk_fills(const Assessment&, const MemberHealth& member, const Status& status) {
  // Right after its start, a member reports 0 because it has not looked yet. On a disk that is really full, it refuses
  // commands, which is reported elsewhere. A copy of the database has at most its size.
  if (status.free_disk_bytes > 0 && status.free_disk_bytes < std::max(free_disk_min, status.state_bytes)) {
    return Problem{fmt::format("The disk of {} has {} MiB left, and its database has {} MiB.", member.info.address,
                               status.free_disk_bytes >> 20, status.state_bytes >> 20),
                   fmt::format("Keep at least {} MiB free, for the log and for a copy of the database.",
                               std::max(free_disk_min, status.state_bytes) >> 20)};
  }
  if (status.disk_full_in.count() > 0 && status.disk_full_in < disk_full_soon) {
    return Problem{fmt::format("The disk of {} is full in about {} at this rate.", member.info.address,
                               about(status.disk_full_in)),
                   "Find out what fills it, or make room. A member whose disk is full refuses commands."};
  }
  return std::nullopt;
}

Finding clock_differs(const Assessment&, const MemberHealth& member, const Status& status) {
  if (std::chrono::abs(status.clock_ahead) > clock_error_max) {
    return Problem{fmt::format("The clock of {} is {} {} the clocks of the other members.", member.info.address,
                               about(std::chrono::abs(status.clock_ahead)),
                               status.clock_ahead.count() > 0 ? "ahead of" : "behind"),
                   "Correct the clock that is wrong. Reads of Redis clients use it to decide which keys have expired."};
  }
  return std::nullopt;
}

Finding time_is_ahead(const Assessment&, const MemberHealth&, const Status& status) {
  if (leads(status) && status.time_ahead > time_ahead_max) {
    return Problem{fmt::format("The time that commands see is {} s ahead, because a clock is or was wrong.",
                               std::chrono::duration_cast<seconds>(status.time_ahead).count()),
                   "Check the clocks of all members. Timers take 11 % longer until the clocks have caught up, which "
                   "takes ten times that long. `flotilla restore --reset-time` sets the time back at once."};
  }
  return std::nullopt;
}

/// All that apply are reported, in this order.
constexpr NamedRule<Rule<MemberHealth>> member_warning_rules[] = {
    {"second_cluster", sees_second_cluster},
    {"member_cut_off", cannot_forward},
    {"member_cut_off", finds_no_leader},
    {"member_refuses", refuses_commands},
    {"second_cluster", is_called_by_another_cluster},
    {"broken_link", has_broken_links},
    {"credentials", has_bad_credentials},
    {"credentials", certificate_expires},
    {"timers_wait", timer_is_overdue},
    {"unconfirmed", holds_answers},
    {"data_differs", has_diverged},
    {"member_behind", catches_up},
    {"member_not_ready", is_not_ready},
    {"unfit_to_lead", is_unfit_to_lead},
    {"checkpoints_fail", cannot_checkpoint},
    {"disk_fills", disk_fills},
    {"clock_differs", clock_differs},
    {"time_ahead", time_is_ahead},
    {"log_damaged", has_damaged_log},
};

// --- An address that the configuration lacks

Finding is_second_cluster(const Assessment& facts, const MemberAnswer& answer, const Status&) {
  if (!facts.reveals_cluster(answer)) return std::nullopt;
  return two_clusters(own_address(facts.best), answer.address);
}

Finding has_not_joined(const Assessment& facts, const MemberAnswer& answer, const Status& other) {
  if (facts.available && other.members.empty() && !other.foreign_caller.empty() && other.no_leader) {
    return Problem{fmt::format("{} runs, but has not joined: {}", answer.address, sentence(*other.no_leader)), {}};
  }
  return std::nullopt;
}

Problems is_moved_or_copied(const Assessment& facts, const MemberAnswer& answer, const Status& other) {
  Problems problems;
  if (facts.is_in_another_cluster(other)) return problems;
  for (const MemberHealth& member : facts.health.members) {
    if (!facts.available && member.status && facts.answer_of(member.info) == &answer) {
      problems.push_back(
          {fmt::format("The row of {} describes the member that answers at {}.", member.info.address, answer.address),
           "If it has moved, the cluster records its new address once a majority works."});
    }
    if (!member.status || !are_copies(*member.status, other)) continue;
    problems.push_back(
        {fmt::format("{} and {} run copies of one directory.", member.info.address, answer.address),
         "Each may have accepted writes that the other lacks, so find out which one has the data that you need. "
         "Stop the other, move its directory away and keep it. Then start it with --join (Options::join)."});
  }
  return problems;
}

constexpr NamedRule<Rule<MemberAnswer>> unlisted_rules[] = {
    {"second_cluster", is_second_cluster},
    {"not_joined", has_not_joined},
    {"moved_or_copied", is_moved_or_copied},
};

void append(Problems& problems, Finding found) {
  if (found) problems.push_back(std::move(*found));
}

void append(Problems& problems, const Problems& found) {
  problems.insert(problems.end(), found.begin(), found.end());
}

}  // namespace

void add_member_problems(const Assessment& facts, Problems& problems) {
  const auto apply = [&](const auto& rules, const auto& subject, const Address& address) {
    for (const auto& rule : rules) {
      std::visit([&](auto find) { append(problems, find(facts, subject, *subject.status)); }, rule.find);
      name_new(problems, rule.kind, address);
    }
  };
  for (const MemberAnswer& answer : facts.answers) {
    if (facts.is_unlisted(answer)) apply(unlisted_rules, answer, answer.address);
  }
  for (const MemberHealth* const member : worst_first(facts)) {
    const Address& address = member->info.address;
    if (member->lost) {
      append(problems, judge_lost(facts, member->info));
      name_new(problems, member->foreign ? "second_cluster" : "member_lost", address);
    } else if (!member->status) {
      append(problems, judge_silent(facts, member->info));
      name_new(problems, "member_silent", address);
    } else if (Finding halt = find_halt(facts, *member, *member->status)) {
      append(problems, std::move(halt));
    } else {
      apply(member_warning_rules, *member, address);
    }
    // This may be the cause of a halt, so it is reported in any case.
    if (member->status) append(problems, listens_only_on_loopback(facts, *member, *member->status));
    name_new(problems, "only_on_loopback", address);
  }
}

}  // namespace flotilla::symptoms
