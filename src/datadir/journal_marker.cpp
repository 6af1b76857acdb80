#include "datadir/journal_marker.hpp"

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "journal/consumers.hpp"

namespace flotilla::datadir {

Result<void> check_journal_continues(files::FileSystem& files, const Options& options, const state::Store& store) {
  const auto consumers = options.journal_dir.empty() ? journal::consumers_of(store) : std::nullopt;
  const std::string marker = journal_marker_path(options.data_dir);
  if (!consumers || consumers->empty() || !files.exists(marker).value_or(true)) return {};
  return fail(
      Errc::invalid_argument,
      fmt::format(
          "this member has written a journal so far, and without it the consumer {} can lose events. Start it with "
          "Options::journal_dir (--journal). To end its journal, first remove all consumers, or else the file {}",
          consumers->front().name, marker));
}

void update_journal_marker(files::FileSystem& files, const Options& options) {
  const std::string marker = journal_marker_path(options.data_dir);
  const bool is_wanted = !options.journal_dir.empty();
  if (files.exists(marker).value_or(false) == is_wanted) return;
  // An error is only logged, because a member with a full disk must still start.
  if (const auto done = is_wanted ? files::write_file_durably(files, marker, "") : files.remove(marker); !done)
    log_line(options.log_sink, LogLevel::warning, "{}", done.error().message());
}

}  // namespace flotilla::datadir
