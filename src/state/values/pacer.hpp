// Decides how large the batches of a job or of a migration step are, and when they run. It uses only the indexes and the times of log
// entries, so all members agree, and its numbers are part of the format.
//
// The leader appends the command of a timer only after it has applied the entry that started the timer. So the time from one entry of a job
// to the next tells how long the first has taken. A batch is followed by a *probe*, an entry that does no work. It shows how long any entry
// takes at present, and whether other calls arrive within that time. If they mostly do, callers are waiting for each other's results.
// The batches then cost about as much as one entry, and pauses give the callers most of the time. If calls are rare, the batches take a
// few milliseconds, and follow each other at once.
#pragma once

#include <cstdint>

namespace flotilla::state {

/// Its fields are stored, in this order. Times are log times in microseconds.
struct Pacer {
  static constexpr std::uint64_t first_rows = 16;
  enum class Turn : std::uint8_t { waits, works, probes };

  std::uint64_t index = 0;     ///< of the last entry
  std::int64_t time = 0;       ///< of that entry
  std::int64_t busy_time = 0;  ///< when another entry last came between two of them
  Turn turn = Turn::waits;     ///< what the last entry has done
  std::uint64_t rows = first_rows;
  std::int64_t pause = 0;       ///< before the next entry
  std::int64_t batch_span = 0;  ///< from the last batch to the entry after it
  std::int64_t empty_span = 0;  ///< the same for the last probe
  std::int64_t crowded = 1000;  ///< how many of a thousand recent probes were followed by another entry
  std::uint32_t unprobed = 0;   ///< batches since the last probe

  /// To be called in each entry but the first. Returns whether the entry does a batch of `rows`. `sharers` is the number of all jobs.
  bool advance(std::uint64_t entry, std::int64_t now, std::uint64_t rows_max, std::uint64_t sharers = 1);

 private:
  void plan(bool is_idle, std::uint64_t rows_max, std::uint64_t sharers);
};

}  // namespace flotilla::state
