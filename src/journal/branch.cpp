#include "journal/branch.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"

namespace flotilla::journal {
namespace {

/// Applies the two rules of branch.hpp to a set of chains.
class HistoryTracer {
 public:
  /// A chain, and what is known so far about its place in the history.
  struct Candidate {
    Chain* chain = nullptr;
    bool is_included = false;
    Index through = {};                ///< it belongs to the history up to here
    Index confirmed = {};              ///< it is confirmed up to here
    Index differing = no_end;          ///< the first entry at which it is known to differ from the history
    Index limit = no_end;              ///< rule 2 must not include it beyond this entry
    std::optional<Index> agreed = {};  ///< caches HistoryTracer::agreed(), which reads files
  };

  HistoryTracer(FingerprintReader& fingerprints, std::vector<Chain>& chains) : fingerprints_(fingerprints) {
    for (Chain& chain : chains) {
      if (!chain.volumes.empty() || !chain.backups.empty()) candidates_.push_back({&chain});
    }
  }

  std::vector<Candidate>& candidates() { return candidates_; }
  Index agreed(Candidate& candidate) {
    return candidate.agreed ? *candidate.agreed : candidate.agreed.emplace(fingerprints_.agreed(*candidate.chain));
  }
  /// Lets every succession limit the chains that it names, because the chains of the history itself may be unknown.
  void heed_all_successions() { heeds_all_ = true; }
  /// Notes a changed replay. The chains that were complete before it have the former effects of its entries.
  void replay_again(const Fork& fork) {
    for (Candidate& candidate : candidates_) {
      if (candidate.chain->cluster == fork.parent && candidate.chain->usable_end().time <= fork.time)
        candidate.limit = std::min(candidate.limit, fork.index);
    }
  }
  /// Notes that the history may include entries of this cluster up to `last`.
  void descend_from(const ClusterId& cluster, Index last) {
    Index& known = ancestors_[cluster.text()];
    known = std::max(known, last);
  }
  /// Notes that the history left this cluster at this log time.
  void leave(const ClusterId& cluster, std::uint64_t time) { left_at_[cluster.text()] = time; }

  /// Rule 1: includes the chain up to `through`, and then every chain that shares a digest with that part.
  void include(Candidate& candidate, Index through, Index confirmed = {}) {
    FLOTILLA_ASSERT(!candidate.is_included || through >= candidate.through);
    candidate.is_included = true;
    candidate.through = through;
    candidate.confirmed = std::min(through, std::max({confirmed, candidate.confirmed, agreed(candidate)}));
    descend_from(candidate.chain->cluster, through);
    for (Candidate& other : candidates_) {
      if (!extends(other, std::min(through, other.chain->last_held()))) continue;
      const FingerprintReader::Comparison found = fingerprints_.compare(*candidate.chain, *other.chain, through);
      FLOTILLA_ASSERT(!found.shared || *found.shared <= through);
      other.differing = std::min(other.differing, found.differing.value_or(no_end));
      if (found.shared && extends(other, *found.shared)) include(other, *found.shared, candidate.confirmed);
    }
  }

  /// Rule 2: includes the chains before gaps. The one that reaches furthest goes first, so that its digests decide
  /// about the older ones.
  void cross_gaps(bool needs_agreement) {
    for (;;) {
      Candidate* best = nullptr;
      Index best_through;
      for (Candidate& candidate : candidates_) {
        Index through = plausible_end(candidate);
        if (needs_agreement && extends(candidate, through)) through = std::min(through, agreed(candidate));
        if (!extends(candidate, through) || through >= candidate.differing || through <= best_through) continue;
        best = &candidate;
        best_through = through;
      }
      if (best == nullptr) return;
      std::vector<Candidate> before = candidates_;
      include(*best, best_through);
      // Its digests may link it to a chain that is known to have another history.
      const Index limit = consistent_end(before);
      if (limit >= best_through) continue;
      before.at(best - candidates_.data()).limit = limit;
      candidates_ = std::move(before);
    }
  }

  /// Moves the included chains out, each limited to the part that belongs to the history.
  std::vector<Chain> take_included() {
    std::vector<Chain> included;
    for (const Candidate& candidate : candidates_) {
      if (!candidate.is_included) continue;
      FLOTILLA_ASSERT(candidate.confirmed <= candidate.through);
      Chain& chain = included.emplace_back(std::move(*candidate.chain));
      chain.wrong_after = candidate.through < chain.last_held() ? std::optional(candidate.through) : std::nullopt;
      chain.trusted = candidate.confirmed;
    }
    return included;
  }

 private:
  /// Whether including the chain up to `through` would add anything.
  static bool extends(const Candidate& candidate, Index through) {
    return candidate.is_included ? through > candidate.through : through >= candidate.chain->first_held();
  }

  /// Whether the history has gone on with `author`, whose succession has this record.
  bool is_in_force(const OtherChain& said, const Candidate& author) const {
    const Index end = author.chain->usable_end().last;
    const Index reached = heeds_all_ ? end : author.through;
    if (reached > std::max(said.shared, said.log_end)) return true;
    return reached > said.shared && reached == end && (author.is_included || said.kind == OtherChain::Kind::inferred);
  }

