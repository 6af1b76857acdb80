#include "member/report/readiness.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>

#include <fmt/format.h>

#include "base/hanging_write.hpp"

namespace flotilla::member {

namespace {

/// Probes share their ids with linearizable reads, which use only smaller ones.
constexpr std::uint64_t first_probe = std::uint64_t{3} << 62;
/// A command that needs this long makes calls time out.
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

/// Under a load that is too much for all members, each is a little behind the newest confirmation at almost any moment. If
/// clients left it for that, they would repeat their calls at every member, and multiply the load.
bool Readiness::is_behind_majority(Index confirmed) {
  const Duration now = context_.platform.loop.now();
  if (confirmations_.empty() || confirmed > confirmations_.back().index) confirmations_.push_back({confirmed, now});
  for (; !confirmations_.empty() && now - confirmations_.front().learned > lag_max_; confirmations_.pop_front())
    overdue_ = std::max(overdue_, confirmations_.front().index);
  return overdue_ > context_.data_dir.store().applied_index();
}

void Readiness::judge(Status& status) {
  status.not_ready.clear();
  status.obstacle.clear();
  // Probes show `summary` to everybody, so it quotes no error. A reason is an obstacle if another member can do better. Clients
  // get the `details` of that.
  const auto add = [&](std::string_view summary, bool is_obstacle, std::string_view details = {}) {
    if (status.not_ready.empty()) status.not_ready = summary;
    if (is_obstacle && status.obstacle.empty()) status.obstacle = details.empty() ? summary : details;
  };
  const auto text_of = [](const std::optional<Error>& error) { return error ? error->message() : std::string(); };
  const state::Store& store = context_.data_dir.store();
  const bool are_others_ahead = is_behind_majority(status.confirmed_index);
  const std::string slow_command =
      status.slow_command.empty() ? ""
                                  : fmt::format("the command {} has not returned on this member", status.slow_command);

  if (const auto unverified = context_.data_dir.program().unverified()) add(unverified->message(), true);
  if (status.fenced)
    add("this member cannot use its data, and waits for a copy from another member", true, text_of(status.diverged));
  if (const auto unreadable = store.unreadable())
    add("this member lacks its data, or a confirmation of it", true, unreadable->message());
  if (status.abstains) add("this member waits until the cluster has settled an entry", false);
  if (status.second_cluster) add("this member has found a second cluster", false);
  if (status.cannot_forward)
    add("this member cannot pass commands on to the leader", true, status.cannot_forward->message());
  // Such a member applies nothing, so its calls and linearizable reads time out.
  if (status.unwritten != Unwritten::nothing)
    add("this member has no room to store commands", true, text_of(status.refusing));
  if (status.command_running >= stall_max) add("commands on this member take too long", are_others_ahead, slow_command);
  if (status.log_waiting >= hanging_write) add("the disk of this member does not finish a write", true);
  const auto own = std::ranges::find(status.members, status.node_id, &MemberInfo::id);
  if (own == status.members.end() || own->joining) add("this member has not finished joining its cluster", false);
  if (!driver_.core().leader_id()) {
    add("this member knows no leader", false);
  } else if (!is_alone()) {
    if (!current_as_of_)
      add("this member has not caught up with the leader", are_others_ahead,
          slow_command.empty() ? "this member is behind the majority" : slow_command);
    if (!is_registered_) add("the cluster has not recorded the start of this member yet", false);
  }
  obstacle_ = status.obstacle;
}

}  // namespace flotilla::member
