#include "services/forwarding.hpp"

#include <algorithm>
#include <optional>

#include "base/codec.hpp"
#include "base/error_codec.hpp"
#include "base/log_sink.hpp"
#include "state/values/payload.hpp"

namespace flotilla::services {
namespace {

constexpr std::uint8_t calls_frame = 1;
constexpr std::uint8_t refusals_frame = 2;
constexpr std::size_t call_header_bytes = 8 + 8 + 1 + 4 + 4;
constexpr std::size_t frame_calls_max = 1024;
constexpr std::size_t frame_bytes_wanted = 1u << 20;  ///< no more calls are added to a frame of this size
constexpr std::size_t in_place_bytes = 4096;          ///< payloads from this size on are sent without a copy

void put_call(std::string& out, const ForwardedCall& call) {
  Encoder(out)
      .u64(call.sequence)
      .u64(call.attempt)
      .u8(static_cast<std::uint8_t>(call.type))
      .u32(static_cast<std::uint32_t>(std::clamp<std::int64_t>(call.remaining.count(), 0, UINT32_MAX)))
      .u32(static_cast<std::uint32_t>(call.payload.size()));
}

net::Frame calls_to_frame(const ForwardedCall* calls, std::size_t count) {
  net::Frame frame{.type = calls_frame, .parts = {}};
  std::string head;
  Encoder(head).u32(static_cast<std::uint32_t>(count));
  for (std::size_t i = 0; i < count; ++i) {
    put_call(head, calls[i]);
    if (calls[i].payload.size() < in_place_bytes) {
      head.append(calls[i].payload.view());
    } else {
      frame.parts.emplace_back(std::exchange(head, {}));
      frame.parts.push_back(calls[i].payload);
    }
  }
  if (!head.empty()) frame.parts.emplace_back(std::move(head));
  return frame;
}

std::optional<std::vector<ForwardedCall>> calls_from_frame(const net::ReceivedFrame& frame) {
  Decoder in(frame.body.view());
  const std::uint32_t count = in.u32();
  if (count > frame_calls_max || count > in.remaining() / call_header_bytes) return std::nullopt;
  std::vector<ForwardedCall> calls(count);
  for (ForwardedCall& call : calls) {
    call.sequence = in.u64();
    call.attempt = in.u64();
    const std::uint8_t type = in.u8();
    call.remaining = std::chrono::milliseconds(in.u32());
    const std::string_view payload = in.bytes();
    if (!in.ok()) return std::nullopt;
    call.type = static_cast<raft::EntryType>(type);
    if (call.type != raft::EntryType::command && call.type != raft::EntryType::session) return std::nullopt;
    call.payload = frame.body.slice(static_cast<std::size_t>(payload.data() - frame.body.data()), payload.size());
  }
  if (!in.done()) return std::nullopt;
  return calls;
}

/// A session ends the earlier sessions of its member, and refuses earlier runs of it. So a member can only register the
/// session of its own present run.
bool may_forward(const net::Hello& sender, const ForwardedCall& call) {
  if (call.type != raft::EntryType::session) return true;
  const auto session = state::decode_session(call.payload.view());
  return session && session->node_id == sender.node_id && session->incarnation == sender.incarnation &&
         session->session == sender.session;
}

net::Frame refusals_to_frame(const std::vector<Refusal>& refusals) {
  std::string body;
  Encoder out(body);
  out.u32(static_cast<std::uint32_t>(refusals.size()));
  for (const Refusal& refusal : refusals) {
    out.u64(refusal.sequence).u64(refusal.attempt);
    encode_error_head(out, refusal.error());
    out.bytes(refusal.message);
  }
  return net::to_frame(refusals_frame, std::move(body));
}

std::optional<std::vector<Refusal>> refusals_from_frame(const net::ReceivedFrame& frame) {
  Decoder in(frame.body.view());
  const std::uint32_t count = in.u32();
  if (count > frame_calls_max) return std::nullopt;
  std::vector<Refusal> refusals;
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    Refusal refusal;
    refusal.sequence = in.u64();
    refusal.attempt = in.u64();
    const ErrorHead head = decode_error_head(in);
    refusal.code = head.code;
    refusal.message = in.bytes();
    refusal.causes = head.with(refusal.message);
    refusals.push_back(std::move(refusal));
  }
  if (!in.done()) return std::nullopt;
  return refusals;
}

}  // namespace

Forwarding::Forwarding(const Context& context, Events events)
    : context_(context),
      events_(std::move(events)),
      server_(context_.loop, context_.mux, server_options(context_, forwarding_tag),
              {.up = [this](auto connection, const net::Hello& sender) -> Result<void> {
                 senders_[connection] = sender;
                 return {};
               },
               .frame = [this](auto connection, net::ReceivedFrame frame) { receive_calls(connection, frame); },
               .down = [this](auto connection, const Error&) { senders_.erase(connection); }}) {}

