// Passes the entries of the log on to the applier, and lets them gather while nobody waits for them.
#pragma once

#include <functional>
#include <vector>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "member/apply/applier.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: loop.
class ApplyQueue {
 public:
  /// `due` runs when entries that were held back have waited for Options::apply_interval.
  ApplyQueue(Loop& loop, const raft::Core& core, Applier& applier, const Options& options, std::function<void()> due)
      : loop_(loop), core_(core), applier_(applier), options_(options), due_(std::move(due)) {}

  /// Passes on the entries up to `last`. Unless somebody `is_waiting`, they may gather for Options::apply_interval, because a page
  /// that many commands change is then written only once.
  void pass_on(Index last, bool is_waiting);
  /// To be called at each tick. `reads` counts the read transactions since the start. A member `is_watched` if it leads
  /// or has a change feed. If it is not, and no read came lately, entries gather for longer while many of them arrive.
  void tick(std::uint64_t reads, bool is_watched);
  /// The last entry that the applier was given.
  Index passed_on() const { return passed_on_; }
  /// The applier has no entry after this one.
  void continue_after(Index index) { passed_on_ = index; }
  void stop();

 private:
  /// How many usual intervals and batches the `count` waiting entries may fill.
  unsigned batches_to_gather(std::uint64_t count, Duration now) const;

  Loop& loop_;
  const raft::Core& core_;
  Applier& applier_;
  const Options& options_;
  const std::function<void()> due_;
  std::vector<raft::Entry> entries_;  ///< kept for its memory
  Index passed_on_ = core_.facts().applied_index;
  Duration passed_on_at_{};
  std::uint64_t reads_ = 0;
  Duration used_at_ = loop_.now();  ///< when the application last used the data of this member
  Loop::TimerId timer_ = 0;         ///< 0: no entries are held back
};

}  // namespace flotilla::member
