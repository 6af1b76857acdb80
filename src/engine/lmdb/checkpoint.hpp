// The checkpoint is the transaction that a start takes the database back to (FORMAT.md). All of its pages are durable, and
// stay as they are until the next checkpoint is durable.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>

#include "engine/lmdb/data_file.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::state {

/// Where a new checkpoint keeps its pages.
enum class CheckpointKind : std::uint8_t {
  /// In the data file. Until the next checkpoint, LMDB cannot reuse any page that it replaces, and the disk has to write
  /// all of them. This is cheaper if a small part of the database changes.
  in_place,
  /// In a compacted copy. The data file is not synced, and LMDB reuses its pages at once. This is cheaper if the same
  /// pages change again and again.
  copy,
};

struct Checkpoint {
  Index index;  ///< the last entry that the transaction includes
  Term term;    ///< of that entry
  /// The database was received as a snapshot. A start may have to reset the log to begin after it.
  bool installed = false;
  MetaPage meta;
  /// Which of two copies has the pages, 1 or 2. With 0, the data file has them.
  std::uint8_t copy = 0;
};

/// The file in `directory` that describes its checkpoint.
std::filesystem::path checkpoint_path(const std::filesystem::path& directory);
/// The file in `directory` that has the pages of a checkpoint; see Checkpoint::copy.
std::filesystem::path pages_path(const std::filesystem::path& directory, std::uint8_t copy);
/// Opens that file for reading. damaged: it is missing.
[[nodiscard]] Result<std::unique_ptr<files::File>> open_pages(const std::filesystem::path& directory,
                                                              const Checkpoint& checkpoint, files::FileSystem& files);

/// Reads the checkpoint of the database in `directory`. Errors: not_found, damaged.
[[nodiscard]] Result<Checkpoint> read_checkpoint(const std::filesystem::path& directory,
                                                 files::FileSystem& files = files::posix_file_system());

/// Replaces the previous checkpoint; with `sync`, durably. After disk_full the previous one is in force. After any other
/// error either may be.
[[nodiscard]] Result<void> write_checkpoint(const std::filesystem::path& directory, const Checkpoint& checkpoint,
                                            bool sync, files::FileSystem& files = files::posix_file_system());

}  // namespace flotilla::state
