// Stores buffered writes in LMDB, in the order of their keys.
#pragma once

#include <atomic>

#include "engine/buffer/page_searches.hpp"
#include "engine/buffer/view.hpp"
#include "engine/lmdb/lmdb.hpp"

namespace flotilla::state::buffer {

/// Commits the writes that the view has and LMDB lacks, either all or none. It uses one transaction, so each state of
/// LMDB corresponds to an entry of the log. `reserved` is the handle of the reserved table. `progress` rises from 0
/// towards 1. Returns LMDB's code. Thread: one at a time.
[[nodiscard]] int store_view(MDB_env* env, MDB_dbi reserved, const View& view, PageSearches& searches,
                             std::atomic<double>& progress);

}  // namespace flotilla::state::buffer
