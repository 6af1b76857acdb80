// Checks the behavior of an LMDB version that Flotilla was not tested with, on a scratch database in memory.
#pragma once

#include "flotilla/error.hpp"

namespace flotilla::state {

/// Returns version_unsupported unless LMDB splits pages as splits.hpp predicts, and keeps changed pages as
/// changed_pages.hpp and KeptViews expect. Thread: any.
[[nodiscard]] Result<void> probe_lmdb();

}  // namespace flotilla::state
