// Decides when a member compacts its database by itself. It does so when most of the file is unused and few entries are
// applied, or when commands wait for room in a map whose free pages are too scattered for them. It also does so
// before the database outgrows a map that is smaller than Options::map_size, because address space was short.
#pragma once

#include <cstdint>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "member/storage/space.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop.
class IdleCompaction {
 public:
  IdleCompaction(const Loop& loop, const state::Store& store, const Options& options)
      : loop_(loop), store_(store), options_(options) {}

  /// Returns whether a compaction should begin now. To be called at every tick.
  bool due(Space::Shortage shortage);

 private:
  bool is_stuck(bool map_is_full);

  const Loop& loop_;
  const state::Store& store_;
  const Options& options_;
  Duration next_look_{};
  Index last_seen_;  ///< applied index at the last look
  Index stuck_after_;
  Duration stuck_at_{};  ///< when the wait for room after that entry counts as lasting
};

}  // namespace flotilla::member
