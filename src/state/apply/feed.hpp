// The newest changes of a database, in log order. Subscribers read them from here.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

#include "base/digest_at.hpp"
#include "flotilla/types.hpp"
#include "state/values/event_list.hpp"

namespace flotilla::state {

class RedoLog;

/// Records nothing before the first subscription, so it costs nothing without one. Thread: apply, unless a function says
/// otherwise.
class Feed {
 public:
  /// The changes of one committed transaction.
  struct Block {
    Index last;  ///< last log entry of the transaction
    EventSpan events;
    std::shared_ptr<const void> memory;  ///< of `events`
    std::size_t bytes = 0;               ///< what counts against the limit
  };
  struct Slice {
    bool complete = false;  ///< false: some changes after the position are not known any more
    std::vector<Block> blocks;
    Index end;                    ///< the changes up to here are complete
    std::uint64_t databases = 0;  ///< how often the database was replaced
    /// The digests of the last entries up to `end`. If the slice is complete, they begin at the position.
    std::vector<std::uint64_t> digests;

    /// The part of `digests` that ends with that of `index`. Empty if that is not known.
    std::span<const std::uint64_t> digests_through(Index index) const;
    bool has(const DigestAt& wanted) const;
  };

  /// `bytes_max`: how much memory the changes may take.
  explicit Feed(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// announce() runs it on the apply thread, after commits that follow begin().
  void set_listener(std::function<void()> listener) { listener_ = std::move(listener); }
  /// Records what is committed after the entry `applied`. Does nothing if it records already.
  void begin(const DigestAt& applied);
  /// Thread: any.
  bool recording() const noexcept { return recording_; }
  /// `digests` has one for each entry of the transaction.
  void committed(EventList& events, Index last, std::span<const std::uint64_t> digests);
  /// Wakes the listener if there is news. Separate from committed(), so that callers get their results first.
  void announce();
  /// The database was replaced by another one, which includes the log up to `applied`. What changed is not known.
  void replaced(const DigestAt& applied);

  /// All blocks that end after `position`. Thread: any.
  Slice after(Index position) const;
  /// Adds the changes after `position` that came before all known ones, if the log has them and they fit. `digest` is that of the
  /// position, if the caller knows it. Thread: any.
  void reach_back(const RedoLog& log, Index position, std::optional<std::uint64_t> digest);

 private:
  Block keep(EventList& events, Index last);

  const std::size_t bytes_max_;
  /// Small blocks share this memory. Thousands of small allocations that live long would slow down all others.
  std::shared_ptr<char[]> chunk_;
  std::span<char> room_;  ///< the unused end of chunk_
  std::function<void()> listener_;
  std::atomic<bool> recording_ = false;
  bool news_ = false;  ///< since the last announce()
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::deque<Block> blocks_;
  std::size_t bytes_ = 0;
  Index begin_;  ///< the changes after this entry are known
  Index end_;
  std::uint64_t databases_ = 0;
  std::deque<std::uint64_t> digests_;  ///< from begin_ to end_
};

}  // namespace flotilla::state
