// The file data/node holds the identity of this member. A new version is written to a temporary file and synced before
// it replaces the old one. Every start verifies the checksum.
#pragma once

#include <cstdint>
#include <iterator>
#include <string>
#include <vector>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::datadir {

struct Identity {
  ClusterId cluster_id;
  NodeId node_id;
  std::uint64_t incarnation = 0;  ///< increased and stored durably at every start, before the first message
  /// Random numbers of the newest starts, beginning with the current one. If a copy of the directory is started, its
  /// numbers differ from then on.
  std::vector<std::uint64_t> sessions;

  std::vector<std::uint64_t> earlier_sessions() const { return {std::next(sessions.begin()), sessions.end()}; }

  friend bool operator==(const Identity&, const Identity&) = default;
};

inline constexpr std::size_t sessions_kept = 100;
/// Records a new start of this member.
void begin_run(Identity& identity, std::uint64_t session);
/// Undoes begin_run() after a start that failed before it sent any message. No other member knows of that start.
void forget_run(Identity& identity);

/// Errors: not_found if the file does not exist; damaged; version_unsupported.
[[nodiscard]] Result<Identity> read_identity(files::FileSystem& files, const std::string& path);
[[nodiscard]] Result<void> write_identity(files::FileSystem& files, const std::string& path, const Identity& identity);

}  // namespace flotilla::datadir
