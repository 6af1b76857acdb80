#include "schema/migration/driver.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "schema/migration/plan.hpp"

namespace flotilla::state {
namespace {

using Span = std::chrono::nanoseconds;

constexpr Span poll_min = std::chrono::microseconds(200);
constexpr Span poll_max = std::chrono::milliseconds(100);
constexpr Span report_interval = std::chrono::milliseconds(250);
/// A step without progress is begun again after this time. That replaces a lost timer, or returns an error that says
/// what is wrong.
constexpr Span stall_time = std::chrono::seconds(10);
constexpr Span outage_max = std::chrono::seconds(30);
/// For a moment, a leader knows both the old and the new program of a voter that has just restarted, and refuses steps.
constexpr Span restart_time = std::chrono::seconds(1);

/// Returns for how long to retry after this error; zero if it will not go away by itself.
Span retry_period_for(const Error& error) {
  if (error == Errc::unknown_command) return restart_time;
  const bool is_transient =
      error == Errc::no_leader || error == Errc::timeout || error == Errc::overloaded || error == Errc::outcome_unknown;
  return is_transient ? outage_max : Span(0);
}

class MigrationDriver {
 public:
  MigrationDriver(const MigrationTarget& database, const model::MigrateOptions& options)
      : database_(database), options_(options) {}

  Result<void> run() {
    for (Span pause = poll_min;; pause = std::min(2 * pause, poll_max)) {
      const auto status = database_.status();
      if (status && status->fault)
        return fail(Errc::stopped, "this member stopped: " + status->fault->message(), *status->fault);
      const auto is_stuck = [this](const Status::Step& step) { return stuck_.contains(name_of(step)); };
      const Status::Step* const step = status ? next_step(status->steps, !failure_, is_stuck) : nullptr;
      const bool is_idle = status && step == nullptr;
      if (is_idle && failure_) return fail(*failure_);
      if (is_idle && rebuilt_ == options_.rebuild.size()) return {};
      if (status && (is_idle || is_new(*step))) pause = poll_min;
      const Result<bool> began = is_idle ? rebuild_next() : status ? drive_step(*step) : fail(status.error());
      if (began) failing_since_.reset();
      if (!began && !failing_since_) failing_since_ = database_.now();
      if (!began && database_.now() - *failing_since_ >= retry_period_for(began.error()))
        return fail(failure_.value_or(began.error()));
      if (left() <= Span(0)) return fail(failure_.value_or(timeout(began ? "" : ": " + began.error().message())));
      if (!began || !*began) database_.pause(std::min(pause, left()));
    }
  }

 private:
  bool is_new(const Status::Step& step) const { return name_of(step) != name_of(seen_); }
  Span left() const {
    constexpr std::chrono::milliseconds longest = std::chrono::hours(24 * 365);
    return std::min(options_.timeout.value_or(longest), longest) - (database_.now() - begun_);
  }
  Error timeout(std::string_view why) const {
    return {Errc::timeout,
            fmt::format("the migration has not ended in time{}. A step that has begun goes on by itself. Call "
                        "migrate again for the rest",
                        why)};
  }

  /// Begins the rebuild of the next index in the options. Returns false if its table has another step.
  Result<bool> rebuild_next() {
    seen_ = {};
    const Status::Step step{Status::Step::Kind::rebuild, {}, options_.rebuild[rebuilt_]};
    const auto called = database_.call(step_call(step, options_.rows_per_second), {});
    if (!called) return fail(called.error());
    return *called != table_is_busy && ++rebuilt_ > 0;
  }

  /// Begins the step unless this migration has done so and the step makes progress. Returns whether it has begun it for
  /// the first time.
  Result<bool> drive_step(const Status::Step& step) {
    using enum Status::Step::State;
    const bool has_begun = begun_steps_.contains(name_of(step));
    if (std::exchange(seen_, step) != step) progressed_ = database_.now();
    // After a failure, a step that does not begin needs the one that has failed.
    if (has_begun && (step.state == failed || (step.state == pending && failure_))) {
      if (!failure_) failure_.emplace(Errc::command_failed, step.failure);
      return stuck_.insert(name_of(step)).second;
    }
    if (step.state == running && options_.progress && database_.now() - reported_ >= report_interval) {
      reported_ = database_.now();
      options_.progress(step);
    }
    if (has_begun && step.state == running && database_.now() - progressed_ < stall_time) return false;
    const auto timeout =
        std::chrono::ceil<std::chrono::milliseconds>(std::clamp<Span>(left(), std::chrono::seconds(1), stall_time));
    const auto called = database_.call(step_call(step, options_.rows_per_second), {.timeout = timeout});
    if (!called) return fail(called.error());
    progressed_ = database_.now();
    return begun_steps_.insert(name_of(step)).second;
  }

  const MigrationTarget& database_;
  const model::MigrateOptions& options_;
  const Span begun_ = database_.now();
  Span progressed_ = begun_;
  Span reported_ = begun_;
  std::optional<Span> failing_since_;
  std::optional<Error> failure_;  ///< of the first step that has failed
  std::set<StepName> begun_steps_;
  std::set<StepName> stuck_;
  std::size_t rebuilt_ = 0;  ///< how many of the indexes in the options have had their step begun
  Status::Step seen_;        ///< the next step in the last status
};

}  // namespace

MigrationTarget MigrationTarget::in_real_time(decltype(status) status, decltype(call) call) {
  return {std::move(status), std::move(call), [] { return Span(std::chrono::steady_clock::now().time_since_epoch()); },
          [](Span span) { std::this_thread::sleep_for(span); }};
}

Result<void> migrate(const MigrationTarget& database, const model::MigrateOptions& options) {
  return MigrationDriver(database, options).run();
}

}  // namespace flotilla::state
