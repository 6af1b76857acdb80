// The rules about a cluster as a whole, and the order of all problems.
#include "flotilla/health.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "health/assessment.hpp"
#include "health/symptoms.hpp"

namespace flotilla {
namespace {

using namespace symptoms;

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

std::string what_restores_a_majority(const Assessment& facts) {
  if (std::any_of(facts.answers.begin(), facts.answers.end(), refuses_the_secret)) {
    return "Other members run, but do not accept this secret or certificate, and they may have a majority. Give all "
           "members the same secret. Replace any certificate that has expired. Do not recover the cluster, unless "
           "they are intruders.";
  }
  if (std::any_of(facts.answers.begin(), facts.answers.end(), runs_another_release)) {
    return "Other members run another release, and they may have a majority. Start all members with the same "
           "release. Do not recover the cluster.";
  }
  if (std::ranges::any_of(facts.health.members, &MemberHealth::foreign)) {
    return "Other members now belong to another cluster, which may have replaced this one. Read about them below "
           "before you start or recover anything.";
  }
  constexpr std::string_view recovery =
      "stop all members, even empty ones, copy the directories that have data to one machine, and name them all in "
      "one `flotilla recover DIR...`. It first says what may be lost.";
  if (facts.health.voters - facts.lost < facts.health.needed) {
    const auto is_silent = [](const MemberHealth& one) { return !one.status && !one.lost; };
    return fmt::format(
        "{} have lost their data, or their disks are not mounted: check that first. If the data is gone, {}",
        std::ranges::any_of(facts.health.members, is_silent)
            ? "A member that does not answer may have the newest data, so find its directory. Others"
            : "The others",
        recovery);
  }
  const std::size_t missing = facts.health.needed - facts.health.working;
  const auto hangs = [](const MemberHealth& one) {
    return one.info.voter && one.status && has_hanging_disk(*one.status);
  };
  if (static_cast<std::size_t>(std::ranges::count_if(facts.health.members, hangs)) >= missing) {
    return "Check the disks that are named below. If a voter does not answer, starting it also helps.";
  }
  return fmt::format(
      "Start the others again: {} more {} enough. If they run, check the network, because they may have a majority "
      "without these members. Only if they are gone for good, {}",
      missing, missing == 1 ? "voter is" : "voters are", recovery);
}

/// Whether the leader has begun a change, and too few of the future voters work.
bool waits_for_next_voters(const Assessment& facts) {
  if (!leads(facts.best) || facts.best.next_members.empty()) return false;
  const auto helps = [&](const MemberInfo& next) {
    const auto known =
        std::ranges::find(facts.health.members, next.id, [](const MemberHealth& one) { return one.info.id; });
    return next.voter && (known == facts.health.members.end() ? facts.leader_hears(next)
                                                              : known->works || facts.helps_leader(*known));
  };
  return 2 * std::ranges::count_if(facts.best.next_members, helps) <=
         std::ranges::count_if(facts.best.next_members, &MemberInfo::voter);
}

using ClusterRule = Finding (*)(const Assessment& facts);

Finding leader_refuses(const Assessment& facts) {
  if (leads(facts.best) && facts.best.refusing) {
    return Problem{fmt::format("The leader refuses new commands: {}", sentence(*facts.best.refusing)), {}};
  }
  return std::nullopt;
}

Finding leader_sees_second_cluster(const Assessment& facts) {
  if (!leads(facts.best) || !facts.best.second_cluster) return std::nullopt;
  return Problem{fmt::format("The leader refuses commands: {}", sentence(*facts.best.second_cluster)), {}};
}

Finding no_usable_data(const Assessment& facts) {
  if (facts.count_voters(true) > 0 && facts.count_voters(false) == 0) {
    return Problem{
        "No voter that answers has usable data, so no commands complete.",
        "Start a voter whose data is right, or a program that has the commands which the members below lack. If they "
        "report damage and there is no such voter, keep all directories and see \"After a value has changed on the "
        "disk\" in docs/recovery.md. If a command is not deterministic, see \"Members have different data\" in "
        "docs/troubleshooting.md."};
  }
  return std::nullopt;
}

Finding leader_is_fenced(const Assessment& facts) {
  if (!leads(facts.best) || !facts.best.fenced) return std::nullopt;
  return Problem{
      "The leader completes no commands, because its data is wrong or old.",
      "Another voter usually takes over within seconds. If none does, start all voters that do not answer. If that "
      "is impossible or does not help, keep all directories and see "
      "\"After a value has changed on the disk\" in docs/recovery.md."};
}

Finding too_few_store(const Assessment& facts) {
  const auto full = std::count_if(
      facts.health.members.begin(), facts.health.members.end(),
      [](const MemberHealth& member) { return member.info.voter && member.status && has_full_disk(*member.status); });
  if (facts.storing() < facts.health.needed &&
      facts.health.working + static_cast<std::size_t>(full) >= facts.health.needed) {
    return Problem{
        fmt::format("Commands need {} of the {} voters, and {} cannot store them.", facts.health.needed,
                    facts.health.voters, full),
        "Give them what they lack, as described below. Local reads still work, and the members then continue by "
        "themselves."};
  }
  return std::nullopt;
}

Finding no_majority(const Assessment& facts) {
  const bool majority = facts.health.working >= facts.health.needed ||
                        (leads(facts.best) && facts.heard >= facts.health.needed) || facts.follows_unseen_leader();
  if (!majority) {
    return Problem{
        fmt::format("Commands need {} of the {} voters, but {}. Members that run still answer local reads.",
                    facts.health.needed, facts.health.voters,
                    facts.health.working == 0 ? "none works" : "only " + count(facts.health.working, "works", "work")),
        what_restores_a_majority(facts)};
  }
  return std::nullopt;
}

Finding too_few_future_voters(const Assessment& facts) {
  if (waits_for_next_voters(facts)) {
    return Problem{"Commands wait, because too few of the future voters work.", {}};
  }
  return std::nullopt;
}

Finding no_member_leads(const Assessment& facts) {
  // After a quick restart, the others may still name their former leader.
  const MemberAnswer* const named = facts.health.leader ? facts.answer_of(*facts.health.leader) : nullptr;
  if (!facts.health.leader || (!leads(facts.best) && named != nullptr && named->status)) {
    return Problem{
        fmt::format("No member leads. An election usually takes one or two seconds.{}",
                    facts.best.no_leader ? " One member gives this reason: " + sentence(*facts.best.no_leader) : ""),
        facts.count_voters(true) > 0
            ? "The best candidate may be waiting for a repair of its data. That delays the election, "
              "so wait for a minute."
            : "If this lasts, check the network between the members, and the addresses that they advertise. If "
              "their disks need seconds to sync, raise Options::election_timeout."};
  }
  return std::nullopt;
}

Finding leader_is_unproven(const Assessment& facts) {
  if (leads(facts.best) && is_unproven(facts.best, facts.health.needed)) {
    return Problem{"The new leader has committed nothing yet.",
                   "If this lasts, check the disks, the network and its MTU."};
  }
  return std::nullopt;
}

Finding commands_hang_everywhere(const Assessment& facts) {
  const auto applies = [](const MemberHealth& one) { return one.status && !has_hanging_command(*one.status); };
  if (std::ranges::none_of(facts.health.members, applies)) {
    return Problem{"New commands wait, because earlier ones are still running on every member that answers.", {}};
  }
  return std::nullopt;
}

Finding too_few_confirm(const Assessment& facts) {
  if (facts.confirming() >= facts.health.needed) return std::nullopt;
  const MemberHealth* const waiting = facts.first_unconfirmed();
  const std::string what = fmt::format("Calls wait until {} of the {} voters have computed the same writes.",
                                       facts.health.needed, facts.health.voters);
  if (waiting == nullptr) return Problem{what, "Start or repair the voters that are named below."};
  return Problem{fmt::format("{} {} reports: {}", what, waiting->info.address, sentence(*waiting->status->unconfirmed)),
                 {}};
}

Finding leader_is_out_of_reach(const Assessment& facts) {
  const auto forwards = [](const MemberHealth& one) {
    return one.status && one.status->leader && !one.status->cannot_forward;
  };
  if (leads(facts.best) || std::ranges::any_of(facts.health.members, forwards)) return std::nullopt;
  return Problem{"The leader does not answer, and no member that answers can pass calls on to it.",
                 "If this lasts, check the leader's network, its MTU and its credentials. If the other voters are a "
                 "majority, you can also stop the leader, so that they elect a new one."};
}

/// Why commands fail or wait. Only the first one that applies is reported.
constexpr NamedRule<ClusterRule> outage_rules[] = {
    {"second_cluster", leader_sees_second_cluster},
    {"leader_refuses", leader_refuses},
    {"no_usable_data", no_usable_data},
    {"no_usable_data", leader_is_fenced},
    {"too_few_store", too_few_store},
    {"no_majority", no_majority},
    {"no_majority", too_few_future_voters},
    {"no_leader", no_member_leads},
    {"no_leader", leader_is_unproven},
    {"command_hangs", commands_hang_everywhere},
    {"unconfirmed", too_few_confirm},
    {"no_leader", leader_is_out_of_reach},
};

Finding only_leader_has_room(const Assessment& facts) {
  const auto could_lead = [](const MemberHealth& one) { return one.info.voter && one.has_room; };
  if (facts.available && leads(facts.best) && std::ranges::count_if(facts.health.members, could_lead) == 1 &&
      facts.storing() > facts.health.needed) {
    return Problem{"Only the leader has room for new commands.",
                   "Until another voter has room, do not restart or remove the leader, or transfer its leadership."};
  }
  return std::nullopt;
}

constexpr NamedRule<ClusterRule> cluster_warning_rules[] = {
    {"only_leader_has_room", only_leader_has_room},
};

Finding find_outage(Assessment& facts) {
  for (const auto& [kind, rule] : outage_rules) {
    Finding found = rule(facts);
    if (!found) continue;
    found->kind = kind;
    facts.is_unconfirmed = rule == too_few_confirm;
    return found;
  }
  return std::nullopt;
}

Problem fragmented_file(const Address& address, const Status& status) {
  return {fmt::format("{} stores large values slowly, because the free pages of its file are scattered.", address),
          status.compacting
              ? "It is compacting the file, which ends that."
              : fmt::format("Compact the file with `flotilla compact -c {}`. If this keeps coming back, see "
                            "docs/tuning.md#large-values.",
                            address),
          "fragmented", address};
}

/// The cluster has gone on, so this is only a note.
Finding newest_decision(const Assessment& facts) {
  if (facts.best.decision.empty()) return std::nullopt;
  return Problem{fmt::format("The cluster has logged a decision: {}", sentence(facts.best.decision)),
                 "Correct the command, or this will happen again."};
}

/// This is only a note, so that it does not hold up the deployment of a correction.
Problem suspension(const Status::SuspendedCommand& suspended) {
  const std::string resume = fmt::format("`flotilla resume {}`", suspended.command);
  if (suspended.is_by_operator) {
    return {fmt::format("An operator has suspended the command {}. Its calls fail, and its timers wait.",
                        suspended.command),
            fmt::format("{} ends that.", resume)};
  }
  return {
      fmt::format(
          "The command {} has kept crashing a build that a voter runs, so it is suspended{}.", suspended.command,
          suspended.caller.empty() ? ". Its calls fail, and its timers wait" : " for the caller " + suspended.caller),
      fmt::format("Correct it. It is resumed once all voters run another build, or by {}.", resume)};
}

/// Each member counts only its own calls. The members have the right data again, but the next call may differ too.
void judge_differences(const std::vector<MemberHealth>& members, Problems& problems) {
  struct Differences {
    std::vector<std::string> outvoted;  ///< a phrase for each member
    std::uint64_t failed = 0;
    std::vector<Address> failed_on;
  };
  std::map<std::string, Differences> by_command;
  for (const MemberHealth& member : members) {
    if (!member.status) continue;
    for (const Status::DifferingCommand& one : member.status->differing_commands) {
      Differences& all = by_command[one.command];
      if (one.outvoted > 0)
        all.outvoted.push_back(fmt::format("{} in {}", member.info.address, count(one.outvoted, "call", "calls")));
      if (one.failed > 0) all.failed_on.push_back(member.info.address);
      all.failed = std::max(all.failed, one.failed);  // the members count the same calls
    }
  }
  for (const auto& [command, all] : by_command) {
    std::string what = fmt::format("The command {} does not compute the same on all members.", command);
    if (!all.outvoted.empty()) what += fmt::format(" The majority has outvoted {}.", fmt::join(all.outvoted, ", "));
    if (all.failed > 0) {
      what += fmt::format(" {} failed after running on {}, because no majority agreed.",
                          count(all.failed, "call has", "calls have"), fmt::join(all.failed_on, ", "));
    }
    problems.push_back(
        {std::move(what),
         "If the command was edited, finish the upgrade, and register the next edit as a new version. "
         "Otherwise, make sure that it uses no clock or other input from outside its transaction. "
         "A member is also outvoted if the command crashes or hangs only there, which its log tells. This "
         "warning ends when a voter starts with a new build."});
  }
}

/// This is only a note, because the cluster works, and a rolling restart must not wait for it.
Problem timers_have_failed(const Status& status) {
  constexpr std::size_t names_max = 5;
  std::size_t total = 0;
  std::string names;
  for (std::size_t at = 0; const Status::FailedTimers& timers : status.failed_timers) {
    total += timers.count;
    if (at < names_max) names += fmt::format("{}{} of '{}'", at == 0 ? "" : ", ", timers.count, timers.command);
    if (at++ == names_max) names += ", and others";
  }
  return {
      fmt::format("{} failed: {}.", count(total, "timer has", "timers have"), names),
      "`flotilla timers failed` shows their arguments and errors. Correct the cause, and pass their ids to the action "
      "`retry` of that subcommand. If they are not needed, use `drop`."};
}

/// This is only a note, because a token may be meant to end.
Problem token_expires(const Status::ExpiringToken& token) {
  return {fmt::format("The token {} expires in about {}.", token.name, about(token.left)),
          fmt::format("If it is still needed, rotate it and give its holder the new text: flotilla token rotate {}",
                      token.name)};
}

Health assess_cluster(const std::vector<MemberAnswer>& answers, const Status& best) {
  Assessment facts(answers, best);
  Finding outage = find_outage(facts);
  facts.available = !outage;
  Problems problems;
  const auto add = [&problems](std::string_view kind, Finding found) {
    if (found) problems.push_back(std::move(*found));
    name_new(problems, kind);
  };
  add("unfinished_change", unfinished_change(facts.health.members));
  if (outage) problems.push_back(std::move(*outage));
  for (const auto& [kind, rule] : cluster_warning_rules) add(kind, rule(facts));
  add_member_problems(facts, problems);
  Finding decision = newest_decision(facts);
  Health health = std::move(facts.health);
  const auto name = [&](std::string_view kind) {
    name_new(problems, kind);
    name_new(health.notes, kind);
  };
  health.steps = best.steps;
  health.notes = judge_steps(best.steps, problems);
  name("migration");
  std::ranges::move(judge_features(health.members, problems), std::back_inserter(health.notes));
  name("feature");
  std::ranges::move(describe_jobs(best), std::back_inserter(health.notes));
  name("job");
  if (decision) health.notes.push_back(std::move(*decision));
  name("faulty_command");
  for (const Status::SuspendedCommand& suspended : best.suspended_commands)
    health.notes.push_back(suspension(suspended));
  name("suspended_command");
  judge_indexes(health.members, problems);
  name("index_differs");
  judge_commands(health.members, problems, health.notes);
  name("programs_differ");
  judge_differences(health.members, problems);
  name("command_differs");
  judge_journals(health.members, problems, health.notes);
  name("journal");
  if (!best.failed_timers.empty()) health.notes.push_back(timers_have_failed(best));
  name("timers_failed");
  for (const Status::ExpiringToken& token : best.expiring_tokens) health.notes.push_back(token_expires(token));
  name("token_expires");
  for (const MemberHealth& member : health.members) {
    if (member.status && member.status->fragmented)
      health.notes.push_back(fragmented_file(member.info.address, *member.status));
  }
  health.condition = !facts.available   ? Condition::unavailable
                     : problems.empty() ? Condition::healthy
                                        : Condition::degraded;
  health.problems = std::move(problems);
  return health;
}

Health assess_answers(const std::vector<MemberAnswer>& answers) {
  if (const Status* best = best_informed(answers)) return assess_cluster(answers, *best);
  Health health;
  for (const MemberAnswer& answer : answers) {
    if (!answer.status) {
      health.problems.push_back(
          {fmt::format("{} does not answer: {}.", answer.address, answer.status.error().message()),
           refuses_the_secret(answer) ? "Unless only a proxy answers, it runs, and its cluster may work. Give it and "
                                        "this program the same secret or authority. Renew any expired certificate."
                                      : "",
           "member_silent", answer.address});
    } else {
      const std::string why = answer.status->no_leader ? ": " + answer.status->no_leader->message() : "";
      health.problems.push_back(
          {fmt::format("{} waits for its cluster{}.", answer.address, why), {}, "not_joined", answer.address});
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
         "Raise its limit of open files, or ask from another process. Change no member until then.", "file_limit"});
  }
  return health;
}

}  // namespace flotilla
