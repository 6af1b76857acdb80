// Implements Options::auto_migrate on the leader: it begins one migration step after the other, and says when calls should
// wait for them. Waiting only spares callers an error. What keeps a write from breaking a constraint is
// schema/tables/unenforced.hpp.
#pragma once

#include <functional>
#include <optional>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "schema/migration/steps.hpp"
#include "schema/program.hpp"

namespace flotilla::member {

/// Thread: loop.
class AutoMigration {
 public:
  struct Leader {
    Duration now;
    Term term;
    Index term_start;
    bool awaits_sessions = false;  ///< see CommandSets
  };
  /// Appends the entry that begins a step, unless the voters do not allow it.
  using Begin = std::function<Result<Index>(const state::StepCall&)>;

  AutoMigration(const state::Store& store, const state::Program& program, const LogSink& log_sink)
      : store_(store), program_(program), log_sink_(log_sink) {}

  /// Cheap, unless there are steps and entries were applied since the last call.
  void advance(const Leader& leader, const Begin& begin);
  /// Whether the migration is about to get further. Requires: advance().
  bool delays_calls(Duration now) const;

 private:
  /// The first of the remaining steps.
  struct Current {
    Status::Step step;
    unsigned attempts = 0;
    Index begun_by = {};
    Duration retry_at = {};
    bool has_warned = false;
  };

  /// Returns whether calls should wait for the step.
  bool drive(Current& current, Duration now, Index applied, const Begin& begin);
  void warn(Current& current, std::string_view why);

  const state::Store& store_;
  const state::Program& program_;
  const LogSink& log_sink_;
  std::optional<Current> current_;
  Leader seen_{};
  Index seen_applied_;
  bool is_busy_ = false;
  Duration changed_at_{};  ///< when the step, the leader or a member's program last changed
};

}  // namespace flotilla::member
