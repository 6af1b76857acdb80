// The files of a Store: when its contents reach the disk, copies of them, their sizes, and their loss or damage.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>

#include "engine/buffer/limits.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "files/cancellable_file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/types.hpp"
#include "state/checkpoints/last_checkpoint.hpp"
#include "state/copies/snapshot.hpp"
#include "state/store_options.hpp"

namespace flotilla::state {

class Databases;
class StateMachine;

/// What has become of the files of the open database.
enum class FileState : std::uint8_t {
  in_place,
  lost,      ///< the data file is missing, or another file has its name
  replaced,  ///< the directory is a copy, or write_files_again() was called
};

/// Thread: release_pages() and begin_checkpoint() on the apply thread only; all other functions on any thread, unless they
/// say otherwise.
class Disk {
 public:
  /// The arguments must live as long as this.
  Disk(const StoreOptions& options, Databases& databases, StateMachine& machine)
      : options_(options), databases_(databases), machine_(machine), last_checkpoint_(options.sync) {}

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
  /// Whether a step has failed since the last checkpoint. A corrected program could not replay that.
  bool has_unsaved_failure() const;
  /// While the result lives, checkpoints do not trim the redo log.
  std::shared_ptr<const void> hold_redo_log() const { return redo_hold_; }
  /// Returns by how much the database may grow from one checkpoint to the next. A small database may grow only a little,
  /// so that its file stays small, and none may fill the disk.
  std::uint64_t growth_allowed(const Options& options) const;
  /// How much the redo log has got since the start.
  std::uint64_t redo_bytes() const;
  /// Returns how much it may get from one checkpoint to the next, and fits the tail that outlasts checkpoints to the free
  /// space too. That tail is only kept if it `serves_others`.
  std::uint64_t limit_redo_log(const Options& options, bool serves_others) const;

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

  // ---- loss and damage

  /// What a start, a backup or verify_tables() has found wrong with the present database. It can still be used.
  std::optional<Error> damage() const;
  /// Sets damage(), and makes the next start check this database even if it exceeds verify_bytes_max.
  void record_damage(const Error& damage) const;
  /// Marks this database as wrong, so that neither a restart nor a recovery trusts it. Does nothing if the disk is full.
  void record_divergence() const;
  FileState file_state() const;
  /// Fails if a copy or a checkpoint has found that the disk may have lost pages. The member must then stop.
  [[nodiscard]] Result<void> known_loss() const;
  /// Creates the lost files again from the open data file, with a checkpoint of what is applied now. Later commits may not
  /// reach them, so the store must not be changed any more. Requires: no other thread writes to the store.
  /// `log_has_rest`: the log has all applied entries after the last checkpoint, so a damaged database can keep that one.
  [[nodiscard]] Result<void> write_files_again(bool log_has_rest = false);

  // ---- sizes

  std::uint64_t file_bytes() const;
  /// Free space on its disk. Returns the largest number if the system does not tell.
  std::uint64_t free_disk_bytes() const;
  /// Bytes of all pages in use. Reads LMDB's list of free pages.
  std::uint64_t contents_bytes() const;
  /// Largest possible size of the file.
  std::uint64_t map_bytes() const;
  /// See buffer::PageSearches. It begins at 0 with each file.
  std::chrono::nanoseconds page_search_time() const;

 private:
  friend class Store;

  /// An error if the database can no longer be changed.
  Result<void> check_usable() const;

  const StoreOptions& options_;
  Databases& databases_;
  StateMachine& machine_;
  LastCheckpoint last_checkpoint_;
  std::atomic<std::uint64_t> snapshots_ = 0;  ///< how many have replaced the database
  std::atomic<bool> was_written_again_ = false;
  const std::shared_ptr<const void> redo_hold_ = std::make_shared<const bool>();
};

}  // namespace flotilla::state
