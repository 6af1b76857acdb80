#include "datadir/skip.hpp"

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/layout.hpp"

namespace flotilla::datadir {
Result<std::optional<raft::Entry>> logged_entry(log::Log& log, Index index) {
  if (index < log.first_index() || index > log.last_index()) return std::optional<raft::Entry>();
  auto entries = log.read(index, 1);
  if (!entries) return fail(entries.error());
  return std::optional(std::move(entries->front()));
}

Error cannot_skip(const std::filesystem::path& data_dir, const state::EntryId& id, Standing standing) {
  if (standing == Standing::foreign) {
    return {Errc::invalid_argument,
            fmt::format("entry {} of {} is not {}. That id is of another cluster, or of an entry that was lost",
                        id.index.value, data_dir.string(), state::to_text(id))};
  }
  return {Errc::invalid_argument,
          fmt::format("the member of {} has already applied entry {}, so a caller may have its result. To keep that "
                      "result, skip the entry nowhere, and repair the command for the members that it stops. To give "
                      "it up, skip the entry only on the others. If they are a majority of the voters, this member "
                      "then gets their data{}",
                      data_dir.string(), id.index.value,
                      standing == Standing::applied
                          ? ". If the command now stops this member too, start it once with the options skip_entries "
                            "and accept_changed_replay"
                          : "")};
}

Result<Standing> standing_of(const state::EntryId& id, log::Log& log, Index checkpoint) {
  const auto entry = logged_entry(log, id.index);
  if (!entry) return fail(entry.error());
  const bool is_logged = *entry && state::id_of(**entry) == id;
  const log::Log::Recovered& recovered = log.recovered();
  if (id.index <= checkpoint) return is_logged ? Standing::included : *entry ? Standing::foreign : Standing::trimmed;
  if (!is_logged) return id.index <= recovered.known_committed() ? Standing::foreign : Standing::awaited;
  return !recovered.marks.empty() && id.index <= recovered.marks.back().index ? Standing::applied : Standing::pending;
}

std::string effect_of_skip(const state::EntryId& id, log::Log& log, Index checkpoint) {
  const std::string text = state::to_text(id);
  switch (standing_of(id, log, checkpoint).value_or(Standing::awaited)) {
    case Standing::foreign:
      return fmt::format("ignores the id {}, because entry {} is another one", text, id.index.value);
    case Standing::awaited:
      return fmt::format("lacks the entry {}, and skips it only if exactly that one arrives", text);
    default: return fmt::format("skips the entry {}, so that its command fails", text);
  }
}

Result<state::SkippedEntries> skip_at_start(files::FileSystem& files, const Options& options, log::Log& log,
                                            Index checkpoint) {
  auto skipped = read_skipped(files, options.data_dir);
  if (!skipped) return skipped;
  const std::size_t known = skipped->size();
  for (const std::string& text : options.skip_entries) {
    const auto id = state::parse_entry_id(text);
    if (!id) return fail(id.error());
    if (skipped->contains(*id)) continue;
    const auto standing = standing_of(*id, log, checkpoint);
    if (!standing) return fail(standing.error());
    // An option may stay in a configuration for years, and must then not keep a member from starting.
    if (*standing == Standing::foreign || *standing == Standing::trimmed) {
      log_line(options.log_sink, LogLevel::warning,
               "{} in Options::skip_entries is ignored, because this member is past entry {}, and {}", text,
               id->index.value,
               *standing == Standing::foreign ? "has another entry there" : "has applied it or received it in a copy");
      continue;
    }
    if (*standing == Standing::included || (*standing == Standing::applied && !options.accept_changed_replay)) {
      return fail(Errc::invalid_argument,
                  fmt::format("nothing was skipped. Start this member without {} in Options::skip_entries: {}", text,
                              cannot_skip(options.data_dir, *id, *standing).message()));
    }
    skipped->insert(*id);
  }
  // The file comes first. Otherwise, a start without the option could run an entry that has already failed for its caller.
  if (skipped->size() != known) {
    if (auto written = write_skipped(files, options.data_dir, *skipped); !written) return fail(written.error());
  }
  for (const state::EntryId& id : *skipped) {
    if (id.index <= checkpoint) continue;
    log_line(options.log_sink, LogLevel::warning, "this member {} (see {})", effect_of_skip(id, log, checkpoint),
             skipped_path(options.data_dir));
  }
  return skipped;
}

}  // namespace flotilla::datadir
