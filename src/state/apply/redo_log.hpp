// The redo log: what each entry since the last checkpoint did on this member. FORMAT.md#redo-log
//
// A start returns the database to its checkpoint. Running the later commands again would need the program that first ran
// them, so the start redoes their recorded effects instead. For example, a member acknowledges "withdraw 50" as entry 7 and
// is killed. The next build refuses amounts over 10, but it only repeats the record "put alice = 50, result 50". The records
// also keep the votes for pending entries, and correct a member that has computed something else.
//
// A batch is appended before it is committed or voted for. The files are never synced, because the kernel keeps them
// however the process ends. After a power loss, their checksums show how much has survived, and the Raft log has the rest.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agreement/votes.hpp"
#include "files/file.hpp"
#include "flotilla/types.hpp"
#include "raft/entry.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/effects.hpp"

namespace flotilla::state {

/// The part of a record that only a running member needs, so that the journal lacks it.
struct CallRecord {
  std::uint32_t entry_crc = 0;
  /// What the caller's session remembers, so that a resent call does not run again; nullopt if the call added nothing.
  std::optional<std::uint16_t> result_code;
  std::string_view result_bytes;
  std::uint32_t result_hash = 0;  ///< see agreement::Vote
  std::string_view caveat;        ///< see rows/caveats.hpp
  bool is_decided = false;        ///< the member knew that the entry is to fail

  void append_to(std::string& out) const;
};

/// Never returns 0.
std::uint32_t hash_of_result(std::string_view bytes);

/// One entry of the redo log.
struct RedoRecord : CallRecord {
  EffectRecord effects;
  std::string_view encoded_effects;

  /// A record can outlive its entry, and another entry can then take that index.
  bool belongs_to(const raft::Entry& entry) const { return effects.term == entry.term && entry_crc == entry.crc; }
  agreement::Vote vote() const { return {effects.digest, result_hash}; }
};

/// The records of consecutive entries. They point into `bytes`.
struct RedoSegment {
  Index first;
  std::shared_ptr<const std::string> bytes;
  std::vector<RedoRecord> records;

  /// Reads the sound blocks at the start of `bytes`.
  static RedoSegment parse(Index first, std::string bytes);
  /// Returns one block with these records, the first of which is of the entry `first`.
  static std::string encode(Index first, std::span<const RedoRecord> records);
  /// Empty unless the segment has this entry.
  std::span<const RedoRecord> from(Index index) const {
    return index >= first && index - first < records.size() ? std::span(records).subspan(index - first)
                                                            : std::span<const RedoRecord>();
  }
};

/// Invariant: `segments_` is sorted, and a segment counts only up to the first entry of the next one, or up to last().
/// Thread: apply for the functions that add or cut records, and any for the others.
class RedoLog {
 public:
  /// Finds the segments in `directory`.
  RedoLog(files::FileSystem& files, std::string directory);

  bool is_empty() const;
  /// No record is of a later entry.
  Index last() const { return Index{last_.load()}; }
  /// Returns the segment that should have this entry. It has no records if it is missing or unreadable.
  RedoSegment read(Index index) const;
  /// How much was appended since this object was made.
  std::uint64_t appended_bytes() const { return appended_bytes_; }

  /// Records the entries from `first` to `last`, in place of all records from `first` on. `effects` are the journal's records, and
  /// `calls` those of CallRecord::append_to(). After an error, the log ends before `first`.
  [[nodiscard]] Result<void> append(Index first, Index last, std::string_view effects, std::string_view calls);
  [[nodiscard]] Result<void> append(Index first, std::span<const RedoRecord> records);
  /// Gives up the records after this entry. Until the next append(), a restart may find them again.
  void remove_after(Index index);
  /// Removes the segments that a checkpoint at this entry has made needless, except for the tail.
  void trim(Index checkpoint);
  /// Keeps up to this many bytes of such segments, for members that may ask for their records.
  void keep_tail(std::uint64_t bytes) { tail_bytes_ = bytes; }

 private:
  struct Segment {
    Index first;
    std::uint64_t bytes = 0;
  };
  std::string path_of(Index first) const;
  void cut_after(Index index);
  Result<void> write(Index first, std::string_view effects, std::string_view calls);
  void remove(std::span<const Segment> segments) const;

  files::FileSystem& files_;
  const std::string directory_;
  std::atomic<std::uint64_t> tail_bytes_ = 0;
  std::atomic<std::uint64_t> appended_bytes_ = 0;
  mutable std::mutex mutex_;
  // Guarded by mutex_:
  std::vector<Segment> segments_;
  std::unique_ptr<files::File> open_;  ///< the last of them; nullptr if the next batch begins a new one
  std::atomic<std::uint64_t> last_ = 0;
};

}  // namespace flotilla::state
