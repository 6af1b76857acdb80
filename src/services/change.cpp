#include "services/change.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/error_codec.hpp"
#include "flotilla/command.hpp"

namespace flotilla::services {
namespace {

using Kind = Change::Kind;
using Verdict = ChangeAnswer::Verdict;

constexpr std::size_t member_address_bytes_max = 512;  // the same as in a hello

void encode_members(Encoder& out, const std::vector<MemberInfo>& members) {
  out.u32(static_cast<std::uint32_t>(members.size()));
  for (const MemberInfo& line : members) out.u64(line.id.value).u8(line.voter ? 1 : 0).bytes(line.address);
}

bool decode_members(Decoder& in, std::vector<MemberInfo>& members) {
  const std::uint32_t count = in.u32();
  if (count > raft::members_max) return false;
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    const NodeId id{in.u64()};
    const std::uint8_t voter = in.u8();
    const std::string_view address = in.bytes();
    if (voter > 1 || address.size() > member_address_bytes_max) return false;
    members.push_back({id, Address(address), voter == 1});
  }
  return in.ok();
}

}  // namespace

Change Change::join(MemberInfo member) {
  return {Kind::join, {}, {}, {std::move(member)}};
}
Change Change::add_learner(NodeId id, Address address) {
  return {Kind::add_learner, {}, {}, {{id, std::move(address), false}}};
}
Change Change::promote(NodeId id) {
  return {Kind::promote, id, {}, {}};
}
Change Change::remove(NodeId id) {
  return {Kind::remove, id, {}, {}};
}
Change Change::replace(NodeId old, MemberInfo replacement) {
  replacement.joining = false;
  return {Kind::replace, old, {}, {std::move(replacement)}};
}
Change Change::configure(std::vector<MemberInfo> members, std::vector<MemberInfo> seen) {
  for (MemberInfo& line : seen) line.joining = false;
  for (MemberInfo& line : members) line.joining = false;
  std::stable_sort(members.begin(), members.end(),
                   [](const MemberInfo& left, const MemberInfo& right) { return left.id < right.id; });
  return {Kind::configure, {}, {}, std::move(members), std::move(seen)};
}
Change Change::transfer(std::optional<NodeId> to) {
  return {Kind::transfer, {}, to.value_or(NodeId{}), {}};
}

std::optional<Error> refuse_unsent(const Change& change) {
  if (change.command.size() > Commands::name_bytes_max)
    return Error(Errc::invalid_argument, "no command has such a long name; nothing was changed");
  if (change.members.size() > raft::members_max) {
    return Error(Errc::invalid_argument,
                 fmt::format("a cluster has at most {} members; nothing was changed", raft::members_max));
  }
  for (const MemberInfo& line : change.members) {
    if (line.address.size() > member_address_bytes_max) {
      return Error(Errc::invalid_argument,
                   fmt::format("the address of member {:016x} is too long; nothing was changed", line.id.value));
    }
  }
  return std::nullopt;
}

std::string encode(const Change& change) {
  std::string bytes;
  Encoder out(bytes);
  out.u8(static_cast<std::uint8_t>(change.kind)).u64(change.id.value).u64(change.to.value);
  encode_members(out, change.members);
  if (change.kind == Kind::configure) encode_members(out, change.seen);
  if (change.kind == Kind::skip) out.u64(change.entry.index.value).u32(change.entry.crc);
  if (change.names_command()) out.bytes(change.command);
  return bytes;
}

std::optional<Change> decode_change(std::string_view bytes) {
  Decoder in(bytes);
  Change change;
  const std::uint8_t kind = in.u8();
  change.kind = Kind{kind};
  change.id = NodeId{in.u64()};
  change.to = NodeId{in.u64()};
  if (kind == 0 || (kind > static_cast<std::uint8_t>(Kind::transfer) && !change.is_decision())) return std::nullopt;
  if (!decode_members(in, change.members)) return std::nullopt;
  if (change.kind == Kind::configure && !decode_members(in, change.seen)) return std::nullopt;
  if (change.kind == Kind::skip) change.entry = {Index{in.u64()}, in.u32()};
  if (change.names_command()) change.command = in.bytes();
  if (refuse_unsent(change)) return std::nullopt;
  const bool adds_one = change.kind == Kind::add_learner || change.kind == Kind::replace;
  if (!in.done() || (adds_one && change.members.size() != 1)) return std::nullopt;
  // The sender may have sent unsorted members, or a learner that is marked as a voter.
  if (change.kind == Kind::configure) return Change::configure(std::move(change.members), std::move(change.seen));
  if (change.kind == Kind::add_learner) change.members.front().voter = false;
  return change;
}

net::Frame change_to_frame(std::uint64_t attempt, const Change& change) {
  std::string body;
  Encoder(body).u64(attempt).raw(encode(change));
  return net::to_frame(change_frame, std::move(body));
}

net::Frame change_answer_to_frame(std::uint64_t attempt, const ChangeAnswer& answer) {
  std::string body;
  Encoder out(body);
  out.u64(attempt)
      .u8(static_cast<std::uint8_t>(answer.verdict))
      .u64(answer.position.term.value)
      .u64(answer.position.index.value);
  encode_error_head(out, answer.reason);
  out.bytes(answer.reason.message());
  return net::to_frame(change_answer_frame, std::move(body));
}

Request change_request(std::function<ChangeAnswer(const Change&)> carry_out) {
  return {
      change_frame,
      [carry_out = std::move(carry_out)](const net::Hello& from, std::string_view body) -> std::optional<net::Frame> {
        Decoder in(body);
        const std::uint64_t attempt = in.u64();
        if (!in.ok() || !from.cluster_id) return std::nullopt;
        const auto change = decode_change(in.rest());
        if (!change) return std::nullopt;
        return change_answer_to_frame(attempt, carry_out(*change));
      }};
}

std::optional<ReceivedChangeAnswer> decode_change_answer(const net::ReceivedFrame& frame) {
  Decoder in(frame.body.view());
  ReceivedChangeAnswer received;
  received.attempt = in.u64();
  const std::uint8_t verdict = in.u8();
  received.answer.verdict = Verdict{verdict};
  received.answer.position = {Term{in.u64()}, Index{in.u64()}};
  const ErrorHead head = decode_error_head(in);
  received.answer.reason = head.with(in.bytes());
  if (frame.type != change_answer_frame || !in.done()) return std::nullopt;
  if (verdict > static_cast<std::uint8_t>(Verdict::refused)) return std::nullopt;
  return received;
}

}  // namespace flotilla::services
