#include "state/values/pacer.hpp"

#include <algorithm>
#include <utility>

namespace flotilla::state {
namespace {

/// The database counts as idle once no other entry has come for this long. Only some batches then have a probe.
constexpr std::int64_t idle_after = 1'000'000;
constexpr std::uint32_t unprobed_max = 16;
// What a batch should cost. The first two are in addition to four empty entries.
constexpr std::int64_t idle_cost = 20'000;
constexpr std::int64_t calm_cost = 5'000;
constexpr std::int64_t crowded_cost_min = 400;
/// Between these values of Pacer::crowded, the pace passes from calm to crowded.
constexpr std::int64_t calm_max = 100;
constexpr std::int64_t crowded_min = 500;
/// A longer time between two entries is a stall, such as an election, and counts only as this much.
constexpr std::int64_t span_max = 500'000;
constexpr std::int64_t paced_pause_max = 2'000'000;

}  // namespace

void Pacer::plan(bool is_idle, std::uint64_t rows_max, std::uint64_t sharers) {
  constexpr std::int64_t whole = crowded_min - calm_max;
  const std::int64_t load = is_idle ? 0 : std::clamp(crowded, calm_max, crowded_min) - calm_max;
  const std::int64_t calm = 4 * empty_span + (is_idle ? idle_cost : calm_cost);
  const std::int64_t wanted = (calm * (whole - load) + std::max(empty_span, crowded_cost_min) * load) / whole;
  const std::int64_t cost = batch_span - empty_span;
  if (cost > wanted) {
    rows -= cost > 4 * wanted ? rows / 2 : (rows + 2) / 4;
  } else {
    rows += load < whole && 2 * cost < wanted ? rows : rows / 4 + 1;
  }
  rows = std::clamp<std::uint64_t>(rows, 1, rows_max);
  const std::int64_t share = (4 * std::max(cost, wanted) + empty_span) * load / whole;
  pause = std::min(share * static_cast<std::int64_t>(sharers), paced_pause_max);
}

bool Pacer::advance(std::uint64_t entry, std::int64_t now, std::uint64_t rows_max, std::uint64_t sharers) {
  const std::int64_t span = std::clamp<std::int64_t>(now - std::exchange(time, now), 0, span_max);
  const bool has_others = std::exchange(index, entry) + 1 != entry;
  if (has_others || busy_time > now) busy_time = now;
  const bool is_idle = now - busy_time >= idle_after;
  pause = 0;
  if (turn == Turn::works) {
    batch_span = span;
    if (!is_idle || ++unprobed > unprobed_max) {
      turn = Turn::probes;
      return false;
    }
  } else if (turn == Turn::probes) {
    empty_span = span;
    crowded = (7 * crowded + (has_others ? 1000 : 0)) / 8;
    unprobed = 0;
  }
  if (turn != Turn::waits) plan(is_idle, rows_max, sharers);
  turn = pause > 0 ? Turn::waits : Turn::works;
  return turn == Turn::works;
}

}  // namespace flotilla::state
