#include "checker.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace flotilla::sim::answers {

std::string Checker::answered(std::uint64_t call, const Result<Bytes>& result, bool is_stable,
                              const std::string& where) {
  if (!result) {
    const bool took_effect = result.error() == Errc::already_applied;
    if (took_effect || result.error() == Errc::command_failed) claims_.push_back({call, took_effect, {}, where});
    return {};
  }
  const Link link = Link::of(*result);
  claims_.push_back({call, true, link, where});
  longest_ = std::max(longest_, link.length);
  const Bytes& first = results_.try_emplace(call, *result).first->second;
  if (!is_stable || first == *result) return {};
  return fmt::format("call {} has returned '{}', and then '{}' {}", call, first, *result, where);
}

std::string Checker::read(const Link& seen, std::uint64_t at_least, const std::string& where) {
  if (seen.length > 0) claims_.push_back({seen.call, true, seen, "to a read " + where});
  longest_ = std::max(longest_, seen.length);
  if (seen.length >= at_least) return {};
  return fmt::format("a read {} has seen {} links, after a caller had seen {}", where, seen.length, at_least);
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
