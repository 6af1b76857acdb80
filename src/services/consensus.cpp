#include "services/consensus.hpp"

#include <algorithm>
#include <new>
#include <utility>

#include "base/codec.hpp"
#include "base/log_sink.hpp"
#include "raft/configuration.hpp"
#include "services/raft_message.hpp"

namespace flotilla::services {
namespace {

/// A new member lists nobody yet. All others call it, and the leader may be the last.
constexpr std::ptrdiff_t unlisted_max = raft::members_max;
// The sender's clock, a request for a copy of the receiver's database, the sender's
// lack of space, whether it is fenced, its Candidacy, and the frames of votes.hpp. All other frames are Raft messages.
constexpr std::uint8_t clock_frame = 64;
constexpr std::uint8_t copy_frame = 66;
constexpr std::uint8_t shortage_frame = 67;
constexpr std::uint8_t fenced_frame = 68;
constexpr std::uint8_t candidacy_frame = 69;
constexpr std::uint8_t report_frame = 70;
constexpr std::uint8_t confirmation_frame = 71;
constexpr std::uint8_t records_wanted_frame = 72;
constexpr std::uint8_t records_frame = 73;

net::Frame number_to_frame(std::uint8_t type, std::uint64_t number) {
  std::string body;
  Encoder(body).u64(number);
  return net::to_frame(type, std::move(body));
}

}  // namespace

bool follows(const net::Hello& member, const state::Run& known) {
  return follows({member.incarnation, member.session}, member.earlier_sessions, known);
}

bool follows(const state::Run& run, const std::vector<std::uint64_t>& earlier_sessions, const state::Run& known) {
  if (known.incarnation >= run.incarnation) return known == run;
  const std::uint64_t between = run.incarnation - known.incarnation - 1;
  // If `known` is too long ago to be remembered, the member is accepted. It may only have failed to start very often.
  return between >= earlier_sessions.size() || earlier_sessions[between] == known.session;
}

Consensus::Consensus(const Context& context, Options options, Events events)
    : context_(context),
      options_(std::move(options)),
      events_(std::move(events)),
      confirm_by_(context_.loop.now() + options_.confirm_timeout),
      server_(context_.loop, context_.mux, server_options(context_, consensus_tag),
              {.up = [this](auto connection, const net::Hello& hello) { return admit(connection, hello); },
               .frame = [this](auto connection, net::ReceivedFrame frame) { receive(connection, std::move(frame)); },
               .down = [this](auto connection, const Error&) { lost(connection); },
               .has_data = events_.has_data}) {}

void Consensus::set_local(const net::Hello& local) {
  FLOTILLA_ASSERT_ON(context_.loop);
  context_.local = local;
  server_.set_local(local);
}

void Consensus::set_members(const std::vector<MemberInfo>& members) {
  FLOTILLA_ASSERT_ON(context_.loop);
  for (auto& [id, receiver] : receivers_) receiver.unlisted = true;
  for (const MemberInfo& member : members) {
    if (member.id == context_.local.node_id || member.address.empty()) continue;
    const auto at = receivers_.find(member.id);
    if (at == receivers_.end()) {
      connect(member, false);
      continue;
    }
    at->second.unlisted = false;
    if (at->second.address != member.address) {
      at->second.address = member.address;
      // While the member answers, its address is right, even if the configuration has another one. See
      // member/leader/membership.cpp.
      if (!at->second.link->up()) at->second.link->set_address(member.address);
    }
  }
  std::erase_if(receivers_,
                [this](const auto& receiver) { return receiver.second.unlisted && !is_connected(receiver.first); });
}

bool Consensus::all_connected() const {
  FLOTILLA_ASSERT_ON(context_.loop);
  return std::all_of(receivers_.begin(), receivers_.end(), [this](const auto& receiver) {
    return receiver.second.unlisted || (receiver.second.link->up() && is_connected(receiver.first));
  });
}

Address Consensus::address_of(NodeId member) const {
  const auto at = receivers_.find(member);
  return at == receivers_.end() ? Address() : at->second.link->address();
}

std::vector<NodeId> Consensus::unconnected() const {
  std::vector<NodeId> ids;
  for (const auto& [id, receiver] : receivers_) {
    if (!receiver.unlisted && !receiver.link->up()) ids.push_back(id);
  }
  return ids;
}

bool Consensus::is_receiving(NodeId from, Duration span) const {
  return std::any_of(accepted_.begin(), accepted_.end(), [&](const auto& accepted) {
    return accepted.second.node_id == from &&
           server_.is_receiving(accepted.first, append_frame, context_.loop.now() - span);
  });
}

bool Consensus::is_connected(NodeId id) const {
  return std::any_of(accepted_.begin(), accepted_.end(),
                     [id](const auto& accepted) { return accepted.second.node_id == id; });
}

void Consensus::lost(net::LinkServer::ConnectionId connection) {
  const auto at = accepted_.find(connection);
  if (at == accepted_.end()) return;
  const NodeId id = at->second.node_id;
  accepted_.erase(at);
  if (!is_connected(id)) candidacies_.erase(id);
  const auto receiver = receivers_.find(id);
  if (receiver != receivers_.end() && receiver->second.unlisted && !is_connected(id)) receivers_.erase(receiver);
  // Other hosts may connect with any number of invented ids, so nothing is remembered about them.
  if (!receivers_.contains(id) && !is_connected(id)) newest_runs_.erase(id);
}

void Consensus::connect(const MemberInfo& member, bool unlisted) {
  const NodeId id = member.id;
  // The clock is sent first, so that a candidate knows it before it gets the vote of this member.
  const auto up = [this, id](const net::Hello&) {
    Receiver& receiver = receivers_.at(id);
    receiver.asked = true;
    receiver.link->send(number_to_frame(clock_frame, options_.wall_clock()));
    receiver.link->send(number_to_frame(shortage_frame, shortage_));
    receiver.link->send(number_to_frame(fenced_frame, fenced_));
    tell_candidacy(receiver);
    events_.connected(id);
  };
  net::Link::Events events{
      .up = up,
      .frame = [](net::ReceivedFrame) {},  // the receiver sends its answers on a connection of its own
      .down = [this, id](const Error& why) { unreachable(id, why); }};
  receivers_[id] = {member.address, dial(context_, consensus_tag, member.address, id, std::move(events)), unlisted};
}

void Consensus::unreachable(NodeId id, const Error& why) {
  if (const auto at = receivers_.find(id); at != receivers_.end()) at->second.asked = true;
  if (why == Errc::rolled_back && !std::exchange(rolled_back_, true)) events_.rolled_back(why);
  const bool nothing_listens = why == Errc::not_found;  // so the process of that member has ended
  events_.unreachable(id, nothing_listens);
}

bool Consensus::may_speak() {
  if (!confirmed_) {
    const auto is_member = [](const auto& receiver) { return !receiver.second.unlisted; };
    const auto was_asked = [&](const auto& receiver) { return receiver.second.asked || !is_member(receiver); };
    // A log without entries names no members. It may be an old copy from before its first entry.
    const bool all_asked = std::any_of(receivers_.begin(), receivers_.end(), is_member) &&
                           std::all_of(receivers_.begin(), receivers_.end(), was_asked);
    const bool first_run = context_.local.incarnation == 1;
    confirmed_ = first_run || all_asked || context_.loop.now() >= confirm_by_;
  }
  return confirmed_ && !rolled_back_;
}

void Consensus::check_runs() {
  FLOTILLA_ASSERT_ON(context_.loop);
  std::vector<net::LinkServer::ConnectionId> refused;
  for (const auto& [connection, hello] : accepted_) {
    if (events_.refuse(hello)) refused.push_back(connection);
  }
  for (const auto connection : refused) {
    lost(connection);
    server_.drop(connection);  // it dials again and then gets the reason
  }
}

void Consensus::send(const raft::Message& message) {
  FLOTILLA_ASSERT_ON(context_.loop);
  if (!may_speak()) return;
  const auto at = receivers_.find(message.to);
  if (at == receivers_.end() || !at->second.link->up()) return;
  // If the candidate was paused, the clocks that it knows have waited in its sockets, and seem to be behind.
  if (std::holds_alternative<raft::VoteReply>(message.body))
    at->second.link->send(number_to_frame(clock_frame, options_.wall_clock()));
  at->second.link->send(services::encode(message));
}

void Consensus::tell_clock() {
  FLOTILLA_ASSERT_ON(context_.loop);
  tell_all(clock_frame, options_.wall_clock());
}

void Consensus::tell_all(std::uint8_t type, std::uint64_t number) {
  for (const auto& [id, receiver] : receivers_) {
    if (receiver.link->up()) receiver.link->send(number_to_frame(type, number));
  }
}

void Consensus::tell_condition(const std::optional<Error>& shortage, bool fenced) {
  FLOTILLA_ASSERT_ON(context_.loop);
  const auto code = static_cast<std::uint64_t>(shortage ? shortage->code().value() : 0);
  if (code != std::exchange(shortage_, code)) tell_all(shortage_frame, code);
  if (fenced != std::exchange(fenced_, fenced)) tell_all(fenced_frame, fenced);
}

void Consensus::tell(const Candidacy& candidacy) {
  FLOTILLA_ASSERT_ON(context_.loop);
  if (std::exchange(candidacy_, candidacy) == candidacy) return;
  for (const auto& [id, receiver] : receivers_) tell_candidacy(receiver);
}

void Consensus::tell_candidacy(const Receiver& receiver) const {
  std::string body;
  Encoder(body).u32(candidacy_.priority).u8(candidacy_.is_fit ? 1 : 0).u64(candidacy_.map_bytes);
  receiver.link->send(net::to_frame(candidacy_frame, std::move(body)));
}

Candidacy Consensus::candidacy_of(NodeId member) const {
  const auto at = candidacies_.find(member);
  return at == candidacies_.end() ? Candidacy{.is_fit = is_connected(member)} : at->second;
}

net::Link* Consensus::open_link(NodeId member) {
  FLOTILLA_ASSERT_ON(context_.loop);
  const auto at = receivers_.find(member);
  return at != receivers_.end() && at->second.link->up() && may_speak() ? at->second.link.get() : nullptr;
}

bool Consensus::tell(NodeId member, const agreement::Report& report) {
  net::Link* const link = open_link(member);
  return link != nullptr && link->send(net::to_frame(report_frame, services::encode(report)));
}

bool Consensus::tell(NodeId member, const agreement::Confirmation& confirmation) {
  net::Link* const link = open_link(member);
  return link != nullptr && link->send(net::to_frame(confirmation_frame, services::encode(confirmation)));
}

bool Consensus::tell(NodeId member, const RecordsAnswer& answer) {
  net::Link* const link = open_link(member);
  return link != nullptr && link->send(net::to_frame(records_frame, services::encode(answer)));
}

bool Consensus::ask_for_records(NodeId member, Index first) {
  net::Link* const link = open_link(member);
  return link != nullptr && link->send(number_to_frame(records_wanted_frame, first.value));
}

void Consensus::ask_for_copy(NodeId member, Index at_least) {
  FLOTILLA_ASSERT_ON(context_.loop);
  const auto at = receivers_.find(member);
  if (at != receivers_.end() && at->second.link->up())
    at->second.link->send(number_to_frame(copy_frame, at_least.value));
}

Result<void> Consensus::admit(net::LinkServer::ConnectionId connection, const net::Hello& hello) {
  if (hello.node_id == context_.local.node_id) return fail(Errc::wrong_cluster, "this is the calling member itself");
  if (auto refused = events_.refuse(hello)) return fail(std::move(*refused));
  const state::Run run{hello.incarnation, hello.session};
  state::Run& newest = newest_runs_.try_emplace(hello.node_id, run).first->second;
  if (!follows(hello, newest)) {
    return fail(Errc::rolled_back,
                "another run of this member has connected before, which this directory does not know");
  }
  // After a quick restart, nobody finds the port closed. The new run also proves that the earlier one has ended.
  if (std::exchange(newest, run) != run) events_.unreachable(hello.node_id, true);
  accepted_[connection] = hello;
  dial_back(hello);
  const auto unlisted = std::count_if(receivers_.begin(), receivers_.end(),
                                      [](const auto& receiver) { return receiver.second.unlisted; });
  if (!receivers_.contains(hello.node_id) && !hello.address.empty() && unlisted < unlisted_max) {
    connect({hello.node_id, hello.address, false}, true);
  }
  return {};
}

void Consensus::heard_from(const net::Hello& hello) {
  FLOTILLA_ASSERT_ON(context_.loop);
  if (!events_.refuse(hello)) dial_back(hello);
}

/// The member may have moved. Only a leader can write its new address into the configuration, and the leader may need
/// the answers of this member for that.
void Consensus::dial_back(const net::Hello& hello) {
  const auto receiver = receivers_.find(hello.node_id);
  if (receiver == receivers_.end()) return;
  if (!hello.address.empty()) receiver->second.link->set_address(hello.address);
  receiver->second.link->dial_soon();
}

/// Returns false if the frame is malformed.
bool Consensus::receive_votes(NodeId from, const net::ReceivedFrame& frame) {
  const std::string_view body = frame.body.view();
  if (frame.type == report_frame) {
    if (!services::decode(body, report_)) return false;
    events_.report(from, report_);
  } else if (frame.type == confirmation_frame) {
    if (!services::decode(body, confirmation_)) return false;
    events_.confirmation(from, confirmation_);
  } else if (frame.type == records_wanted_frame) {
    Decoder in(body);
    const Index first{in.u64()};
    if (!in.done()) return false;
    events_.records_wanted(from, first);
  } else {
    const auto answer = decode_records_answer(body);
    if (!answer) return false;
    events_.records(from, *answer);
  }
  return true;
}

/// Handles what is no Raft message. Returns false if the frame is one, or is malformed.
bool Consensus::receive_news(NodeId from, const net::ReceivedFrame& frame) {
  Decoder in(frame.body.view());
  if (frame.type >= report_frame && frame.type <= records_frame) return receive_votes(from, frame);
  if (frame.type == candidacy_frame) {
    const Candidacy candidacy{.priority = in.u32(), .is_fit = in.u8() == 1, .map_bytes = in.u64()};
    if (in.done()) candidacies_[from] = candidacy;
    return in.done();
  }
  if (frame.type == clock_frame || frame.type == copy_frame) {
    const std::uint64_t number = in.u64();
    if (!in.done()) return false;
    frame.type == clock_frame ? events_.clock(from, number) : events_.copy_wanted(from, Index{number});
    return true;
  }
  if (frame.type == shortage_frame) {
    const auto why = static_cast<Errc>(in.u64());
    if (!in.done() || (why != Errc{} && why != Errc::disk_full && why != Errc::map_full)) return false;
    events_.shortage(from, why == Errc{} ? std::nullopt : std::optional(why));
    return true;
  }
  if (frame.type == fenced_frame) {
    const std::uint64_t fenced = in.u64();
    if (!in.done() || fenced > 1) return false;
    events_.fenced(from, fenced == 1);
    return true;
  }
  return false;
}

/// A member that finds an entry in its log which it cannot read must stop, and every restart would find it again. So
/// such an entry is refused before it is stored.
bool Consensus::can_be_applied(const raft::Message& message) {
  const auto* request = std::get_if<raft::AppendRequest>(&message.body);
  return request == nullptr ||
         std::all_of(request->entries.begin(), request->entries.end(),
                     [this](const raft::Entry& entry) { return state::is_readable(entry, command_); });
}

void Consensus::receive(net::LinkServer::ConnectionId connection, net::ReceivedFrame frame) {
  const auto at = accepted_.find(connection);
  if (at == accepted_.end()) return;
  const NodeId id = at->second.node_id;
  std::optional<raft::Message> message;
  try {
    if (receive_news(id, frame)) return;
    message = services::decode(frame);
    if (message && !can_be_applied(*message)) message.reset();
  } catch (const std::bad_alloc&) {
    return;  // as if the message had been lost
  }
  if (!message || message->from != id || message->to != context_.local.node_id) {
    malformed_.write(
        context_.loop.now(), context_.log_sink, LogLevel::warning,
        "disconnected member {:016x}, because it sent a malformed message, one with a wrong sender or receiver, or "
        "a log entry that this version cannot read",
        id.value);
    lost(connection);
    server_.drop(connection);
    return;
  }
  events_.message(std::move(*message));
}

}  // namespace flotilla::services
