// Reads entries back from the segments of an open log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "log/format.hpp"
#include "log/log_map.hpp"
#include "log/log_options.hpp"
#include "log/read_buffer.hpp"
#include "log/segments.hpp"
#include "raft/entry.hpp"

namespace flotilla::log {

/// Serves one call of Log::read(). Every header and record is checked again, because the disk may have changed since
/// recovery read it.
class LogReader {
 public:
  /// `stream` is the id that every block of this log carries.
  LogReader(Segments& segments, const LogMap& map, std::uint64_t stream, const LogOptions& options)
      : segments_(segments),
        map_(map),
        stream_(stream),
        payload_bytes_max_(options.payload_bytes_max),
        layout_(options.layout) {}

  /// See Log::read(). Requires: first >= map.first_index().
  Result<std::vector<raft::Entry>> read(Index first, std::size_t bytes_max);

 private:
  Result<void> read_run(const Mark& mark);
  Result<BlockHeader> header_at(ReadBuffer& buffer, std::uint64_t segment, std::uint64_t at) const;
  Result<raft::Entry> record_at(ReadBuffer& buffer, std::uint64_t segment, std::uint64_t at) const;
  bool take(raft::Entry entry);

  Segments& segments_;
  const LogMap& map_;
  const std::uint64_t stream_;
  const std::size_t payload_bytes_max_;
  const BlockLayout layout_;

  Index wanted_;               ///< the next entry to return
  std::size_t bytes_max_ = 0;  ///< of records
  std::size_t bytes_ = 0;      ///< of the records in entries_
  bool full_ = false;
  std::vector<raft::Entry> entries_;
};

}  // namespace flotilla::log
