// Backups that are sent to a client (Client::backup()) or read by the application (DB::backup()).
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <utility>

#include "db/threads/job_queue.hpp"
#include "files/file.hpp"
#include "flotilla/backup.hpp"

namespace flotilla::detail {

class DbImpl;

/// A file in the data directory. It has no name any more, so that its space is free when it is closed.
class BackupFile {
 public:
  BackupFile(std::unique_ptr<files::File> open, std::uint64_t bytes, db::Job::CopyPermit taken)
      : room(std::move(taken)), file(std::move(open)), size(bytes) {}
  const db::Job::CopyPermit room;
  const std::unique_ptr<files::File> file;
  const std::uint64_t size;
};

}  // namespace flotilla::detail

namespace flotilla::db {

/// Makes a backup in a job of this kind. It needs as much space as the data. `done` runs on any thread.
void make_backup(detail::DbImpl& db, Job::Kind kind, CompletionOf<Backup> done, detail::Abandoned abandoned = {});

/// Removes what backups have left in the data directory, because the process ended.
void remove_unsent_backups(const std::filesystem::path& data_dir);

}  // namespace flotilla::db
