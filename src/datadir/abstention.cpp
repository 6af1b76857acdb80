#include "datadir/abstention.hpp"

#include <sstream>

#include <fmt/format.h>

#include "base/build_id.hpp"
#include "base/log_sink.hpp"
#include "datadir/layout.hpp"
#include "datadir/skip.hpp"
#include "state/apply/own_votes.hpp"

namespace flotilla::datadir {

namespace {

/// A member that has voted for an entry must stand by that vote.
bool is_open(const state::EntryId& id, state::Store& store, log::Log& log) {
  return !store.machine().safeguards().skipped.contains(id) &&
         entry_status_of(id, log, store.applied_index()).value_or(EntryStatus::foreign) == EntryStatus::pending;
}

}  // namespace

Result<std::optional<Abstention>> read_abstention(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto text = files::read_file(files, abstained_path(data_dir));
  if (!text && text.error() == Errc::not_found) return std::optional<Abstention>();
  if (!text) return fail(text.error());
  std::istringstream words(*text);
  std::string entry;
  std::uint64_t build = 0;
  words >> entry >> std::hex >> build;
  const auto id = state::parse_entry_id(entry);
  if (words && id) return std::optional(Abstention{*id, build});
  return fail(Errc::damaged,
              fmt::format("{} is malformed. Remove it once the other members answer calls", abstained_path(data_dir)));
}

Result<void> write_abstention(files::FileSystem& files, const std::filesystem::path& data_dir,
                              const Abstention& abstention) {
  return files::write_file_durably(files, abstained_path(data_dir),
                                   fmt::format("{} {:016x}\n", state::to_text(abstention.entry), abstention.build));
}

Result<std::optional<Abstention>> abstain_at_start(files::FileSystem& files, const Options& options,
                                                   state::Store& store, log::Log& log,
                                                   const std::optional<state::EntryId>& crashing) {
  auto abstention = read_abstention(files, options.data_dir);
  if (!abstention) return abstention;
  if (*abstention && !is_open((*abstention)->entry, store, log)) {
    abstention->reset();
    if (auto removed = files.remove(abstained_path(options.data_dir)); !removed) return fail(removed.error());
  }
  if (!*abstention && crashing && is_open(*crashing, store, log)) {
    *abstention = {*crashing, build_id(options.build_id)};
    if (auto written = write_abstention(files, options.data_dir, **abstention); !written) return fail(written.error());
  }
  if (*abstention) {
    log_line(options.log_sink, LogLevel::warning,
             "this member does not run entry {} again. It fails if a majority of the voters gives up too",
             (*abstention)->entry.index.value);
  }
  return abstention;
}

}  // namespace flotilla::datadir
