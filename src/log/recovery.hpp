// Recovery reads what the segments on disk say, and changes nothing. FORMAT.md#recovery has the rules.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/digest_at.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "log/format.hpp"
#include "log/log_map.hpp"
#include "log/log_options.hpp"
#include "raft/ready.hpp"

namespace flotilla::log {

struct SegmentFile {
  std::uint64_t id = 0;
  std::uint64_t bytes = 0;
};

/// The longest chain of good blocks that starts at the oldest segment.
struct Chain {
  std::uint64_t stream = 0;           ///< id of the log; 0: no block was found
  std::uint64_t number = 0;           ///< the newest good block; 0: none
  std::uint32_t crc = 0;              ///< checksum of the newest good block
  std::uint64_t durable_through = 0;  ///< the newest block that is known to be durable
  raft::HardState hard_state;
  Index commit_index;
  std::vector<DigestAt> marks;  ///< see Log::Recovered
  LogMap map;

  std::deque<SegmentFile> segments;  ///< the segments that hold blocks of the chain, oldest first
  std::vector<SegmentFile> dead;     ///< later segments without a good block, up to the last that is not all zeros
  std::vector<SegmentFile> unused;   ///< later segments that hold only zeros
  std::uint64_t end_offset = 0;      ///< where the chain ends in the last of `segments`, unless it is torn
  bool torn = false;                 ///< the chain is followed by something other than zeros
  bool idle = false;                 ///< the newest block changed nothing
  bool lacks_synced = false;  ///< the file `synced` is missing or damaged, so the log may have lost its end unnoticed
  struct Place {
    std::uint64_t number = 0;
    std::uint64_t segment = 0;
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
  };
  std::deque<Place> unsynced;  ///< good blocks that are not known to be durable, oldest first
};

/// A segment, and its first block if the header of that block is valid.
struct SegmentStart {
  SegmentFile segment;
  std::optional<BlockHeader> first;
};

/// Lists the segments as they are now, oldest first. The log may be in use or damaged.
Result<std::vector<SegmentStart>> list_segments(files::FileSystem& files, const std::string& directory,
                                                const BlockLayout& layout = {});

/// Whether a log without the file `synced` is damaged. `none`: its format has no such file.
enum class SyncedFile : std::uint8_t { required, optional, none };

/// Errors: `damaged` with the file, the offset and what was found there; version_unsupported; io_error.
Result<Chain> walk(files::FileSystem& files, const LogOptions& options, SyncedFile synced = SyncedFile::required);

/// Returns the undamaged parts of a log, oldest first. Each is only good for Log::read_only().
/// Errors: version_unsupported, io_error.
Result<std::vector<Chain>> readable_parts(files::FileSystem& files, const LogOptions& options);

}  // namespace flotilla::log
