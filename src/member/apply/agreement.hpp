// Finds members whose data differs from that of a majority (docs/design.md, "Agreement"). Confirming shows it the
// votes that matter.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/digest_at.hpp"
#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Collects the digests that the members have at the same entries, and compares them. Thread: loop.
class Agreement {
 public:
  Agreement(const Loop& loop, const raft::Core& core, LogSink log_sink)
      : loop_(loop), core_(core), log_sink_(std::move(log_sink)) {}

  /// Records a digest that is known from the votes of a member, which may be this one.
  void voted(NodeId member, const DigestAt& mark);
  /// `text` describes this entry better than its index does.
  void name(Index entry, std::string text) { named_ = {entry, std::move(text)}; }
  /// Votes have confirmed the digests of this member up to here.
  void confirmed(Index index, bool is_binding);
  /// Logs a warning when a difference appears.
  void tick();

  /// Up to this entry, this member is known to have the digests of a majority.
  Index agreed() const { return confirmed_; }

  /// Where a member began to differ: after `agreed`, and at `differs` at the latest.
  struct Difference {
    Index agreed;
    Index differs;
  };
  /// Set if this member differs from a majority of all voters, which agree with each other.
  std::optional<Difference> own_difference() const;
  /// Describes for the operator which members differ, and since which entry. Returns nullopt if this member knows of no
  /// difference.
  std::optional<Error> differences() const;
  /// Whether members differ, and no majority has decided yet which data is right.
  bool is_contested() const { return static_cast<bool>(contested_.differs); }
  /// Whether the data of this member differs from that of a majority.
  bool differs(NodeId member) const;
  /// Records whether a member says that it waits for a copy of the database. Others may not know that from its digests.
  void set_fenced(NodeId member, bool fenced);
  bool is_fenced(NodeId member) const { return fenced_.contains(member); }
  bool needs_repair(NodeId member) const { return differs(member) || is_fenced(member); }
  std::string name_of(NodeId member) const;
  /// The database of this member was replaced by one that includes the entries up to `begin`. The digests that this
  /// member has reported up to there no longer count.
  void replaced(const DigestAt& begin);

 private:
  using Digests = std::map<NodeId, std::uint64_t>;
  void add(NodeId member, const DigestAt& mark);
  std::optional<std::uint64_t> majority_of(const Digests& digests) const;
  std::string contest() const;
  void judge(Index index, const Digests& digests);
  std::string text_of(const Difference& where) const;

  const Loop& loop_;
  const raft::Core& core_;
  const LogSink log_sink_;
  std::map<Index, Digests> digests_;          ///< at the newest entries that any member has named
  std::map<NodeId, Difference> differences_;  ///< from a majority; `differs` is 0 if the member agrees
  std::set<NodeId> fenced_;
  // Used while members differ and no majority agrees:
  Difference contested_;  ///< `differs` is 0 if there are none
  Digests contestants_;   ///< at the newest entry where they were compared
  Duration contested_since_{};
  bool warned_ = false;
  std::pair<Index, std::string> named_;
  Index confirmed_;
  bool are_votes_binding_ = false;
};

}  // namespace flotilla::member
