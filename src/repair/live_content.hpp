// Reads the database of a running member, also from another container.
//
// LMDB tells readers apart by their process id, and refuses a process whose id another reader has. That is common among
// containers that share a volume, because each numbers its processes from 1. A child process has another id, so it reads
// instead.
#pragma once

#include <filesystem>

#include "flotilla/error.hpp"
#include "state/copies/content.hpp"

namespace flotilla::repair {

/// Like state::read_live_content(), whatever the id of this process is.
[[nodiscard]] Result<state::Content> live_content(const std::filesystem::path& database);

}  // namespace flotilla::repair
