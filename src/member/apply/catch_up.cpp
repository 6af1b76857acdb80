#include "member/apply/catch_up.hpp"

#include <algorithm>
#include <chrono>

namespace flotilla::member {
namespace {

/// A cautious guess at how fast a database is copied, sent, checked and installed.
constexpr double snapshot_bytes_per_second = 25e6;
/// Even the smallest snapshot takes about so many periods.
constexpr unsigned snapshot_periods_min = 2;
/// The first period says little, because a pause may just have ended, and records have not been tried yet.
constexpr unsigned slow_periods_min = 2;

}  // namespace

void CatchUp::measure(const Position& now, bool may_take_records) {
  if (!is_behind(now.applied)) {
    records_through_ = {};
    idle_periods_ = slow_periods_ = 0;
  } else {
    // Without progress, a command hangs or space is short, and a snapshot could not be installed either.
    if (now.applied == last_.applied) {
      ++idle_periods_;
    } else {
      slow_periods_ = is_snapshot_quicker(now) ? slow_periods_ + 1 : 0;
      idle_periods_ = 0;
      if (slow_periods_ >= slow_periods_min) snapshot_through_ = now.confirmed;
    }
    const bool has_asked_in_vain =
        now.agreed < records_through_ && now.applied == now.agreed && now.agreed == last_.agreed;
    records_through_ = may_take_records && !has_asked_in_vain ? now.confirmed : Index();
  }
  last_ = now;
}

bool CatchUp::is_snapshot_quicker(const Position& now) const {
  const double period = std::chrono::duration<double>(period_).count();
  const double entries_per_second = static_cast<double>(now.applied - last_.applied) / ((idle_periods_ + 1) * period);
  const double rest = static_cast<double>(std::max(now.confirmed, now.applied) - now.applied) / entries_per_second;
  return rest > snapshot_periods_min * period + static_cast<double>(now.database_bytes) / snapshot_bytes_per_second;
}

}  // namespace flotilla::member
