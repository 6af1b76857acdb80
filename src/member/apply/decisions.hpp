// Knows the newest decision of the log. Members act on it when it is committed, because they may be unable to apply it.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <vector>

#include "raft/core.hpp"
#include "state/values/decision.hpp"

namespace flotilla::member {

/// Thread: loop.
class Decisions {
 public:
  explicit Decisions(const raft::Core& core) : core_(core) {}

  /// Returns the decisions among these committed entries.
  std::vector<state::Decision> committed(std::span<const raft::Entry> entries) {
    std::vector<state::Decision> found;
    for (const raft::Entry& entry : entries) {
      auto decision = state::decision_in(entry);
      if (!decision) continue;
      if (decision->kind != state::Decision::Kind::abstain) waiting_.push_back(*decision);
      if (decision->kind == state::Decision::Kind::abstain) unwanted_ = decision->entry;
      found.push_back(std::move(*decision));
    }
    return found;
  }
  /// Takes note of the decision that the database remembers, and of committed ones that have become durable here. A member
  /// that has told others of a decision must still know it after a crash.
  void update(const state::Decided* stored) {
    if (stored != nullptr && stored->newest.index > epoch_) use(stored->newest);
    for (; !waiting_.empty() && waiting_.front().index <= core_.stable_index(); waiting_.erase(waiting_.begin())) {
      if (waiting_.front().index > epoch_) use(waiting_.front());
    }
  }
  /// Another member knows a decision at this applied entry. Release 1.2 may have applied it here, which records nothing.
  void missed(Index index) {
    if (index <= epoch_ || !waiting_.empty()) return;
    epoch_ = index;
    newest_.reset();
  }

  /// The index of the newest decision; 0 if there has never been one.
  Index epoch() const { return epoch_; }
  const std::optional<state::Decision>& newest() const { return newest_; }
  /// Whether the log has a later decision than epoch(), committed or not. This reads all entries that are not applied.
  bool has_later() const {
    return !waiting_.empty() || std::ranges::any_of(core_.unapplied(raft::EntryType::noop), [this](const auto& entry) {
      const auto decision = state::decision_in(entry);
      return decision && decision->kind != state::Decision::Kind::abstain && decision->index > epoch_;
    });
  }
  /// The last entry that an operator has asked to skip.
  Index unwanted() const { return unwanted_; }

 private:
  void use(const state::Decision& decision) {
    newest_ = decision;
    epoch_ = decision.index;
  }

  const raft::Core& core_;
  std::vector<state::Decision> waiting_;  ///< committed, but not yet durable here
  std::optional<state::Decision> newest_;
  Index epoch_;
  Index unwanted_;
};

}  // namespace flotilla::member
