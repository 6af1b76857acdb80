#include "member/apply/obstacle.hpp"

#include <chrono>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "flotilla/detail/cause.hpp"
#include "member/apply/suspensions.hpp"
#include "state/values/payload.hpp"

namespace flotilla::member {
namespace {

constexpr std::chrono::microseconds decision_shown_for = std::chrono::hours(1);

std::string names_of(const raft::Core& core, const std::vector<NodeId>& members) {
  std::vector<std::string> names;
  for (const NodeId id : members) {
    const MemberInfo* const known = core.configuration().find(id);
    names.push_back(known == nullptr ? fmt::format("{:016x}", id.value) : known->address);
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

std::string lacking_votes(const raft::Core& core, const std::optional<agreement::Dispute>& dispute) {
  return !dispute || dispute->missing.empty() ? "" : ". It lacks the vote of " + names_of(core, dispute->missing);
}

}  // namespace

const raft::Entry* unapplied_command(const raft::Core& core, Index index) {
  const raft::Entry* const entry = core.find_unapplied(index);
  return entry != nullptr && entry->type == raft::EntryType::command ? entry : nullptr;
}

std::string entry_name(const raft::Core& core, Index index) {
  const raft::Entry* const entry = unapplied_command(core, index);
  if (entry == nullptr) return fmt::format("entry {}", index.value);
  return fmt::format("the command {} of entry {}", printable(state::command_name(entry->payload.view())), index.value);
}

Error describe_obstacle(const raft::Core& core, const agreement::Voter& voter,
                        const std::optional<agreement::Dispute>& dispute) {
  using Ruling = agreement::Dispute::Ruling;
  const Index next = voter.newest_confirmed().next();
  const std::string entry = entry_name(core, next);
  const std::string missing = lacking_votes(core, dispute);
  const auto disputed = [](std::string text) { return Error(Errc::diverged, std::move(text), detail::Cause::dispute); };
  const Ruling ruling = dispute ? dispute->ruling : Ruling::none;
  if (ruling == Ruling::fixed) {
    return disputed(fmt::format(
        "answers wait, because no majority of the voters is known to have the same data{}. Start the "
        "voters that are down. If all run, they were stopped while they differed: stop them, choose the one "
        "that last answered calls with `flotilla recover`, and let the others join it with empty directories",
        missing));
  }
  if (ruling == Ruling::wait && !dispute->lacking.empty()) {
    return disputed(fmt::format(
        "answers wait, because {} cannot run {}, and an earlier leader may have answered it{}. Start each such voter "
        "with a program that has this version of the command",
        names_of(core, dispute->lacking), entry, missing));
  }
  if (const raft::Entry* const command = unapplied_command(core, next); ruling == Ruling::wait && command != nullptr) {
    return disputed(fmt::format(
        "answers wait, because {} {}, and an earlier leader may have answered it{}. Start that voter if its data "
        "still exists. As a last resort, `flotilla skip {}` makes the entry fail, which takes back such an answer",
        dispute->crashed_builds.empty() ? "the members have computed different outcomes for"
                                        : "members have crashed in",
        entry, missing, state::to_text(state::id_of(*command))));
  }
  if (const Index held = voter.standing().held) {
    return disputed(fmt::format(
        "{} {}. The cluster goes on once a majority of the voters has run it, or the leader has made it fail{}",
        entry_name(core, held),
        voter.standing().crashed_build != 0 ? "has crashed or hung this member, which does not run it again"
                                            : "needs another program than this member has",
        missing));
  }
  return {Errc::timeout,
          fmt::format("answers wait, because no majority of the voters has confirmed {} yet{}", entry, missing)};
}

std::string describe(const state::Decision& decision) {
  using enum state::Decision::Kind;
  const std::string& command = decision.input.command;
  const std::string entry = command.empty()
                                ? fmt::format("entry {}", decision.entry.value)
                                : fmt::format("the command {} of entry {}", printable(command), decision.entry.value);
  switch (decision.kind) {
    case choose:
    case reopen: return fmt::format("the members have computed different writes for {}", entry);
    case fail: return fmt::format("{} has crashed or hung the members, so it has failed", entry);
    case fail_command:
      return fmt::format("{} has crashed or hung the members, so it has failed, and that command is suspended", entry);
    case suspend: return fmt::format("an operator has suspended the command {}", printable(command));
    case resume: return fmt::format("an operator has resumed the command {}", printable(command));
    case abstain: return fmt::format("an operator has asked the members to skip {}", entry);
    case dispute:
      return fmt::format(
          "no majority has computed the same for {}, so it has failed, with the later calls of that command in the "
          "log. It was edited without a new version, is missing on a member, or is not deterministic",
          entry);
  }
  return {};
}

std::string describe_decided(const state::Nodes& nodes, const raft::Configuration& members, std::uint64_t now,
                             bool commands_differ) {
  if (nodes.decided == nullptr) return {};
  const state::Decision& newest = nodes.decided->newest;
  const bool is_news = now < newest.time + static_cast<std::uint64_t>(decision_shown_for.count()) &&
                       (commands_differ || newest.kind != state::Decision::Kind::dispute) && !newest.suspends() &&
                       newest.kind != state::Decision::Kind::resume;
  const std::string recent = is_news ? describe(newest) : std::string();
  const std::vector<std::uint64_t> builds = builds_of_voters(nodes, members);
  std::set<std::string> refused;
  for (const state::CrashingInput& input : nodes.decided->inputs) {
    if (input.has_crashed(builds) && !nodes.decided->suspends(input.command, {}, builds))
      refused.insert(printable(input.command));
  }
  if (refused.empty()) return recent;
  return fmt::format("{}{}calls of '{}' with the arguments that crashed are refused until all voters run another build",
                     recent, recent.empty() ? "" : ", and ", fmt::join(refused, "' or '"));
}

}  // namespace flotilla::member