  /// Returns the lowest `field` of the records that separate this chain from the history that `known` describes.
  Index separation(const Chain& chain, const std::vector<Candidate>& known, Index OtherChain::*field) const {
    // The log end of a rival is not known.
    const auto applies = [&](const OtherChain* said) {
      return said != nullptr && (said->kind != OtherChain::Kind::rival || field == &OtherChain::shared);
    };
    Index last = no_end;
    for (const Candidate& other : known) {
      const OtherChain* const of_it = other.chain->says_of(chain);
      if (applies(of_it) && is_in_force(*of_it, other)) last = std::min(last, of_it->*field);
      const OtherChain* const by_it = chain.says_of(*other.chain);
      if (applies(by_it) && other.is_included && other.through > std::max(by_it->shared, by_it->log_end))
        last = std::min(last, by_it->*field);
    }
    return last;
  }

  /// Returns up to which entry the inclusions since `before` agree with what was known then.
  Index consistent_end(const std::vector<Candidate>& before) const {
    Index last = no_end;
    for (std::size_t at = 0; at < before.size(); ++at) {
      const Candidate& now = candidates_[at];
      if (!now.is_included || !extends(before[at], now.through)) continue;
      if (now.through >= before[at].differing && before[at].differing)
        last = std::min(last, before[at].differing.previous());
      if (now.through > separation(*now.chain, before, &OtherChain::log_end))
        last = std::min(last, separation(*now.chain, before, &OtherChain::shared));
    }
    return last;
  }

  /// Returns how far the chain can belong to the history, judging only by invalidations and records.
  Index plausible_end(const Candidate& candidate) {
    const Chain& chain = *candidate.chain;
    const Index last = std::min({chain.usable_end().last, ancestors_[chain.cluster.text()], candidate.limit,
                                 separation(chain, candidates_, &OtherChain::shared)});
    return is_too_late(chain, last) ? Index() : last;
  }

  /// Whether the entry is later than the time at which the history left the chain's cluster. Log time never decreases,
  /// so such an entry belongs to another branch, even if no chain in this archive records that fork.
  bool is_too_late(const Chain& chain, Index index) {
    const auto left = left_at_.find(chain.cluster.text());
    if (left == left_at_.end() || chain.usable_end().time <= left->second) return false;
    return fingerprints_.at(chain, index).value_or(Fingerprint()).time > left->second;
  }

  FingerprintReader& fingerprints_;
  bool heeds_all_ = false;
  std::vector<Candidate> candidates_;
  std::map<std::string, Index> ancestors_;        ///< by cluster; see descend_from()
  std::map<std::string, std::uint64_t> left_at_;  ///< by cluster; see leave()
};

}  // namespace

Result<std::vector<Chain>> history_of(files::FileSystem& files, std::vector<Chain> chains, const ClusterId& cluster,
                                      const Anchor& anchor, const Lineage& lineage) {
  FingerprintReader fingerprints(files);
  HistoryTracer tracer(fingerprints, chains);
  tracer.heed_all_successions();
  // Going back through the forks, each one limits how much of its parent cluster can be part of the history.
  Index last = anchor.index;
  tracer.descend_from(cluster, last);
  for (auto fork = lineage.rbegin(); fork != lineage.rend(); ++fork) {
    last = std::min(last, fork->index);
    tracer.descend_from(fork->parent, last);
    if (fork->kind == Fork::Kind::changed_replay) {
      tracer.replay_again(*fork);
    } else if (fork->kind != Fork::Kind::old_copy) {
      tracer.leave(fork->parent, fork->time);
    }
  }
  for (HistoryTracer::Candidate& candidate : tracer.candidates()) {
    const auto fingerprint = anchor.digest ? fingerprints.at(*candidate.chain, anchor.index) : std::nullopt;
    if (!fingerprint) continue;
    if (fingerprint->digest == anchor.digest) {
      tracer.include(candidate, anchor.index);
    } else {
      candidate.differing = std::min(candidate.differing, anchor.index);
    }
  }
  tracer.cross_gaps(true);
  for (const HistoryTracer::Candidate& candidate : tracer.candidates())
    FLOTILLA_ASSERT(candidate.through <= anchor.index);
  if (const auto& failure = fingerprints.failure()) return fail(*failure);
  return tracer.take_included();
}

std::string Branch::DivergentChain::text() const {
  return fmt::format("{} has {} from entry {} on", path, is_abandoned ? "an abandoned branch" : "other data",
                     first.value);
}

Index Branch::confirmed_through(Index index) const {
  Index confirmed;
  for (const Chain& chain : chains) {
    if (chain.begin <= index) confirmed = std::max(confirmed, std::min(chain.trusted, index));
  }
  return confirmed;
}

Branch trace_branch(FingerprintReader& fingerprints, std::vector<Chain> chains, const std::string& path) {
  std::iter_swap(chains.begin(), std::ranges::find(chains, path, &Chain::path));
  HistoryTracer tracer(fingerprints, chains);
  const ArchiveFile end = chains.front().usable_end();
  tracer.leave(chains.front().cluster, end.time);
  tracer.include(tracer.candidates().front(), end.last);
  tracer.cross_gaps(false);
  Branch branch;
  for (const HistoryTracer::Candidate& one : tracer.candidates()) {
    if (one.differing != no_end)
      branch.divergent_chains.push_back({one.chain->path, one.differing, one.chain->usable_end()});
  }
  branch.chains = tracer.take_included();
  return branch;
}

}  // namespace flotilla::journal