void Forwarding::set_local(const net::Hello& local) {
  FLOTILLA_ASSERT_ON(context_.loop);
  context_.local = local;
  server_.set_local(local);
}

void Forwarding::set_leader(const MemberInfo* leader) {
  FLOTILLA_ASSERT_ON(context_.loop);
  const bool elsewhere = leader != nullptr && leader->id != context_.local.node_id && !leader->address.empty();
  const NodeId id = elsewhere ? leader->id : NodeId{};
  if (id == leader_id_ && (!elsewhere || leader->address == leader_address_)) return;
  leader_id_ = id;
  leader_address_ = elsewhere ? leader->address : Address{};
  link_.reset();
  failure_.reset();
  breaks_ = {};
  if (!elsewhere) return;
  net::Link::Events events{.up = [this](const net::Hello&) { link_changed(std::nullopt); },
                           .frame = [this](net::ReceivedFrame frame) { receive_refusals(frame); },
                           .down = [this](const Error& why) { link_changed(why); }};
  link_ = dial(context_, forwarding_tag, leader_address_, leader_id_, std::move(events));
}

void Forwarding::link_changed(std::optional<Error> failure) {
  if (!failure_) failing_since_ = context_.loop.now();
  if (failure && !failure_) breaks_ = {recent_breaks() + 1, context_.loop.now(), failure->message()};
  failure_ = std::move(failure);
  if (const auto why = failure_ ? trouble() : std::nullopt) {
    troubles_.write(context_.loop.now(), context_.log_sink, LogLevel::warning, "calls may not reach {}: {}",
                    leader_address_, why->message());
  }
  events_.link(!failure_);
}

unsigned Forwarding::recent_breaks() const {
  return context_.loop.now() - breaks_.last_at < 5 * context_.limits.unacknowledged_max ? breaks_.count : 0;
}

std::optional<Error> Forwarding::trouble() const {
  FLOTILLA_ASSERT_ON(context_.loop);
  constexpr Duration patience = std::chrono::seconds(2);  // a shorter outage is usually a failover
  constexpr unsigned breaks_max = 3;
  if (failure_ && context_.loop.now() - failing_since_ >= patience)
    return Error(Errc::no_leader, "this member cannot pass commands on to the leader: " + failure_->message(),
                 *failure_);
  if (recent_breaks() < breaks_max) return std::nullopt;
  return Error(Errc::no_leader, fmt::format("the connection to the leader keeps breaking ({}). Check the network, and "
                                            "whether it drops large packets (MTU)",
                                            breaks_.reason));
}

std::size_t Forwarding::send(const std::vector<ForwardedCall>& calls) {
  FLOTILLA_ASSERT_ON(context_.loop);
  std::size_t sent = 0;
  while (sent < calls.size() && up()) {
    std::size_t count = 0;
    std::size_t bytes = 0;
    while (sent + count < calls.size() && count < frame_calls_max && bytes < frame_bytes_wanted) {
      bytes += call_header_bytes + calls[sent + count].payload.size();
      ++count;
    }
    if (!link_->send(calls_to_frame(calls.data() + sent, count))) break;
    sent += count;
  }
  return sent;
}

void Forwarding::receive_calls(net::LinkServer::ConnectionId connection, const net::ReceivedFrame& frame) {
  auto calls = frame.type == calls_frame ? calls_from_frame(frame) : std::nullopt;
  const net::Hello& sender = senders_.at(connection);
  const auto allowed = [&sender](const ForwardedCall& call) { return may_forward(sender, call); };
  if (!calls || !std::all_of(calls->begin(), calls->end(), allowed)) {
    malformed_.write(
        context_.loop.now(), context_.log_sink, LogLevel::warning,
        "disconnected member {:016x}, because it forwarded a malformed call, or the session of another member",
        sender.node_id.value);
    return disconnect(connection);
  }
  const std::vector<Refusal> refusals = events_.calls(std::move(*calls));
  if (!refusals.empty() && !server_.send(connection, refusals_to_frame(refusals))) disconnect(connection);
}

void Forwarding::disconnect(net::LinkServer::ConnectionId connection) {
  senders_.erase(connection);
  server_.drop(connection);
}

void Forwarding::receive_refusals(const net::ReceivedFrame& frame) {
  auto refusals = frame.type == refusals_frame ? refusals_from_frame(frame) : std::nullopt;
  if (refusals) events_.refused(std::move(*refusals));
}

}  // namespace flotilla::services
