// The segment files of an open log. Blocks are appended to the newest one; trimming removes the oldest.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sys/uio.h>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "log/log_options.hpp"
#include "log/recovery.hpp"
#include "log/segment_maker.hpp"

namespace flotilla::log {

/// Thread: that of the log.
class Segments {
 public:
  /// `segments` are those that hold the chain of blocks, oldest first. Opens no file.
  Segments(files::FileSystem& files, const LogOptions& options, std::deque<SegmentFile> segments)
      : files_(files), options_(options), segments_(std::move(segments)) {}

  // For opening, in this order. After each step, recovery would find the same log as before.
  [[nodiscard]] Result<void> remove_temporaries();
  /// Makes all blocks of the chain durable.
  [[nodiscard]] Result<void> sync_tail(const Chain& chain);
  /// Removes the segments that hold no block of the chain, and opens or creates the active one.
  [[nodiscard]] Result<void> prepare(const Chain& chain);

  std::uint64_t oldest_id() const { return segments_.front().id; }
  std::uint64_t active_id() const { return segments_.back().id; }
  /// Position of the next block in the active segment.
  std::uint64_t offset() const { return offset_; }
  /// Size of the largest block that is not divided.
  std::uint64_t block_bytes_max() const;
  /// Disk space of all segments.
  std::uint64_t bytes() const;
  /// Size of the segments between these two.
  std::uint64_t bytes_between(std::uint64_t older, std::uint64_t newer) const;

  /// Whether the next block may go into the active segment.
  bool has_room(std::uint64_t block_bytes) const;
  /// Orders the following segment in time. To be called before each block is written.
  void order_next(std::uint64_t block_bytes);
  /// Continues in a new segment. Requires: every block is durable. disk_full: nothing has changed.
  [[nodiscard]] Result<void> begin_next();
  /// Writes at offset(), which stays where it is until advance(). So a failed write leaves nothing behind.
  [[nodiscard]] Result<void> write(const std::vector<iovec>& parts);
  [[nodiscard]] Result<void> sync() { return active_->sync(); }
  void advance(std::uint64_t bytes);

  /// The term and vote are in every block, and the oldest segment that stays begins with a durable block. So another
  /// segment than the oldest must hold a block.
  bool can_remove_oldest() const { return segments_.size() > (offset_ == 0 ? 2u : 1u); }
  [[nodiscard]] Result<void> remove_oldest();
  /// Makes the last removal durable. Removals must reach the disk one by one and in order, because a gap among the
  /// segments is damage.
  [[nodiscard]] Result<void> sync_removal();

  /// Returns the path of a segment that another program has removed, replaced or emptied. Requires: real files.
  std::optional<std::string> find_lost() const;

  /// Valid until the next call.
  Result<files::File*> file_of(std::uint64_t segment);
  Error damage(std::uint64_t segment, std::uint64_t at, std::string_view found) const;

 private:
  std::string path_of(std::uint64_t segment) const;
  std::uint64_t next_segment_bytes() const;
  void notice_loss();
  Result<void> remove_newest_first(std::span<const SegmentFile> doomed);

  files::FileSystem& files_;
  const LogOptions& options_;

  std::deque<SegmentFile> segments_;              ///< oldest first; the last is the active one
  std::unique_ptr<files::File> active_;           ///< file of the active segment
  std::uint64_t active_bytes_ = 0;                ///< size that this file must at least have
  std::uint64_t offset_ = 0;                      ///< where the next block goes
  std::uint64_t blocks_ = 0, written_bytes_ = 0;  ///< that this run has written to the active segment
  std::optional<SegmentMaker> maker_;
  /// The maker has its order. It gets one for each segment; otherwise each append would try a full disk again.
  bool next_wanted_ = false;
  bool removal_unsynced_ = false;
  std::unique_ptr<files::File> reading_;  ///< the older segment that was read last
  std::uint64_t reading_segment_ = 0;
  std::uint64_t lost_segment_ = 0;  ///< see notice_loss()
};

}  // namespace flotilla::log
