#include "repair/stopped_member.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include <fmt/format.h>

#include "base/command_label.hpp"
#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "datadir/skip.hpp"
#include "log/recovery.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/values/payload.hpp"

namespace flotilla::repair {
namespace {

/// The member could not read a file that root has made for it.
Result<void> give_to_owner(const std::filesystem::path& data_dir, const std::string& path) {
  struct stat directory {};
  if (::stat(data_dir.c_str(), &directory) != 0 || ::geteuid() != 0 || directory.st_uid == 0) return {};
  if (::lchown(path.c_str(), directory.st_uid, directory.st_gid) == 0) return {};
  return fail(Errc::io_error, fmt::format("{} was written, but could not be given to the owner of its directory: {}",
                                          path, std::generic_category().message(errno)));
}

}  // namespace

Result<StoppedMember> StoppedMember::open(const std::filesystem::path& data_dir) {
  files::FileSystem& files = files::posix_file_system();
  // Before the lock, which would leave a file in any directory.
  if (const auto identity = datadir::read_identity(files, datadir::identity_path(data_dir)); !identity) {
    if (identity.error() != Errc::not_found) return fail(identity.error());
    return fail(Errc::not_found, fmt::format("{} is not the data directory of a member", data_dir.string()));
  }
  auto lock = datadir::DirectoryLock::take(data_dir, files);
  if (!lock && lock.error() == Errc::in_use) {
    return fail(Errc::in_use, fmt::format("{}. Stop the member first. If a command hangs, that needs `kill -9`",
                                          lock.error().message()));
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
  const auto standing = datadir::standing_of(id, *log_, checkpoint_);
  if (!standing) return fail(standing.error());
  if (*standing == datadir::Standing::pending || *standing == datadir::Standing::awaited) return {};
  return fail(datadir::cannot_skip(directory_, id, *standing));
}

Result<void> StoppedMember::skip(const state::EntryId& id) {
  skipped_.insert(id);
  if (auto written = datadir::write_skipped(files::posix_file_system(), directory_, skipped_); !written) return written;
  return give_to_owner(directory_, datadir::skipped_path(directory_));
}

}  // namespace flotilla::repair
