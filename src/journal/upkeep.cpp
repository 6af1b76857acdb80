// The part of the Archiver that runs between volumes: backups, file sizes and retention.
#include <algorithm>
#include <utility>

#include "journal/archiver.hpp"

namespace flotilla::journal {
namespace {

// These limit the file operations of one call, so that they do not delay the next volume for long.
constexpr unsigned removals_max = 64;
constexpr unsigned measures_max = 32;

/// A file that cannot be measured counts as one block.
std::uint64_t size_of(files::FileSystem& files, const std::string& path) {
  const auto file = files.open(path, files::FileSystem::Mode::read);
  return std::max<std::uint64_t>(file ? (*file)->size().value_or(0) : 0, 1);
}

}  // namespace

std::optional<std::string> Archiver::begin_backup() {
  if (pending_backup_ || !end_) return std::nullopt;
  // A lost volume also calls for a backup, because a restore from an earlier one cannot get past it.
  if (!is_backup_due(own(), bytes_since_backup_, options_) && own().backups.back().last >= own().whole_after)
    return std::nullopt;
  // Remove the temporary files that a crash may have left. If one is in the way, the backup fails with its own error.
  for (const Chain& chain : chains_) {
    if (chain.member != member_ || chain.is_fetched) continue;
    static_cast<void>(files::remove_if_exists(files_, chain.path + "/backup.tmp"));
    static_cast<void>(files::remove_if_exists(files_, state::unfinished_name(chain.path + "/backup.tmp")));
  }
  return pending_backup_.emplace(PendingBackup{own().path + "/backup.tmp"}).path;
}

void Archiver::backup_ended(const Result<void>& result) {
  if (!pending_backup_ || pending_backup_->file) return;
  const std::string path = pending_backup_->path;
  const auto backup = result.and_then([&] { return state::read_backup(files_, path); });
  pending_backup_.reset();
  if (backup)
    pending_backup_ = PendingBackup{path, ArchiveFile{{}, backup->index, backup->time, size_of(files_, path)}};
  const std::lock_guard lock(mutex_);
  backup_failure_.reset();
  if (backup) return;
  const char* const need = ". The file system of an archive must be able to open a file again and append to it";
  backup_failure_.emplace(backup.error().code(), "no backup was made: " + backup.error().message() +
                                                     (backup.error() == Errc::io_error ? need : ""));
}

/// Gives a finished backup its final name once the trusted volumes have reached its entry. Until then, it may have
/// entries that a power loss undoes, or that follow a gap or a fork. A backup that no longer fits the current chain is
/// removed.
Result<void> Archiver::publish_backup() {
  if (!pending_backup_ || !pending_backup_->file) return {};
  const ArchiveFile file = *pending_backup_->file;
  const std::string path = pending_backup_->path;
  const bool belongs = end_ && files::directory_of(path) == own().path && file.last >= own().begin &&
                       (own().backups.empty() || own().backups.back().last < file.last);
  if (belongs && own().trusted < file.last) return {};
  pending_backup_.reset();
  if (!belongs) return files::remove_if_exists(files_, path);
  if (auto named = files_.rename(path, own().backup_path(file)); !named) return named;
  if (auto synced = files_.sync_directory(own().path); !synced) return synced;
  bytes_since_backup_ = 0;
  knows_removed_ = false;
  const std::lock_guard lock(mutex_);
  own().backups.push_back(file);
  status_.bytes += disk_bytes(file.bytes);
  return {};
}

/// Learns the sizes of a few files that earlier runs have written, the newest first. Returns whether there may be more.
bool Archiver::measure() {
  unsigned left = measures_max;
  const auto learn = [&](ArchiveFile& file, const std::string& path) {
    --left;
    const std::uint64_t bytes = size_of(files_, path);
    const std::uint64_t more = disk_bytes(bytes) - disk_bytes(0);
    const std::lock_guard lock(mutex_);
    file.bytes = bytes;
    status_.bytes += more;
    return more;
  };
  for (auto chain = chains_.rbegin(); chain != chains_.rend(); ++chain) {
    if (chain->member != member_) continue;
    FLOTILLA_ASSERT(chain->unmeasured <= chain->volumes.size());
    for (auto backup = chain->backups.rbegin(); backup != chain->backups.rend() && left > 0; ++backup) {
      if (backup->bytes == 0) learn(*backup, chain->backup_path(*backup));
    }
    while (chain->unmeasured > 0 && left > 0) {
      ArchiveFile& volume = chain->volumes[--chain->unmeasured];
      const std::uint64_t more = volume.bytes == 0 ? learn(volume, chain->volume_path(volume)) : 0;
      if (&*chain == &own() && !chain->backups.empty() && chain->backups.back().last < volume.last)
        bytes_since_backup_ += more;
    }
  }
  return left == 0;
}

/// Adds one more chain of a removed member to `chains_`, so that retention covers it. Returns false if there is none.
bool Archiver::list_removed_chain(const std::set<NodeId>& removed) {
  if (knows_removed_ || removed.empty()) return false;
  for (Chain& chain : list_folders(files_, options_.journal_dir, cluster_).value_or(std::vector<Chain>())) {
    if (!removed.contains(chain.member) || std::ranges::count(chains_, chain.path, &Chain::path) > 0) continue;
    if (chain.member == member_ || !list_files(files_, chain)) continue;
    const std::lock_guard lock(mutex_);
    chains_.insert(chains_.begin(), std::move(chain));
    return true;
  }
  knows_removed_ = true;
  return false;
}

bool Archiver::prune(std::uint64_t time, Index consumed, const std::set<NodeId>& removed) {
  if (!end_ || !is_loaded_) return false;
  const bool is_measuring = measure();
  // In a conflict, some of the files belong to the other writer.
  if (conflict_) return is_measuring;
  const bool is_listing = list_removed_chain(removed);
  const std::uint64_t expired = expired_until(chains_, time, options_);
  for (unsigned removals = 0; removals < removals_max; ++removals) {
    check_invariants();
    const auto expiry = find_expiry({chains_, status_.bytes, time, expired, consumed}, options_);
    if (expiry && std::ranges::any_of(chains_, [&](Chain& chain) { return remove_oldest(chain, *expiry); })) continue;
    const auto is_held = [&](const Chain& chain) {
      return expiry && !chain.volumes.empty() && chain.volumes.front().is_older_than(expiry->base) &&
             chain.volumes.front().last > expiry->through;
    };
    {
      const std::lock_guard lock(mutex_);
      held_before_ = expiry && std::ranges::any_of(chains_, is_held) ? expiry->base.last : Index();
    }
    return is_measuring || is_listing || merge(time);
  }
  return true;
}

/// Removes the chain's oldest expired file, or its folder once that has no volumes or backups. Returns whether it made
/// progress. Backups go before volumes, and each removal is durable before the next, so a crash never leaves a chain
/// that seems to have lost a file.
bool Archiver::remove_oldest(Chain& chain, const Expiry& expiry) {
  const bool is_backup = !chain.backups.empty() && chain.backups.front().is_older_than(expiry.base);
  std::deque<ArchiveFile>& candidates = is_backup ? chain.backups : chain.volumes;
  const bool is_folder = chain.backups.empty() && chain.volumes.empty();
  const bool is_volume = !candidates.empty() && candidates.front().is_older_than(expiry.base) &&
                         candidates.front().last <= expiry.through && (&chain != &own() || candidates.size() > 1);
  if (!is_backup && !is_volume && !is_folder) return false;
  if (is_folder && chain.member != member_) {  // its member may have written more since it was listed
    Chain now = chain;
    if (list_files(files_, now) && !now.volumes.empty()) {
      const std::lock_guard lock(mutex_);
      chain = std::move(now);
      return true;
    }
  }
  const std::string path = is_folder   ? chain.path
                           : is_backup ? chain.backup_path(candidates.front())
                                       : chain.volume_path(candidates.front());
  const auto gone = files_.remove(path).and_then([&] { return files_.sync_directory(files::directory_of(path)); });
  const std::lock_guard lock(mutex_);
  removal_failure_ = gone || gone.error() == Errc::not_found ? std::nullopt : std::optional(gone.error());
  if (removal_failure_) return false;
  ++view_.revision;
  if (is_folder) {
    chains_.erase(chains_.begin() + (&chain - chains_.data()));
    return true;
  }
  if (chain.member == member_) status_.bytes -= disk_bytes(candidates.front().bytes);
  if (!is_backup && chain.unmeasured > 0) --chain.unmeasured;
  if (!is_backup)
    view_.pruned_through = std::max(view_.pruned_through, std::min(candidates.front().last, expiry.base.last));
  candidates.pop_front();
  return true;
}

Index Archiver::held_before() const {
  const std::lock_guard lock(mutex_);
  return held_before_;
}

Status::Journal Archiver::report() const {
  const std::lock_guard lock(mutex_);
  Status::Journal status = status_;
  for (const auto* const failure : {&view_.failure, &conflict_, &backup_failure_, &removal_failure_}) {
    if (!status.failure) status.failure = *failure;
  }
  if (!has_own() || chains_.back().volumes.empty()) return status;
  const Chain& chain = chains_.back();
  status.last_index = chain.usable(chain.volumes.back().last);
  const auto first = std::ranges::lower_bound(chain.backups, chain.whole_after, {}, &ArchiveFile::last);
  if (first == chain.backups.end() || first->last > status.last_index) return status;
  status.first_index = first->last;
  status.backup_index = chain.backups.back().last;
  status.backup_time = std::chrono::milliseconds(chain.backups.back().time / 1000);
  return status;
}

}  // namespace flotilla::journal
