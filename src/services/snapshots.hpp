// Snapshots bring a follower up to date when the leader's log no longer reaches back far enough. The leader makes a
// compacted copy of its database and sends it on a connection of its own. The consensus cores of the two members decide
// whether and when the received snapshot is installed. net/PROTOCOL.md#snapshots
#pragma once

#include <cstdint>

#include "raft/ready.hpp"
#include "services/service.hpp"
#include "state/store.hpp"

namespace flotilla::services {

inline constexpr Tag snapshots_tag = 0x02;
inline constexpr std::uint8_t snapshot_begin_frame = 1;
inline constexpr std::uint8_t snapshot_chunk_frame = 2;
inline constexpr std::uint8_t snapshot_answer_frame = 3;
inline constexpr std::size_t snapshot_chunk_bytes = 256u << 10;
inline constexpr std::uint64_t snapshot_window_bytes = 8 * snapshot_chunk_bytes;
/// A transfer ends if it makes no progress for this long. The time to make the copy does not count. A copy is kept this
/// long for the next receiver, and a received snapshot until the core installs it.
inline constexpr Duration snapshot_patience = std::chrono::seconds(60);

/// Replaces the limits of `context` with those of this service.
Context with_snapshot_limits(Context context);

raft::SnapshotMeta meta_of(const state::Applied& applied);

}  // namespace flotilla::services
