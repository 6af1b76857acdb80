// Decides whether a member may skip an entry, for `flotilla skip` and for Options::skip_entries.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "datadir/directory_lock.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "log/log.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::member {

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

/// Says what the member will do about an id in data/skipped whose entry comes after its checkpoint: "skips the entry ...".
std::string effect_of_skip(const state::EntryId& id, log::Log& log, Index checkpoint);

/// Adds Options::skip_entries to data/skipped, and returns all entries that the member skips. Errors: invalid_argument
/// if it has applied one of the new ones; nothing is added then.
Result<state::SkippedEntries> skip_at_start(files::FileSystem& files, const Options& options, log::Log& log,
                                            Index checkpoint);

/// The directory of a member that does not run. No member can start there while this exists.
class StoppedMember {
 public:
  /// Errors: in_use, not_found, or what is wrong with the log, the checkpoint or data/skipped.
  static Result<StoppedMember> open(const std::filesystem::path& data_dir);

  struct Command {
    state::EntryId entry;
    std::string label;
  };
  /// Returns nullopt if the log has no command at this index.
  std::optional<Command> command_at(Index index);
  bool skips(const state::EntryId& id) const { return skipped_.contains(id); }
  /// Returns invalid_argument unless the entry is skipped, pending or awaited. Changes nothing.
  [[nodiscard]] Result<void> check(const state::EntryId& id);
  /// Adds the entry to data/skipped. Requires: check() has accepted it.
  [[nodiscard]] Result<void> skip(const state::EntryId& id);
  const std::filesystem::path& directory() const { return directory_; }

 private:
  StoppedMember(std::filesystem::path data_dir, DirectoryLock lock)
      : directory_(std::move(data_dir)), lock_(std::move(lock)) {}

  std::filesystem::path directory_;
  DirectoryLock lock_;
  std::unique_ptr<log::Log> log_;
  Index checkpoint_;
  state::SkippedEntries skipped_;
};

}  // namespace flotilla::member
