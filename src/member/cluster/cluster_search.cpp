#include "member/cluster/cluster_search.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/ranges.h>

#include "base/crc32c.hpp"
#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "datadir/plan.hpp"
#include "member/driver/context.hpp"

namespace flotilla::member {
namespace {

/// At its first start, a member warns about a missing leader only after this time, because the members of a new cluster
/// may start one after the other.
constexpr Duration first_start_patience = std::chrono::seconds(30);

}  // namespace

bool belongs(const raft::Core& core, const Address& address) {
  const MemberInfo* self = core.configuration().find(core.id());
  return self != nullptr && self->address == address;
}

void ClusterSearch::start() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  check_cluster_option();
  if (!belongs(driver_.core(), context_.address)) search();
}

void ClusterSearch::tick() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const raft::Core& core = driver_.core();
  listening_ -= std::min(listening_, tick_interval(context_.options));
  doubting_ -= std::min(doubting_, tick_interval(context_.options));
  // Searches again, because this member may have been removed, or all others may have moved.
  ticks_without_leader_ = core.leader_id() ? 0 : ticks_without_leader_ + 1;
  if (ticks_without_leader_ >= 2 * election_ticks(context_.options)) {
    if (!joiner_ && !roll_call_) search();
    log_reason();
  }
  // A leader may have guessed this member's address (see membership.cpp), or the entry that corrected it may be lost.
  const bool is_misplaced = core.configuration().contains(core.id()) && !belongs(core, context_.address);
  if (core.leader_id() && core.role() != Role::leader && is_misplaced && (!joiner_ || joins_empty_)) search();
}

void ClusterSearch::advance() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const raft::Core& core = driver_.core();
  if (joiner_ && core.leader_id() && belongs(core, context_.address)) joiner_.reset();
  if (roll_call_ && core.holds_entries()) roll_call_.reset();
  if (core.leader_id()) {
    why_no_leader_.clear();
    // A log that shows only warnings shows the end of the problem, too. All logs with more have a line for each leader.
    if (logged_.first == LogLevel::warning) {
      log_line(context_.options.log_sink, LogLevel::warning, "this member has found a leader");
    }
    logged_ = {};
  }
}

void ClusterSearch::stop() {
  joiner_.reset();
  roll_call_.reset();
}

/// Warns if the data directory seems to belong to another cluster. It only warns, because all other members may have
/// moved to new addresses.
void ClusterSearch::check_cluster_option() const {
  std::vector<Address> others;
  for (const MemberInfo& member : driver_.core().configuration().members) {
    if (member.id != driver_.core().id()) others.push_back(member.address);
  }
  const std::vector<Address>& listed = context_.options.cluster;
  if (listed.size() <= 1 || others.empty()) return;
  if (std::find_first_of(listed.begin(), listed.end(), others.begin(), others.end()) != listed.end()) return;
  log_line(
      context_.options.log_sink, LogLevel::warning,
      "the data directory belongs to a member of a cluster with {}, but Options::cluster lists none of them. If this "
      "is the wrong directory, stop this member now",
      fmt::join(others, ", "));
}

/// Whether this member has the data of a backup, but belongs to no cluster yet.
bool ClusterSearch::is_restored() const {
  return driver_.core().last_index() && !driver_.core().holds_entries();
}

/// Returns the addresses of the options and of the configuration, except for that of this member.
std::vector<Address> ClusterSearch::named_addresses() const {
  std::vector<Address> addresses = context_.options.join;
  addresses.insert(addresses.end(), context_.options.cluster.begin(), context_.options.cluster.end());
  for (const MemberInfo& member : driver_.core().configuration().members) addresses.push_back(member.address);
  std::sort(addresses.begin(), addresses.end());
  addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
  std::erase(addresses, context_.address);
  std::erase(addresses, Address());
  return addresses;
}

