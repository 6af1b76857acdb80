#include "member/leader/join_requests.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "member/driver/context.hpp"
#include "member/leader/membership.hpp"

namespace flotilla::member {

services::JoinAnswer JoinRequests::answer(const MemberInfo& member, const net::Hello& from) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  raft::Core& core = driver_.core();
  const auto refuse = [&core](Errc code, std::string message) {
    const MemberInfo* leader = find_leader(core);
    const bool is_other = leader != nullptr && leader->id != core.id();
    return services::JoinAnswer{Error(code, std::move(message)), {}, is_other ? leader->address : Address()};
  };
  if (store_.was_removed(member.id)) return {Error(Errc::removed), {}, {}};
  if (find_leader(core) == nullptr && core.role() != Role::leader) {
    return refuse(Errc::not_leader,
                  fmt::format("it knows no leader either. If that lasts, `flotilla status -c {}` says what to do",
                              context_.address));
  }
  if (core.role() != Role::leader) return refuse(Errc::not_leader, "it does not lead");
  const MemberInfo* known = core.configuration().find(member.id);
  // A member that the leader has never reached may have named a wrong address.
  const bool has_taken_part = known != nullptr && (known->voter || core.match_index(member.id) ||
                                                   store_.machine().nodes()->runs.contains(member.id));
  if (!from.cluster_id && has_taken_part && known->address != member.address) {
    return refuse(Errc::wrong_cluster,
                  "the member with this id is recorded at another address, and only that member can change the record");
  }
  Change change = Change::join(member);
  const auto& members = core.configuration().members;
  const auto holder = std::find_if(members.begin(), members.end(), [&](const MemberInfo& line) {
    return line.address == member.address && line.id != member.id;
  });
  const bool is_new = known == nullptr;
  if (holder != members.end() && (is_new || known->address != member.address)) {
    if (auto reason = is_taken(*holder, member.id)) return refuse(Errc::overloaded, std::move(*reason));
    if (is_new && still_answers(*holder)) {
      return refuse(Errc::overloaded,
                    fmt::format("{} is the address of member {:016x}, which has answered the leader a moment ago",
                                holder->address, holder->id.value));
    }
    change.id = holder->id;
  }
  ChangeAnswer answer = leadership_.carry_out(change);
  using Verdict = ChangeAnswer::Verdict;
  if (answer.verdict == Verdict::appended && change.id && is_new) {
    log_line(context_.options.log_sink, LogLevel::warning,
             "member {:016x} at {} has a new data directory and replaces member {:016x}", member.id.value,
             member.address, change.id.value);
  }
  if (answer.verdict == Verdict::done || answer.verdict == Verdict::appended) {
    return {std::nullopt, context_.identity.cluster_id, {}};
  }
  return {std::move(answer.reason), {}, {}};
}

/// A member that has left its address may only have moved to another one. It then reports that address soon.
bool JoinRequests::still_answers(const MemberInfo& member) const {
  const raft::Progress* const progress = driver_.core().progress(member.id);
  return progress != nullptr && !progress->rolled_back &&
         progress->silent_ticks * tick_interval(context_.options) < 3 * context_.options.heartbeat_interval;
}

/// Returns why `successor` cannot take over the address of `holder`; nullopt if it can. To find out, the leader dials
/// the address: if `successor` answers there, `holder` has left.
std::optional<std::string> JoinRequests::is_taken(const MemberInfo& holder, NodeId successor) {
  if (holder.address == context_.address) return fmt::format("{} is the address of the leader", holder.address);
  if (!address_check_ || !address_check_->answers().contains(holder.address)) {
    // Dials all addresses at once, because several members may have exchanged theirs.
    std::vector<Address> addresses;
    for (const MemberInfo& member : driver_.core().configuration().members) addresses.push_back(member.address);
    std::erase(addresses, context_.address);
    address_check_ = std::make_unique<RollCall>(context_.services(), addresses, [](const RollCall::Answers&) {});
  }
  const RollCall::Answer& answer = address_check_->answers().at(holder.address);
  if (answer.presence && answer.presence->id == successor) return std::nullopt;
  const std::string now = answer.presence
                              ? fmt::format("member {:016x} answers there", answer.presence->id.value)
                              : "the leader must first check which member runs there (" + answer.reason + ")";
  return fmt::format("{} is the address of member {:016x}, and {}", holder.address, holder.id.value, now);
}

}  // namespace flotilla::member
