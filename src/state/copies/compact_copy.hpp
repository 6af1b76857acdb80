// Copies one transaction of a data file, without the pages that it does not use.
//
// The copy has the pages in the order of the file, so the disk reads and writes large pieces. LMDB's own compacted copy
// follows the trees instead, and waits for one page after the other.
#pragma once

#include <functional>

#include "engine/lmdb/data_file.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "state/copies/snapshot.hpp"

namespace flotilla::state {

struct CompactCopyOptions {
  /// Asked after each piece. If it returns true, the copy pauses three times as long as the piece took, up to 40 ms.
  std::function<bool()> yields = [] { return false; };
  /// The copy stays in the page cache, because it will be used at once.
  bool stays_cached = false;
  /// The copy takes its disk space at the beginning, so that another copy does not count on the same space.
  bool claims_space = false;
  /// Told after each piece which part is done, from 0 to 1.
  std::function<void(double)> progress = [](double) {};
};

/// Writes to the empty file `to` a data file that has only the transaction of `meta`, as LMDB's transaction 1. `from` is
/// best opened with Mode::read_once. Requires: the pages of that transaction are not reused while this runs. Errors:
/// damaged, disk_full, io_error.
[[nodiscard]] Result<Copied> copy_compacted(files::File& from, const MetaPage& meta, files::File& to,
                                            const CompactCopyOptions& options = {});

}  // namespace flotilla::state
