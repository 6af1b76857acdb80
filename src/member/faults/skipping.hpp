// Keeps this member from running an entry that would crash or hang it (docs/design.md, "Commands that crash or hang").
//
// Invariant: a promise not to run an entry is durable before another member hears of it, and an entry is in data/skipped before
// it fails here.
#pragma once

#include <optional>

#include "datadir/abstention.hpp"
#include "member/apply/applying.hpp"
#include "member/driver/context.hpp"
#include "member/storage/compaction.hpp"
#include "state/values/decision.hpp"

namespace flotilla::member {

/// Thread: loop.
class Skipping {
 public:
  /// Takes over the abstention of the start, if it has one.
  Skipping(const Context& context, Driver& driver, Applying& applying, Compaction& compaction);

  /// To be called for each committed decision, before the entries that came with it are applied.
  void decided(const state::Decision& decision);
  /// Repeats writes that have failed, and ends a postponement.
  void tick();

 private:
  void advance();
  void record_skips();
  void record_abstention(const state::EntryId& id);
  void abstained(const datadir::Abstention& abstention);
  Index last_vote();

  const Context& context_;
  Driver& driver_;
  Applying& applying_;
  Compaction& compaction_;
  std::optional<state::EntryId> unwanted_;  ///< this member is about to abstain from it
  state::SkippedEntries unrecorded_;        ///< decisions have failed these, but data/skipped does not have them yet
  Index failed_;                            ///< the last entry that a decision has failed
  Index postponed_;                         ///< see datadir::DataDir::postponed()
  const Duration postponed_until_;
  bool is_recording_abstention_ = false;
  bool is_recording_skips_ = false;
};

}  // namespace flotilla::member
