// The database of one member: LMDB, the commands, and the position in the log that it includes. FORMAT.md describes
// what is stored.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/lmdb/space.hpp"
#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/status.hpp"
#include "flotilla/txn.hpp"
#include "raft/entry.hpp"
#include "state/apply/feed.hpp"
#include "state/apply/state_machine.hpp"
#include "state/disk.hpp"
#include "state/rows/timers.hpp"
#include "state/store_options.hpp"
#include "state/txn/databases.hpp"

namespace flotilla::state {

/// Thread: the functions that apply entries or replace the database on the apply thread only; all others on any thread,
/// unless they say otherwise.
class Store {
 public:
  /// Returns the database to its checkpoint. If the directory has no database, creates one with its first checkpoint.
  /// Errors: io_error, disk_full, map_full, damaged, version_unsupported; in_use, if this or another process has the
  /// database open. A wrong checksum is not an error, so the caller must look at Disk::damage().
  static Result<std::unique_ptr<Store>> open(const StoreOptions& options, Commands commands);
  /// Opens the result of Disk::compact_to() with the options and commands of this store. It may lag behind this store.
  /// Thread: apply.
  Result<std::unique_ptr<Store>> open_compacted(const std::filesystem::path& directory) const;
  ~Store();
  /// Makes the present contents of these tables and of the reserved one count as right, durably. Requires: the log is durable up to
  /// the checkpoint in `directory`. Errors: see open().
  [[nodiscard]] static Result<void> accept_damage(const std::filesystem::path& directory,
                                                  const std::vector<std::string>& tables, files::FileSystem& files);
  /// Closes the database, or leaves that to its last read transaction, and releases the commands. While this runs, no
  /// function but read() may be called; afterwards, read() returns `closed`.
  void close();

  // ---- its parts

  /// Flushes, checkpoints, copies and sizes.
  Disk& disk() { return disk_; }
  const Disk& disk() const { return disk_; }
  /// What applies the entries, and what it knows about them. It outlasts install() and adopt().
  StateMachine& machine() { return machine_; }
  const StateMachine& machine() const { return machine_; }
  /// The database in use, and those that readers keep open.
  const Databases& databases() const { return databases_; }
  /// The changes of this database. install() forgets them.
  Feed& feed() { return feed_; }
  /// Includes the commands that every program has. It is empty after close().
  const Commands& commands() const { return commands_; }
  /// What the commands know about their own program. A start completes it before it applies an entry.
  ProgramNotes& own_notes() { return *notes_; }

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
  /// Like apply(), but the batches stay pending, so only later batches see them. machine().votes() says which entries it has run. It
  /// may run none, if the next one needs LMDB itself or the buffer is full: try again once batches are published. A batch that the
  /// write buffer cannot keep runs as a *trial*: it leaves only its votes and records, which apply() redoes later.
  [[nodiscard]] Result<std::vector<Outcome>> run_ahead(std::span<const raft::Entry> entries);
  /// Publishes the pending batches that end at or before this entry. Thread: apply, or one other while run_ahead() runs.
  [[nodiscard]] Result<void> publish(Index through, const StateMachine::Note& note);
  /// Undoes all pending batches. Their records stay, so their entries are redone. An error is a local fault.
  [[nodiscard]] Result<void> drop_pending() { return machine_.drop_pending(*databases_.current()); }
  /// From now on, entries that have a record in this log are redone, and the others get one. If a record does not fit the
  /// database, the error is `diverged`. A checkpoint trims the log, and a snapshot empties it. Call it before other threads use the store.
  void keep_redo_log(std::shared_ptr<RedoLog> redo_log) { machine_.keep_redo_log(std::move(redo_log), true); }
  /// From now on, the payload of each entry for apply() is its EffectRecord. A crash no longer finds the last checkpoint intact.
  void redo_effects();
  /// What is published. Thread: apply.
  const Applied& applied() const { return machine_.applied(); }
  /// The last entry that readers see.
  Index applied_index() const { return machine_.applied_index(); }
  /// See state::due_timers().
  Result<DueTimers> due_timers(std::uint64_t time, std::string_view from,
                               const std::function<bool(std::string_view id, std::string_view name)>& skips) const;

  // ---- replacing the database

  using Check = std::function<Result<void>(const Store& received)>;
  /// Replaces this database by the one in `directory`, which must include more of the log, or as much if this database
  /// is fenced. Opens it, calls `check` unless that is empty, and then calls adopt(). After any error that `publish` did
  /// not return, nothing has changed.
  [[nodiscard]] Result<void> install(const std::filesystem::path& directory,
                                     const std::function<Result<void>()>& publish, const Check& check = {});
  /// Replaces this database by that of `other`, which must include at least as much of the log and is closed by this.
  /// First calls `publish`, which makes the change durable. If it returns any error but disk_full, that is a local
  /// fault like one of apply(). Open read transactions keep the old database until they end.
  [[nodiscard]] Result<void> adopt(Store& other, const std::function<Result<void>()>& publish);
  /// Makes read() return `why`: `diverged` if the data of this member is wrong, or `unknown_command` if it is old. Wrong
  /// data cannot be copied either. Ends when install() replaces the database. Thread: apply.
  void fence(Errc why);
  /// The reason of fence(); nullopt if the database is not fenced.
  std::optional<Errc> fenced() const { return databases_.fenced(); }

  // ---- reading

  /// Begins a read transaction on the newest committed transaction. Errors: too_many_readers, forked, closed.
  [[nodiscard]] Result<ReadTxn> read() const { return databases_.read(); }
  /// Says why read() must not serve users now, although it works. Their reads would show too little, or what may not count.
  std::optional<Error> unreadable() const;
  /// Users may read once this entry is published. `never` lasts until the next call, for data that no majority has confirmed.
  static constexpr Index never{UINT64_MAX};
  void set_readable_from(Index index) { readable_from_ = index.value; }
  /// The stored schema as of the last commit; nullptr if there is none.
  std::shared_ptr<const StoredSchema> schema() const;
  /// Whether `id` was once a member and has been removed, as of applied_index() or later.
  bool was_removed(NodeId id) const { return machine_.nodes()->removed.contains(id); }
  /// Hash of all tables of the application. Two databases have the same hash if and only if their tables have the same
  /// contents, whatever their pages look like. Reads all tables.
  static Result<std::uint64_t> content_hash(const ReadTxn& txn);

 private:
  Store(StoreOptions options, Commands commands);
  /// Like open(), but errors do not say what to do.
  static Result<std::unique_ptr<Store>> open_database(const StoreOptions& options, Commands commands);
  /// Opens a database with the options and commands of this store, without verifying its pages.
  Result<std::unique_ptr<Store>> open_beside(const std::filesystem::path& directory) const;

  const StoreOptions options_;
  Commands commands_;
  const std::shared_ptr<ProgramNotes> notes_;
  Databases databases_;
  Feed feed_;
  StateMachine machine_;
  Disk disk_{options_, databases_, machine_};
  std::atomic<std::uint64_t> readable_from_ = 0;
};

/// True on the apply thread while it runs a command, of any database of this process.
bool inside_command() noexcept;

}  // namespace flotilla::state
