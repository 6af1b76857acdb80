#include "datadir/inherited_files.hpp"

#include <string>
#include <vector>

#include "datadir/skipped_file.hpp"
#include "datadir/start.hpp"
#include "log/format.hpp"
#include "log/synced_position.hpp"
#include "member/cluster/second_cluster.hpp"
#include "state/lmdb/checkpoint.hpp"

namespace flotilla::member {

Result<void> sync_inherited_files(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const std::filesystem::path log = log_path(data_dir);
  const std::filesystem::path state = state_path(data_dir);
  // The start writes the identity again. Of the markers, only the names matter.
  std::vector<std::string> paths{log::synced_position_path(log), state::checkpoint_path(state),
                                 former_members_path(data_dir), expected_path(data_dir), skipped_path(data_dir)};
  const auto names = files.list(log);
  if (!names) return fail(names.error());
  for (const std::string& name : *names) {
    if (log::segment_id(name)) paths.push_back(log / name);
  }
  // If the checkpoint has a copy of its pages, the data file is rebuilt at each start, and needs no sync.
  const auto checkpoint = state::read_checkpoint(state, files);
  if (checkpoint) {
    paths.push_back(state::pages_path(state, checkpoint->copy));
  } else if (checkpoint.error() != Errc::not_found && checkpoint.error() != Errc::damaged) {
    return fail(checkpoint.error());
  }
  for (const std::string& path : paths) {
    const auto file = files.open(path, files::FileSystem::Mode::read);
    if (!file && file.error() == Errc::not_found) continue;
    if (!file) return fail(file.error());
    if (auto synced = (*file)->sync(); !synced) return synced;
  }
  return files.sync_directory(log);  // opening the database syncs the other directories
}

}  // namespace flotilla::member
