// Decides whether a start may use the redo log (state/apply/redo_log.hpp) that it finds in data/redo.
//
// The records count only while every run of the member has kept them. Release 1.2 ignores them and runs the commands again, so
// it may have given other answers. The file data/redo/owner therefore names the last run, which must still be the last one in
// the identity.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>

#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "files/file.hpp"
#include "flotilla/options.hpp"
#include "state/apply/redo_log.hpp"

namespace flotilla::datadir {

/// Whether the segments belong to the last run of `identity`.
bool owns_redo_log(files::FileSystem& files, const Options& options, const Identity& identity);
/// Removes the segments unless they do.
std::shared_ptr<state::RedoLog> open_redo_log(files::FileSystem& files, const Options& options,
                                              const Identity& identity);
/// Passes the redo log on to the newest run of `identity`. Call it before that identity is stored. The previous run stays an owner,
/// because the start may end in between.
void pass_on_redo_log(files::FileSystem& files, const Options& options, const Identity& identity);
/// Durably makes the next start run the commands again.
[[nodiscard]] Result<void> void_redo_log(files::FileSystem& files, const std::filesystem::path& data_dir);

}  // namespace flotilla::datadir
