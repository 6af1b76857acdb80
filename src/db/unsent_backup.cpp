#include "db/unsent_backup.hpp"

#include <future>
#include <random>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "db/db_impl.hpp"

namespace flotilla {
namespace db {
namespace {

constexpr std::string_view name_begin = "unsent-backup-";
constexpr std::string_view unfinished = ".unfinished";
constexpr std::size_t digits = 8;

bool is_unsent_backup(std::string_view name) {
  if (name.ends_with(unfinished)) name.remove_suffix(unfinished.size());
  return name.size() == name_begin.size() + digits && name.starts_with(name_begin) &&
         name.find_first_not_of("0123456789abcdef", name_begin.size()) == std::string_view::npos;
}

Result<Backup> open_and_remove(const std::filesystem::path& path, Job::CopyPermit room) {
  files::FileSystem& files = files::posix_file_system();
  auto file = files.open(path, files::FileSystem::Mode::read_once);
  static_cast<void>(files.remove(path));
  if (!file) return fail(file.error());
  const auto size = (*file)->size();
  if (!size) return fail(size.error());
  return Backup(std::make_shared<detail::BackupFile>(std::move(*file), *size, std::move(room)));
}

Result<Backup> write_backup(detail::DbImpl& db, const JobLimits& terms, Job::CopyPermit room) {
  std::random_device device;
  const std::filesystem::path path =
      db.options().data_dir / fmt::format("{}{:0{}x}", name_begin, std::uint32_t{device()}, digits);
  auto promise = std::make_shared<std::promise<Result<void>>>();
  auto future = promise->get_future();
  db.backup_inside(
      path, [promise = std::move(promise)](Result<void> made) { promise->set_value(std::move(made)); },
      [terms] { return terms.stop_reason().has_value(); });
  const Result<void> made = future.get();
  return made ? open_and_remove(path, std::move(room)) : fail(made.error());
}

}  // namespace

void make_backup(detail::DbImpl& db, Job::Kind kind, CompletionOf<Backup> done, detail::Abandoned abandoned) {
  db.jobs().submit({.kind = kind,
                    .limits = {.abandoned = std::move(abandoned)},
                    .run = [&db, done](const JobLimits& terms,
                                       Job::CopyPermit room) { done(write_backup(db, terms, std::move(room))); },
                    .fail = [done](const Error& why) { done(fail(why)); }});
}

void remove_unsent_backups(const std::filesystem::path& data_dir) {
  files::FileSystem& files = files::posix_file_system();
  const auto names = files.list(data_dir);
  if (!names) return;
  for (const std::string& name : *names) {
    if (is_unsent_backup(name)) static_cast<void>(files.remove(data_dir / name));
  }
}

}  // namespace db

Backup::Backup(std::shared_ptr<detail::BackupFile> file) : file_(std::move(file)) {}
Backup::Backup(Backup&&) noexcept = default;
Backup& Backup::operator=(Backup&&) noexcept = default;
Backup::~Backup() = default;

std::uint64_t Backup::size() const noexcept {
  return file_->size;
}

Result<Bytes> Backup::read(std::uint64_t offset, std::size_t count) const {
  return file_->file->read_at(offset, count);
}

}  // namespace flotilla
