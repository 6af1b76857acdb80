// The votes of this member, and how far a majority has confirmed them (docs/design.md, "Confirmed answers").
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>

#include "base/digest_at.hpp"
#include "files/file.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/votes.hpp"

namespace flotilla::state {

/// How the members of a configuration answer, by what they have recorded at their starts. A member that has recorded nothing
/// yet has no calls, so it is left out.
struct Voting {
  bool some_wait = false;      ///< a member holds its answers until they are confirmed
  bool some_early = false;     ///< a member does not
  bool is_only_voter = false;  ///< this member confirms its own votes

  static Voting of(const raft::Configuration& members, const Nodes& nodes, NodeId self);
  /// Whether callers rely on votes, so that none may be changed freely.
  bool is_binding() const { return some_wait; }
};

/// An entry is *confirmed* once a majority of the voters has this member's digest for it. An answer is *released* once it
/// depends only on confirmed writes, or at once if this member does not wait for that.
///
/// Thread: any. The apply thread adds votes, and the loop confirms them.
class OwnVotes {
 public:
  /// Older votes are forgotten even if they are not confirmed. That is safe, because a digest includes all earlier ones.
  static constexpr std::size_t votes_max = std::size_t{1} << 18;

  /// Consecutive configurations, by the indexes of their entries.
  using Configurations = std::map<Index, raft::Configuration>;

  struct Copy {
    VoteChain chain;
    Index confirmed;
    Index early_through;         ///< a member may have answered entries up to here before they were confirmed
    std::uint64_t database = 0;  ///< grows whenever the chain begins anew
    Voting voting;
    /// Those that this member has applied. It forgets one only if a later one is confirmed, or if the chain begins anew.
    std::shared_ptr<const Configurations> configurations = std::make_shared<Configurations>();
  };

  /// From now on, answers wait for votes if `waits` is set. save() writes to `path`, and this takes
  /// from there what an earlier run knew. Call it before the first entry is applied.
  void keep(files::FileSystem& files, std::string path, bool waits);
  /// Writes what the next start could not compute if it began with this checkpoint. If the file is lost, a decision
  /// or a snapshot may have to wait for more voters.
  void save(Index checkpoint) const;

  /// The database now ends at `last`. Earlier votes count only if this continues them.
  void use(const DigestAt& last, const Voting& voting);
  /// `voting` is as of the last of these votes, which follow the earlier ones.
  void add(std::span<const Vote> votes, const Voting& voting);
  /// The entry at `index`, which this member has applied, holds this configuration.
  void add_configuration(Index index, const raft::Configuration& configuration);
  /// This member has applied entries up to `vote` in an earlier run, and can no longer repeat them. Its vote still counts.
  void stand_by(const DigestAt& vote);
  /// Brings a copy up to date.
  void update(Copy& copy) const;

  /// Confirms the entries up to `index`, and releases answers up to `answers`, unless the chain has begun anew since `database`.
  void confirm(std::uint64_t database, Index index, Index answers);
  /// A decision has overruled what this member took for confirmed.
  void unconfirm(Index from);
  /// The members have computed different results for this entry, and that of this member has no majority.
  void dispute_result(Index index);
  /// Returns whether that was said of this entry, and forgets it for all earlier ones.
  bool take_disputed_result(Index index);

  Index confirmed() const { return Index{confirmed_.load()}; }
  Index released() const { return Index{released_.load()}; }
  /// Whether answers are being held until they are confirmed.
  bool waits() const { return waits_.load(std::memory_order_relaxed); }
  enum class Verdict : std::uint8_t { pending, released, lost };
  /// Judges what a read transaction has seen. It is `lost` if its database was replaced before that was released.
  Verdict judge(const DigestAt& seen) const;

 private:
  void settle();

  mutable std::mutex mutex_;
  // Guarded by mutex_. Any thread may also read the atomic fields.
  Copy own_;
  std::set<Index> disputed_results_;
  DigestAt replaced_by_;  ///< where the newest database began
  Index released_before_replacement_;
  std::atomic<std::uint64_t> confirmed_ = 0;
  std::atomic<std::uint64_t> released_ = 0;
  std::atomic<bool> waits_ = false;
  std::atomic<bool> has_disputed_results_ = false;
  // Set by keep():
  files::FileSystem* files_ = nullptr;
  std::string path_;
  bool wants_to_wait_ = false;
};

}  // namespace flotilla::state
