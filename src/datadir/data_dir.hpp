// The data directory of a running member, from its start to its release.
//
// If a member's files are removed while it runs, it stops, because a restart would not find the commands that it
// acknowledges. It then saves what it can from the files that it still has open. If a log file is lost, the database is
// the only copy of the newest commands, so the member takes a checkpoint, which it does after no other fault. If
// database files or the identity are lost, it writes them again.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "datadir/directory_lock.hpp"
#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "log/log.hpp"
#include "raft/core.hpp"
#include "schema/program.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/store.hpp"

namespace flotilla::journal {
class Journal;
}

namespace flotilla::datadir {

/// The parts of a data directory, which a start has opened (phases.hpp). DataDir's accessors describe the fields.
struct Opened {
  std::optional<DirectoryLock> lock;  ///< nullopt once it is released
  Markers markers;
  Identity identity;
  std::unique_ptr<log::Log> log;
  std::unique_ptr<state::Directory> directory;
  std::unique_ptr<state::Store> store;
  std::unique_ptr<state::Program> program;
  std::shared_ptr<journal::Journal> journal;
  std::shared_ptr<state::RedoLog> redo_log;
  bool is_new = false;          ///< this start has created the member
  bool has_all_records = true;  ///< false if the redo log of the last run was void
  bool has_records = false;     ///< the start may redo entries, so it checks the program only afterwards
};

/// What the earlier runs of a member mean for its votes and its readers.
struct Inherited {
  DigestAt mark;             ///< the newest that it has published, as far as it knows
  bool is_confirmed = true;  ///< false if the database may have what no majority has
  Index unsure_through;      ///< see agreement::Standing
  Index readable_from;       ///< its readers may have seen the entries up to here
  Index held;                ///< an entry that it does not run, because that has crashed it twice or is being skipped
  Index postponed;           ///< an entry that has crashed it twice, but for which it may have voted before
  Index interrupted;  ///< an entry in which its last run has ended, and which it runs again only once its port is open
};

/// The same parts at the end of a start, with what it has found in the log.
struct Started : Opened {
  raft::Restored restored;
  std::optional<Error> needs_copy;
  Inherited inherited;
  bool was_interrupted = false;
  bool was_outvoted = false;
  std::string formation_refusal;

  /// The newest configuration in the log, committed or not.
  raft::Configuration newest_configuration() const;
  bool is_alone() const { return newest_configuration().ids() == std::vector<NodeId>{identity.node_id}; }
};

/// Thread: loop, unless a function says otherwise. The log and the store have threads of their own.
class DataDir {
 public:
  /// See start().
  DataDir(files::FileSystem& files, const Options& options, Started opened)
      : files_(&files),
        path_(options.data_dir),
        log_sink_(options.log_sink),
        durability_(options.durability),
        opened_(std::move(opened)) {}

  // Any thread may call the next six functions.
  files::FileSystem& files() const { return *files_; }
  log::Log& log() const { return *opened_.log; }
  state::Directory& directory() const { return *opened_.directory; }
  state::Store& store() const { return *opened_.store; }
  state::Program& program() const { return *opened_.program; }
  /// nullptr if the member has none.
  journal::Journal* journal() const { return opened_.journal.get(); }

  /// The state from which the consensus core starts.
  const raft::Restored& restored() const { return opened_.restored; }
  raft::Restored take_restored() { return std::move(opened_.restored); }
  /// Whether this member is the only one in the newest configuration of the log. Requires: take_restored() has not been
  /// called.
  bool is_alone() const { return opened_.is_alone(); }
  /// Set if this program cannot apply the log: a command no longer has the same effect as when it first ran, or is
  /// missing. Also set if a table is damaged. The member then has to get its database from another member, and must not
  /// read this one.
  const std::optional<Error>& needs_copy() const { return opened_.needs_copy; }

  /// Whether the reason for needs_copy() is that a majority had other data.
  bool was_outvoted() const { return opened_.was_outvoted; }
  const Inherited& inherited() const { return opened_.inherited; }
  /// Whether an earlier run has ended inside a command that has not returned since.
  bool was_interrupted() const { return opened_.was_interrupted; }

  const Identity& identity() const { return opened_.identity; }
  /// Stores durably that the member belongs to this cluster. After an error, nothing has changed.
  [[nodiscard]] Result<void> enter(const ClusterId& cluster_id);
  /// Removes the record of this start from the identity file. Requires: no other member has heard of this start.
  [[nodiscard]] Result<void> forget_run();
  /// Makes every later start fail with `why`, because the directory is an older copy of itself.
  [[nodiscard]] Result<void> mark_rolled_back(const std::string& why);

  /// The address of a member that contacted this one while its directory was empty, and whose cluster therefore expects
  /// it. Empty if there is none.
  const Address& expected_by() const { return opened_.markers.expected_by; }
  /// Stores expected_by() durably. After an error, the address is still kept in memory until the member stops.
  [[nodiscard]] Result<void> expect(const Address& caller);
  void forget_expected();
  /// Why this member, which has started without entries, must not help to form a cluster; empty if it may.
  const std::string& formation_refusal() const { return opened_.formation_refusal; }
  /// The addresses of the other members before `flotilla recover`.
  const std::vector<Address>& former_members() const { return opened_.markers.former_members; }
  void forget_former_members();

  struct Losses {
    std::optional<Error> lost;   ///< the directory or a file of its database is gone
    bool is_another = false;     ///< the cause of `lost` is that the directory was replaced by another one
    bool is_replaced = false;    ///< the database file was replaced by a copy
    std::optional<Error> fault;  ///< why the member must stop: one of the losses above, or a failing disk
  };
  /// Looks for lost or replaced files, except for those of the log, which its own thread checks. Thread: any.
  Losses check() const;
  /// Returns the fault of a member whose log has failed with `error`. not_found means that the log has lost a file.
  Error log_failed(const Error& error);
  /// Whether a file of the log is gone or damaged.
  bool has_lost_log() const { return lost_log_; }
  /// Saves what was lost, and reports the outcome in log lines. Returns false if a file is still missing, so that the
  /// member cannot simply be started again. Thread: the only one that still writes to the store.
  bool save_lost_files();

  /// Takes a last checkpoint, so that the next start has nothing to replay, and closes the database. `fault` is why the
  /// member has stopped, if it has. Requires: no other thread uses the log or writes to the store.
  Result<void> close(const std::optional<Error>& fault);
  /// Lets another member start here. Requires: close().
  void release();

 private:
  // lost_files.cpp
  std::optional<Error> cannot_examine(const Error& error) const;
  Result<std::optional<Error>> find_lost_database() const;
  bool save_elsewhere(const Error& why);
  bool log_has_rest() const;
  void write_database_again();
  void write_identity_again();
  void checkpoint_without_log();
  // data_dir.cpp
  Result<void> check_files();
  Result<void> sync_acknowledged();
  void protect_log();
  void take_last_checkpoint(const std::optional<Error>& fault);

  files::FileSystem* files_;
  std::filesystem::path path_;
  LogSink log_sink_;
  Durability durability_;
  Started opened_;
  bool lost_log_ = false;
  bool saved_elsewhere_ = false;  ///< a lost database was saved outside the data directory
};

}  // namespace flotilla::datadir
