#include "member/leader/auto_migration.hpp"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>
#include <vector>

#include "base/log_sink.hpp"
#include "flotilla/db.hpp"

namespace flotilla::member {
namespace {

/// A step on a table of this size takes a few entries.
constexpr std::uint64_t awaited_rows_max = 1000;
/// Calls go on if a step takes longer than this after all.
constexpr Duration awaited_time_max = std::chrono::seconds(3);
/// Without new entries, the steps are planned this often, because the scrubber may ask for one.
constexpr Duration planning_interval = std::chrono::milliseconds(500);
constexpr unsigned quiet_attempts = 3;
constexpr unsigned retry_doublings_max = 9;

bool is_same_step(const Status::Step& one, const Status::Step& other) {
  return std::tie(one.kind, one.table, one.name) == std::tie(other.kind, other.table, other.name);
}

}  // namespace

void AutoMigration::advance(const Leader& leader, const Begin& begin) {
  const Index applied = store_.applied_index();  // read first, so that the steps are not older
  const bool has_changed = leader.term != seen_.term || leader.awaits_sessions != seen_.awaits_sessions;
  const bool may_be_further = (current_ || seen_applied_ < leader.term_start) && applied != seen_applied_;
  if (!has_changed && !may_be_further && leader.now < seen_.now + planning_interval) return;
  if (has_changed) changed_at_ = leader.now;
  if (current_ && has_changed) current_->retry_at = {};
  if (current_ && leader.term != seen_.term) current_->begun_by = {};  // that entry may be lost
  seen_ = leader;
  seen_applied_ = applied;

  const std::vector<Status::Step> steps = program_.steps();
  is_busy_ = !steps.empty();
  if (steps.empty()) return current_.reset();
  if (!current_ || !is_same_step(current_->step, steps.front())) {
    current_.emplace(Current{steps.front()});
    changed_at_ = leader.now;
  }
  current_->step = steps.front();
  if (applied >= leader.term_start) is_busy_ = drive(*current_, leader.now, applied, begin) || leader.awaits_sessions;
}

bool AutoMigration::drive(Current& current, Duration now, Index applied, const Begin& begin) {
  const Status::Step& step = current.step;
  if (step.state == Status::Step::State::running) {
    current.attempts = std::max(current.attempts, 1U);
    return step.rows_total <= awaited_rows_max;
  }
  if (applied < current.begun_by) return true;
  // A step that failed before this member began to migrate gets another attempt, because the program may be corrected now.
  if (step.state == Status::Step::State::failed && current.attempts > 0) return warn(current, step.failure), false;
  if (now < current.retry_at) return false;
  if (current.attempts >= quiet_attempts) warn(current, "it does not begin");

  const state::StepCall call = state::step_call(step, model::MigrateOptions::adaptive);
  const std::vector<std::string_view> args(call.args.begin(), call.args.end());
  const Result<Index> begun = program_.complete_step(call.command, args).value_or(call).and_then(begin);
  // In a rolling upgrade, it is normal that the voters refuse.
  if (!begun && begun.error() == Errc::command_failed) warn(current, begun.error().message());
  if (begun) current.begun_by = *begun;
  current.retry_at = now + planning_interval * (1U << std::min(current.attempts, retry_doublings_max));
  if (begun) ++current.attempts;
  return begun.has_value();
}

void AutoMigration::warn(Current& current, std::string_view why) {
  if (std::exchange(current.has_warned, true)) return;
  log_line(log_sink_, LogLevel::warning,
           "the migration has stopped at the step to {}: {}. Remove the cause, and run `flotilla migrate`",
           current.step.description(), why);
}

bool AutoMigration::delays_calls(Duration now) const {
  return is_busy_ && now < changed_at_ + awaited_time_max;
}

}  // namespace flotilla::member
