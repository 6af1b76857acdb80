// What a member does when its files disappear. It stops, because a restart would not find what it acknowledges. Then it
// saves what it still has open. After a loss in the log, its database is the only copy of the newest commands, so it takes
// a checkpoint, which no other fault allows. Files of the database and the identity are written again.
#pragma once

#include <optional>

#include "datadir/start.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "member/driver/platform.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Returns the fault of a member whose log has failed with `error`. not_found means that the log has lost a file.
Error log_fault(const Error& error);
/// With reduced durability, a disk that fails takes the newest commands with it. Corrects a fault that says otherwise.
Error with_durability(const Error& fault, const Options& options);

/// Returns the fault of a member whose database has lost a file, or its link; nullopt if nothing is lost.
Result<std::optional<Error>> find_lost_database(files::FileSystem& files, const state::Store& store,
                                                const Options& options);

/// Saves what was lost, and reports the outcome in log lines. Requires: no other thread writes to the store.
/// Returns false if a file is still missing, so that the member cannot simply be started again.
bool save_lost_files(files::FileSystem& files, Started& started, const Options& options);
/// Calls save_lost_files() on the apply thread, because the application may never close a member that has stopped.
/// Requires: the member has stopped.
void save_lost_files_soon(const Platform& platform, files::FileSystem& files, Started& started, const Options& options);

/// Returns an error if another directory has taken the place of the member's own (files::PinnedFileSystem).
std::optional<Error> find_other_directory(files::FileSystem& files, const std::filesystem::path& data_dir);

}  // namespace flotilla::member
