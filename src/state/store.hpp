// The database of one member: LMDB, the commands, and the position in the log that it includes. FORMAT.md describes
// what is stored.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "files/cancellable_file.hpp"
#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "raft/entry.hpp"
#include "state/apply/feed.hpp"
#include "state/apply/replay_check.hpp"
#include "state/apply/safeguards.hpp"
#include "state/buffer/limits.hpp"
#include "state/compatibility/pass_progress.hpp"
#include "state/copies/snapshot.hpp"
#include "state/lmdb/checkpoint.hpp"
#include "state/lmdb/space.hpp"
#include "state/rows/sessions.hpp"
#include "state/rows/timers.hpp"
#include "state/txn/running_command.hpp"
#include "state/values/applied.hpp"
#include "state/values/payload.hpp"
#include "state/values/run_notes.hpp"

namespace flotilla::state {

struct StepCall;  // schema/steps.hpp
class StoredSchema;

class CallMonitor;
class Database;
class EffectSink;
class NewCheckpoint;
class OwnVotes;
class RedoLog;
struct RedoRecord;

/// What has become of the files of the open database.
enum class FileState : std::uint8_t {
  in_place,
  lost,      ///< the data file is missing, or another file has its name
  replaced,  ///< the directory is a copy, or write_files_again() was called
};

struct StoreOptions {
  std::filesystem::path directory;            ///< see state::Directory; created if missing
  std::size_t map_size = Options().map_size;  ///< limit for the contents; the file may need map_reserve() more
  unsigned readers_max = Options().readers_max;
  std::size_t feed_bytes_max = Options().feed_bytes_max;
  bool sync = true;  ///< checkpoints are durable; tests of pure logic turn this off
  /// Files up to this size are verified: every page of the checkpoint is checked before LMDB opens the file, because
  /// LMDB follows damaged pages wherever they lead. This reads the whole contents. A copy that this process has just
  /// made does not need it.
  std::uint64_t verify_bytes_max = Options().verify_bytes_max;
  LogSink log_sink;
  files::FileSystem* files = &files::posix_file_system();
  /// If the process lacks the address space for map_size, the store takes a part of what is left. See map_bytes().
  bool may_map_less = false;
  Durability durability = Durability::every_commit;  ///< of the log; faults say what it may have lost
  buffer::Limits buffer = {};
  bool auto_migrate = false;
};

/// Thread: apply(), install(), adopt(), remembered(), release_pages() and begin_checkpoint() on the apply thread only; all other
/// functions on any thread, unless they say otherwise.
class Store {
 public:
  /// Returns the database to its checkpoint. If the directory has no database, creates one with its first checkpoint.
  /// Errors: io_error, disk_full, map_full, damaged, version_unsupported; in_use, if this or another process has the
  /// database open. A wrong checksum is not an error, so the caller must look at damage().
  static Result<std::unique_ptr<Store>> open(const StoreOptions& options, Commands commands);
  ~Store();
  /// Makes the present contents of damaged tables count as right, durably. `content` is that of `checkpoint`, the one
  /// in force in `directory`. Requires: the log is durable up to the checkpoint. Errors: see open().
  [[nodiscard]] static Result<void> accept_damage(const std::filesystem::path& directory, const Checkpoint& checkpoint,
                                                  const Content& content, files::FileSystem& files);

  // ---- applying

