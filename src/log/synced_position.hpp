// A file beside the segments that says how much of the log is durable. FORMAT.md#synced
//
// The file is written after each sync of the log, but never synced itself. So it costs almost nothing, and it is exact
// as long as the machine runs. After a killed process it tells a log that lost its end from one that was torn while it
// was written. After a power loss it may name an older block, but what it says is still true.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/digest_at.hpp"
#include "files/file.hpp"

namespace flotilla::log {

struct SyncedPosition {
  std::uint64_t stream = 0;  ///< id of the log; 0: the position is unknown
  std::uint64_t number = 0;  ///< this block and all before it are durable
};

inline constexpr std::size_t synced_position_bytes = 32;

std::string synced_position_path(const std::string& directory);
std::array<char, synced_position_bytes> encode(const SyncedPosition& position) noexcept;

/// The file and its name are durable when this returns.
[[nodiscard]] Result<void> create_synced_position(files::FileSystem& files, const std::string& directory,
                                                  const SyncedPosition& position);
/// With `end`, the newest block of the log, it also reads a position whose write has stopped part-way.
/// Errors: not_found if the file is missing or too short; damaged if its checksum is wrong.
[[nodiscard]] Result<SyncedPosition> read_synced_position(files::FileSystem& files, const std::string& directory,
                                                          const SyncedPosition& end = {});
/// The newest entry that this member has applied. It follows the position in the same file, and may be missing.
struct AppliedPosition {
  std::uint64_t stream = 0;
  Term term;
  DigestAt mark;
};

inline constexpr std::size_t applied_position_bytes = 36;

std::array<char, applied_position_bytes> encode(const AppliedPosition& position) noexcept;
/// nullopt: it is incomplete, or its checksum is wrong.
std::optional<AppliedPosition> decode_applied_position(std::string_view bytes);

}  // namespace flotilla::log
