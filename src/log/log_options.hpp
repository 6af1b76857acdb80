// What the log and its parts are told when it is opened.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "flotilla/options.hpp"
#include "log/format.hpp"
#include "raft/entry.hpp"

namespace flotilla::log {

struct LogOptions {
  std::string directory;
  /// Largest size of a segment, rounded up to a multiple of 512. The segments of a short log are smaller. A block that
  /// is larger than this gets a segment of its own size.
  std::size_t segment_bytes = Options().segment_bytes;
  std::size_t payload_bytes_max = raft::payload_bytes_limit;
  /// On: a thread of the log fills the next segment with zeros ahead of time. Off (in the simulator): a segment is
  /// created when it is needed.
  bool prepare_ahead = true;
  /// On: a group is durable when append() returns. Off: a group is durable once sync() has returned or its segment is
  /// full. A power loss then takes the newest groups.
  bool sync_each_group = true;
  /// Off: if the directory holds no block, open() changes nothing, and returns a log that refuses all calls.
  bool creates = true;
  /// Id of a new log, which no other log has. 0: drawn at random.
  std::uint64_t stream_id = 0;
  /// For walk() and Log::read_only().
  BlockLayout layout = {};
};

/// How much of the log a trim keeps although it is not needed. The lower limit applies.
struct Trailing {
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
};

}  // namespace flotilla::log