  /// Applies consecutive entries, the first of which must not be after applied().index + 1. Entries that are already
  /// applied are skipped. Returns the outcomes of command and session entries, in log order.
  ///
  /// If the entries write very much, only the first ones are applied, so that the caller can take a checkpoint in between.
  /// applied() says which. The same holds if the disk or the map is too full for all entries. If
  /// not even one could be applied, the error is disk_full or map_full. Either way, the rest may be tried again. If this
  /// program lacks the command of the next entry, the error is unknown_command, and install() can still replace the
  /// database by one that includes the entry. Any other error is a local fault: entries that are not in applied() took no effect, and every later call returns the
  /// same error.
  [[nodiscard]] Result<std::vector<Outcome>> apply(std::span<const raft::Entry> entries);
  /// Like apply(), but repeats what each entry did in an earlier run, without its command. It needs a record for each entry,
  /// and the first entry must follow applied(). damaged: a record does not fit the database.
  [[nodiscard]] Result<void> redo(std::span<const raft::Entry> entries, std::span<const RedoRecord> records);
  /// From now on, apply() appends to this log, a checkpoint trims it, and a snapshot empties it. Call it before other threads
  /// use the store.
  void keep_redo_log(std::shared_ptr<RedoLog> redo_log);
  /// Makes this the store of the member `self`, whose answers may wait for votes. `votes_path`: see OwnVotes::keep(). Call it
  /// before the first entry is applied.
  void join_votes(NodeId self, const RunNotes& run, const std::string& votes_path);
  OwnVotes& votes() const;
  /// While the result lives, checkpoints do not trim the redo log. Thread: any.
  std::shared_ptr<const void> hold_redo_log() const;
  /// What the database includes since the last apply(), install() or adopt(). Thread: apply.
  const Applied& applied() const;
  /// The command that runs now, if any, and the index of its entry. Must not overlap with close().
  std::optional<RunningCommandName> running() const;
  /// The last entry that the newest committed transaction includes.
  Index applied_index() const;
  /// The log time of that entry. Thread: any.
  std::uint64_t applied_time() const;
  /// Set it before apply() runs entries that have run before. apply() then returns `diverged` if their commands do
  /// something else, and commits nothing of that batch. Thread: apply.
  ReplayCheck& replay_check();
  /// Set them before the first apply(). They outlast install() and adopt(), and open_compacted() passes them on.
  /// Thread: apply.
  Safeguards& safeguards();
  /// It outlasts install() and adopt().
  std::shared_ptr<CallMonitor> monitor() const;
  /// The results that an open session still remembers; nullopt if the session is not open. Used for calls whose entries
  /// install() has skipped.
  std::optional<std::vector<Outcome>> remembered(std::uint64_t session) const;
  /// Returns the log time at which the next request id expires. The result is no_timer if no id is stored, and also
  /// until this store has applied its first entry. Thread: any.
  std::uint64_t next_expiry() const;

  /// Tells `sink` what happens to this database and its replacements from now on. It must outlive the last change. Thread: apply.
  void record_effects(EffectSink& sink);
  /// From now on, the payload of each entry for apply() is its EffectRecord. A crash no longer finds the last checkpoint intact.
  void redo_effects();

  // ---- the write buffer. Checkpoints and copies flush it by themselves.

  /// Lets the next flush() free the memory of all that is buffered now. Thread: apply.
  void seal_buffer();
  /// Stores in LMDB what is applied now. Commands go on meanwhile. After an error, nothing has changed.
  [[nodiscard]] Result<void> flush();
  buffer::Usage buffer_usage() const;

  // ---- checkpoints

  /// LMDB reuses the pages that a transaction has freed only after a later one. This commits one that changes no data, so
  /// the next checkpoint makes all freed pages available. It does nothing if space is missing even for that.
  [[nodiscard]] Result<void> release_pages();
  /// Begins a checkpoint of what is applied now. Commands go on while it is finished.
  [[nodiscard]] Result<std::shared_ptr<NewCheckpoint>> begin_checkpoint();
  /// The same for what LMDB has now, which is at least what the last flush() has stored. Thread: apply.
  [[nodiscard]] Result<std::shared_ptr<NewCheckpoint>> begin_flushed_checkpoint();
  /// Makes the checkpoint durable, then lets LMDB reuse the pages of the previous one. Takes as long as writing all
  /// changes since then. While `hurry` returns false, half of the disk's time is left to others. Returns the index of
  /// the checkpoint, or 0 if another database was installed while this ran. Requires: the log is durable up to the
  /// checkpoint's index, and no other call of this function is running.
  ///
  /// disk_full means that the previous checkpoint is still in force and that another one may be tried later. After any
  /// other error this store takes no more checkpoints, and the member must stop.
  [[nodiscard]] Result<Index> finish_checkpoint(NewCheckpoint& checkpoint, const std::function<bool()>& hurry,
                                                CheckpointKind kind = CheckpointKind::in_place);
  /// Begins and finishes a checkpoint in place, as fast as the disk allows. Thread: apply.
  [[nodiscard]] Result<void> checkpoint();
  /// The checkpoint in force, to which a restart would return.
  Checkpoint last_checkpoint() const;
  /// Bytes by which the database file has grown since the last checkpoint, or bytes of replaced pages that cannot be
  /// reused before the next one, whichever is more.
  std::uint64_t grown_bytes() const;
  /// Progress of the running finish_checkpoint(), from 0 to 1; 0 if none is running.
  double checkpoint_progress() const;

