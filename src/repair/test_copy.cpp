#include "repair/test_copy.hpp"

#include <fmt/format.h>

#include "datadir/directory_lock.hpp"
#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "datadir/test_copy.hpp"
#include "repair/doctor.hpp"

namespace flotilla::repair {

Result<void> make_test_copy(const std::filesystem::path& data_dir) {
  files::FileSystem& files = files::posix_file_system();
  if (files.exists(datadir::test_copy_marker_path(data_dir)).value_or(false)) return {};
  const auto identity = datadir::read_identity(files, datadir::identity_path(data_dir));
  if (!identity && identity.error() == Errc::not_found)
    return fail(Errc::not_found, fmt::format("{} is not a copy of a data directory", data_dir.string()));
  if (!identity) return fail(identity.error());
  // The files of a running member do not show its present configuration.
  if (const auto unused = datadir::DirectoryLock::take(data_dir, files); !unused) return fail(unused.error());
  // A restored directory has yet to form its cluster, and takes no notice of the members in its data.
  if (identity->cluster_id.low != 0) {
    const Examination found = examine(data_dir, {});
    if (!found.sound()) return fail(found.problems.front().error);
    if (found.configuration.ids() != std::vector{identity->node_id}) {
      return fail(Errc::invalid_argument,
                  fmt::format("{} belongs to a cluster of several members, so it cannot be a test copy. Nothing was "
                              "changed. Use `flotilla restore --test-copy` with a backup or an archive",
                              data_dir.string()));
    }
  }
  const auto lock = datadir::DirectoryLock::take(data_dir, files);
  return lock ? datadir::mark_test_copy(files, data_dir) : fail(lock.error());
}

}  // namespace flotilla::repair
