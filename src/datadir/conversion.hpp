// Calls src/convert during a start, if an earlier release has written the directory.
#pragma once

#include <functional>

#include "datadir/identity.hpp"
#include "files/file.hpp"
#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"

namespace flotilla::datadir {

/// Like read_identity(), but first converts a directory of version 0.1.0. Requires: this process has locked it.
[[nodiscard]] Result<Identity> read_or_convert_identity(files::FileSystem& files, const Options& options,
                                                        const Commands& commands,
                                                        const std::function<void(unsigned percent)>& progress = {});

}  // namespace flotilla::datadir
