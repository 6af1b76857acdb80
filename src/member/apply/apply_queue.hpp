// Holds committed entries until they may be applied.
#pragma once

#include <functional>
#include <vector>

#include "base/executor.hpp"
#include "base/queue.hpp"
#include "flotilla/options.hpp"
#include "member/apply/applier.hpp"
#include "raft/entry.hpp"

namespace flotilla::member {

/// Thread: loop.
class ApplyQueue {
 public:
  /// `due` runs when entries that were held back have waited for Options::apply_interval.
  ApplyQueue(Loop& loop, Applier& applier, const Options& options, std::function<void()> due)
      : loop_(loop), applier_(applier), options_(options), due_(std::move(due)) {}

  void add(std::vector<raft::Entry> committed);
  /// Passes on the entries up to `stable_index`, which this member's own log holds durably. Later entries must wait,
  /// because a checkpoint may make the database durable at any time, and after a crash the log must reach at least as
  /// far. Unless a caller `is_waiting`, entries may gather for Options::apply_interval, because a page
  /// that many commands change is then written only once.
  void pass_on(Index stable_index, bool is_waiting);
  /// To be called at each tick. `reads` counts the read transactions since the start. A member `is_watched` if it leads
  /// or has a change feed. If it is not, and no read came lately, entries gather for longer while many of them arrive.
  void tick(std::uint64_t reads, bool is_watched);
  /// The last entry that the applier was given.
  Index passed_on() const { return passed_on_; }
  /// Drops the entries up to `index`, because an installed snapshot includes them.
  void drop_until(Index index);
  /// Has the waiting entries applied before the member closes. An entry that is first applied after a restart has no
  /// digest that could reveal a changed command.
  void finish(Index stable_index);
  void stop();

 private:
  /// How many usual intervals and batches the `count` waiting entries may fill.
  unsigned batches_to_gather(std::uint64_t count, Duration now) const;

  Loop& loop_;
  Applier& applier_;
  const Options& options_;
  const std::function<void()> due_;
  Queue<raft::Entry> entries_;
  std::size_t bytes_ = 0;  ///< of the payloads of entries_
  Index passed_on_;
  Duration passed_on_at_{};
  std::uint64_t reads_ = 0;
  Duration used_at_ = loop_.now();  ///< when the application last used the data of this member
  Loop::TimerId timer_ = 0;         ///< 0: no entries are held back
};

}  // namespace flotilla::member