  // ---- timers

  /// When the first timer is due, in the time that commands see. Returns no_timer if there is no timer. Thread: any.
  std::uint64_t next_timer() const;
  /// See Applied::failed_timers.
  std::shared_ptr<const FailedTimerCounts> failed_timers() const;
  /// See state::due_timers().
  Result<DueTimers> due_timers(std::uint64_t time, std::string_view from,
                               const std::function<bool(std::string_view id, std::string_view name)>& skips) const;

  // ---- copies

  /// Makes a compacted copy of the newest committed transaction in a new file at `path`. Takes as long as reading
  /// and writing that much data; LMDB does not reuse the pages of that transaction while this runs. disk_full if the disk
  /// lacks room for the copy and `reserve_bytes` more; stopped, if it was cancelled. An error leaves no file.
  [[nodiscard]] Result<SnapshotCopy> copy(const std::filesystem::path& path, std::uint64_t reserve_bytes = 0,
                                          const files::Cancelled& cancelled = {});
  /// Writes a backup (backup.hpp) of the newest committed transaction to the new file `path`, in the file system `target` or
  /// else in that of the store. Otherwise like copy().
  [[nodiscard]] Result<void> backup(const std::filesystem::path& path, const ClusterId& cluster_id,
                                    std::uint64_t reserve_bytes, const files::Cancelled& cancelled = {},
                                    files::FileSystem* target = nullptr);
  /// Like copy(), but creates `directory` with a complete database in it. Nothing of that is durable before its first
  /// finish_checkpoint().
  [[nodiscard]] Result<void> compact_to(const std::filesystem::path& directory, std::uint64_t reserve_bytes,
                                        const files::Cancelled& cancelled = {});
  /// Opens the result of compact_to() with the options and commands of this store. It may lag behind this store.
  /// Thread: apply.
  Result<std::unique_ptr<Store>> open_compacted(const std::filesystem::path& directory) const;

  // ---- replacing the database

  /// Replaces this database by the one in `directory`, which must include more of the log, or as much if this database
  /// is fenced. Opens it, then calls
  /// adopt(). After any error that `publish` did not return, nothing has changed. version_unsupported: see check_program().
  [[nodiscard]] Result<void> install(const std::filesystem::path& directory,
                                     const std::function<Result<void>()>& publish);
  /// Replaces this database by that of `other`, which must include at least as much of the log and is closed by this.
  /// First calls `publish`, which makes the change durable. If it returns any error but disk_full, that is a local
  /// fault like one of apply(). Open read transactions keep the old database until they end.
  [[nodiscard]] Result<void> adopt(Store& other, const std::function<Result<void>()>& publish);

  /// Makes read() return `why`: `diverged` if the data of this member is wrong, or `unknown_command` if it is old. Wrong
  /// data cannot be copied either. Ends when install() replaces the database. Thread: apply.
  void fence(Errc why);
  /// The reason of fence(); nullopt if the database is not fenced.
  std::optional<Errc> fenced() const;

  /// The changes of this database. install() forgets them.
  Feed& feed();

  // ---- reading

  /// Begins a read transaction on the newest committed transaction. Errors: too_many_readers, forked, closed.
  [[nodiscard]] Result<ReadTxn> read();
  /// Hash of all tables of the application. Two databases have the same hash if and only if their tables have the same
  /// contents, whatever their pages look like. Reads all tables.
  static Result<std::uint64_t> content_hash(const ReadTxn& txn);
  /// The database in use, for an IncrementalScrub.
  std::shared_ptr<Database> database() const;
  /// What a start, a backup or verify_tables() has found wrong with the present database. It can still be used.
  std::optional<Error> damage() const;
  /// Sets damage(), and makes the next start check this database even if it exceeds verify_bytes_max.
  void record_damage(const Error& damage) const;
  /// Marks this database as wrong, so that neither a restart nor a recovery trusts it. Does nothing if the disk is full.
  void record_divergence() const;
  /// Closes the database, or leaves that to its last read transaction, and releases the commands. While this runs, no
  /// function but read() may be called; afterwards, read() returns `closed`.
  void close();

  // ---- what this store knows

