// The Raft log on disk: a stream of blocks in segment files. FORMAT.md has the byte layout and the rules of recovery.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/digest_at.hpp"
#include "base/histogram.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "log/log_options.hpp"
#include "raft/entry.hpp"
#include "raft/ready.hpp"

namespace flotilla::log {

struct Chain;

/// Thread: open() may be called on any thread. After it, only the log thread may call any function, unless it says
/// otherwise.
class Log {
 public:
  /// What recovery found.
  struct Recovered {
    raft::HardState hard_state;
    Index commit_index;
    Index first_index;  ///< the oldest entry; last_index + 1 in an empty log
    Index last_index;
    Term last_term;
    bool torn_tail = false;  ///< recovery cut off blocks that were never known to be durable
    /// The marks of all blocks and of the last note_applied(), in ascending order of their indexes.
    std::vector<DigestAt> marks;

    /// The last entry that is known to be committed. Applied entries count, even if no block has recorded their commit.
    Index known_committed() const {
      return std::min(std::max(commit_index, marks.empty() ? Index{} : marks.back().index), last_index);
    }
    /// Number of the newest block that recovery found. 0: it found none, and open() created the log. Every log has a
    /// block before open() returns. So a member that existed before must not continue with a log that had none.
    std::uint64_t blocks = 0;
  };

  /// Opens the log, or creates it, and cuts off a torn tail. `damaged`: a durable block is missing or wrong, and
  /// nothing was changed.
  static Result<std::unique_ptr<Log>> open(files::FileSystem& files, const LogOptions& options);
  /// Shows the log that `chain` describes (recovery.hpp) without changing anything on disk. Only the functions that
  /// read may be called.
  static std::unique_ptr<Log> read_only(files::FileSystem& files, const LogOptions& options, const Chain& chain);
  /// After read_only(): adds the mark of the last note_applied() to recovered(), as open() does.
  [[nodiscard]] Result<void> read_newest_mark();
  ~Log();

  const Recovered& recovered() const { return recovered_; }
  /// Remembers what this member has applied. Every later block has the newest mark, so that the next start can check
  /// that its commands still do the same (Recovered::marks). A mark also says that its entry is committed. So this
  /// ignores it if the log ends before that entry or has another term there, as between a snapshot and the reset of the log.
  void applied(Term term, const DigestAt& mark);
  /// Writes the newest mark beside the segments, without a sync. So the next start knows it even if the process is
  /// killed before another block. Thread: apply, while other functions may run.
  [[nodiscard]] Result<void> note_applied(Term term, const DigestAt& mark);

  /// What one Ready asks the log to write.
  struct Write {
    std::optional<raft::HardState> hard_state;
    std::span<const raft::Entry> entries;
    Index commit_index;
  };
  /// Writes the whole group as one block, with one sync. An entry replaces all earlier ones from its index on. On
  /// success everything is durable, unless LogOptions::sync_each_group is off.
  ///
  /// disk_full: the group is not in the log, or only its first entries are. The log itself is intact; call resume()
  /// once there is space. After any other error, every later call of any function returns that error, and the log must
  /// be opened again.
  [[nodiscard]] Result<void> append(std::span<const Write> group);
  /// Writes the rest of a group whose append() returned disk_full, and may return disk_full again. Until it succeeds,
  /// the entries of the group must stay in place, and only read(), term_at(), trim() and sync() may be called.
  [[nodiscard]] Result<void> resume();
  /// Makes everything durable that was appended. Does nothing if it is durable already.
  [[nodiscard]] Result<void> sync();
  /// Writes the number of the newest durable block to a file beside the segments, without a sync (synced_position.hpp).
  /// Call it after append() and sync(). It lets the next start tell damage to the newest blocks from a torn tail. No
  /// command has to wait for it.
  [[nodiscard]] Result<void> note_durable();
  /// Checks that the next start would find the files of this log. If only `synced` is lost, it is created again, but
  /// note_applied() has no effect from then on. not_found: a segment is lost, and the log refuses all later calls.
  [[nodiscard]] Result<void> check_files();

  struct Checked {
    std::uint64_t bytes = 0;
    bool is_last = false;  ///< the next call begins with the oldest block again
    /// Each call reports it, until a trim has removed the entries before `sound_from`. New blocks go to another segment.
    std::optional<Error> damage = {};
    Index sound_from = {};
  };
  /// Reads about `bytes` more of the blocks, and checks them. Damage does not stop the log. Requires: no group waits for space.
  [[nodiscard]] Result<Checked> check(std::size_t bytes);

  /// Returns the entries from `first` on: as many as fit into `bytes_max` of records, but at least one. Returns none if
  /// `first` is above last_index(). not_found: `first` is below first_index(), or see check_files().
  [[nodiscard]] Result<std::vector<raft::Entry>> read(Index first, std::size_t bytes_max);
  /// not_found: the entry is outside [first_index, last_index].
  [[nodiscard]] Result<Term> term_at(Index index);
  /// The terms of the entries up to `last`; empty if the log has none of them.
  std::vector<raft::TermRun> terms_until(Index last) const;

  Index first_index() const;
  Index last_index() const;
  /// Disk space of all segments.
  std::uint64_t bytes() const;
  /// How long it took to encode and write a block, and to sync it. Thread: any.
  const Histogram& write_times() const;
  const Histogram& sync_times() const;

  /// Removes the whole segments whose entries are all below `first`. Other entries below `first` may remain.
  /// It keeps the `trailing` entries before `first`, too, but no more segments than are needed for `trailing.bytes`.
  [[nodiscard]] Result<void> trim(Index first, Trailing trailing = {});

  /// Drops every entry, so that the next one has index last.next(). Term and vote stay. Called after a snapshot that
  /// ends at (last, last_term) was installed. Once this is durable, recovery finds an empty log that continues after
  /// the snapshot. disk_full: nothing has changed; call it again once there is space.
  [[nodiscard]] Result<void> reset(Index last, Term last_term);

  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

 private:
  struct Impl;
  explicit Log(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
  Recovered recovered_;
};

}  // namespace flotilla::log
