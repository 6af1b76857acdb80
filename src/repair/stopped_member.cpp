#include "repair/stopped_member.hpp"

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "datadir/skip.hpp"
#include "log/recovery.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/values/payload.hpp"

namespace flotilla::repair {

Result<StoppedMember> StoppedMember::open(const std::filesystem::path& data_dir) {
  files::FileSystem& files = files::posix_file_system();
  // The identity is read first, because taking the lock would leave a file even in a directory that is not a member's.
  if (const auto identity = datadir::read_identity(files, datadir::identity_path(data_dir)); !identity) {
    if (identity.error() != Errc::not_found) return fail(identity.error());
    return fail(Errc::not_found, fmt::format("{} is not the data directory of a member", data_dir.string()));
  }
  auto lock = datadir::DirectoryLock::take(data_dir, files);
  if (!lock && lock.error() == Errc::in_use) {
    return fail(
        Errc::in_use,
        fmt::format("{}. Stop the member first. If a command hangs, that needs `kill -9`", lock.error().message()),
        lock.error());
  }
  if (!lock) return fail(lock.error());
  StoppedMember member(data_dir, std::move(*lock));
  const log::LogOptions options{.directory = datadir::log_path(data_dir)};
  const auto chain = log::walk(files, options);
  if (!chain) return fail(chain.error());
  member.log_ = log::Log::read_only(files, options, *chain);
  if (auto read = member.log_->read_newest_mark(); !read) return fail(read.error());
  const auto checkpoint = state::checkpoint_of(datadir::state_path(data_dir), files);
  if (!checkpoint) return fail(checkpoint.error());
  if (*checkpoint) member.checkpoint_ = (*checkpoint)->index;
  auto skipped = datadir::read_skipped(files, data_dir);
  if (!skipped) return fail(skipped.error());
  member.skipped_ = std::move(*skipped);
  return member;
}

std::optional<StoppedMember::Command> StoppedMember::command_at(Index index) {
  const auto entry = datadir::logged_entry(*log_, index).value_or(std::nullopt);
  if (!entry || entry->type != raft::EntryType::command) return std::nullopt;
  return Command{state::id_of(*entry), command_label(state::command_name(entry->payload.view()), entry->version())};
}

Result<void> StoppedMember::check(const state::EntryId& id) {
  if (skips(id)) return {};
  const auto status = datadir::entry_status_of(id, *log_, checkpoint_);
  if (!status) return fail(status.error());
  if (*status == datadir::EntryStatus::pending || *status == datadir::EntryStatus::awaited) return {};
  return fail(datadir::cannot_skip(directory_, id, *status));
}

Result<void> StoppedMember::skip(const state::EntryId& id) {
  skipped_.insert(id);
  return datadir::write_skipped(files::posix_file_system(), directory_, skipped_);
}

}  // namespace flotilla::repair
