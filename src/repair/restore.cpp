#include "repair/restore.hpp"

#include <string>
#include <vector>

#include <fmt/format.h>

#include "convert/converted_copy.hpp"
#include "convert/earlier_content.hpp"
#include "datadir/directory_lock.hpp"
#include "datadir/layout.hpp"
#include "journal/lineage.hpp"
#include "journal/spool.hpp"
#include "repair/restored_access.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/copies/snapshot.hpp"

namespace flotilla::repair {
namespace {

/// Whether make_member() may have created this name in the data directory.
bool is_own(std::string_view name) {
  if (name.ends_with(".tmp")) name.remove_suffix(4);
  const bool is_database = name.starts_with("state.") && name.find_first_not_of("0123456789", 6) == name.npos;
  return is_database || name == datadir::state_name || name == "state.link" || name == datadir::log_name ||
         name == datadir::identity_name || name == journal::lineage_name || name == journal::spool_name;
}

/// Checks that the directory is missing or empty, or holds only what an interruption of the same verb has left.
Result<void> check_unused(files::FileSystem& files, const std::filesystem::path& data_dir, std::string_view verb) {
  auto names = files.list(data_dir);
  if (!names && names.error() == Errc::not_found) return {};
  if (!names) return fail(names.error());
  const std::string unfinished = std::filesystem::path(datadir::unfinished_path(data_dir, verb)).filename();
  if (std::erase(*names, unfinished) > 0) std::erase_if(*names, is_own);
  std::erase(*names, unfinished + ".tmp");
  std::erase(*names, datadir::lock_name);
  std::erase(*names, "lost+found");  // a new file system has it
  if (names->empty()) return {};
  return fail(Errc::invalid_argument,
              fmt::format("{} is not empty (it has {}), and was not changed; name a new or empty directory",
                          data_dir.string(), names->front()));
}

/// Removes what make_member() has created. A crash leaves a directory in which no member can start.
Result<void> clear(files::FileSystem& files, const std::filesystem::path& data_dir, std::string_view verb) {
  const std::filesystem::path unfinished = datadir::unfinished_path(data_dir, verb);
  const auto names = files.list(data_dir);
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    if (!is_own(name)) continue;
    if (auto removed = files.remove(data_dir / name); !removed) return removed;
  }
  if (auto synced = files.sync_directory(data_dir); !synced) return synced;
  if (auto removed = files::remove_if_exists(files, unfinished); !removed) return removed;
  return files.sync_directory(data_dir);
}

Result<void> make_member(const datadir::Surroundings& surroundings, const std::filesystem::path& data_dir,
                         const MakeDatabase& make_database, const std::function<std::uint64_t()>& origin) {
  const auto directory = state::Directory::create(data_dir, true, surroundings.files);
  if (!directory) return fail(directory.error());
  const auto time = make_database(directory->path());
  if (!time) return fail(time.error());
  if (origin) return datadir::make_unformed(surroundings, data_dir, origin());
  return datadir::make_only_voter(surroundings, data_dir, {}, *time);
}

}  // namespace

Result<void> unpack(files::FileSystem& files, const std::filesystem::path& file, const state::Backup& backup,
                    const std::filesystem::path& directory, const state::OnRead& progress) {
  const auto source = files.open(file, files::FileSystem::Mode::read);
  if (!source) return fail(source.error());
  const auto meta = state::read_meta_page(**source);
  const auto format =
      meta.and_then([&](const state::MetaPage& read) { return convert::earlier_format(**source, read); });
  if (!format && format.error() != Errc::damaged) return fail(format.error());
  if (format && *format) {
    const auto copy = [&](files::File& data, const state::MetaPage& verified) {
      return convert::copy_converted(data, verified, **format, files, {.directory = directory, .installed = true});
    };
    return state::verify_backup(files, file, backup, progress, copy).map([](const state::Content&) {});
  }
  auto writer = state::SnapshotWriter::create(
      {.directory = directory, .bytes = backup.bytes, .hash = backup.hash, .files = &files});
  if (!writer) return fail(writer.error());
  const auto write = [&](std::string_view part) { return writer->write(part); };
  if (auto written = state::read_data(**source, backup, progress, write); !written) return written;
  const auto finished = writer->finish();
  if (finished) return {};
  return fail(finished.error() == Errc::damaged ? state::damaged_backup(file, finished.error().message())
                                                : finished.error());
}

Result<void> record_restore(files::FileSystem& files, const std::filesystem::path& data_dir,
                            const state::Backup& backup) {
  return journal::write_lineage(files, data_dir,
                                {{journal::Fork::Kind::restore, backup.cluster_id, backup.index, backup.time}});
}

Result<void> make_cluster(const datadir::Surroundings& surroundings, const std::filesystem::path& data_dir,
                          std::string_view verb, const MakeDatabase& make_database,
                          const std::function<std::uint64_t()>& origin) {
  files::FileSystem& files = surroundings.files;
  if (auto unused = check_unused(files, data_dir, verb); !unused) return unused;
  if (auto apart = datadir::check_not_nested(data_dir); !apart) return apart;
  if (auto made = datadir::make_durably(files, data_dir); !made) return made;
  const auto lock = datadir::DirectoryLock::take(data_dir, files);
  if (!lock) return fail(lock.error());
  // Another process may have used the directory before this one locked it.
  if (auto unused = check_unused(files, data_dir, verb); !unused) return unused;
  if (auto cleared = clear(files, data_dir, verb); !cleared) return cleared;
  if (auto begun = datadir::begin_change(files, data_dir, verb, "Run it again"); !begun) return begun;
  if (auto made = make_member(surroundings, data_dir, make_database, origin); !made) {
    static_cast<void>(clear(files, data_dir, verb));
    return made;
  }
  return datadir::end_change(files, data_dir, verb);
}

Result<state::Backup> restore(const datadir::Surroundings& surroundings, const std::filesystem::path& file,
                              const std::filesystem::path& data_dir, const state::OnRead& progress) {
  auto backup = state::read_backup(surroundings.files, file);
  if (!backup) return backup;
  std::uint64_t origin = backup->hash.high;
  const auto make_database = [&](const std::filesystem::path& directory) -> Result<std::uint64_t> {
    return unpack(surroundings.files, file, *backup, directory, progress)
        .and_then([&] { return suspend_access(surroundings.files, data_dir, directory); })
        .map([&](const std::optional<DigestAt>& amended) { origin ^= amended ? amended->digest : 0; })
        .and_then([&] { return record_restore(surroundings.files, data_dir, *backup); })
        .map([&] { return backup->time; });
  };
  if (auto made = make_cluster(surroundings, data_dir, "restore", make_database, [&] { return origin; }); !made)
    return fail(made.error());
  return backup;
}

}  // namespace flotilla::repair
