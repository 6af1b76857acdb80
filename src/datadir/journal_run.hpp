// Opens the journal before its member runs, and flushes it after the member has stopped.
#pragma once

#include <functional>
#include <memory>

#include "datadir/start.hpp"

namespace flotilla::datadir {

/// Whether the directory was restored from a database with consumers, and has not been started with an archive since.
/// Such a member writes its spool even without Options::journal_dir, so that the consumers lose no events.
bool awaits_archive(files::FileSystem& files, const Options& options, const state::Store& store);

/// Opens the journal in Options::data_dir, and lets it record what the store applies from now on.
Result<std::shared_ptr<journal::Journal>> attach_journal(const Surroundings& surroundings, const Options& options,
                                                         const Identity& identity, state::Store& store, log::Log& log);
/// Returns the `pause` function for replay(), which writes the records of the replayed entries to the spool. `journal`
/// may be nullptr.
std::function<void(bool)> spooling_to(journal::Journal* journal);

// The next two functions run while the member closes. They have a timeout, after which they log a warning.

/// Writes the newest records to the archive. Returns false if they have reached neither the archive nor the spool.
bool finish_journal(journal::Journal& journal, const ClusterId& cluster);
/// Writes a backup to the archive if one is due, and applies the retention rules. Otherwise, a program that always runs
/// only briefly might never get a backup.
void finish_backup(journal::Journal& journal, const ClusterId& cluster, state::Store& store);

/// Returns how many bytes a backup or a compaction must leave free; see journal::DiskBudget. `journal` may be nullptr.
[[nodiscard]] Result<std::uint64_t> reserve_for_optional_work(const journal::Journal* journal, const Options& options);

}  // namespace flotilla::datadir
