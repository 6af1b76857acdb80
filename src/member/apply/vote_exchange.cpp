#include "member/apply/vote_exchange.hpp"

#include <algorithm>
#include <cstdint>

namespace flotilla::member {
namespace {

constexpr std::uint64_t votes_per_frame = 1U << 16;

}  // namespace

agreement::Tally& VoteExchange::current_tally() {
  if (tally_ && tally_->term() == core_.term()) return *tally_;
  confirmed_.clear();
  return tally_.emplace(core_.term(), context_.options.accept_changed_replay);
}

void VoteExchange::connected(NodeId member) {
  if (reported_ && reported_->leader == member) reported_.reset();
  confirmed_.erase(member);
}

void VoteExchange::heard(NodeId member, const agreement::Report& report) {
  if (core_.role() != Role::leader || report.standing.term != core_.term()) return;
  current_tally().heard(member, report);
  if (report.is_first) confirmed_.erase(member);
}

void VoteExchange::resend_from(Index index) {
  if (!reported_ || reported_->through < index) return;
  reported_->through = index.previous();
  reported_->has_changed = true;
}

void VoteExchange::report(bool is_tick) {
  const NodeId leader = core_.leader_id();
  if (!leader) return;
  if (reported_ && (reported_->leader != leader || reported_->standing.term != core_.term())) reported_.reset();
  const Index durable = core_.stable_index();
  const agreement::Voter::Log log{.durable = durable,
                                  .durable_term = core_.term_at(durable).value_or(Term()),
                                  .committed = core_.commit_index(),
                                  .recorded = context_.data_dir.store().machine().recorded_through()};
  voter_.report(log, reported_ ? std::optional(reported_->through) : std::nullopt, report_);
  const bool is_own = leader == core_.id();
  const bool has_news = !reported_ || reported_->has_changed || reported_->through != report_.votes.last() ||
                        ((is_tick || is_own) && reported_->standing != report_.standing);
  if (!has_news) return;
  if (is_own) heard(leader, report_);
  if (is_own || (context_.peers.consensus && context_.peers.consensus->tell(leader, report_)))
    reported_ = {leader, report_.standing, report_.votes.last()};
}

void VoteExchange::confirm(const agreement::LeaderLog& log) {
  agreement::Tally& tally = current_tally();
  agreement::Votes& votes = voter_.confirmed();
  tally.count(log, votes);
  if (context_.peers.consensus == nullptr) return;
  const auto tell = [&](const MemberInfo& member) {
    const agreement::Standing* const standing = tally.standing_of(member.id);
    if (standing == nullptr || member.id == core_.id()) return;
    const auto told = confirmed_.find(member.id);
    const bool is_new = told == confirmed_.end();
    const Index base = std::clamp(is_new ? standing->agreed : told->second.through, votes.base().index, votes.last());
    // A member keeps the votes until it has run their entries, so it gets only those of the entries that it has.
    const Index through =
        std::clamp(core_.match_index(member.id), base, std::min(votes.last(), base + votes_per_frame));
    if (!is_new && told->second.through == through && told->second.newest == votes.last()) return;
    confirmation_.term = core_.term();
    confirmation_.newest = votes.last();
    confirmation_.decision = log.decision;
    confirmation_.votes.assign(votes, base, through);
    if (context_.peers.consensus->tell(member.id, confirmation_)) confirmed_[member.id] = {through, votes.last()};
  };
  std::ranges::for_each(log.members.members, tell);
  std::ranges::for_each(log.members.outgoing, tell);
}

Index VoteExchange::needless_through() const {
  const Index newest = voter_.newest_confirmed();
  if (!is_leading()) return newest;
  Index oldest = newest;
  for (const MemberInfo& member : core_.configuration().members) {
    const auto told = confirmed_.find(member.id);
    // A member that restarts has forgotten what it was told.
    const agreement::Standing* const standing = tally()->standing_of(member.id);
    oldest = std::min(oldest, standing == nullptr ? Index() : standing->agreed);
    if (told != confirmed_.end()) oldest = std::min(oldest, told->second.through);
  }
  return oldest;
}

}  // namespace flotilla::member
