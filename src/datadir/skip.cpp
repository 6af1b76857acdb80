#include "datadir/skip.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include <fmt/format.h>

#include "base/command_label.hpp"
#include "base/log_sink.hpp"
#include "datadir/identity.hpp"
#include "datadir/skipped_file.hpp"
#include "datadir/start.hpp"
#include "log/recovery.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/values/payload.hpp"

namespace flotilla::member {
namespace {

/// Returns nullopt if the log lacks the entry.
Result<std::optional<raft::Entry>> logged_entry(log::Log& log, Index index) {
  if (index < log.first_index() || index > log.last_index()) return std::optional<raft::Entry>();
  auto entries = log.read(index, 1);
  if (!entries) return fail(entries.error());
  return std::optional(std::move(entries->front()));
}

/// Says why the member cannot skip an entry that is neither pending nor awaited.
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

/// The member could not read a file that root has made for it.
Result<void> give_to_owner(const std::filesystem::path& data_dir, const std::string& path) {
  struct stat directory {};
  if (::stat(data_dir.c_str(), &directory) != 0 || ::geteuid() != 0 || directory.st_uid == 0) return {};
  if (::lchown(path.c_str(), directory.st_uid, directory.st_gid) == 0) return {};
  return fail(Errc::io_error, fmt::format("{} was written, but could not be given to the owner of its directory: {}",
                                          path, std::generic_category().message(errno)));
}

}  // namespace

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

Result<StoppedMember> StoppedMember::open(const std::filesystem::path& data_dir) {
  files::FileSystem& files = files::posix_file_system();
  // Before the lock, which would leave a file in any directory.
  if (const auto identity = read_identity(files, identity_path(data_dir)); !identity) {
    if (identity.error() != Errc::not_found) return fail(identity.error());
    return fail(Errc::not_found, fmt::format("{} is not the data directory of a member", data_dir.string()));
  }
  auto lock = DirectoryLock::take(data_dir, files);
  if (!lock && lock.error() == Errc::in_use) {
    return fail(Errc::in_use, fmt::format("{}. Stop the member first. If a command hangs, that needs `kill -9`",
                                          lock.error().message()));
  }
  if (!lock) return fail(lock.error());
  StoppedMember member(data_dir, std::move(*lock));
  const log::LogOptions options{.directory = log_path(data_dir)};
  const auto chain = log::walk(files, options);
  if (!chain) return fail(chain.error());
  member.log_ = log::Log::read_only(files, options, *chain);
  if (auto read = member.log_->read_newest_mark(); !read) return fail(read.error());
  const auto checkpoint = state::checkpoint_of(state_path(data_dir), files);
  if (!checkpoint) return fail(checkpoint.error());
  if (*checkpoint) member.checkpoint_ = (*checkpoint)->index;
  auto skipped = read_skipped(files, data_dir);
  if (!skipped) return fail(skipped.error());
  member.skipped_ = std::move(*skipped);
  return member;
}

std::optional<StoppedMember::Command> StoppedMember::command_at(Index index) {
  const auto entry = logged_entry(*log_, index).value_or(std::nullopt);
  if (!entry || entry->type != raft::EntryType::command) return std::nullopt;
  return Command{state::id_of(*entry), command_label(state::command_name(entry->payload.view()), entry->version())};
}

Result<void> StoppedMember::check(const state::EntryId& id) {
  if (skips(id)) return {};
  const auto standing = standing_of(id, *log_, checkpoint_);
  if (!standing) return fail(standing.error());
  if (*standing == Standing::pending || *standing == Standing::awaited) return {};
  return fail(cannot_skip(directory_, id, *standing));
}

Result<void> StoppedMember::skip(const state::EntryId& id) {
  skipped_.insert(id);
  if (auto written = write_skipped(files::posix_file_system(), directory_, skipped_); !written) return written;
  return give_to_owner(directory_, skipped_path(directory_));
}

}  // namespace flotilla::member
