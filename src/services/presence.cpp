#include "services/presence.hpp"

#include <algorithm>
#include <utility>

#include "base/codec.hpp"
#include "raft/configuration.hpp"

namespace flotilla::services {
namespace {

constexpr std::size_t hint_bytes_max = 512;

}  // namespace

net::Frame presence_to_frame(const Presence& presence) {
  std::string body;
  Encoder out(body);
  out.u64(presence.cluster_id.high).u64(presence.cluster_id.low).u8(presence.holds_entries ? 1 : 0);
  out.bytes(presence.leader).u32(presence.commands).u32(static_cast<std::uint32_t>(presence.cluster.size()));
  for (const Address& address : presence.cluster) out.bytes(address);
  return net::to_frame(presence_frame, std::move(body));
}

std::optional<Presence> decode_presence(NodeId id, std::string_view body) {
  Decoder in(body);
  Presence presence;
  presence.id = id;
  presence.cluster_id.high = in.u64();
  presence.cluster_id.low = in.u64();
  const std::uint8_t holds_entries = in.u8();
  presence.holds_entries = holds_entries == 1;
  presence.leader = Address(in.bytes());
  presence.commands = in.u32();
  const std::uint32_t count = in.u32();
  if (holds_entries > 1 || count > raft::members_max) return std::nullopt;
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) presence.cluster.emplace_back(in.bytes());
  const auto too_long = [](const Address& address) { return address.size() > hint_bytes_max; };
  if (!in.done() || !id || too_long(presence.leader)) return std::nullopt;
  if (std::any_of(presence.cluster.begin(), presence.cluster.end(), too_long)) return std::nullopt;
  return presence;
}

Request presence_request(std::function<Presence(const net::Hello& from)> presence) {
  return {ask_frame, [presence = std::move(presence)](const net::Hello& from, std::string_view) {
            return std::optional(presence_to_frame(presence(from)));
          }};
}

RollCall::RollCall(const Context& context, const std::vector<Address>& addresses,
                   std::function<void(const Answers&)> changed, Duration interval)
    : loop_(context.loop), changed_(std::move(changed)), interval_(interval) {
  for (const Address& address : addresses) {
    if (answers_.try_emplace(address).second) links_[address] = connect(context, address);
  }
  ask_all();
}

std::unique_ptr<net::Link> RollCall::connect(const Context& context, const Address& address) {
  Context asking = context;
  asking.local.cluster_id = {};  // it asks members of any cluster
  asking.seed += links_.size();
  const auto id = std::make_shared<NodeId>();
  net::Link::Events events{
      .up =
          [this, address, id](const net::Hello& hello) {
            *id = hello.node_id;
            links_.at(address)->send({.type = ask_frame, .parts = {}});
          },
      .frame = [this, address, id](const net::ReceivedFrame& frame) { receive(address, *id, frame); },
      .down = [this, address](const Error& why) { silent(address, why); }};
  return dial(asking, administration_tag, address, {}, std::move(events));
}

RollCall::~RollCall() {
  loop_.cancel(timer_);
}

void RollCall::ask_all() {
  timer_ = loop_.after(interval_, [this] { ask_all(); });
  for (const auto& [address, link] : links_) link->send({.type = ask_frame, .parts = {}});
  changed_(answers_);
}

void RollCall::heard_from(const Address& address) {
  FLOTILLA_ASSERT_ON(loop_);
  if (const auto link = links_.find(address); link != links_.end()) link->second->dial_soon();
}

void RollCall::receive(const Address& address, NodeId id, const net::ReceivedFrame& frame) {
  auto presence = frame.type == presence_frame ? decode_presence(id, frame.body.view()) : std::nullopt;
  if (!presence) return silent(address, Error(Errc::invalid_argument, "its answer is malformed"));
  answers_[address] = {std::move(presence), {}};
  changed_(answers_);
}

void RollCall::silent(const Address& address, const Error& why) {
  answers_[address] = {std::nullopt, why.message(), why};
}

}  // namespace flotilla::services
