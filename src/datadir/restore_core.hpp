// Reads what the consensus core needs at a start.
#pragma once

#include "datadir/data_dir.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"

namespace flotilla::datadir {

/// Sets Started::restored. If the entries after the database do not fit into their memory, the older ones stay on the disk.
[[nodiscard]] Result<void> restore_core(const Options& options, Started& started);

}  // namespace flotilla::datadir
