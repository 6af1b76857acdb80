// What a leader knows about one follower.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "flotilla/types.hpp"
#include "raft/ready.hpp"

namespace flotilla::raft {

/// probe: the leader sends one append at a time until one is accepted, which shows where the two logs match. replicate:
/// the leader sends appends without waiting for answers, up to InflightLimits. snapshot: the follower needs entries
/// that the log no longer has. It gets no appends until it has installed a snapshot.
enum class ProgressMode : std::uint8_t { probe, replicate, snapshot };

struct InflightLimits {
  std::size_t bytes_max;
  std::size_t messages_max;
};

/// Invariants: match_index < next_index. Appends are in flight only in replicate mode.
class Progress {
 public:
  Progress(NodeId id, Index next_index) : id_(id), next_index_(next_index) {}

  NodeId id() const noexcept { return id_; }
  ProgressMode mode() const noexcept { return mode_; }
  /// Up to here, the follower's log equals the leader's and is durable. Never decreases.
  Index match_index() const noexcept { return match_index_; }
  /// The first entry of the next append.
  Index next_index() const noexcept { return next_index_; }
  std::size_t inflight_bytes() const noexcept { return inflight_bytes_; }
  std::size_t inflight_messages() const noexcept { return inflight_.size(); }
  /// In probe mode: an append was sent and is not answered.
  bool paused() const noexcept { return paused_; }

  /// Whether another append may be sent now. One append may always be in flight, even if it is larger than the limit.
  bool may_append(const InflightLimits& limits) const noexcept;
  /// An append with entries up to `last` was sent. In probe mode it may have none; then `last` is next_index() - 1.
  void appended(Index last, std::size_t bytes);
  /// In probe mode: send nothing until the answer to something comes.
  void pause() noexcept { paused_ = true; }
  /// That answer came, or is no longer needed.
  void resume() noexcept { paused_ = false; }

  /// The follower has everything up to `match_index`. Returns true if that is new.
  bool accepted(Index match_index);
  /// The follower has no entry that matches at `rejected_index`. Returns false for an old answer, which changes
  /// nothing. Otherwise the next probe starts at `hint` or below, and always below the rejected one.
  bool rejected(Index rejected_index, Index hint);
  /// In probe mode: the next probe starts at `next`. Requires: next > match_index().
  void probe_from(Index next) noexcept;
  /// Everything in flight may be lost. Probes again from match_index, once the follower answers.
  void probe_again() noexcept;
  void enter_snapshot() noexcept;
  /// The snapshot failed. Probes again.
  void leave_snapshot() noexcept;

  /// Returns the name of a broken invariant, or nullptr.
  const char* broken() const;

  // Kept up to date by the leader.
  /// The follower's log lacks entries that it acknowledged, so its disk has lost data. A late answer looks the same for
  /// a moment. Until the follower proves that it has the entries, it counts for no commit and no read, gets no entries,
  /// and is asked again after each heartbeat. If it never proves that, replace it by a member with a new id.
  bool rolled_back = false;
  bool leaving = false;                  ///< no longer a member; it is told so and then forgotten
  unsigned leaving_ticks = 0;            ///< since it was removed
  unsigned silent_ticks = 0;             ///< since the last message from it
  unsigned stalled_ticks = 0;            ///< since match_index rose, the follower had everything, or it was asked
  Index commit_sent;                     ///< the highest commit index that was sent to it
  std::uint64_t read_round = 0;          ///< the newest heartbeat round that it answered
  std::optional<SnapshotMeta> snapshot;  ///< in snapshot mode: the snapshot that it received and may install
  unsigned snapshot_retry_ticks = 0;     ///< in probe mode: no new snapshot is sent for so many ticks

 private:
  struct Sent {
    Index last;
    std::size_t bytes;
  };
  void forget_inflight() noexcept;

  NodeId id_;
  ProgressMode mode_ = ProgressMode::probe;
  Index match_index_;
  Index next_index_;
  bool paused_ = false;
  std::deque<Sent> inflight_;
  std::size_t inflight_bytes_ = 0;
};

}  // namespace flotilla::raft
