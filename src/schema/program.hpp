// The program that runs on a Store: what it tells the other members about itself, what it still needs from the stored
// schema, and whether it may run on this data at all.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "schema/compatibility/pass_progress.hpp"
#include "schema/compatibility/start_check.hpp"
#include "state/store.hpp"
#include "state/values/programs.hpp"
#include "state/values/run_notes.hpp"

namespace flotilla::state {

struct StepCall;  // schema/migration/steps.hpp

/// Thread: the checks run during the start, and later on the apply thread. After the start, any thread may call the others.
class Program {
 public:
  struct Settings {
    LogSink log_sink = {};
    std::string build_id = {};         ///< see Options
    std::optional<RunNotes> run = {};  ///< of a member
  };
  /// `store` must live as long as this.
  Program(Store& store, Settings settings);

  // ---- its commands

  /// Names of the commands of this program, sorted.
  std::vector<std::string> command_names() const;
  /// Labels of all versions of these commands, sorted (commands/command_label.hpp).
  std::vector<std::string> command_labels() const;
  Shapes command_shapes() const;
  /// The versions of these commands for which this program has newer ones. `first_index` is the oldest entry of
  /// the log.
  std::vector<OldVersion> old_versions(Index first_index) const;
  std::vector<FeatureStatus> features(Index first_index, const std::vector<MemberInfo>& members) const;
  const detail::Declarations& declarations() const { return detail::Declarations::of(commands_); }

  // ---- migrations

  /// See Status::steps.
  std::vector<Status::Step> steps() const;
  /// Returns an index or a layout for which this version of a command still waits, as of the last commit.
  std::optional<std::string> unmet_need(std::string_view command, unsigned version) const;
  /// If a call begins a step, returns the call for its entry; see complete_step_call().
  std::optional<Result<StepCall>> complete_step(std::string_view command, std::span<const std::string_view> args) const;
  /// Returns the call that logs what only this member has found so far, if there is something.
  std::optional<StepCall> unlogged_findings() const;

  // ---- checks. Each fails with version_unsupported if the program must not run on the data, and may set Disk::damage().

  /// To be called for a member that has run before, and before its log is replayed. If it would have to read at least
  /// `deferred_rows_min` rows, it checks only the types, and marks pass() as pending. `accepts_changes`: see
  /// Options::accept_changed_schema.
  [[nodiscard]] Result<void> check(NodeId self, bool accepts_changes,
                                   std::uint64_t deferred_rows_min = std::numeric_limits<std::uint64_t>::max());
  /// Does what check() has left out. After an error, the store applies nothing.
  [[nodiscard]] Result<void> verify_rows();
  /// To be called after the log was replayed.
  [[nodiscard]] Result<void> check_replayed();
  /// For Store::install().
  [[nodiscard]] Result<void> check_snapshot(const Store& received);
  /// To be called once the member has the entries that it has missed. They may have filled a table that the start found empty.
  [[nodiscard]] Result<void> check_caught_up();
  /// Thread: any, for these two.
  PassProgress& pass() const { return pass_; }
  /// Says how far a pending pass is.
  std::optional<Error> unverified() const;

  /// What a check looks at.
  struct Data {
    const ReadTxn& txn;
    const Nodes& nodes;
    const raft::Configuration& members;
    PassProgress& progress;
  };
  /// What check() and verify_rows() do with the rows of the store. It adds what it finds to command_shapes().
  [[nodiscard]] Result<void> check_checkpoint(const Data& data);

 private:
  Result<void> check_on(const Store& store, Result<void> (Program::*check)(const Data&));
  Result<void> check_own_semantics(const Data& data) { return check_semantics(data, true); }
  /// Missed timers need no check, because the voters compare what those do.
  Result<void> check_missed_semantics(const Data& data) { return check_semantics(data, false, false); }
  Result<void> check_received(const Data& data);
  Result<Tolerated> check_rows(const Data& data, bool is_own_data);
  Result<void> check_semantics(const Data& data, bool is_own_data, bool with_timers = true);
  /// Returns how many rows check_checkpoint() must read because this build is new.
  std::uint64_t unverified_rows(const ReadTxn& txn, const Nodes& nodes) const;
  Provenance provenance_in(const Nodes& nodes, bool is_own_data) const;
  /// Adds `notes_` to the shapes of a session, and the build if it has verified the data.
  void add_notes(Shapes& shapes) const;
  /// Whether all other members have recorded the meanings of this program.
  bool have_same_meanings(const Nodes& nodes) const;
  /// The same as of the last commit.
  bool all_have_same_meanings() const;
  void warn(const std::string& line);

  Store& store_;
  const Commands& commands_;
  ProgramNotes& notes_;
  Settings settings_;
  NodeId self_;
  bool accepts_changes_ = false;
  bool has_inherited_ = false;  ///< the start has found a difference that no entry records yet
  bool is_unchanged_ = false;   ///< the program that ran here before had the same types
  std::set<std::string> warned_;
  mutable PassProgress pass_;
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  mutable std::shared_ptr<const Nodes> nodes_;
  mutable bool have_same_meanings_ = true;
};

}  // namespace flotilla::state
