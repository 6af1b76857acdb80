// The empty file data/journaled records that the member's last run wrote a journal. With it, a start notices that
// Options::journal_dir was forgotten, which would make consumers lose events.
#pragma once

#include <filesystem>
#include <string>

#include "datadir/layout.hpp"
#include "files/file.hpp"
#include "flotilla/options.hpp"
#include "state/store.hpp"

namespace flotilla::datadir {

/// Fails with invalid_argument if this start would end a journal while the database has consumers.
[[nodiscard]] Result<void> check_journal_continues(files::FileSystem& files, const Options& options,
                                                   const state::Store& store);

/// Creates or removes the file, to match Options::journal_dir. Requires: check_journal_continues() has succeeded for
/// the replayed database.
void update_journal_marker(files::FileSystem& files, const Options& options);

}  // namespace flotilla::datadir
