#include "agreement/voter.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::agreement {
namespace {

/// Votes are kept for so many published entries, so that a new leader can confirm them to a member that lags a little.
constexpr std::uint64_t published_votes_kept = 2048;
/// A member that lags by more than this many confirmed votes needs records or a snapshot.
constexpr std::uint64_t confirmed_votes_max = 1U << 20;

}  // namespace

void Voter::begin(const Origin& origin) {
  own_.reset(origin.published);
  standing_ = {.term = standing_.term, .decision = standing_.decision, .unsure_through = origin.unsure_through};
  differs_ = {};
  is_wrong_ = false;
  if (origin.is_confirmed) {
    standing_.agreed = origin.published.index;
    standing_.confirmed = origin.mark.index > origin.published.index ? origin.mark : origin.published;
  } else {
    standing_.fixed_through = origin.published.index;
  }
  // Votes that a leader has sent for later entries are not sent again.
  if (confirmed_.digest_at(standing_.confirmed.index) != standing_.confirmed.digest &&
      confirmed_.base().index <= standing_.confirmed.index)
    confirmed_.reset(standing_.confirmed);
  check();
}

void Voter::vote(const Vote& vote) {
  if (standing_.is_void) return;
  own_.push(vote);
  if (standing_.held <= own_.last()) stop_holding();
  check();
}

void Voter::drop_from(Index index) {
  FLOTILLA_ASSERT(index > std::max(agreed(), standing_.fixed_through));
  own_.drop_from(index);
  if (differs_ >= index) differs_ = {};
  check();
}

void Voter::truncate(Index index) {
  drop_from(index);
  standing_.unsure_through = std::min(standing_.unsure_through, index.previous());
  if (standing_.held >= index) stop_holding();
}

void Voter::hold(Index entry, std::uint64_t build) {
  if (standing_.is_void || (standing_.held && standing_.held < entry)) return;
  standing_.held = entry;
  standing_.crashed_build = build;
  check();
}

void Voter::fix_through(Index index) {
  standing_.fixed_through = std::max(standing_.fixed_through, index);
}

void Voter::make_void(bool has_lost_data) {
  standing_.unsure_through = std::max(standing_.unsure_through, own_.last());
  standing_.is_void = true;
  standing_.has_lost_data = has_lost_data;
  stop_holding();
}

void Voter::enter(Term term) {
  if (std::exchange(standing_.term, term) == term) return;
  const DigestAt& known = standing_.confirmed;
  if (confirmed_.digest_at(known.index) == known.digest) {
    confirmed_.drop_from(known.index.next());
  } else {
    confirmed_.reset(known);
  }
  newest_confirmed_ = {};
  if (differs_ > known.index) differs_ = {};
}

void Voter::learn(const Confirmation& confirmation) {
  if (confirmation.term != standing_.term) return;
  newest_confirmed_ = std::max(newest_confirmed_, confirmation.newest);
  confirmed_decision_ = std::max(confirmed_decision_, confirmation.decision);
  const Votes& votes = confirmation.votes;
  const bool is_known = confirmed_.meets(votes, votes.base().index) && confirmed_.meets(votes, votes.last());
  if (!is_known) confirmed_.overlay(votes);
}

Index Voter::newest_confirmed() const {
  return std::max({newest_confirmed_, confirmed_.last(), standing_.confirmed.index});
}

void Voter::agree(Index index) {
  standing_.agreed = index;
  if (index > standing_.confirmed.index) standing_.confirmed = {index, own_.digest_at(index).value_or(0)};
}

/// Results are not chained, so a later digest says nothing about those before the first confirmed vote.
bool Voter::has_unchecked_result() const {
  const Index end = std::min(own_.last(), confirmed_.base().index);
  for (Index index = std::max(agreed(), own_.base().index).next(); index <= end; ++index) {
    if (own_.at(index).result != 0) return true;
  }
  return false;
}

