#include "repair/salvage.hpp"

#include <fmt/format.h>

#include "base/assert.hpp"
#include "datadir/layout.hpp"
#include "datadir/plan.hpp"
#include "datadir/start.hpp"
#include "log/recovery.hpp"

namespace flotilla::repair {
namespace {

constexpr std::size_t salvage_bytes = 16u << 20;

Result<void> copy_later_entries(log::Log& from, log::Log& to) {
  while (to.last_index() < from.last_index()) {
    const auto entries = from.read(to.last_index().next(), salvage_bytes);
    if (!entries) return fail(entries.error());
    FLOTILLA_ASSERT(!entries->empty());
    const log::Log::Write write{std::nullopt, *entries, Index{}};
    if (auto written = to.append({&write, 1}); !written) return written;
  }
  return {};
}

/// With this mark, the next start notices a command that has changed.
Result<void> copy_newest_mark(const log::Log& from, log::Log& to) {
  const std::vector<DigestAt>& marks = from.recovered().marks;
  if (marks.empty() || marks.back().index < to.first_index() || marks.back().index > to.last_index()) return {};
  const auto term = to.term_at(marks.back().index);
  if (!term) return fail(term.error());
  to.applied(*term, marks.back());
  const log::Log::Write nothing{std::nullopt, {}, Index{}};
  return to.append({&nothing, 1});
}

Result<void> write_salvaged_log(files::FileSystem& files, const Examination& found, const std::string& directory) {
  const auto usable = usable_log(files, found);
  if (!usable) return fail(usable.error());
  if (auto removed = files::remove_if_exists(files, directory); !removed) return removed;
  const auto made = log::Log::open(files, {.directory = directory, .prepare_ahead = false});
  if (!made) return fail(made.error());
  const state::Applied base = found.checkpointed();
  const Term term = usable->log ? usable->log->recovered().hard_state.term : base.term;
  const log::Log::Write write{raft::HardState{term, NodeId{}}, {}, Index{}};
  if (auto written = (*made)->append({&write, 1}); !written) return written;
  if (auto begun = (*made)->reset(base.index, base.term); !begun) return begun;
  if (!usable->log) return {};
  if (auto copied = copy_later_entries(*usable->log, **made); !copied) return copied;
  const bool must_repeat_itself = !found.has_damaged_tables() && !found.diverged;
  return must_repeat_itself ? copy_newest_mark(*usable->log, **made) : Result<void>();
}

}  // namespace

std::string damaged_log_path(const Examination& found) {
  return fmt::format("{}.damaged.{:016x}", datadir::log_path(found.directory),
                     found.lacks_identity ? found.checkpointed().index.value : found.identity->cluster_id.high);
}

Result<UsableLog> usable_log(files::FileSystem& files, const Examination& found) {
  const auto in_place =
      files.exists(datadir::log_path(found.directory));  // an interrupted replace_log() may have moved it
  if (!in_place) return fail(in_place.error());
  const log::LogOptions options{.directory = *in_place ? datadir::log_path(found.directory) : damaged_log_path(found)};
  const auto parts = log::readable_parts(files, options);
  if (!parts) return fail(parts.error());
  UsableLog usable;
  if (!parts->empty()) usable.end_of_last_part = {parts->back().map.last_term(), parts->back().map.last_index()};
  for (auto part = parts->rbegin(); part != parts->rend() && !usable.log; ++part) {
    auto log = log::Log::read_only(files, options, *part);
    if (datadir::check_against_log(found.checkpointed(), *log)) usable.log = std::move(log);
  }
  return usable;
}

Result<void> replace_log(files::FileSystem& files, const Examination& found) {
  const std::string path = datadir::log_path(found.directory);
  const std::string made = path + ".salvaged";
  if (auto written = write_salvaged_log(files, found, made); !written) return written;
  if (auto kept = files.rename(path, damaged_log_path(found)); !kept && kept.error() != Errc::not_found) return kept;
  if (auto synced = files.sync_directory(found.directory); !synced) return synced;
  if (auto renamed = files.rename(made, path); !renamed) return renamed;
  return files.sync_directory(found.directory);
}

}  // namespace flotilla::repair