  /// Names of the commands of this program, sorted.
  std::vector<std::string> command_names() const;
  /// Labels of all versions of these commands, sorted (base/command_label.hpp).
  std::vector<std::string> command_labels() const;
  Shapes command_shapes() const;
  /// The versions of these commands for which this program has newer ones. `first_index` is the oldest entry of
  /// the log.
  std::vector<OldVersion> old_versions(Index first_index) const;
  /// See Status::steps.
  std::vector<Status::Step> steps() const;
  /// Returns an index or a layout for which this version of a command still waits, as of the last commit.
  std::optional<std::string> unmet_need(std::string_view command, unsigned version) const;
  /// If a call begins a step, returns the call for its entry; see complete_step_call().
  std::optional<Result<StepCall>> complete_step(std::string_view command, std::span<const std::string_view> args) const;
  /// Returns the call that logs what only this member has found so far, if there is something.
  std::optional<StepCall> unlogged_findings() const;
  /// The stored schema as of the last commit; nullptr if there is none.
  std::shared_ptr<const StoredSchema> schema() const;
  const detail::Declarations& declarations() const;
  /// Whether a step has failed since the last checkpoint. A corrected program could not replay that.
  bool has_unsaved_failure() const;
  /// Fails with version_unsupported unless this program fits the database. It may also set damage(). A start calls the first
  /// before it replays the log, and the second afterwards. If the first would have to read at least `deferred_rows_min` rows, it
  /// checks only the types, and marks pass() as pending.
  [[nodiscard]] Result<void> check_program(NodeId self, bool accepts_changes,
                                           std::uint64_t deferred_rows_min = std::numeric_limits<std::uint64_t>::max());
  [[nodiscard]] Result<void> check_replayed();
  /// Does what check_program() has left out. After an error, the store applies nothing. Thread: apply.
  [[nodiscard]] Result<void> verify_rows();
  /// Thread: any, for these two.
  PassProgress& pass() const { return pass_; }
  /// Says how far a pending pass is.
  std::optional<Error> unverified() const;
  /// Whether the command was registered by Commands::add_removing().
  bool removes(std::string_view command, unsigned version) const;
  /// What the log says about members, as of the last commit. Returns the same object until something changes.
  std::shared_ptr<const Nodes> nodes() const;
  /// Whether `id` was once a member and has been removed, as of applied_index() or later.
  bool was_removed(NodeId id) const { return nodes()->removed.contains(id); }

  // ---- sizes and readers

  FileState file_state() const;
  /// Fails if a copy or a checkpoint has found that the disk may have lost pages. The member must then stop.
  [[nodiscard]] Result<void> known_loss() const;
  /// Creates the lost files again from the open data file, with a checkpoint of what is applied now. Later commits may not
  /// reach them, so the store must not be changed any more. Requires: no other thread writes to the store.
  /// `log_has_rest`: the log has all applied entries after the last checkpoint, so a damaged database can keep that one.
  [[nodiscard]] Result<void> write_files_again(bool log_has_rest = false);
  std::uint64_t file_bytes() const;
  /// Free space on its disk. Returns the largest number if the system does not tell.
  std::uint64_t free_disk_bytes() const;
  /// Bytes of all pages in use. Reads LMDB's list of free pages.
  std::uint64_t contents_bytes() const;
  /// Largest possible size of the file.
  std::uint64_t map_bytes() const;
  /// See Environment::page_search_time(). It begins at 0 with each file.
  std::chrono::nanoseconds page_search_time() const;
  /// How many read transactions were begun since the start.
  std::uint64_t reads() const;
  unsigned readers() const;
  std::chrono::milliseconds oldest_reader_age() const;
  /// Disk space that open read transactions keep from being reused: replaced pages and replaced files.
  std::uint64_t pinned_bytes() const;

 private:
  struct Parts;
  explicit Store(std::unique_ptr<Parts> parts);
  /// Like open(), but errors do not say what to do.
  static Result<std::unique_ptr<Store>> open_database(const StoreOptions& options, Commands commands);
  /// Opens a database with the options and commands of this store, without verifying its pages.
  Result<std::unique_ptr<Store>> open_beside(const std::filesystem::path& directory) const;
  /// An error if this store can no longer be changed.
  Result<void> check_usable() const;
  std::unique_ptr<Parts> parts_;
  mutable PassProgress pass_;
};

/// True on the apply thread while it runs a command, of any database of this process.
bool inside_command() noexcept;

/// Returns by how much a database may grow from one checkpoint to the next. A small database may grow only a little,
/// so that its file stays small, and none may fill the disk.
std::uint64_t growth_allowed(const Store& store, const Options& options);

}  // namespace flotilla::state
