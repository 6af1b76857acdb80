// Chooses the branch that a restore follows. FORMAT.md#branches
//
// It traces every branch of a cluster, and compares them in pairs. A branch is out if another one has succeeded it, and
// so is a member's data that a majority has outvoted. One branch must remain.
#include <algorithm>
#include <ctime>
#include <iterator>
#include <tuple>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "journal/branch.hpp"
#include "journal/fingerprints.hpp"

namespace flotilla::journal {
namespace {

const Chain* find_chain(const Branch& branch, const std::string& path) {
  const auto found = std::ranges::find(branch.chains, path, &Chain::path);
  return found == branch.chains.end() ? nullptr : &*found;
}

/// Whether the branch has all that is usable of the chain.
bool has_end_of(const Branch& branch, const Chain& chain) {
  const Chain* const included = find_chain(branch, chain.path);
  return included != nullptr && included->usable_end().last >= chain.usable_end().last;
}

/// Returns a branch for each end of a history. Longer ones come first, so that none is only the beginning of another.
std::vector<Branch> trace_branches(FingerprintReader& fingerprints, const std::vector<Chain>& chains) {
  std::vector<const Chain*> ends;
  for (const Chain& chain : chains) {
    if (chain.usable_end().last >= chain.first_held()) ends.push_back(&chain);
  }
  const auto rank = [](const Chain* chain) {
    return std::tuple(chain->usable_end().last, !chain->wrong_after, chain->usable_end().time, chain->number);
  };
  std::ranges::stable_sort(ends, [&](const Chain* left, const Chain* right) { return rank(left) > rank(right); });
  std::vector<Branch> branches;
  for (const Chain* const end : ends) {
    if (std::ranges::none_of(branches, [&](const Branch& branch) { return has_end_of(branch, *end); }))
      branches.push_back(trace_branch(fingerprints, chains, end->path));
  }
  return branches;
}

/// What one branch has that another one lacks, and what it says about that one.
class BranchSide {
 public:
  /// A chain of this side, and what it records about a chain of the other side.
  struct Statement {
    const Chain* chain;
    const OtherChain* other;
  };

  BranchSide(const Branch& own, const Branch& other)
      : own_(own), chains_(chains_beyond(own, other)), others_(chains_beyond(other, own)) {
    // Branches often share their first entries by chance, so a chain that goes on with a third one says nothing here.
    std::ranges::copy_if(others_, std::back_inserter(ending_there_), [&](const Chain* chain) {
      const auto leaves = std::ranges::find(other.divergent_chains, chain->path, &Branch::DivergentChain::path);
      return leaves == other.divergent_chains.end() || leaves->first > leaves->end.last;
    });
    for (const Chain* const chain : chains_) {
      for (const Chain* const named : ending_there_) {
        if (const OtherChain* const said = chain->says_of(*named)) statements_.push_back({chain, said});
      }
    }
    for (const Chain& chain : own.chains) {
      if (const Chain* const same = find_chain(other, chain.path))
        shared_ = std::max(shared_, std::min(chain.usable_end().last, same->usable_end().last));
    }
  }

  const std::vector<Statement>& statements() const { return statements_; }
  /// The last entry that both are known to have.
  Index shared() const { return shared_; }
  /// The first entry at which digests show a difference, or no_end.
  Index differing() const {
    Index first = no_end;
    for (const Branch::DivergentChain& divergent : own_.divergent_chains) {
      if (std::ranges::count(others_, divergent.path, &Chain::path) > 0) first = std::min(first, divergent.first);
    }
    return first;
  }
  /// Whether this member has ended all its chains of the other side, and none of them has grown since.
  bool is_successor_for(NodeId member) const {
    return std::ranges::any_of(statements_, [&](const Statement& statement) {
      return statement.chain->member == member && std::ranges::all_of(ending_there_, [&](const Chain* other) {
               return other->member != member || other->is_fetched || has_ended(*statement.chain, *other);
             });
    });
  }

 private:
  static std::vector<const Chain*> chains_beyond(const Branch& own, const Branch& other) {
    std::vector<const Chain*> beyond;
    for (const Chain& chain : own.chains) {
      if (!has_end_of(other, chain)) beyond.push_back(&chain);
    }
    return beyond;
  }
  /// An old copy that has only applied its log again has not taken over. Its cluster may have refused it.
  bool has_ended(const Chain& chain, const Chain& other) const {
    const OtherChain* const said = chain.says_of(other);
    if (said == nullptr || said->kind == OtherChain::Kind::rival || said->conflicts_with(other)) return false;
    return said->kind == OtherChain::Kind::inferred || own_.chains.front().usable_end().last > said->log_end;
  }

