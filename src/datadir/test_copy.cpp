#include "datadir/test_copy.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/journal_marker.hpp"
#include "journal/spool.hpp"

namespace flotilla::datadir {

Result<void> mark_test_copy(files::FileSystem& files, const std::filesystem::path& data_dir) {
  return files::remove_if_exists(files, journal::archive_note_path(data_dir))
      .and_then([&] { return files::remove_if_exists(files, journal_marker_path(data_dir)); })
      .and_then([&] { return files::write_file_durably(files, test_copy_marker_path(data_dir), ""); });
}

Result<void> isolate_test_copy(files::FileSystem& files, Options& options) {
  // If the directory cannot be searched, the start fails later with a better message.
  if (!files.exists(test_copy_marker_path(options.data_dir)).value_or(false)) return {};
  const Address own = options.advertise.empty() ? options.listen : options.advertise;
  if (std::ranges::count(options.join, own) > 0 ||
      (options.cluster.size() > 1 && std::ranges::count(options.cluster, own) > 0)) {
    return fail(Errc::invalid_argument,
                fmt::format("{} is a test copy, but {} is the address of a member of the cluster, whose clients would "
                            "write to the copy. Let it listen on another port",
                            options.data_dir.string(), own));
  }
  options.journal_dir.clear();
  if (!options.cluster.empty() || !options.join.empty()) options.cluster = {own};
  options.join.clear();
  options.join_as_learner = false;
  log_line(options.log_sink, LogLevel::warning,
           "this is a test copy, so it writes no archive and looks for no other members. To end that, remove {}",
           test_copy_marker_path(options.data_dir).string());
  return {};
}

}  // namespace flotilla::datadir
