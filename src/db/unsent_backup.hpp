// Backups that are sent to a client (Client::backup()) or read by the application (DB::backup()).
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <utility>

#include "files/cancellable_file.hpp"
#include "flotilla/backup.hpp"

namespace flotilla::detail {

class DbImpl;

/// A file in the data directory. It has no name any more, so that its space is free when it is closed.
class BackupFile {
 public:
  BackupFile(std::unique_ptr<files::File> open, std::uint64_t bytes, std::shared_ptr<void> claim_to_copy)
      : claim(std::move(claim_to_copy)), file(std::move(open)), size(bytes) {}
  const std::shared_ptr<void> claim;  ///< see DbImpl::claim_copying()
  const std::unique_ptr<files::File> file;
  const std::uint64_t size;
};

}  // namespace flotilla::detail

namespace flotilla::db {

/// Makes a backup, which needs as much space as the data. Calls `done` on a thread of the database that may wait for the
/// disk. `claim`: see DbImpl::claim_copying().
void make_backup(detail::DbImpl& db, std::shared_ptr<void> claim, std::function<void(Result<Backup>)> done,
                 files::Cancelled cancelled = {});

/// Removes what backups have left in the data directory, because the process ended.
void remove_unsent_backups(const std::filesystem::path& data_dir);

}  // namespace flotilla::db
