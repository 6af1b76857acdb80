// Decides how large the batches of a migration step are, and when they run. It uses only the indexes and the times of
// log entries, so all members agree, and its numbers are part of the format.
//
// By default, a step has a Pacer. The rest of this file is for a fixed rate, and for the steps that releases before 2.0 have begun.
// The database counts as busy for one second after another entry has come between two entries of the step. While it is
// busy, the step keeps to its rate: at 4,000 rows per second, that is a batch of 16 rows every 4 ms. Otherwise the
// batches follow each other without a pause, and double in size up to a limit.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "state/values/pacer.hpp"

namespace flotilla::state {

// The fields of these structures are in the log, in this order. Times are log times in microseconds.

/// Adapts the rate to the load. The leader appends the command of a timer only after it has applied the entry that
/// started the timer. So each batch is followed by two probes, which are entries that do no work. The time until the
/// first tells how long the leader took for the batch, and the time until the second how long any entry takes under the
/// present load.
struct Adaptation {
  std::uint8_t probes_left = 0;
  std::int64_t batch_span = 0;  ///< from the last batch to its first probe
  std::int64_t pause = 0;       ///< before the next batch
  std::uint64_t rows = 0;       ///< the size of a batch while the database is busy
};

/// What each entry of a step passes to the next one, as the argument of its timer.
struct Throttle {
  std::string table;
  std::uint64_t begun_by = 0;  ///< see RunningStep
  std::uint32_t rows_per_second = 0;
  std::uint64_t index = 0;                    ///< of the last entry of the step
  std::int64_t time = 0;                      ///< of that entry
  std::int64_t busy_time = 0;                 ///< when another entry last came between two entries of the step
  std::uint64_t rows = 0;                     ///< the size of the current batch
  std::optional<Adaptation> adaptation = {};  ///< only while the step writes sorted runs
  std::optional<Pacer> pacer = {};

  /// Sets the size of the first batch.
  void begin();
  /// To be called in each later entry of the step. Returns whether that entry does a batch, or is only a probe.
  /// `is_sorted`: the step writes sorted runs.
  bool advance(std::uint64_t entry, std::int64_t now, bool is_sorted);
  /// Returns the time until the next entry of the step.
  std::int64_t pause() const;
};

}  // namespace flotilla::state
