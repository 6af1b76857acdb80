#include "services/votes.hpp"

#include "base/codec.hpp"

namespace flotilla::services {
namespace {

constexpr std::size_t encoded_vote_bytes = 12;
constexpr std::size_t votes_head_bytes = 128;
enum ReportFlag : std::uint8_t { complete_flag = 1, void_flag = 2, lost_data_flag = 4, first_flag = 8 };

std::string with_room_for(const agreement::Votes& votes) {
  std::string body;
  body.reserve(votes_head_bytes + (votes.last() - votes.base().index) * encoded_vote_bytes);
  return body;
}

void encode_votes(Encoder& out, const agreement::Votes& votes) {
  out.u64(votes.base().index.value).u64(votes.base().digest);
  for (Index index = votes.base().index.next(); index <= votes.last(); ++index)
    out.u64(votes.at(index).digest).u32(votes.at(index).result);
}

/// Reads the rest of `in`.
bool decode_votes(Decoder& in, agreement::Votes& votes) {
  constexpr std::uint64_t index_max = std::uint64_t{1} << 62;
  const DigestAt base{Index{in.u64()}, in.u64()};
  if (!in.ok() || base.index.value > index_max || in.remaining() % encoded_vote_bytes != 0) return false;
  votes.reset(base);
  while (!in.done()) votes.push({.digest = in.u64(), .result = in.u32()});
  return true;
}

}  // namespace

std::string encode(const agreement::Report& report) {
  const agreement::Standing& standing = report.standing;
  const int flags = (standing.is_complete ? complete_flag : 0) | (standing.is_void ? void_flag : 0) |
                    (standing.has_lost_data ? lost_data_flag : 0) | (report.is_first ? first_flag : 0);
  std::string body = with_room_for(report.votes);
  Encoder out(body);
  out.u64(standing.term.value).u64(standing.confirmed.index.value).u64(standing.confirmed.digest);
  out.u64(standing.agreed.value).u64(standing.decision.value).u64(standing.unsure_through.value);
  out.u64(standing.fixed_through.value).u64(standing.held.value).u64(standing.crashed_build);
  out.u8(static_cast<std::uint8_t>(flags));
  encode_votes(out, report.votes);
  return body;
}

bool decode(std::string_view body, agreement::Report& report) {
  Decoder in(body);
  agreement::Standing& standing = report.standing;
  standing = {.term = Term{in.u64()},
              .confirmed = {Index{in.u64()}, in.u64()},
              .agreed = Index{in.u64()},
              .decision = Index{in.u64()},
              .unsure_through = Index{in.u64()},
              .fixed_through = Index{in.u64()},
              .held = Index{in.u64()},
              .crashed_build = in.u64()};
  const unsigned flags = in.u8();
  standing.is_complete = (flags & complete_flag) != 0;
  standing.is_void = (flags & void_flag) != 0;
  standing.has_lost_data = (flags & lost_data_flag) != 0;
  report.is_first = (flags & first_flag) != 0;
  return decode_votes(in, report.votes);
}

std::string encode(const agreement::Confirmation& confirmation) {
  std::string body = with_room_for(confirmation.votes);
  Encoder out(body);
  out.u64(confirmation.term.value).u64(confirmation.newest.value).u64(confirmation.decision.value);
  encode_votes(out, confirmation.votes);
  return body;
}

bool decode(std::string_view body, agreement::Confirmation& confirmation) {
  Decoder in(body);
  confirmation.term = Term{in.u64()};
  confirmation.newest = Index{in.u64()};
  confirmation.decision = Index{in.u64()};
  return decode_votes(in, confirmation.votes);
}

std::string encode(const RecordsAnswer& answer) {
  std::string body;
  Encoder(body).u8(static_cast<std::uint8_t>(answer.kind)).u64(answer.first.value).raw(answer.block);
  return body;
}

std::optional<RecordsAnswer> decode_records_answer(std::string_view body) {
  Decoder in(body);
  const auto kind = static_cast<RecordsAnswer::Kind>(in.u8());
  const Index first{in.u64()};
  if (!in.ok() || kind > RecordsAnswer::Kind::gone) return std::nullopt;
  return RecordsAnswer{kind, first, std::string(in.rest())};
}

}  // namespace flotilla::services
