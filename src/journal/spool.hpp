// The spool is a durable queue in the data directory, where the journal waits for the archive. A checkpoint only has to
// wait for the spool, so commands go on while the archive is slow or unmounted. FORMAT.md#the-spool
//
// Each item is one file, and its sequence number is its place in the queue. Once the archive has an item, its file is
// removed, or renamed to "kept" if a consumer has yet to read it. When the spool is full (disk_budget.hpp), it first removes kept items.
// Then it drops the oldest waiting ones, which leaves a gap.
//
// While items wait, new records are appended to the newest ones. The result is written as a new file, so that a crash
// cannot tear an item, and every release can read it. An item is only rewritten if it is at most twice as large as what
// follows it, so each record is rewritten a few times, and there are few small files.
//
// The spool can outlive the database that filled it, so each item has a limit up to which it is trusted. For example,
// let the spool hold (0, 20] and (20, 30], with the entries up to 20 confirmed, when a snapshot at entry 70 replaces
// the database. The journal then adds an invalidation after 20, and the empty volume (70, 70]. Consumers can still read
// up to 20. The volume (20, 30] goes to the archive all the same, because a later digest may prove it right.
//
// Invariants:
// - Waiting items reach the archive in the order of their sequence numbers.
// - An item is only "kept" after the archive has got it, so removing a kept item loses nothing.
// - An invalidation has no records, and is never dropped.
// - Readers get no record beyond an item's `trusted`.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/options.hpp"
#include "journal/disk_budget.hpp"
#include "journal/volume.hpp"

namespace flotilla::journal {

inline constexpr std::string_view spool_name = "journal_spool";

/// One element of the spool, which the archiver takes in one step.
struct SpoolItem {
  enum class Kind : std::uint8_t {
    own,           ///< records that this member has made
    fetched,       ///< records of another member, which fill a gap
    invalidation,  ///< says that earlier items may be wrong after `volume.agreed`
    kept,          ///< own records that are archived, but that a consumer has yet to read
  };
  Kind kind = Kind::own;
  Volume volume = {};
  /// The last entry of the log when the run that made this item started. Entries up to there may have been journaled
  /// before, because a start applies them again.
  Index log_end = {};
  std::uint64_t number = 0;          ///< its number in the backlog of this run; 0 if it has none
  std::string_view gap_reason = {};  ///< why entries may be missing before this item
  Index trusted = no_end;            ///< its records are trusted up to this entry
  std::uint64_t sequence = 0;        ///< its place in the spool
};

/// Thread: any. Only the functions that return a Result wait for the disk.
class Spool {
 public:
  Spool(files::FileSystem& files, const Options& options);

  /// Loads the items that earlier runs have left. `applied` is the last entry of the database.
  [[nodiscard]] Result<void> load(const DigestAt& applied);
  /// Appends the item durably. If the spool is full, this drops the oldest volumes.
  [[nodiscard]] Result<void> add(SpoolItem item);
  /// Stops trusting the unconfirmed records after this entry, because the database has diverged or was replaced.
  void distrust_after(Index last_valid);

  /// Returns the oldest waiting item whose sequence number is above `after`. Items with a damaged file are dropped.
  Result<std::optional<SpoolItem>> next(std::uint64_t after = 0);
  /// Notes that the archive has this item. The spool keeps it if it has own records after the entry `consumed`.
  [[nodiscard]] Result<void> archived(std::uint64_t sequence, Index consumed);
  /// Removes the oldest kept items while consumers have read them, or while kept items exceed their share of the spool.
  /// It also gives up space that commands need by now.
  [[nodiscard]] Result<void> release(Index consumed);

  /// Returns a volume with a trusted record of the entry after `position`, or nullopt if there is none.
  Result<std::optional<Found>> read(Index position) const;
  /// The entries that read() can return. The spans may overlap, and need not be sorted.
  std::vector<Span> spans() const;

  struct State {
    std::uint64_t bytes = 0;     ///< of the items that wait for the archive
    bool has_room = true;        ///< whether fetched volumes may be added
    Index lost_through;          ///< the newest entry whose own record was dropped
    Index wrong_after = no_end;  ///< the lowest entry of `invalidations_`
  };
  State state() const;
  /// See DiskBudget::reserve_for_optional_work(). It waits for the disk, but not for a change of the spool.
  [[nodiscard]] Result<std::uint64_t> reserve_for_optional_work() const;

 private:
  struct File {
    SpoolItem item;  ///< without its records, which are only on disk
    std::uint64_t bytes = 0;
  };
  struct Queue {
    std::map<std::uint64_t, File> files;
    std::uint64_t bytes = 0;
    std::uint64_t weight = 0;  ///< see weight_of()
  };
  std::string path_of(const File& file) const;
  std::optional<File> parse(const std::string& name) const;
  std::optional<File> find(Index position) const;
  Result<void> find_trusted(std::map<std::uint64_t, File>& found, DigestAt anchor) const;
  std::vector<std::uint64_t> absorb_newest(SpoolItem& item) const;
  Result<void> remove_absorbed(const std::vector<std::uint64_t>& absorbed);
  Result<void> make_room(const DiskBudget::Space& wanted);
  Result<void> discard(Queue& queue, std::uint64_t sequence, std::string_view why = {});
  std::uint64_t weight_of(const File& file) const;
  void insert(const File& file);
  void erase(Queue& queue, std::uint64_t sequence);

  files::FileSystem& files_;
  const std::string folder_;
  const std::uint64_t bytes_max_;
  const DiskBudget budget_;
  std::mutex change_mutex_;  ///< is held while the files change
  bool has_folder_ = false;
  std::uint64_t sequence_ = 0;
  std::uint64_t handed_out_ = 0;  ///< the newest item that next() has returned, which the archiver may be writing
  std::string_view last_loss_;    ///< why volumes were dropped since the last own one was archived
  mutable std::mutex mutex_;
  // These are changed under both mutexes, so either one is enough to read them:
  Queue waiting_;
  Queue kept_;
  /// The invalidations of this run that the archive has not got yet: the last valid entry for each sequence number.
  std::map<std::uint64_t, Index> invalidations_;
  DiskBudget::Space room_;  ///< the current limit, which is below `bytes_max_` if the disk is nearly full
  Index lost_through_;
};

/// The file in which a member notes where it has its archive.
std::string archive_note_path(const std::filesystem::path& data_dir);

}  // namespace flotilla::journal
