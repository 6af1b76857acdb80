// What happens to a journal before its member runs, and after it has stopped.
#pragma once

#include <functional>
#include <memory>

#include "datadir/start.hpp"

namespace flotilla::datadir {

/// Whether the directory was restored with consumers, and has had no archive since. It then fills its spool even without one.
bool awaits_archive(files::FileSystem& files, const Options& options, const state::Store& store);

/// Opens the journal in Options::data_dir, and lets it record what the store applies from now on.
Result<std::shared_ptr<journal::Journal>> attach_journal(const Surroundings& surroundings, const Options& options,
                                                         const Identity& identity, state::Store& store, log::Log& log);
/// The `pause` for replay(). `journal` may be nullptr.
std::function<void(bool)> spooling_to(journal::Journal* journal);

// The next two give up after a while, with a warning.

/// Takes the newest records to the archive. Returns false if they are neither there nor in the spool.
bool finish_journal(journal::Journal& journal, const ClusterId& cluster);
/// Makes a backup if one is due, because the runs of a program may all be too short for that.
void finish_backup(journal::Journal& journal, const ClusterId& cluster, state::Store& store);

}  // namespace flotilla::datadir
