// The votes of one member, and how they compare with the confirmed ones (docs/design.md, "Agreement"). Like all of this
// folder, it has no I/O, clock or thread. tests/spin/answers.pml models its rules.
//
// Invariants, which every step checks:
//   - The member has a vote for `agreed`, or its votes begin later. `agreed` never falls while it keeps its database.
//   - It gives up no vote up to `agreed`, so whatever it publishes stays.
//   - A difference and a held entry lie after `agreed`, and it has no vote for a held entry.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "agreement/messages.hpp"
#include "agreement/votes.hpp"

namespace flotilla::agreement {

class Voter {
 public:
  /// What a start or a snapshot has left.
  struct Origin {
    DigestAt published;
    bool is_confirmed = true;  ///< false if `published` was applied without waiting for a majority
    DigestAt mark;             ///< the newest digest that an earlier run has published
    Index unsure_through;      ///< see Standing
  };
  explicit Voter(const Origin& origin) { begin(origin); }
  /// Forgets all votes, because another database is in use.
  void begin(const Origin& origin);

  // ---- this member's own votes

  /// Adds the vote for the entry after own().last().
  void vote(const Vote& vote);
  /// Gives up the votes from this entry on.
  void drop_from(Index index);
  /// The log has other entries from here on, so no earlier vote for them matters.
  void truncate(Index index);
  /// The member will not run this entry, which must have no vote. `build`: see Standing::crashed_build.
  void hold(Index entry, std::uint64_t build);
  void stop_holding() { standing_.held = {}; }
  /// The entries up to here are applied without a confirmation, so their votes cannot be dropped.
  void fix_through(Index index);
  /// The data is damaged or wrong, so the votes count no more. `has_lost_data`: see Standing.
  void make_void(bool has_lost_data);
  /// All votes now follow the decision at this entry.
  void follow_decision(Index index) { standing_.decision = index; }

  // ---- the confirmed votes

  /// If this term is new, forgets what was confirmed beyond agreed(). Reports do not show that, so the new leader may fail it
  /// at an operator's request.
  void enter(Term term);
  /// Ignores a confirmation of another term.
  void learn(const Confirmation& confirmation);
  /// The leader's Tally extends these.
  Votes& confirmed() { return confirmed_; }
  const Votes& confirmed() const { return confirmed_; }
  /// Compares the votes up to `committed`, which this member's log must have durably.
  void compare(Index committed);
  /// Takes this member's own vote as confirmed if it follows agreed(). The entry must be committed, and run no command.
  void agree_alone(Index index);
  /// Takes the votes of the confirmed records that follow agreed(). Returns the first entry whose record must replace this
  /// member's own, which is 0 if there is none. Returns nullopt, and changes nothing, if they are not the confirmed votes.
  std::optional<Index> take_records(std::span<const Vote> votes);
  /// Forgets the votes that neither this member nor a leader needs. Up to a million confirmed ones stay after `needed`.
  void forget_old_votes(Index needed);

  // ---- what follows from both

  const Votes& own() const { return own_; }
  const Standing& standing() const { return standing_; }
  /// The member may publish the entries up to here.
  Index agreed() const { return standing_.agreed; }
  /// Whether a majority has confirmed all that the database shows.
  bool is_proven() const { return standing_.fixed_through <= agreed(); }
  Index newest_confirmed() const;
  /// The newest decision that the confirmed votes follow.
  Index confirmed_decision() const { return confirmed_decision_; }
  /// An entry at which this member differs from the majority, and the first one unless earlier confirmed votes are unknown.
  /// 0 if there is none.
  Index differs() const { return differs_; }
  /// Whether what the member cannot drop is not what the majority has, so that only a snapshot helps.
  bool is_wrong() const { return is_wrong_; }
  /// Whether the member cannot get past agreed() without the majority's records. `is_blocked`: it runs nothing more until
  /// some of its votes are confirmed.
  bool needs_records(bool is_blocked) const;
  /// Whether a snapshot that ends at this entry takes away no vote that may belong to a majority.
  bool may_install(Index last) const;

  /// Fills in the report for the leader, which has the votes up to `sent` already. The log is durable up to `durable`,
  /// has an entry of `durable_term` there, and is committed up to `committed`.
  struct Log {
    Index durable;
    Term durable_term;
    Index committed;
    Index recorded;  ///< the member may have records up to here, whose votes it has yet to add
  };
  void report(const Log& log, std::optional<Index> sent, Report& report) const;

  /// Returns the name of a broken invariant, or nullptr.
  const char* broken() const;

 private:
  void agree(Index index);
  bool has_unchecked_result() const;
  void check() const;

  Votes own_;
  Votes confirmed_;
  Standing standing_;  ///< its `is_complete` is not used
  Index newest_confirmed_;
  Index confirmed_decision_;
  Index differs_;
  bool is_wrong_ = false;
};

}  // namespace flotilla::agreement
