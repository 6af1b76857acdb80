// Opening a database: a start returns it to its checkpoint, or creates it.
#pragma once

#include <cstddef>
#include <filesystem>
#include <memory>
#include <optional>

#include "engine/lmdb/checkpoint.hpp"
#include "flotilla/error.hpp"
#include "state/rows/sessions.hpp"
#include "state/txn/database.hpp"
#include "state/txn/environment.hpp"
#include "state/values/applied.hpp"

namespace flotilla::state {

/// An open database and the parts of it that are kept in memory.
struct Loaded {
  std::shared_ptr<Database> database;
  Applied applied;
  Sessions sessions;
  Checkpoint checkpoint;
};

/// Opens the database in `options.directory` as of its checkpoint. If there is none, creates the database with its
/// first checkpoint. Ignores `options.back_to`. `sync`: everything that this writes is durable. Errors: see
/// Store::open().
[[nodiscard]] Result<Loaded> load(EnvironmentOptions options, bool sync);

/// The checkpoint to which load() returns the database in `directory`; nullopt if load() would create one. damaged.
[[nodiscard]] Result<std::optional<Checkpoint>> checkpoint_of(const std::filesystem::path& directory,
                                                              files::FileSystem& files = files::posix_file_system());

/// `damaged` unless a database whose newest transaction is `txn_id` includes exactly what `checkpoint` says.
[[nodiscard]] Result<void> check_taken_back(const std::filesystem::path& directory, const Checkpoint& checkpoint,
                                            std::size_t txn_id, const Applied& applied);

/// Adds to an error of the functions above, or of read_content(), what is still true and what to do next. `directory`
/// is that of the database.
Error with_advice(const Error& error, const std::filesystem::path& directory);

/// Whether the database in `directory` is missing, or was created but never used.
[[nodiscard]] Result<bool> is_unused(const std::filesystem::path& directory,
                                     files::FileSystem& files = files::posix_file_system());

}  // namespace flotilla::state
