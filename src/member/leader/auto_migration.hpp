// Implements Options::auto_migrate on the leader: it begins one migration step after the other, and says when calls should
// wait for them. Waiting only spares callers an error. What keeps a write from breaking a constraint is
// schema/tables/unenforced.hpp.
#pragma once

#include <functional>
#include <map>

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

  AutoMigration(const state::Store& store, const state::Program& program, const Options& options)
      : store_(store),
        program_(program),
        options_(options),
        is_on_(options.auto_migrate != false && program.declarations().has_schema()) {}

  bool is_on() const { return is_on_; }
  /// Cheap, unless there are steps and entries were applied since the last call.
  void advance(const Leader& leader, const Begin& begin);
  /// Whether the migration is about to get further. Requires: advance().
  bool delays_calls(Duration now) const;

 private:
  /// What this member has tried with one of the remaining steps.
  struct Efforts {
    unsigned attempts = 0;
    Index begun_by = {};
    Duration retry_at = {};
    bool has_warned = false;
    bool is_refused = false;  ///< for another reason than that the voters have different programs
  };

  bool is_stuck(const Status::Step& step, const Leader& leader);
  /// Returns whether calls should wait for the step.
  bool drive(const Status::Step& step, Duration now, const Begin& begin);
  void warn(const Status::Step& step, std::string_view why);

  const state::Store& store_;
  const state::Program& program_;
  const Options& options_;
  const bool is_on_;
  std::map<state::StepName, Efforts> efforts_;
  Leader seen_{};
  Index seen_applied_;
  bool is_busy_ = false;
  Duration changed_at_{};  ///< when the step, the leader or a member's program last changed
};

}  // namespace flotilla::member