void ClusterSearch::search() {
  if (context_.address.empty()) return;
  if (is_restored() && !wanted_) {
    roll_call_ = std::make_unique<RollCall>(context_.services(), named_addresses(),
                                            [this](const auto& answers) { take_step_after_restore(answers); });
    return;
  }
  if (!context_.options.cluster.empty() && !driver_.core().holds_entries() && !wanted_) {
    std::vector<Address> others = context_.options.cluster;
    std::erase(others, context_.address);
    if (context_.options.cluster.size() == 1) others.clear();  // with port 0, the list has another address
    roll_call_ =
        std::make_unique<RollCall>(context_.services(), others, [this](const auto& answers) { take_step(answers); });
    return;
  }
  if (auto addresses = named_addresses(); !addresses.empty()) ask_for_admission(std::move(addresses));
}

void ClusterSearch::take_step(const RollCall::Answers& others) {
  raft::Core& core = driver_.core();
  if (core.holds_entries()) return;
  FormationStep step = next_step(presence(), context_.address, others, context_.platform.seed);
  const auto is_empty = [](const auto& other) {
    return other.second.presence && !other.second.presence->holds_entries;
  };
  if (std::ranges::all_of(others, is_empty)) {  // only then can a cluster form
    if (std::string why = second_cluster_.objection(); !why.empty()) return explain(std::move(why));
  }
  // A restored member is about to form or join a cluster, and closes its connections then. It may have another backup.
  const auto is_unformed = [](const auto& other) {
    const auto& presence = other.second.presence;
    return presence && presence->holds_entries && presence->cluster_id.low == 0;
  };
  if (std::ranges::any_of(others, is_unformed)) doubting_ = context_.options.election_timeout;
  switch (step.kind) {
    case FormationStep::Kind::wait: return explain(std::move(step.reason));
    case FormationStep::Kind::get_ready: return admitted(step.cluster_id);
    case FormationStep::Kind::join:
      if (!joiner_ && doubting_ == Duration{}) ask_for_admission(std::move(step.addresses));
      return;
    case FormationStep::Kind::bootstrap:
      // Once all are connected, the first election takes one round trip.
      context_.peers.consensus->set_members(step.configuration.members);
      if (!context_.peers.consensus->all_connected()) return explain("the members are connecting to each other");
      bootstrap(std::move(step.configuration), others.empty()
                                                   ? "this member holds no data, and its options name no other member"
                                                   : "all members in Options::cluster answer, and none holds any data");
  }
}

void ClusterSearch::take_step_after_restore(const RollCall::Answers& others) {
  if (!is_restored() || joiner_) return;
  if (wanted_) return ask_for_admission(named_addresses());
  // A member closes its connections when it forms the cluster, so a short silence does not mean that it is gone.
  for (const auto& [at, answer] : others) {
    if (answer.presence && answer.presence->cluster_id.high == context_.identity.cluster_id.high &&
        at < context_.address)
      listening_ = restored_listening_time(context_);
  }
  FormationStep step = next_step_after_restore(presence(), context_.address, others, listening_ == Duration{});
  if (step.kind == FormationStep::Kind::wait) return explain(std::move(step.reason));
  if (step.kind == FormationStep::Kind::join) {
    wanted_ = step.cluster_id;  // even if that cluster falls silent, this member forms no second one
    return ask_for_admission(named_addresses());
  }
  const ClusterId own = datadir::own_cluster(context_.identity);
  admitted(own);
  if (context_.identity.cluster_id != own) return;
  for (const auto& [at, answer] : others) {
    if (answer.presence) continue;
    log_line(context_.options.log_sink, LogLevel::warning,
             "this member begins its cluster without {}, which does not answer. Keep this member running until that "
             "one has joined, or that one may begin a second cluster",
             at);
  }
  bootstrap(std::move(step.configuration),
            "this member was restored from a backup, and no other one has formed a cluster from it");
}

void ClusterSearch::bootstrap(raft::Configuration configuration, std::string_view why) {
  log_line(context_.options.log_sink, LogLevel::info, "forming the new cluster {}: {}",
           context_.identity.cluster_id.text(), why);
  // This entry takes no time from the clock, because that has not been compared with the others yet.
  driver_.core().bootstrap(std::move(configuration), context_.data_dir.store().machine().applied_time());
  ticks_without_leader_ = 0;
  driver_.core().campaign();
  driver_.schedule();
}

