#include "member/cluster/second_cluster.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/log_sink.hpp"
#include "datadir/layout.hpp"
#include "datadir/plan.hpp"
#include "flotilla/detail/cause.hpp"
#include "services/consensus.hpp"

namespace flotilla::member {
namespace {

/// Time for the connection and the TLS handshake of a call.
constexpr Duration call_time = std::chrono::milliseconds(200);
constexpr Duration calling_time = std::chrono::hours(24);

/// With several members, this only suffices for a recovered cluster, which calls more often than others.
Duration listening_time(const Context& context) {
  if (!datadir::listens_first(context.options)) return {};
  const bool is_alone = context.options.cluster.size() == 1;
  return call_time + (is_alone ? net::redial_pause_max(context.address) : former_member_pause);
}

}  // namespace

Duration restored_listening_time(const Context& context) {
  return call_time + net::redial_pause_max(context.address);
}

FormationGuard::FormationGuard(const Context& context) : context_(context), left_(listening_time(context)) {}

void FormationGuard::tick(const Address& caller, bool holds_entries) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const Options& options = context_.options;
  if (holds_entries) return context_.data_dir.forget_expected();
  if (left_ > Duration{}) left_ -= tick_interval(options);
  if (caller.empty() || !context_.data_dir.expected_by().empty() || options.cluster.empty()) return;
  // A listed member is asked anyway. It also calls while it tries to form a cluster with this one.
  if (std::find(options.cluster.begin(), options.cluster.end(), caller) != options.cluster.end()) return;
  const auto kept = context_.data_dir.expect(caller);
  if (kept) return;
  log_line(options.log_sink, LogLevel::warning, "after a restart, this member will not know that {} expects it: {}",
           caller, kept.error().message());
}

std::string FormationGuard::objection() {
  if (context_.data_dir.expected_by().empty()) {
    if (const std::string& why = context_.data_dir.formation_refusal(); !why.empty()) return why;
    return left_ > Duration{} ? "this member is about to form a new cluster, unless an existing one calls its address"
                              : "";
  }
  std::string why = fmt::format(
      "this member has no data, but the cluster of {0} expects a member at its address. It accepts no commands, "
      "because they would go to a second cluster. If its disk is not mounted, mount it. If its disk is lost, "
      "restart it with --join {0} (Options::join). That needs a cluster that works, so first run `flotilla status -c "
      "{0}`, and follow its advice. If you want a new cluster, stop the old members, remove {1}, and "
      "restart this one",
      context_.data_dir.expected_by(), datadir::expected_path(context_.options.data_dir));
  if (!std::exchange(logged_, true)) log_line(context_.options.log_sink, LogLevel::error, "{}", why);
  return why;
}

AbsentMembers::AbsentMembers(const Context& context, const raft::Core& core)
    : context_(context), until_(context.platform.loop.now() + calling_time) {
  if (context.address.empty()) return;
  for (const Address& address : context.data_dir.former_members()) calls_.try_emplace(address);
  const bool is_restored = core.last_index() && !core.holds_entries();  // it may become the only member
  const bool is_alone = is_restored || core.configuration().ids() == std::vector{context.identity.node_id};
  if (!is_alone || context.options.cluster.size() == 1) return;
  for (const Address& address : context.options.cluster) calls_.try_emplace(address);
  for (const Address& address : context.options.join) calls_.try_emplace(address);
}

void AbsentMembers::tick(const raft::Configuration& configuration) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (calls_.empty() || configuration.members.empty()) return;
  calls_.erase(context_.address);
  for (const MemberInfo& member : configuration.members) calls_.erase(member.address);
  const Duration now = context_.platform.loop.now();
  if (now >= until_) calls_.clear();
  const bool is_due = hurries() && now - hurried_at_ >= former_member_pause;
  if (is_due) hurried_at_ = now;
  for (auto& [address, call] : calls_) {
    // An empty member remembers one call. A member of another cluster may be replaced by an empty one at any moment.
    if (call.link && is_due && (!call.is_answered || call.is_foreign)) call.link->dial_soon();
    if (call.link) continue;
    // The hello is the whole message.
    call.link = services::dial(context_.services(), services::consensus_tag, address, {},
                               {.up = [](const net::Hello&) {},
                                .frame = [](net::ReceivedFrame) {},
                                .down = [this, &address = address](const Error& why) { refused(address, why); }});
  }
  if (calls_.empty()) context_.data_dir.forget_former_members();
}

void AbsentMembers::refused(const Address& address, const Error& why) {
  if (why == Errc::rolled_back) rolled_back_ = why;
  Call& call = calls_.at(address);
  call.is_answered = why == Errc::wrong_cluster;
  // A member without a cluster refuses with the same code.
  call.is_foreign = detail::cause_of(why).has(detail::Cause::another_cluster);
  if (!call.is_foreign || std::exchange(call.is_logged, true)) return;
  log_line(
      context_.options.log_sink, LogLevel::warning,
      "{} belongs to another cluster than this member. Both have their own data, and two clusters never merge. Choose "
      "one, and start the members of the other with empty directories. Keep their old ones, which have the writes that "
      "they accepted",
      address);
}

Address AbsentMembers::in_another_cluster() const {
  for (const auto& [address, call] : calls_) {
    if (call.is_foreign) return address;
  }
  return {};
}

void SecondCluster::tick() {
  caller_ = context_.peers.consensus ? context_.peers.consensus->foreign_caller() : Address();
  guard_.tick(caller_, core_.holds_entries() || core_.last_index());
  if (caller_.empty()) caller_ = context_.data_dir.expected_by();
  absent_.tick(core_.configuration());
  split_guard_.tick(core_.configuration());
}

}  // namespace flotilla::member
