#include "datadir/other_databases.hpp"

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::datadir {

std::optional<std::string> name_to_keep(files::FileSystem& files, const std::filesystem::path& leftover,
                                        Index last_index) {
  if (!state::Directory::is_database(leftover.filename().string())) return std::nullopt;
  const auto checkpoint = state::read_checkpoint(leftover, files);
  if (!checkpoint && files.list(leftover).map(&std::vector<std::string>::empty).value_or(false)) return std::nullopt;
  if (checkpoint && (checkpoint->installed || checkpoint->index <= last_index)) return std::nullopt;
  std::string name = fmt::format("{}.kept", leftover.filename().string());
  while (files.exists(leftover.parent_path() / name).value_or(false)) name += ".kept";
  return name;
}

std::vector<std::string> warnings_about_kept(files::FileSystem& files, const std::filesystem::path& data_dir) {
  std::vector<std::string> warnings;
  for (const auto& path : state::Directory::kept(data_dir, files)) {
    warnings.push_back(fmt::format(
        "{} may have data that this member lacks. See \"After old files were copied back\" in docs/recovery.md",
        path.string()));
  }
  return warnings;
}

Result<void> remove_other_databases(files::FileSystem& files, const Options& options, const Opened& started,
                                    bool needs_copy) {
  const auto others = started.directory->unused();
  if (others.empty()) return {};
  const bool is_wrong = needs_copy || started.store->disk().damage() ||
                        files.exists(state::divergence_marker(started.directory->path())).value_or(true);
  for (const std::filesystem::path& path : others) {
    if (const auto kept = name_to_keep(files, path, started.log->last_index())) {
      if (auto renamed = files.rename(path, options.data_dir / *kept); !renamed) return renamed;
      if (auto synced = files.sync_directory(options.data_dir); !synced) return synced;
      log_line(options.log_sink, LogLevel::warning,
               "{} may have entries that the log lacks, so it was renamed to {}. The member runs without them",
               path.string(), *kept);
    } else if (!is_wrong) {
      if (auto removed = state::Directory::remove_database(path, files); !removed) return removed;
      log_line(options.log_sink, LogLevel::info, "removed {}, which was not in use", path.string());
    }
  }
  return {};
}

Error with_room_of_others(const Error& full, files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto found = state::Directory::look(data_dir, files);
  if (!found) return full;
  std::vector<std::filesystem::path> unused;
  for (const std::string& name : found->leftovers) unused.push_back(data_dir / name);
  return state::Directory::with_unused(full, unused, data_dir, files);
}

void warn_about_other_databases(files::FileSystem& files, const Options& options, const Opened& started) {
  for (const std::string& warning : warnings_about_kept(files, options.data_dir))
    log_line(options.log_sink, LogLevel::warning, "{}", warning);
  for (const std::filesystem::path& path : started.directory->unused()) {
    log_line(options.log_sink, LogLevel::warning,
             "{} is not in use, but was kept, because it may have data that this member lacks. If the cluster has all "
             "data, you can delete it",
             path.string());
  }
}

}  // namespace flotilla::datadir
