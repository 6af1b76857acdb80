#include "member/report/readiness.hpp"

#include <algorithm>
#include <chrono>

namespace flotilla::member {

namespace {

/// Probes share their ids with linearizable reads, which use only smaller ones.
constexpr std::uint64_t first_probe = std::uint64_t{3} << 62;
/// A disk or a command that needs this long makes calls time out.
constexpr std::chrono::seconds stall_max{10};

}  // namespace

Readiness::Readiness(const Context& context, Driver& driver)
    : context_(context),
      driver_(driver),
      // An idle follower may hold entries back for 20 times Options::apply_interval.
      lag_max_(context.options.election_timeout +
               20 * std::min<Duration>(context.options.apply_interval, std::chrono::hours(1))),
      // The first id is random, so that a late answer to an earlier run of this member matches no probe.
      last_id_(first_probe + (context.platform.seed >> 3)) {}

bool Readiness::is_alone() const {
  return driver_.core().role() == Role::leader && driver_.core().configuration().members.size() == 1;
}

bool Readiness::answer(const raft::ReadState& read) {
  if (read.id < first_probe) return false;
  const auto probe = std::ranges::find(probes_, read.id, &Probe::id);
  if (probe != probes_.end()) probe->commit_index = read.read_index;
  return true;
}

void Readiness::tick() {
  const Duration now = context_.platform.loop.now();
  if (is_alone()) current_as_of_ = now;
  const Index applied = context_.data_dir.store().applied_index();
  const Duration allowed = current_as_of_ ? 3 * lag_max_ : lag_max_;
  std::erase_if(probes_, [&](const Probe& probe) {
    if (now - probe.asked > allowed) return true;
    if (!probe.commit_index || *probe.commit_index > applied) return false;
    current_as_of_ = std::max(current_as_of_.value_or(probe.asked), probe.asked);
    return true;
  });
  if (current_as_of_ && now - *current_as_of_ > 3 * lag_max_) current_as_of_.reset();
  if (now < next_probe_ || is_alone() || !driver_.core().leader_id()) return;
  next_probe_ = now + (current_as_of_ ? context_.options.election_timeout : context_.options.heartbeat_interval);
  probes_.push_back({++last_id_, now, std::nullopt});
  driver_.core().request_read(last_id_);
  driver_.schedule();
}

std::string Readiness::why_not(const Status& status) const {
  if (const auto unverified = context_.data_dir.program().unverified()) return unverified->message();
  // Probes show this text to everybody, so it quotes no error. Other fields of the status have those.
  if (status.fenced) return "this member cannot use its data, and waits for a copy from another member";
  if (context_.data_dir.store().unreadable()) return "this member lacks its data, or a confirmation of it";
  if (status.abstains) return "this member waits until the cluster has settled an entry";
  if (status.second_cluster) return "this member has found a second cluster";
  if (status.cannot_forward) return "this member cannot pass commands on to the leader";
  // Such a member applies nothing, so its calls and linearizable reads time out.
  if (status.unwritten != Unwritten::nothing) return "this member has no room to store commands";
  if (status.command_running >= stall_max) return "commands on this member take too long";
  if (status.log_waiting >= stall_max) return "the disk of this member does not finish a write";
  const auto own = std::ranges::find(status.members, status.node_id, &MemberInfo::id);
  if (own == status.members.end() || own->joining) return "this member has not finished joining its cluster";
  if (!driver_.core().leader_id()) return "this member knows no leader";
  if (is_alone()) return {};
  if (!current_as_of_) return "this member has not caught up with the leader";
  if (!is_registered_) return "the cluster has not recorded the start of this member yet";
  return {};
}

}  // namespace flotilla::member
