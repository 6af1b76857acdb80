#include "member/leader/auto_migration.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/log_sink.hpp"
#include "flotilla/db.hpp"
#include "schema/migration/plan.hpp"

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

}  // namespace

void AutoMigration::advance(const Leader& leader, const Begin& begin) {
  const Index applied = store_.applied_index();  // read first, so that the steps are not older
  const bool has_changed = leader.term != seen_.term || leader.awaits_sessions != seen_.awaits_sessions;
  const bool may_be_further = (is_busy_ || seen_applied_ < leader.term_start) && applied != seen_applied_;
  if (!has_changed && !may_be_further && leader.now < seen_.now + planning_interval) return;
  if (has_changed) changed_at_ = leader.now;
  for (auto& [name, efforts] : efforts_) {
    if (has_changed) efforts.retry_at = {};
    if (leader.term != seen_.term) efforts.begun_by = {};  // that entry may be lost
  }
  seen_ = leader;
  seen_applied_ = applied;

  const std::vector<Status::Step> steps = program_.steps();
  std::erase_if(efforts_, [&](const auto& one) { return std::ranges::count(steps, one.first, state::name_of) == 0; });
  const Status::Step* const step = state::next_step(steps, options_.auto_migrate.value_or(false),
                                                    [&](const Status::Step& one) { return is_stuck(one, leader); });
  is_busy_ = step != nullptr;
  if (step == nullptr) return;
  if (!efforts_.contains(state::name_of(*step))) changed_at_ = leader.now;
  efforts_.try_emplace(state::name_of(*step));
  if (applied >= leader.term_start) is_busy_ = drive(*step, leader.now, begin) || leader.awaits_sessions;
}

bool AutoMigration::is_stuck(const Status::Step& step, const Leader& leader) {
  // Only migrate() repeats a failed step. While a corrected program is being deployed, the step would fail on some members
  // and not on others.
  if (step.state == Status::Step::State::failed) {
    efforts_.try_emplace(state::name_of(step));
    return warn(step, step.failure), true;
  }
  const auto at = efforts_.find(state::name_of(step));
  if (at == efforts_.end() || seen_applied_ < at->second.begun_by) return false;
  const Efforts& efforts = at->second;
  return (efforts.attempts > 0 || efforts.is_refused) && leader.now < efforts.retry_at;
}

bool AutoMigration::drive(const Status::Step& step, Duration now, const Begin& begin) {
  Efforts& efforts = efforts_.at(state::name_of(step));
  if (step.state == Status::Step::State::running) {
    efforts.attempts = std::max(efforts.attempts, 1U);
    return step.rows_total <= awaited_rows_max;
  }
  if (seen_applied_ < efforts.begun_by) return true;
  if (now < efforts.retry_at) return false;
  if (efforts.attempts >= quiet_attempts) warn(step, "it does not begin");

  const state::StepCall call = state::step_call(step, model::MigrateOptions::adaptive);
  const std::vector<std::string_view> args(call.args.begin(), call.args.end());
  const Result<Index> begun = program_.complete_step(call.command, args).value_or(call).and_then(begin);
  // In a rolling upgrade, it is normal that the voters refuse.
  efforts.is_refused = !begun && begun.error() == Errc::command_failed;
  if (efforts.is_refused) warn(step, begun.error().message());
  if (begun) efforts.begun_by = *begun;
  efforts.retry_at = now + planning_interval * (1U << std::min(efforts.attempts, retry_doublings_max));
  if (begun) ++efforts.attempts;
  return begun.has_value();
}

void AutoMigration::warn(const Status::Step& step, std::string_view why) {
  if (std::exchange(efforts_.at(state::name_of(step)).has_warned, true)) return;
  log_line(options_.log_sink, LogLevel::warning,
           "the migration has stopped at the step to {}: {}. Remove the cause, and run `flotilla migrate`",
           step.description(), why);
}

bool AutoMigration::delays_calls(Duration now) const {
  return is_busy_ && now < changed_at_ + awaited_time_max;
}

}  // namespace flotilla::member
