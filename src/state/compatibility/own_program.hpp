// Checks this member's program against a database and against the programs of the other members.
#pragma once

#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "flotilla/command.hpp"
#include "flotilla/options.hpp"
#include "flotilla/txn.hpp"
#include "state/compatibility/start_check.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/programs.hpp"

namespace flotilla::state {

/// Thread: the checks run during the start, and later on the apply thread. After the start, any thread may call notes()
/// and all_have_same_meanings().
class OwnProgram {
 public:
  /// What a check looks at.
  struct Data {
    const ReadTxn& txn;
    const Nodes& nodes;
    const raft::Configuration& members;
    PassProgress& progress;
  };

  /// `commands` must live as long as this.
  OwnProgram(const Commands& commands, LogSink log_sink);

  /// To be called for a member that has run before. `accepts_changes`: see Options::accept_changed_schema.
  void resume(NodeId self, bool accepts_changes);
  /// To be called for a member that could not apply its whole log. The remaining entries may record a later program for
  /// this member than the one with which the start has compared.
  void forget_previous() { is_unchanged_ = false; }
  std::shared_ptr<const ProgramNotes> notes() const { return notes_; }
  /// Adds notes() to the shapes of a session, and the build if it has verified the data.
  void add_to(Shapes& shapes) const;
  /// Whether all other members have recorded the meanings of this member's program.
  bool all_have_same_meanings(const std::shared_ptr<const Nodes>& nodes) const;
  /// Returns how many rows check_checkpoint() must read because this build is new.
  std::uint64_t unverified_rows(const ReadTxn& txn, const Nodes& nodes) const;

  // Each check fails with version_unsupported if the program must not run on this data.

  /// Checks the data before the log is replayed, and adds to notes() what depends on the rows.
  [[nodiscard]] Result<void> check_checkpoint(const Data& data);
  [[nodiscard]] Result<void> check_replayed(const Data& data) { return check_semantics(data, true); }
  [[nodiscard]] Result<void> check_snapshot(const Data& data);

 private:
  bool have_same_meanings(const Nodes& nodes) const;
  Provenance provenance_in(const Nodes& nodes, bool is_own_data) const;
  Result<Tolerated> check_rows(const Data& data, bool is_own_data);
  Result<void> check_semantics(const Data& data, bool is_own_data);
  void warn(const std::string& line);

  const Commands& commands_;
  const LogSink log_sink_;
  const std::shared_ptr<ProgramNotes> notes_;
  NodeId self_;
  bool accepts_changes_ = false;
  bool has_inherited_ = false;  ///< the start has found a difference that no entry records yet
  bool is_unchanged_ = false;   ///< the program that ran here before had the same types
  std::set<std::string> warned_;
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  mutable std::shared_ptr<const Nodes> nodes_;
  mutable bool have_same_meanings_ = true;
};

}  // namespace flotilla::state