void Voter::compare(Index committed) {
  if (standing_.is_void || is_wrong_ || differs_ || has_unchecked_result()) return;
  const Index end = std::min({own_.last(), confirmed_.last(), committed});
  // A digest includes all earlier ones, so it does not matter where the confirmed votes begin.
  Index index = std::max({agreed(), own_.base().index, confirmed_.base().index});
  if (index > end) return;
  const Index fixed = std::max(agreed(), standing_.fixed_through);
  if (own_.meets(confirmed_, index)) {
    index = std::min(own_.equal_after(confirmed_, index), end);
    agree(index);
    if (index == end) return check();
    ++index;
  }
  if (index <= fixed || !is_proven()) {
    is_wrong_ = true;
  } else {
    differs_ = index;
  }
  check();
}

void Voter::agree_alone(Index index) {
  if (index == agreed().next() && own_.has(index) && is_proven() && !standing_.is_void && !differs_) agree(index);
  check();
}

std::optional<Index> Voter::take_records(std::span<const Vote> votes) {
  FLOTILLA_ASSERT(is_proven() && !standing_.is_void && !is_wrong_);
  const Index first = agreed().next();
  Index replaced;
  for (std::size_t i = 0; i < votes.size(); ++i) {
    const Index index = first + i;
    const bool is_confirmed = confirmed_.has(index)
                                  ? confirmed_.at(index) == votes[i]
                                  : confirmed_.digest_at(index).value_or(votes[i].digest) == votes[i].digest;
    if (!is_confirmed) return std::nullopt;
    if (!replaced && (!own_.has(index) || own_.at(index) != votes[i])) replaced = index;
  }
  const Index last = agreed() + votes.size();
  if (replaced) {
    drop_from(replaced);
    for (const Vote& vote : votes.subspan(replaced - first)) own_.push(vote);
    if (standing_.held <= last) stop_holding();
  }
  agree(last);
  if (differs_ <= last) differs_ = {};
  check();
  return replaced;
}

void Voter::forget_old_votes(Index needed) {
  const Index old{agreed().value - std::min(agreed().value, published_votes_kept)};
  own_.forget_through(old);
  const Index newest = confirmed_.last();
  confirmed_.forget_through(
      std::max(std::min(old, needed), Index{newest.value - std::min(newest.value, confirmed_votes_max)}));
}

bool Voter::needs_records(bool is_blocked) const {
  if (standing_.is_void || is_wrong_ || newest_confirmed() <= agreed()) return false;
  if (differs_ || has_unchecked_result()) return true;
  const bool is_held = standing_.held && standing_.held == own_.last().next();
  if (is_held && standing_.held <= newest_confirmed()) return true;
  return (is_blocked || is_held) && own_.last() > agreed() && own_.last() < confirmed_.base().index;
}

bool Voter::may_install(Index last) const {
  // If only a result differs, the later votes still count.
  const bool is_outvoted = differs_ && !own_.meets(confirmed_, differs_);
  return own_.last() <= last || is_outvoted || is_wrong_ || standing_.is_void;
}

void Voter::report(const Log& log, std::optional<Index> sent, Report& report) const {
  report.standing = standing_;
  report.is_first = !sent;
  if (log.recorded > own_.last()) report.standing.unsure_through = std::max(standing_.unsure_through, log.recorded);
  // Without an entry of its term, only the committed entries are sure to be those of the leader.
  report.standing.is_complete = log.durable_term == standing_.term;
  const Index shared = report.standing.is_complete ? log.durable : std::min(log.durable, log.committed);
  const Index through = std::clamp(shared, own_.base().index, own_.last());
  report.votes.assign(own_, std::clamp(sent.value_or(Index()), own_.base().index, through), through);
}

const char* Voter::broken() const {
  if (agreed() > own_.last()) return "agreed <= the last vote";
  if (differs_ && (differs_ <= agreed() || differs_ > own_.last())) return "a difference is at a vote after agreed";
  if (standing_.held && standing_.held <= own_.last()) return "a held entry has no vote";
  if (standing_.confirmed.index < agreed()) return "agreed <= confirmed";
  return nullptr;
}

void Voter::check() const {
  [[maybe_unused]] const char* const invariant = broken();
  FLOTILLA_ASSERT(invariant == nullptr);
}

}  // namespace flotilla::agreement
