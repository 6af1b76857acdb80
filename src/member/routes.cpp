#include "member/routes.hpp"

#include <utility>
#include <vector>

#include "services/administration.hpp"
#include "services/echo.hpp"

namespace flotilla::member {

namespace {

services::Consensus::Events consensus_events(Loop& loop, const Receivers& to) {
  return {
      .message =
          [to](raft::Message message) {
            to.driver.core().step(std::move(message));
            to.driver.schedule();
          },
      .clock = [to](NodeId member, std::uint64_t time) { to.leading.timekeeper().heard(member, time); },
      .copy_wanted = [to](NodeId member, Index at_least) { to.storage.snapshots().heal(member, at_least); },
      .shortage =
          [to](NodeId member, std::optional<Errc> why) {
            to.storage.space().heard(member, why, to.driver.core().configuration());
          },
      .fenced = [to](NodeId member,
                     bool fenced) { to.applying.fenced().set(member, fenced, to.driver.core().configuration()); },
      .unreachable =
          [to](NodeId member, bool ended) {
            to.driver.core().unreachable(member, ended);
            to.driver.schedule();
          },
      .has_data = [to] { return to.driver.core().holds_entries(); },
      .refuse = [to](const net::Hello& member) { return to.discovery.runs().refuse(member); },
      // A link calls this, and stopping the member destroys that link. So the member stops in a later task of the
      // loop.
      .rolled_back = [&loop,
                      to](const Error& why) { loop.post([&faults = to.faults, why] { faults.rolled_back(why); }); },
      .report = [to](NodeId member, const auto& report) { to.applying.confirming().heard(member, report); },
      .confirmation = [to](NodeId member, const auto& votes) { to.applying.confirming().heard(member, votes); },
      .records_wanted = [to](NodeId member, Index first) { to.applying.confirming().records_wanted(member, first); },
      .records = [to](NodeId member, const auto& answer) { to.applying.confirming().heard(member, answer); },
      .connected = [to](NodeId member) { to.applying.confirming().connected(member); }};
}

services::Forwarding::Events forwarding_events(const Receivers& to) {
  return {
      .calls =
          [to](std::vector<services::ForwardedCall> calls) { return to.leading.leadership().append(std::move(calls)); },
      .refused = [to](const std::vector<services::Refusal>& refusals) { to.requests.refused(refusals); },
      .link =
          [to](bool up) {
            if (up) to.requests.dispatch_again();
            to.driver.schedule();
          }};
}

}  // namespace

void open_services(const Context& context, const Receivers& to) {
  Peers& peers = context.peers;
  const services::Context common = context.services();
  peers.services.open(peers.consensus, common,
                      services::Consensus::Options{.wall_clock = context.platform.wall_clock,
                                                   .confirm_timeout = context.options.election_timeout},
                      consensus_events(context.platform.loop, to));
  peers.services.open(peers.forwarding, common, forwarding_events(to));
  to.storage.gap_filling().open_service();
  const auto join = [&context, to](const MemberInfo& member, const net::Hello& from) {
    if (from.cluster_id && !context.data_dir.store().was_removed(member.id)) context.peers.consensus->heard_from(from);
    return to.leading.join_requests().answer(member, from);
  };
  const auto change = [to](const Change& wanted) { return to.leading.leadership().carry_out(wanted); };
  const auto presence = [to](const net::Hello& from) {
    to.discovery.search().heard_from(from.address);
    return to.discovery.search().presence();
  };
  peers.services.open<services::Administration>(
      common, std::vector{services::join_request(join), services::change_request(change),
                          services::presence_request(presence), services::echo_request()});
}

}  // namespace flotilla::member
