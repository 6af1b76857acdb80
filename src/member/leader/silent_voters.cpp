#include "member/leader/silent_voters.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

namespace flotilla::member {
namespace {

std::string name_of(const MemberInfo& voter, std::uint64_t since) {
  return fmt::format("voter {:016x} at {} has not answered this leader since {:%Y-%m-%d %H:%M:%S} UTC", voter.id.value,
                     voter.address, fmt::gmtime(static_cast<std::time_t>(since / 1'000'000)));
}

/// Says how many more failures the cluster survives.
std::string margin(std::size_t voters, std::size_t silent) {
  const std::size_t needed = voters / 2 + 1;
  const std::size_t spare = voters - std::min(voters, silent + needed);
  const std::string count = fmt::format("{} of its {} voters", needed, voters);
  if (spare == 0) return fmt::format("The cluster needs {}, so it stops if one more fails", count);
  return fmt::format("The cluster needs {}, so it survives {} more failure{}", count, spare, spare == 1 ? "" : "s");
}

}  // namespace

bool SilentVoters::update(const raft::Core& core, Duration tick_interval, std::uint64_t wall_clock) {
  std::map<NodeId, std::uint64_t> before = std::exchange(since_, {});
  std::size_t voters = 0;
  std::string names;
  std::string calls;
  bool news = false;
  for (const MemberInfo& member : core.configuration().members) {
    if (!member.voter) continue;
    ++voters;
    const raft::Progress* progress = core.progress(member.id);
    const Duration silent = progress == nullptr ? Duration(0) : progress->silent_ticks * tick_interval;
    if (silent < patience) continue;
    const auto microseconds = static_cast<std::uint64_t>(silent / std::chrono::microseconds(1));
    const auto [known, is_new] = before.try_emplace(member.id, wall_clock - std::min(wall_clock, microseconds));
    news = news || is_new;
    since_.insert(*known);
    names += name_of(member, known->second) + ". ";
    calls += fmt::format("{}DB::remove(NodeId{{0x{:016x}}})", calls.empty() ? "" : " or ", member.id.value);
  }
  description_.clear();
  if (since_.empty()) return false;
  description_ = fmt::format("{}{}. If a silent voter is gone for good, remove it: {}", names,
                             margin(voters, since_.size()), calls);
  return news;
}

}  // namespace flotilla::member
