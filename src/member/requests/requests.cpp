#include "member/requests/requests.hpp"

#include <utility>

#include "member/leader/membership.hpp"
#include "schema/migration/steps.hpp"
#include "services/administration.hpp"

namespace flotilla::member {

Requests::Requests(const Context& context, Parts parts)
    : context_(context),
      parts_(parts),
      inbox_([this] { context_.platform.loop.post([this] { parts_.driver.turn(); }); },
             [this](Inbox::Contents contents) { end_late(std::move(contents)); }),
      proposals_(parts.calls),
      // Differs at every start: see Reads::Reads().
      reads_(context.platform.seed * 0x9e3779b97f4a7c15u >> 1),
      changes_(make_changes()) {}

Changes Requests::make_changes() {
  const auto barrier = [this](Duration deadline, std::function<void(bool)> done) {
    auto ended = [done = std::move(done)](const Result<Index>& reached) { done(reached.has_value()); };
    add({.deadline = deadline, .done = std::move(ended), .at_least = {}});
    parts_.driver.schedule();
  };
  const auto connect = [this](const MemberInfo& leader) {
    net::Link::Events events{.up = [this](const net::Hello&) { changes_.link_up(); },
                             .frame = [this](net::ReceivedFrame frame) { changes_.receive(frame, now()); },
                             .down = [this](const Error&) { changes_.link_lost(); }};
    return services::dial(context_.services(), services::administration_tag, leader.address, leader.id,
                          std::move(events));
  };
  return Changes({.local = context_.identity.node_id, .ask_interval = context_.options.heartbeat_interval},
                 {.carry_out = [this](const Change& change) { return parts_.leadership.carry_out(change); },
                  .barrier = barrier,
                  .connect = connect,
                  .ready = [this] { parts_.driver.schedule(); }});
}

void Requests::submit(Changes::Request change) {
  inbox_.add(Inbox::Request([this, change = std::move(change)](const Error* stopped) {
    if (stopped != nullptr) return change.done(fail(*stopped));
    changes_.add(change);
  }));
}

void Requests::take() {
  inbox_.take([this](Inbox::Contents& arrived) {
    const Duration now = this->now();
    for (Proposals::Call& call : arrived.calls) {
      queue_.add(now - call.begun);
      proposals_.add(std::move(call));
    }
    for (Reads::Barrier& barrier : arrived.barriers) add(std::move(barrier));
    for (const Inbox::Request& request : arrived.others) request(ended_ ? &why_ended_ : nullptr);
  });
}

void Requests::advance() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  take();
  if (ended_) return end_all(why_ended_);
  raft::Core& core = parts_.driver.core();
  advance_changes();
  if (proposals_.has_undispatched()) {
    if (core.role() == Role::leader) {
      proposals_.propose(
          core, parts_.leadership.begin_appending(),
          [this](raft::EntryType type, const SharedBytes& payload) { return parts_.leadership.admit(type, payload); });
    } else if (context_.peers.forwarding) {
      proposals_.forward(*context_.peers.forwarding, now());
    }
  }
  reads_.request(core);
}

void Requests::tick(const std::string& why_no_leader, const std::optional<Error>& unconfirmed) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const std::optional<Error> cannot_forward = trouble();
  const std::string& obstacle = cannot_forward ? cannot_forward->message() : why_no_leader;
  const Duration now = this->now();
  const bool leader_known = static_cast<bool>(parts_.driver.core().leader_id());
  proposals_.tick(now, leader_known, obstacle, unconfirmed);
  reads_.applied(readable());
  reads_.tick(now, leader_known, obstacle, unconfirmed);
  changes_.tick(now, leader_known);
  if (!context_.data_dir.program().pass().is_pending) log_findings();
}

void Requests::register_session() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const state::SessionPayload session{context_.identity.node_id, context_.identity.incarnation, parts_.calls.session(),
                                      context_.data_dir.program().command_labels(),
                                      context_.data_dir.program().command_shapes()};
  proposals_.add(
      {.sequence = 0, .type = raft::EntryType::session, .payload = SharedBytes(state::encode_session(session))});
  log_findings();  // before any command of this member can use what its start has found to be wrong
}

void Requests::log_findings() {
  constexpr Duration patience = std::chrono::seconds(5);
  const std::optional<state::StepCall> call = ended_ ? std::nullopt : context_.data_dir.program().unlogged_findings();
  if (!call || (call->args == sent_findings_ && now() < repeat_findings_at_)) return;
  // The result does not matter, because whatever has not reached the schema by then is sent again.
  sent_findings_ = call->args;
  repeat_findings_at_ = now() + patience;
  const std::vector<std::string_view> args(call->args.begin(), call->args.end());
  Done ignored(Completion([](const Result<Bytes>&) {}));
  const auto ticket = parts_.calls.begin(state::encoded_command_bytes(call->command, args, {}, {}), ignored);
  if (!ticket) return;
  proposals_.add({.sequence = ticket->id.sequence,
                  .payload = state::encode_command(ticket->id, ticket->acknowledged_below, call->command, args),
                  .begun = now(),
                  .deadline = repeat_findings_at_});
}

void Requests::refused(const std::vector<services::Refusal>& refusals) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  proposals_.refused(refusals);
  parts_.driver.schedule();
}

void Requests::leader_changed() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const raft::Core& core = parts_.driver.core();
  if (context_.peers.forwarding) context_.peers.forwarding->set_leader(find_leader(core));
  changes_.set_leader(find_leader(core));
  const Leader now{core.leader_id(), core.term()};
  if (std::exchange(dispatched_to_, now) != now) proposals_.dispatch_again();
}

void Requests::applied(const std::vector<std::uint64_t>& ended) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  proposals_.forget(ended);
  reads_.applied(readable());
}

void Requests::stop(const Error& why) {
  parts_.calls.refuse_new(why);
  end_all(why);
}

void Requests::report(Metrics& metrics) const {
  metrics.queue = queue_.distribution();
  metrics.linearizable_reads = linearizable_reads();
  metrics.failed_calls = parts_.calls.failures().report();
}

void Requests::end_all(const Error& why) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (!std::exchange(ended_, true)) {
    why_ended_ = why;
    take();
  }
  proposals_.end_all(why_ended_);
  reads_.end_all(why_ended_);
  changes_.end_all(why_ended_);
}

/// Ends requests that arrived after the loop's last turn.
void Requests::end_late(Inbox::Contents contents) {
  for (Proposals::Call& call : contents.calls) {
    if (auto done = parts_.calls.take(call.sequence)) (*done)(fail(why_ended_));
  }
  Reads late(0);
  for (Reads::Barrier& barrier : contents.barriers) late.add(std::move(barrier), parts_.store.applied_index());
  late.end_all(why_ended_);
  for (const Inbox::Request& request : contents.others) request(&why_ended_);
}

}  // namespace flotilla::member
