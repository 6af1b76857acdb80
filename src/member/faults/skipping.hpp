// Keeps this member from running an entry that would crash or hang it (docs/design.md, "Commands that crash or hang").
#pragma once

#include "member/apply/applying.hpp"
#include "member/driver/context.hpp"
#include "state/values/decision.hpp"

namespace flotilla::member {

/// Thread: loop.
class Skipping {
 public:
  /// Holds back the entry that the start has left out, if there is one.
  Skipping(const Context& context, Driver& driver, Applying& applying);

  /// To be called for each committed decision, before the entries that came with it are passed on.
  void decided(const state::Decision& decision);
  /// Ends a postponement, and ends the process if it is inside an entry that is being skipped.
  void tick();

 private:
  void hold(Index entry);

  const Context& context_;
  Driver& driver_;
  Applying& applying_;
  Index unwanted_;   ///< the entry of the last decision about a crash or a hang
  Index postponed_;  ///< see datadir::Inherited
  const Duration postponed_until_;
};

}  // namespace flotilla::member
