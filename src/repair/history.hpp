// The log of a member that does not run, and the database as it was after one of its entries.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "datadir/directory_lock.hpp"
#include "datadir/identity.hpp"
#include "datadir/read_only_files.hpp"
#include "datadir/start.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/replay.hpp"
#include "flotilla/types.hpp"
#include "log/log.hpp"
#include "raft/configuration.hpp"
#include "raft/entry.hpp"
#include "state/store.hpp"

namespace flotilla::repair {

/// Adds to an unknown_command error what to do. Returns other errors as they are.
Error with_command_advice(const Error& error);

/// Changes nothing in the directory of the member. No member can start there while this exists. Thread: one at a time.
class History {
 public:
  /// Reads the whole log.
  static Result<std::unique_ptr<History>> open(const ReplayOptions& options);

  Index first_index() const { return log_->first_index(); }
  Index last_index() const { return log_->last_index(); }
  /// Errors: not_found if the log does not have the entry.
  Result<raft::Entry> entry(Index index);
  /// Returns some entries, beginning with this one. Requires: the log has it.
  Result<std::vector<raft::Entry>> entries(Index from);
  /// Makes the database in `directory` as ReplayOptions says. `sync`: its checkpoints are durable, and
  /// ReplayOptions::new_dir gets a lineage and the part of the journal that the archive may lack.
  Result<std::unique_ptr<state::Store>> replay(const std::filesystem::path& directory, const Commands& commands,
                                               bool sync);
  /// Checks that the newest commands in `store` had the same effect as when they first ran. For that, it applies more
  /// entries, up to the next one whose digest is in the log. It takes no checkpoint, so these entries are gone when the
  /// database is opened again. Requires: replay() has made `store`.
  [[nodiscard]] Result<void> confirm(state::Store& store);
  /// The newest entry that is known to be committed. Requires: replay() was called.
  Index committed() const { return committed_; }

 private:
  explicit History(const ReplayOptions& options) : options_(options) {}
  Result<void> lock();
  Result<void> read_identity();
  Result<void> read_log();
  Result<void> check_log_is_complete();
  Result<void> make_base(const std::filesystem::path& directory);
  Result<void> copy_checkpoint(const std::filesystem::path& from, const state::Checkpoint& checkpoint,
                               const std::filesystem::path& to);
  Result<void> check_continues(Index index, Term term, std::string_view base);
  Result<Index> last_wanted(const state::Applied& base);
  Result<void> set_skipped(state::Store& store, Index last);
  Result<void> begin_branch(state::Store& store);
  Result<void> end_branch(const state::Applied& applied);
  Result<void> apply(state::Store& store, Index last, journal::Journal* journal = nullptr);

  const ReplayOptions options_;
  datadir::ReadOnlyFiles files_;
  std::optional<datadir::DirectoryLock> lock_;
  datadir::Identity identity_;  ///< empty if its file is lost
  std::unique_ptr<log::Log> log_;
  std::shared_ptr<journal::Journal> journal_;         ///< of the new directory, if the member had one
  std::optional<raft::Configuration> configuration_;  ///< the newest one in the log
  Index wanted_;                                      ///< the last entry that the options allow
  std::uint64_t wanted_time_ = 0;                     ///< log time of the last entry that last_time allows
  Index committed_;
};

}  // namespace flotilla::repair
