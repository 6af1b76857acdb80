// What members tell each other about their votes. net/PROTOCOL.md#votes
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/codec.hpp"
#include "base/digest_at.hpp"
#include "flotilla/types.hpp"
#include "state/values/votes.hpp"

namespace flotilla::services {

/// The position of a member, which it sends with its votes.
struct Standing {
  Index decision;   ///< the newest committed one that it knows; only votes under the same decision count together
  Index confirmed;  ///< a majority has its digests up to here
  Index abstains;   ///< it will not run this entry; 0 if there is none
  std::uint64_t build = 0;      ///< that this entry has crashed
  bool is_void = false;         ///< its data is wrong or is being replaced, so it may yet vote for anything
  bool is_waiting = false;      ///< its callers wait for votes, so it wants each one at once
  bool is_stuck = false;        ///< its votes have found no majority for a while
  bool has_named_data = false;  ///< it has the digest that this decision names
  bool has_lost_data = false;   ///< it repeats a vote of its last run, but its replay could not get that data again

  friend bool operator==(const Standing&, const Standing&) = default;
};

struct VoteReport {
  Standing standing;
  bool begins_anew = false;  ///< its earlier reports no longer count
  state::VoteChain votes;
};

/// The report has the votes of `chain` from `from` through `through`, which may be none.
inline std::string encode_report(const Standing& standing, bool begins_anew, const state::VoteChain& chain, Index from,
                                 Index through) {
  const unsigned flags = (standing.is_void ? 1U : 0U) | (standing.is_waiting ? 2U : 0U) |
                         (standing.is_stuck ? 4U : 0U) | (begins_anew ? 8U : 0U) |
                         (standing.has_named_data ? 16U : 0U) | (standing.has_lost_data ? 32U : 0U);
  std::string body;
  Encoder out(body);
  out.u64(standing.decision.value).u64(standing.confirmed.value).u64(standing.abstains.value).u64(standing.build);
  out.u8(static_cast<std::uint8_t>(flags));
  chain.encode(body, from, through);
  return body;
}

/// Returns nullopt if the bytes are malformed.
inline std::optional<VoteReport> decode_report(std::string_view body) {
  Decoder in(body);
  Standing standing{
      .decision = Index{in.u64()}, .confirmed = Index{in.u64()}, .abstains = Index{in.u64()}, .build = in.u64()};
  const unsigned flags = in.u8();
  standing.is_void = (flags & 1U) != 0;
  standing.is_waiting = (flags & 2U) != 0;
  standing.is_stuck = (flags & 4U) != 0;
  standing.has_named_data = (flags & 16U) != 0;
  standing.has_lost_data = (flags & 32U) != 0;
  auto votes = state::VoteChain::decode(in);
  if (!votes) return std::nullopt;
  return VoteReport{standing, (flags & 8U) != 0, std::move(*votes)};
}

/// What the sender of a snapshot knows about that data. Installing it replaces the receiver's votes, so the receiver needs a
/// reason to give them up.
struct Backing {
  Index confirmed;  ///< see Standing
  DigestAt vote;    ///< the sender's first vote that differs from the receiver's, or else the last that they share
  Index decision;   ///< the newest decision, if it has chosen the sender's data
};

}  // namespace flotilla::services