  const Branch& own_;
  const std::vector<const Chain*> chains_;
  const std::vector<const Chain*> others_;
  std::vector<const Chain*> ending_there_;  ///< those of `others_` whose end is on the other branch
  std::vector<Statement> statements_;
  Index shared_;
};

/// Whether the archive has a record about the order of the two branches.
bool are_related(const Branch& left, const Branch& right) {
  return !BranchSide(left, right).statements().empty() || !BranchSide(right, left).statements().empty();
}

/// Whether all members that have recorded something about the two agree that `later` has replaced `earlier`.
bool succeeds(const Branch& later, const Branch& earlier) {
  const BranchSide side(later, earlier);
  const auto agrees = [&](const BranchSide::Statement& one) { return side.is_successor_for(one.chain->member); };
  return !side.statements().empty() && std::ranges::all_of(side.statements(), agrees) &&
         std::ranges::all_of(BranchSide(earlier, later).statements(), agrees);
}

bool is_confirmed_in(const Branch& branch, Index index) {
  return branch.confirmed_through(index) == index;
}

/// Whether members have computed different data, and neither side knows of a majority. A restore can still decide that.
bool is_undecided(const Branch& left, const Branch& right) {
  const Index first = BranchSide(left, right).differing();
  return first != no_end && !are_related(left, right) && !is_confirmed_in(left, first) &&
         !is_confirmed_in(right, first);
}

/// Invalidates one chain whose data a majority has contradicted, and returns whether there was one.
bool invalidate_outvoted(const std::vector<Branch>& branches, std::vector<Chain>& chains) {
  for (const Branch& winner : branches) {
    for (const Branch& loser : branches) {
      if (&winner == &loser || are_related(winner, loser)) continue;
      for (const Branch::DivergentChain& divergent : winner.divergent_chains) {
        const Index first = divergent.first;
        const Chain* const lost = find_chain(loser, divergent.path);
        Chain& chain = *std::ranges::find(chains, divergent.path, &Chain::path);
        if (!first || lost == nullptr || lost->usable(first) != first || chain.usable(first) != first) continue;
        if (!is_confirmed_in(winner, first) || is_confirmed_in(loser, first)) continue;
        chain.wrong_after = first.previous();
        return true;
      }
    }
  }
  return false;
}

/// Returns the time of the first entry after `shared` that advances the log time, which the first entry of a term does
/// not do. Returns nullopt if the archive does not have it.
std::optional<std::uint64_t> first_time_after(FingerprintReader& fingerprints, const Branch& branch, Index shared) {
  const auto time_at = [&](Index index) -> std::uint64_t {
    for (const Chain& chain : branch.chains) {
      const auto found = chain.usable(index) == index ? fingerprints.at(chain, index) : std::nullopt;
      if (found && found->time != 0) return found->time;
    }
    return 0;
  };
  const std::uint64_t before = time_at(shared);
  for (Index index = shared.next(); before != 0; index = index.next()) {
    const std::uint64_t time = time_at(index);
    if (time != before) return time == 0 ? std::nullopt : std::optional(time);
  }
  return std::nullopt;
}

struct Whereabouts {
  bool is_on_other = false;
  std::optional<std::uint64_t> next_move = {};  ///< see Branch::abandoned_by
};

/// Whether the database was on `other` rather than on `branch` at this log time. It can have moved between the two
/// several times. The succession gives the order of these moves, and the times only say which of them had happened.
Whereabouts whereabouts(FingerprintReader& fingerprints, const Branch& branch, const Branch& other,
                        std::uint64_t time) {
  struct Move {
    BranchSide::Statement statement;
    const Branch* to;
  };
  const BranchSide side(branch, other);
  const BranchSide other_side(other, branch);
  std::vector<Move> moves;
  for (const BranchSide::Statement& one : side.statements()) moves.push_back({one, &branch});
  for (const BranchSide::Statement& one : other_side.statements()) moves.push_back({one, &other});
  if (moves.empty()) return {};
  // One member's records are enough, and each of them names more chains than the one before.
  const NodeId member = moves.front().statement.chain->member;
  std::erase_if(moves, [&](const Move& move) { return move.statement.chain->member != member; });
  const auto rank = [](const Move& move) { return move.statement.chain->succession->size(); };
  std::ranges::stable_sort(moves, [&](const Move& left, const Move& right) { return rank(left) < rank(right); });
  const Move& first = moves.front();
  // The recorded time can be an estimate, but the first move also shows in the entries.
  const auto exact = side.differing() == side.shared().next() ? first_time_after(fingerprints, *first.to, side.shared())
                                                              : std::nullopt;
  const Branch* live = first.to == &branch ? &other : &branch;
  std::optional<std::uint64_t> next_move;
  for (const Move& move : moves) {
    const bool is_exact = exact && rank(move) == rank(first);
    if (is_exact ? *exact <= time : move.statement.other->time < time) {
      live = move.to;
      next_move.reset();
    } else if (!is_exact && !next_move && move.to != live) {
      next_move = move.statement.other->time;
    }
  }
  return {live == &other, next_move};
}

Error conflict_error(const std::string& archive, const std::vector<const Branch*>& branches) {
  std::string text = fmt::format(
      "{} has several branches, and does not show which one is live. A copy of the database has probably run beside "
      "the "
      "original. Choose a branch:",
      archive);
  for (const Branch* const branch : branches) {
    const Chain& end = branch->chains.front();
    text +=
        fmt::format("\n  --branch {}   ends with entry {} of {:%F %T} UTC", end.folder(), end.usable_end().last.value,
                    fmt::gmtime(static_cast<std::time_t>(end.usable_end().time / 1'000'000)));
  }
  return {Errc::diverged, text};
}

/// A mixed chain counts even if it was ended, because its files no longer show which other chains ended with it.
std::optional<Chain> find_mixed(const std::vector<Chain>& chains) {
  for (const Chain& chain : chains) {
    const auto names_it = [&](const Chain& other) {
      const OtherChain* const said = other.says_of(chain);
      return said != nullptr && said->kind == OtherChain::Kind::rival;
    };
    if (chain.is_mixed && std::ranges::none_of(chains, names_it)) return chain;
  }
  return std::nullopt;
}

/// Returns the branches that have all of the chain in this folder, or all branches if there is no `folder`.
Result<std::vector<const Branch*>> branches_with(const std::vector<Branch>& branches, const std::vector<Chain>& chains,
                                                 std::string_view folder) {
  const auto named = std::ranges::find(chains, folder, &Chain::folder);
  std::vector<const Branch*> found;
  for (const Branch& branch : branches) {
    if (folder.empty() || (named != chains.end() && has_end_of(branch, *named))) found.push_back(&branch);
  }
  if (!found.empty()) return found;
  return fail(Errc::not_found, fmt::format("the cluster has no branch {} in this archive", folder));
}

}  // namespace

Result<Branch> live_branch(files::FileSystem& files, const std::string& archive, const ClusterId& cluster,
                           std::optional<std::uint64_t> time, std::string_view folder) {
  auto chains = list_chains(files, archive, cluster);
  if (!chains) return fail(chains.error());
  // An unreadable file is treated like a damaged one here. A caller that needs its records gets the error when it reads
  // it.
  FingerprintReader fingerprints(files);
  std::vector<Branch> branches = trace_branches(fingerprints, *chains);
  // Each step shortens a chain, so this ends.
  while (invalidate_outvoted(branches, *chains)) branches = trace_branches(fingerprints, *chains);
  if (branches.empty()) return Branch{.mixed = find_mixed(*chains)};
  const auto allowed = branches_with(branches, *chains, folder);
  if (!allowed) return fail(allowed.error());
  std::vector<const Branch*> remaining = *allowed;
  std::erase_if(remaining, [&](const Branch* one) {
    return std::ranges::any_of(*allowed, [&](const Branch* other) { return succeeds(*other, *one); });
  });
  if (remaining.empty()) return fail(conflict_error(archive, *allowed));
  const Branch* const live = remaining.front();
  if (!std::all_of(remaining.begin() + 1, remaining.end(),
                   [&](const Branch* one) { return is_undecided(*live, *one); }))
    return fail(conflict_error(archive, remaining));
  const Branch* chosen = live;
  std::optional<std::uint64_t> abandoned_by;
  for (const Branch* const one : *allowed) {
    if (!time || std::ranges::count(remaining, one) > 0) continue;
    if (const Whereabouts then = whereabouts(fingerprints, *chosen, *one, *time); then.is_on_other) {
      chosen = one;
      abandoned_by = then.next_move;
    }
  }
  Branch result = *chosen;
  result.abandoned_by = abandoned_by;
  if (chosen != live) result.abandoned_after = BranchSide(*chosen, *live).shared();
  if (folder.empty() || result.chains.front().is_mixed) result.mixed = find_mixed(*chains);
  result.divergent_chains.clear();
  for (const Branch& other : branches) {
    if (&other == chosen || (chosen != live && !succeeds(*chosen, other))) continue;
    const BranchSide side(*chosen, other);
    const bool is_disputed = std::ranges::count(remaining, &other) > 0;
    result.divergent_chains.push_back({other.chains.front().path, is_disputed ? side.differing() : side.shared().next(),
                                       other.chains.front().usable_end(), !is_disputed});
  }
  return result;
}

}  // namespace flotilla::journal
