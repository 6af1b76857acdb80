// Tells which results a change has outdated.
//
// Many queries may read a row that changes all the time, so a change must not visit them all. A result therefore leaves the index of
// spans at its first hit. It returns when its query runs again or, if it already had that change, when the feed has caught up with it.
#pragma once

#include <cstddef>
#include <set>
#include <utility>
#include <vector>

#include "db/queries/span_index.hpp"
#include "flotilla/feed.hpp"

namespace flotilla::db {

/// Thread: one at a time.
class WatchedReads {
 public:
  /// What one query has read. It must stay where it is until forget().
  class Reads {
    friend class WatchedReads;
    std::vector<state::KeySpan> spans_;
    Index index_;    ///< the result includes this entry
    Index touched_;  ///< the newest change that may lie within the spans
    bool is_running_ = false;
    bool is_indexed_ = false;
  };

  /// To be called before the run begins its transaction, which therefore has all changes that were heard so far.
  void begin_run(Reads& reads) {
    reads.is_running_ = true;
    watch(reads);
  }
  /// Returns whether the result is still current, and is watched from now on.
  bool end_run(Reads& reads, Index index, std::vector<state::KeySpan> spans) {
    if (spans != reads.spans_) {
      forget(reads);
      reads.spans_ = std::move(spans);
      reads.touched_ = newest_;  // the changes during the run were compared with the old spans
    }
    reads.is_running_ = false;
    reads.index_ = index;
    const bool is_current = reads.touched_ <= index;
    is_current ? watch(reads) : forget(reads);
    return is_current;
  }
  void forget(Reads& reads) {
    ahead_.erase({reads.index_, &reads});
    if (!std::exchange(reads.is_indexed_, false)) return;
    for (const state::KeySpan& span : reads.spans_) spans_.remove(span);
  }

  /// Calls outdated(Reads&) once for each watched result that lacks this change, and forgets it.
  void hear(const Event& event, const auto& outdated) {
    if (event.operation == Write::Operation::notify) return;
    newest_ = event.index;
    while (!ahead_.empty() && ahead_.begin()->first < event.index) watch(*ahead_.begin()->second);
    hit_.clear();
    const auto hit = [this](Reads& reads) { hit_.push_back(&reads); };
    event.operation == Write::Operation::clear ? spans_.find_all(event.table, hit)
                                               : spans_.find(event.table, event.key, hit);
    for (Reads* const reads : hit_) {
      reads->touched_ = event.index;
      if (reads->is_running_ || !reads->is_indexed_) continue;
      forget(*reads);
      event.index > reads->index_ ? outdated(*reads) : void(ahead_.emplace(reads->index_, reads));
    }
  }

 private:
  void watch(Reads& reads) {
    if (reads.is_indexed_) return;
    std::size_t added = 0;
    try {
      for (; added < reads.spans_.size(); ++added) spans_.add(reads.spans_[added], reads);
    } catch (...) {
      while (added > 0) spans_.remove(reads.spans_[--added]);
      throw;
    }
    reads.is_indexed_ = true;
    ahead_.erase({reads.index_, &reads});
  }

  SpanIndex<Reads> spans_;
  std::set<std::pair<Index, Reads*>> ahead_;  ///< results that wait for the feed
  std::vector<Reads*> hit_;
  Index newest_;  ///< of the changes that were heard
};

}  // namespace flotilla::db
