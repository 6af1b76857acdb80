#include "member/other_databases.hpp"

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "state/checkpoint.hpp"
#include "state/environment.hpp"

namespace flotilla::member {

std::optional<std::string> name_to_keep(files::FileSystem& files, const std::filesystem::path& leftover,
                                        Index last_index) {
  if (!state::Directory::is_database(leftover.filename().string())) return std::nullopt;
  const auto checkpoint = state::read_checkpoint(leftover, files);
  if (!checkpoint || checkpoint->installed || checkpoint->index <= last_index) return std::nullopt;
  std::string name = fmt::format("{}.kept", leftover.filename().string());
  while (files.exists(leftover.parent_path() / name).value_or(false)) name += ".kept";
  return name;
}

std::vector<std::string> warnings_about_kept(files::FileSystem& files, const std::filesystem::path& data_dir) {
  std::vector<std::string> warnings;
  for (const std::string& name : files.list(data_dir).value_or(std::vector<std::string>())) {
    if (!name.starts_with("state.") || !name.ends_with(".kept")) continue;
    warnings.push_back(fmt::format(
        "{} may have data that this member lacks. See \"After old files were copied back\" in docs/recovery.md",
        (data_dir / name).string()));
  }
  return warnings;
}

Result<void> remove_other_databases(files::FileSystem& files, const Options& options, const Started& started) {
  const auto found = state::Directory::look(options.data_dir, files);
  if (!found) return fail(found.error());
  for (const std::string& warning : warnings_about_kept(files, options.data_dir))
    log_line(options.log_sink, LogLevel::warning, "{}", warning);
  if (found->leftovers.empty()) return {};
  const bool is_wrong = started.needs_copy || started.store->damage() ||
                        files.exists(state::divergence_marker(started.directory->path())).value_or(true);
  for (const std::string& name : found->leftovers) {
    const std::filesystem::path path = options.data_dir / name;
    if (const auto kept = name_to_keep(files, path, started.log->last_index())) {
      if (auto renamed = files.rename(path, options.data_dir / *kept); !renamed) return renamed;
      if (auto synced = files.sync_directory(options.data_dir); !synced) return synced;
      log_line(options.log_sink, LogLevel::warning,
               "{} has entries that the log lacks, so it was renamed to {}. The member runs without them. See \"After "
               "old files were copied back\" in docs/recovery.md",
               path.string(), *kept);
    } else if (is_wrong) {
      log_line(options.log_sink, LogLevel::warning,
               "{} is not in use, but was kept, because it may be sound. If another member has the right data, you can "
               "delete it",
               path.string());
    } else {
      if (auto removed = files.remove(path); !removed) return removed;
      log_line(options.log_sink, LogLevel::info, "removed {}, which was not in use", path.string());
    }
  }
  return {};
}

}  // namespace flotilla::member
