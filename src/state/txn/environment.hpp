// Environment: one open LMDB environment, that is, one database file and its lock file.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include "base/fork.hpp"
#include "engine/buffer/page_searches.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "engine/lmdb/data_file.hpp"
#include "engine/lmdb/freed_pages.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/lock_file.hpp"
#include "flotilla/error.hpp"

namespace flotilla::state {

/// Number of finished read transactions that are kept for reuse. Each has about 100 KB and a slot in the reader table.
inline constexpr unsigned idle_readers_max = 64;

/// The file that Environment::verify_at_next_open() creates.
std::filesystem::path damage_marker(const std::filesystem::path& directory);
/// This file exists if a majority of the voters had other data than the database in `directory`.
std::filesystem::path divergence_marker(const std::filesystem::path& directory);

/// Returns the inode of a real file or directory: 0 if it does not exist, and nullopt if that is not known.
std::optional<std::uint64_t> inode_of(const std::filesystem::path& path);

struct EnvironmentOptions {
  std::filesystem::path directory;
  std::size_t map_size = 0;
  unsigned readers_max = 0;
  std::optional<Checkpoint> back_to;   ///< the transaction to return to; LMDB then knows of no other
  std::uint64_t verify_bytes_max = 0;  ///< all pages of a file up to this size are checked first; see also damage()
  files::FileSystem* files = &files::posix_file_system();
  bool may_map_less = false;  ///< see StoreOptions
};

/// Thread: any, unless a function says otherwise. Locks are held for some tens of nanoseconds, never during a write or
/// a sync.
class Environment {
 public:
  /// A read transaction of the member itself. While it exists, LMDB does not reuse the pages of that state. Must be
  /// destroyed before the environment. Thread: any.
  class Pin {
   public:
    Pin(Pin&& other) noexcept : environment_(other.environment_), txn_(std::exchange(other.txn_, nullptr)) {}
    Pin& operator=(Pin&&) = delete;
    ~Pin();
    std::size_t txn_id() const noexcept { return mdb_txn_id(txn_); }

   private:
    friend class Environment;
    Pin(const Environment& environment, MDB_txn* txn) : environment_(&environment), txn_(txn) {}
    const Environment* environment_;
    MDB_txn* txn_;
  };

  /// Commits are not synced, because checkpoints make the database durable. in_use: this or another process has the
  /// database open. Requires: a file that is not new has a checkpoint, which is `options.back_to`.
  static Result<std::shared_ptr<Environment>> open(const EnvironmentOptions& options);

  Environment(const Environment&) = delete;
  Environment& operator=(const Environment&) = delete;
  ~Environment();

  MDB_env* handle() const noexcept { return env_.get(); }
  const std::filesystem::path& directory() const noexcept { return directory_; }
  /// Returns a name under which data.mdb can be read, even if another program has removed it.
  std::string readable_path() const;
  /// The inode that the directory had when it was opened.
  std::optional<std::uint64_t> directory_inode() const noexcept { return directory_inode_; }
  /// The file system of the directory. LMDB itself writes past it.
  files::FileSystem& files() const noexcept { return files_; }
  /// True in a child that this process forked. Nothing here may be used or closed there.
  bool forked() const noexcept { return forked_since(fork_generation_); }

  /// Handle of the reserved table.
  MDB_dbi reserved() const noexcept { return reserved_; }
  /// To be called once, when the table has its rows.
  void set_reserved(MDB_dbi dbi) noexcept;
  /// The memory to which LMDB has mapped the file; empty if unknown.
  std::string_view map() const noexcept { return map_; }
  std::size_t page_bytes() const noexcept { return page_bytes_; }

  /// Changes before any read transaction can see a commit.
  std::size_t newest_txn_id() const noexcept;
  /// Pins the newest committed transaction.
  Result<Pin> pin() const;
  /// Pins the newest committed transaction, and returns its meta page with it.
  Result<std::pair<Pin, MetaPage>> pin_with_meta() const;
  /// Keeps `pin`, and ends the one that was kept before.
  void hold(Pin pin);
  /// Ends the pin that is kept.
  void let_go();
  bool holds() const;
  /// Bytes of pages that were replaced since the transaction of the last hold(). Reads LMDB's list of free pages. After
  /// let_go(), it is exact only if it is called after each commit, because LMDB then takes pages from that list.
  std::uint64_t replaced_bytes() const;
  /// Bytes of pages that cannot be reused because of the pin that is kept. Calls replaced_bytes().
  std::uint64_t held_bytes() const;

  /// Size of the file up to the last page of the newest committed transaction.
  std::uint64_t used_bytes() const noexcept;
  /// used_bytes() without free pages, which is the size of a compacted copy. Reads LMDB's list of free pages.
  std::uint64_t live_bytes() const;
  /// Largest possible size of the file.
  std::uint64_t map_bytes() const noexcept;
  buffer::PageSearches& page_searches() const noexcept { return page_searches_; }

  /// Makes the file somewhat longer than used_bytes(). Thread: apply, between two transactions.
  ///
  /// LMDB appends up to 64 pages in one write, and the system then keeps them in its page cache as one piece. Every
  /// later write to one of these pages has to look at the whole piece. That takes 6.7 us, instead of 2.1 us for a piece
  /// of four pages. So this function creates the pages in pieces of four. If it fails, nothing is lost but this speed.
  void extend() noexcept;
  /// The system writes the file when it likes. If that fails, it may drop the pages, and a reader gets their old
  /// contents. So each copy must be followed by this check. Errors: io_error; disk_full if it cannot be checked.
  [[nodiscard]] Result<void> check_nothing_lost() const;
  /// Fails if check_nothing_lost() has found a loss. The system does not report it again to a file that is opened later.
  [[nodiscard]] Result<void> check_no_loss_found() const;
  /// Like check_no_loss_found(), but never waits for a sync in progress.
  [[nodiscard]] Result<void> known_loss() const;
  /// Frees the slots of processes that died while they read.
  void sweep_readers() noexcept;

  /// Records that a check has found this database damaged. The first report stays. The next open() checks all
  /// pages, however large the file is, unless the disk is too full for the marker.
  void record_damage(const Error& damage) const;
  /// The same without the marker. A reader may outlive the member, and so must not touch its files.
  void note_damage(const Error& damage) const;
  std::optional<Error> damage() const;

 private:
  Environment(lmdb::Env env, FileClaim claim, const EnvironmentOptions& options);

  // Members are destroyed from the last to the first, so the environment closes before the claim ends.
  FileClaim claim_;
  lmdb::Env env_;
  const std::uint64_t fork_generation_ = fork_generation();
  const std::filesystem::path directory_;
  const std::optional<std::uint64_t> directory_inode_ = inode_of(directory_);
  files::FileSystem& files_;
  MDB_dbi reserved_ = 0;
  std::string_view map_;
  std::size_t page_bytes_ = 0;
  std::uint64_t extended_bytes_ = 0;  ///< length of the file, as far as extend() knows
  mutable std::mutex held_mutex_;
  std::optional<Pin> held_;                   // guarded by held_mutex_
  std::atomic<std::size_t> held_txn_id_ = 0;  ///< of the last hold()
  mutable FreedPages freed_;
  mutable buffer::PageSearches page_searches_;
  mutable std::mutex loss_mutex_;      // held from a sync until its result is in loss_
  mutable std::atomic<int> loss_ = 0;  // an errno
  mutable std::mutex damage_mutex_;
  mutable std::optional<Error> damage_;  // guarded by damage_mutex_
};

}  // namespace flotilla::state