Presence ClusterSearch::presence() const {
  const raft::Core& core = driver_.core();
  const MemberInfo* leader = find_leader(core);
  std::string commands;
  for (const std::string& label : context_.data_dir.program().command_labels()) commands.append(label).push_back('\0');
  return {.id = core.id(),
          .cluster_id = is_restored() ? ClusterId{context_.identity.cluster_id.high, 0} : context_.identity.cluster_id,
          .holds_entries = core.holds_entries() || is_restored(),
          .leader = leader == nullptr ? Address() : leader->address,
          .commands = crc32c(commands),
          .cluster = context_.options.cluster};
}

void ClusterSearch::heard_from(const Address& address) {
  if (!roll_call_) return;
  roll_call_->heard_from(address);
  // That member now counts on this one to wait for it, if it was restored too.
  const auto answer = roll_call_->answers().find(address);
  if (answer != roll_call_->answers().end() && !answer->second.presence && address < context_.address)
    listening_ = restored_listening_time(context_);
}

void ClusterSearch::ask_for_admission(std::vector<Address> addresses) {
  net::Hello introduction = context_.hello();
  joins_empty_ = !driver_.core().holds_entries();
  if (joins_empty_) introduction.cluster_id = wanted_;  // members of other clusters refuse this hello
  joiner_ = std::make_unique<services::Joiner>(
      context_.services(std::move(introduction)),
      services::Joiner::Options{.as_learner = context_.options.join_as_learner, .addresses = std::move(addresses)},
      services::Joiner::Events{
          .admitted = [this](const ClusterId& cluster_id) { admitted(cluster_id); },
          .refused = [this](std::string why) { explain(std::move(why)); },
          // Stopping the member destroys the joiner, so this waits for the next turn.
          .removed = [this](const Error& why) { context_.platform.loop.post([this, why] { events_.removed(why); }); }});
}

void ClusterSearch::admitted(const ClusterId& cluster_id) {
  if (driver_.core().holds_entries() || context_.identity.cluster_id == cluster_id) return;
  if (wanted_ && wanted_ != cluster_id) return;
  if (const auto kept = context_.data_dir.enter(cluster_id)) {
    context_.peers.services.set_local(context_.hello());
    events_.admitted(cluster_id);
    log_line(context_.options.log_sink, LogLevel::info, "ready for cluster {}", cluster_id.text());
  } else {
    // This waits for the next turn, because the joiner that it destroys may be the caller.
    context_.platform.loop.post([this, error = kept.error()] {
      if (error != Errc::disk_full) return context_.fail_stop(error);
      failures_.write(context_.platform.loop.now(), context_.options.log_sink, LogLevel::error,
                      "this member cannot join yet, and will try again: {}", error.message());
      joiner_.reset();
      ticks_without_leader_ = 0;
    });
  }
}

void ClusterSearch::explain(std::string reason) {
  if (driver_.core().leader_id()) return;
  why_no_leader_ = std::move(reason);
  // All addresses that the options name may have been replaced since.
  if (driver_.core().holds_entries() || second_cluster_.caller().empty() || !joiner_) return;
  if (joiner_->was_refused_by(second_cluster_.caller())) return;
  why_no_leader_ += fmt::format(". The cluster of {} expects a member at this address", second_cluster_.caller());
}

/// Logs each reason once, and rarely if they alternate. At a first start it is normal that other members start a little later.
void ClusterSearch::log_reason() {
  const bool is_starting =
      !driver_.core().holds_entries() && ticks_without_leader_ * tick_interval(context_.options) < first_start_patience;
  const std::pair line(is_starting ? LogLevel::info : LogLevel::warning, why_no_leader_);
  if (why_no_leader_.empty() || logged_ == line || !reasons_.next(context_.platform.loop.now())) return;
  logged_ = line;
  log_line(context_.options.log_sink, line.first, "this member knows no leader{}: {}", is_starting ? " yet" : "",
           line.second);
}

}  // namespace flotilla::member
