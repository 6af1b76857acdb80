#include "checker.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace flotilla::sim::answers {

std::string Checker::answered(std::uint64_t call, const Result<Bytes>& result, const std::string& where) {
  if (!result) {
    const bool took_effect = result.error() == Errc::already_applied;
    if (took_effect || result.error() == Errc::command_failed) claims_.push_back({call, took_effect, {}, where});
    return {};
  }
  const Link link = Link::of(*result);
  claims_.push_back({call, true, link, where});
  longest_ = std::max(longest_, link.length);
  const Bytes& first = results_.try_emplace(call, *result).first->second;
  if (first == *result) return {};
  return fmt::format("call {} has returned '{}', and then '{}' {}", call, first, *result, where);
}

std::string Checker::read(const Link& seen, std::uint64_t at_least, const std::string& where) {
  if (seen.length > 0) claims_.push_back({seen.call, true, seen, where});
  longest_ = std::max(longest_, seen.length);
  if (seen.length >= at_least) return {};
  return fmt::format("the answer {} had {} links, after a caller had seen {}", where, seen.length, at_least);
}

std::string Checker::published(const DigestAt& state, const std::string& where) {
  if (digests_.try_emplace(state.index, state.digest).first->second == state.digest) return {};
  return fmt::format("the database {} differs from what was shown before for entry {}", where, state.index.value);
}

void Checker::take_back(Index first, std::uint64_t length, const std::set<std::uint64_t>& calls) {
  digests_.erase(digests_.lower_bound(first), digests_.end());
  std::erase_if(claims_, [&](const Claim& claim) { return calls.contains(claim.call); });
  std::erase_if(results_, [&](const auto& result) { return calls.contains(result.first); });
  longest_ = std::min(longest_, length);
}

std::string Checker::contradiction(const ReadTxn& txn) const {
  if (!has_each_call_once(txn)) return "a call has taken effect twice";
  for (const Claim& claim : claims_) {
    const std::optional<Link> link = link_of(txn, claim.call);
    if (claim.link ? link == claim.link : link.has_value() == claim.took_effect) continue;
    const std::string outcome = claim.took_effect ? "that it took effect" : "that it failed";
    return fmt::format("the answer for call {} {} was {}, but the history has {}", claim.call, claim.where,
                       claim.link ? claim.link->text() : outcome, link ? link->text() : "no such call");
  }
  return {};
}

}  // namespace flotilla::sim::answers
