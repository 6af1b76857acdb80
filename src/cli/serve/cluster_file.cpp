#include "cli/serve/cluster_file.hpp"

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "cli/serve/log_output.hpp"
#include "datadir/identity.hpp"
#include "datadir/layout.hpp"

namespace flotilla::cli {

Result<void> keep_from_forming(const std::string& path, Options& options) {
  files::FileSystem& files = files::posix_file_system();
  const auto exists = path.empty() ? Result<bool>(false) : files.exists(path);
  if (!exists) return fail(exists.error());
  const auto identity = datadir::read_identity(files, datadir::identity_path(options.data_dir));
  const bool is_empty = identity ? !identity->cluster_id : identity.error() == Errc::not_found;
  if (!*exists || !is_empty) return {};
  const Address& own = options.advertise.empty() ? options.listen : options.advertise;
  for (const Address& address : std::exchange(options.cluster, {})) {
    if (address != own) options.join.push_back(address);
  }
  const std::string advice = fmt::format(
      "{} has no data, but {} says that this member has had a cluster. Check that its disk is mounted, or "
      "restore a backup. To begin a new database, remove that file",
      options.data_dir.string(), path);
  if (options.join.empty()) return fail(Errc::wrong_cluster, advice);
  log_to_stderr(LogLevel::warning, advice + ". Until then, this member can only join a cluster that works");
  return {};
}

void ClusterFile::update(const Status& status) {
  if (path_.empty() || status.members.empty() || status.cluster_id == written_) return;
  const auto done = files::write_file_durably(files::posix_file_system(), path_, status.cluster_id.text() + "\n");
  if (done) {
    written_ = status.cluster_id;
  } else if (!std::exchange(has_failed_, true)) {
    log_to_stderr(LogLevel::error, "--cluster-file cannot be written: " + done.error().message());
  }
}

}  // namespace flotilla::cli
