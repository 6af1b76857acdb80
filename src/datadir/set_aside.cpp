#include "datadir/set_aside.hpp"

#include <string>
#include <system_error>
#include <vector>

#include <fmt/format.h>

#include "datadir/directory_lock.hpp"
#include "datadir/layout.hpp"
#include "datadir/redo_owner.hpp"
#include "journal/spool.hpp"

namespace flotilla::datadir {
namespace {

Result<void> move_durably(files::FileSystem& files, const std::filesystem::path& path,
                          const std::filesystem::path& folder) {
  std::error_code code;
  if (!std::filesystem::exists(std::filesystem::symlink_status(path, code))) return {};
  if (auto removed = files::remove_if_exists(files, folder / path.filename()); !removed) return removed;
  std::filesystem::rename(path, folder / path.filename(), code);
  if (code)
    return fail(Errc::io_error,
                fmt::format("cannot move {} to {}: {}", path.string(), folder.string(), code.message()));
  return files.sync_directory(folder).and_then([&] { return files.sync_directory(path.parent_path()); });
}

}  // namespace

Result<void> set_aside(const std::filesystem::path& data_dir, const Confirm& confirm) {
  files::FileSystem& files = files::posix_file_system();
  const auto lock = DirectoryLock::take(data_dir, files);
  if (!lock) return fail(lock.error());
  for (const std::string_view subcommand : {"recover", "restore", "replay"}) {
    if (!check_finished(files, data_dir, subcommand))
      return fail(Errc::in_use, fmt::format("`flotilla {}` is not finished", subcommand));
  }
  const auto identity = read_identity(files, identity_path(data_dir));
  const auto other = confirm(identity ? std::optional(*identity) : std::nullopt);
  if (!other) return fail(other.error());
  const auto names = files.list(data_dir);
  if (!names) return fail(names.error());
  // The log is moved first and the identity last. If this is interrupted in between, a start refuses the directory
  // because its log is missing, and so never uses a part of the files.
  std::vector<std::string> paths{log_path(data_dir),        state_path(data_dir),          skipped_path(data_dir),
                                 trace_path(data_dir),      former_members_path(data_dir), redo_path(data_dir),
                                 differences_path(data_dir)};
  for (const std::string& name : *names) {
    if (name.starts_with("state.") || name == "rolled_back" || name == journal::spool_name)
      paths.push_back(data_dir / name);
  }
  paths.push_back(identity_path(data_dir));
  const std::filesystem::path folder = set_aside_path(data_dir) + ".tmp";
  Result<void> done = write_expected(files, data_dir, *other);
  if (done) done = files.make_directory(folder);
  for (const std::string& path : paths) {
    if (done) done = move_durably(files, path, folder);
  }
  if (done) done = files::remove_if_exists(files, set_aside_path(data_dir));
  return done.and_then([&] { return files.rename(folder, set_aside_path(data_dir)); });
}

}  // namespace flotilla::datadir
