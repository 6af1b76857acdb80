#include "member/driver/replication.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>
#include <vector>

namespace flotilla::member {

namespace {

Driver::Events sending_to(Peers& peers, Driver::Events events) {
  events.send = [&peers](const raft::Message& message) {
    if (peers.consensus) peers.consensus->send(message);
  };
  return events;
}

}  // namespace

Replication::Replication(const Context& context, Driver::Events events)
    : context_(context),
      driver_(context.platform.loop, context.platform.log, context.data_dir.log(),
              core_options(context.options, context.identity.node_id, context.platform.seed),
              context.data_dir.take_restored(), sending_to(context.peers, std::move(events))),
      log_upkeep_(context.platform.loop, driver_, context.options) {}

void Replication::connect() {
  if (!context_.peers.consensus) return;
  const raft::Configuration& configuration = driver_.core().configuration();
  std::vector<MemberInfo> members = configuration.members;
  std::copy_if(configuration.outgoing.begin(), configuration.outgoing.end(), std::back_inserter(members),
               [&](const MemberInfo& member) { return configuration.find(member.id) == nullptr; });
  context_.peers.consensus->set_members(members);
}

void Replication::tick() {
  raft::Core& core = driver_.core();
  const services::Consensus* const consensus = context_.peers.consensus;
  if (consensus && consensus->is_receiving(core.leader_id(), context_.options.heartbeat_interval))
    core.leader_is_sending();
  core.tick();
  log_upkeep_.tick();
}

bool Replication::is_idle() const {
  const raft::Core& core = driver_.core();
  return core.role() == Role::leader && core.configuration().members.size() == 1 && !log_upkeep_.owes_sync();
}

void Replication::report(Status& status) const {
  if (context_.peers.consensus) status.unreachable = context_.peers.consensus->unconnected();
  status.log_waiting = std::chrono::duration_cast<std::chrono::milliseconds>(driver_.write_waiting());
}

}  // namespace flotilla::member
