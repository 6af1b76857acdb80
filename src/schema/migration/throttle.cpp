#include "schema/migration/throttle.hpp"

#include <algorithm>
#include <utility>

namespace flotilla::state {
namespace {

constexpr std::int64_t one_second = 1'000'000;
constexpr std::int64_t pause_min = 4'000;
/// A late batch makes up for at most this much time, so that it does not hold up other commands.
constexpr std::int64_t counted_time_max = 25'000;
constexpr std::uint64_t batch_rows_max = 4096;
constexpr std::uint64_t sorted_batch_rows_max = 16'384;

/// An adaptive batch aims to cost this much more than a probe costs.
constexpr std::int64_t batch_time_min = 2'000;
/// The time from one adaptive batch to the next is this multiple of its cost, so the step takes a seventh of the
/// leader's time.
constexpr std::int64_t cycle_per_batch = 7;
/// A longer time between two entries is a stall, such as an election, and counts only as this much.
constexpr std::int64_t measured_time_max = 100'000;

std::int64_t pause_of(const Throttle& throttle) {
  return std::max(pause_min, one_second / std::max<std::int64_t>(throttle.rows_per_second, 1));
}

bool is_busy(const Throttle& throttle) {
  return throttle.time - throttle.busy_time < one_second;
}

/// Returns how many rows the rate allows in this span of time.
std::uint64_t rows_in(const Throttle& throttle, std::int64_t span) {
  const std::int64_t counted = std::clamp(span, pause_of(throttle), std::max(counted_time_max, pause_of(throttle)));
  return std::clamp<std::uint64_t>(counted * throttle.rows_per_second / one_second, 1, batch_rows_max);
}

void adapt(Adaptation& adaptation, std::int64_t empty_span) {
  const std::int64_t taken = adaptation.batch_span - empty_span, wanted = empty_span + batch_time_min;
  const std::uint64_t rows = adaptation.rows;
  adaptation.rows = std::min(taken < wanted ? rows + rows / 4 + 1 : rows - rows / 4, sorted_batch_rows_max);
  adaptation.pause = cycle_per_batch * std::max(taken, wanted) - adaptation.batch_span - empty_span;
}

}  // namespace

void Throttle::begin() {
  rows = pacer ? pacer->rows : rows_in(*this, 0);
}

bool Throttle::advance(std::uint64_t entry, std::int64_t now, bool is_sorted) {
  if (pacer) {
    const bool works = pacer->advance(entry, now, is_sorted ? sorted_batch_rows_max : batch_rows_max);
    rows = pacer->rows;
    return works;
  }
  const std::int64_t span = now - std::exchange(time, now);
  if (std::exchange(index, entry) + 1 != entry || busy_time > now) busy_time = now;
  if (adaptation && adaptation->probes_left > 0) {
    const std::int64_t measured = std::clamp<std::int64_t>(span, 0, measured_time_max);
    --adaptation->probes_left > 0 ? void(adaptation->batch_span = measured) : adapt(*adaptation, measured);
    return false;
  }
  if (!is_busy(*this)) {
    rows = std::min(2 * rows, is_sorted ? sorted_batch_rows_max : batch_rows_max);
  } else if (adaptation) {
    rows = std::max(adaptation->rows, rows_in(*this, span));
    adaptation = Adaptation{.probes_left = 2, .rows = rows};
  } else {
    rows = rows_in(*this, span);
  }
  return true;
}

std::int64_t Throttle::pause() const {
  if (pacer) return pacer->pause;
  if (!is_busy(*this)) return 0;
  return adaptation ? adaptation->pause : pause_of(*this);
}

}  // namespace flotilla::state
