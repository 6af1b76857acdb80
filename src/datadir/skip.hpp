// Decides whether a member may skip an entry, for `flotilla skip` and for Options::skip_entries.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "log/log.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::datadir {

/// What a member knows of an entry.
enum class Standing : std::uint8_t {
  pending,   ///< the log has it, and it was not applied
  awaited,   ///< the log lacks it, but a leader may still send it
  applied,   ///< the log has it, and it was applied. A start runs it again
  included,  ///< the log has it, and the checkpoint includes it
  trimmed,   ///< the checkpoint includes an entry with its index, which the log has no more
  foreign,   ///< another entry is committed at its index
};
/// `checkpoint` is the last entry that the checkpoint includes. Requires: `log` has read its newest mark.
Result<Standing> standing_of(const state::EntryId& id, log::Log& log, Index checkpoint);

/// Returns nullopt if the log lacks the entry.
Result<std::optional<raft::Entry>> logged_entry(log::Log& log, Index index);
/// Says why the member cannot skip an entry that is neither pending nor awaited.
Error cannot_skip(const std::filesystem::path& data_dir, const state::EntryId& id, Standing standing);

/// Says what the member will do about an id in data/skipped whose entry comes after its checkpoint: "skips the entry ...".
std::string effect_of_skip(const state::EntryId& id, log::Log& log, Index checkpoint);

/// Adds Options::skip_entries to data/skipped, and returns all entries that the member skips. Errors: invalid_argument
/// if it has applied one of the new ones; nothing is added then.
Result<state::SkippedEntries> skip_at_start(files::FileSystem& files, const Options& options, log::Log& log,
                                            Index checkpoint);

}  // namespace flotilla::datadir
