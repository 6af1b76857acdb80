// What an Archiver does between volumes: backups, sizes, retention, and looking for lost files.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "journal/archiver.hpp"

namespace flotilla::journal {
namespace {

// More would delay the next volume.
constexpr unsigned removals_max = 64;
constexpr unsigned measures_max = 32;
constexpr std::size_t probes_max = 16;

/// A file that cannot be measured counts as one block.
std::uint64_t size_of(files::FileSystem& files, const std::string& path) {
  const auto file = files.open(path, files::FileSystem::Mode::read);
  return std::max<std::uint64_t>(file ? (*file)->size().value_or(0) : 0, 1);
}

}  // namespace

/// Other programs clean directories up. Each call looks for the outer backups and a few volumes, because there can be millions.
Result<void> Archiver::notice_losses() {
  if (!has_own()) return {};
  const Chain& chain = own();
  std::vector<std::string> paths;
  if (!chain.backups.empty())
    paths = {chain.backup_path(chain.backups.back()), chain.backup_path(chain.backups.front())};
  for (std::size_t left = std::min(probes_max, chain.volumes.size()); left > 0; --left)
    paths.push_back(chain.volume_path(chain.volumes[probes_++ % chain.volumes.size()]));
  const auto is_gone = [&](const std::string& path) { return !files_.exists(path).value_or(false); };
  const auto gone = std::ranges::find_if(paths, is_gone);
  if (gone == paths.end()) return {};
  return load().map([&] {
    if (is_gone(*gone)) report_gap(fmt::format("files of the archive have disappeared, such as {}", *gone));
  });
}

std::optional<std::string> Archiver::begin_backup() {
  if (unnamed_ || !end_) return std::nullopt;
  if (!is_backup_due(own(), bytes_since_backup_, options_) && own().backups.back().last >= own().whole_after)
    return std::nullopt;
  // A crash leaves these. If they stay, the backup says so.
  for (const Chain& chain : chains_) {
    if (chain.member != member_ || chain.is_fetched) continue;
    static_cast<void>(files::remove_if_exists(files_, chain.path + "/backup.tmp"));
    static_cast<void>(files::remove_if_exists(files_, state::unfinished_name(chain.path + "/backup.tmp")));
  }
  return unnamed_.emplace(Unnamed{own().path + "/backup.tmp"}).path;
}

void Archiver::backup_ended(const Result<void>& result) {
  if (!unnamed_ || unnamed_->item) return;
  const std::string path = unnamed_->path;
  const auto backup = result.and_then([&] { return state::read_backup(files_, path); });
  unnamed_.reset();
  if (backup) unnamed_ = Unnamed{path, Item{{}, backup->index, backup->time, size_of(files_, path)}};
  const std::lock_guard lock(mutex_);
  backup_failure_.reset();
  if (backup) return;
  const char* const need = ". The file system of an archive must be able to open a file again and append to it";
  backup_failure_.emplace(backup.error().code(), "no backup was made: " + backup.error().message() +
                                                     (backup.error() == Errc::io_error ? need : ""));
}

/// A backup that is ahead of the volumes may have entries that a power loss undoes, or that come after a gap or a fork.
Result<void> Archiver::name_backup() {
  if (!unnamed_ || !unnamed_->item) return {};
  const Item item = *unnamed_->item;
  const std::string path = unnamed_->path;
  const bool belongs = end_ && files::directory_of(path) == own().path && item.last >= own().begin &&
                       (own().backups.empty() || own().backups.back().last < item.last);
  if (belongs && own().trusted < item.last) return {};
  unnamed_.reset();
  if (!belongs) return files::remove_if_exists(files_, path);
  if (auto named = files_.rename(path, own().backup_path(item)); !named) return named;
  if (auto synced = files_.sync_directory(own().path); !synced) return synced;
  bytes_since_backup_ = 0;
  knows_removed_ = false;
  const std::lock_guard lock(mutex_);
  own().backups.push_back(item);
  status_.bytes += disk_bytes(item.bytes);
  return {};
}

/// Learns the sizes of a few files that earlier runs have written, the newest first. Returns whether there may be more.
bool Archiver::measure() {
  unsigned left = measures_max;
  const auto learn = [&](Item& item, const std::string& path) {
    --left;
    const std::uint64_t bytes = size_of(files_, path);
    const std::uint64_t more = disk_bytes(bytes) - disk_bytes(0);
    const std::lock_guard lock(mutex_);
    item.bytes = bytes;
    status_.bytes += more;
    return more;
  };
  for (auto chain = chains_.rbegin(); chain != chains_.rend(); ++chain) {
    if (chain->member != member_) continue;
    for (auto backup = chain->backups.rbegin(); backup != chain->backups.rend() && left > 0; ++backup) {
      if (backup->bytes == 0) learn(*backup, chain->backup_path(*backup));
    }
    while (chain->unmeasured > 0 && left > 0) {
      Item& volume = chain->volumes[--chain->unmeasured];
      const std::uint64_t more = volume.bytes == 0 ? learn(volume, chain->volume_path(volume)) : 0;
      if (&*chain == &own() && !chain->backups.empty() && chain->backups.back().last < volume.last)
        bytes_since_backup_ += more;
    }
  }
  return left == 0;
}

/// Lists one more folder of a removed member, if there is one.
bool Archiver::adopt_removed(const std::set<NodeId>& removed) {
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
  const bool is_listing = adopt_removed(removed);
  const std::uint64_t expired = expired_until(chains_, time, options_);
  for (unsigned removals = 0; removals < removals_max; ++removals) {
    const auto expiry = find_expiry({chains_, status_.bytes, time, expired, consumed}, options_);
    if (expiry && std::ranges::any_of(chains_, [&](Chain& chain) { return remove_oldest(chain, *expiry); })) continue;
    const auto is_held = [&](const Chain& chain) {
      return expiry && !chain.volumes.empty() && chain.volumes.front().is_older_than(expiry->base) &&
             chain.volumes.front().last > expiry->through;
    };
    const std::lock_guard lock(mutex_);
    held_before_ = expiry && std::ranges::any_of(chains_, is_held) ? expiry->base.last : Index();
    return is_measuring || is_listing;
  }
  return true;
}

/// Backups go first, and each removal is durable before the next. So no crash leaves what looks like a lost file.
bool Archiver::remove_oldest(Chain& chain, const Expiry& expiry) {
  const bool is_backup = !chain.backups.empty() && chain.backups.front().is_older_than(expiry.base);
  std::deque<Item>& items = is_backup ? chain.backups : chain.volumes;
  const bool is_folder = chain.backups.empty() && chain.volumes.empty();
  const bool is_volume = !items.empty() && items.front().is_older_than(expiry.base) &&
                         items.front().last <= expiry.through && (&chain != &own() || items.size() > 1);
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
                           : is_backup ? chain.backup_path(items.front())
                                       : chain.volume_path(items.front());
  const auto gone = files_.remove(path).and_then([&] { return files_.sync_directory(files::directory_of(path)); });
  const std::lock_guard lock(mutex_);
  removal_failure_ = gone || gone.error() == Errc::not_found ? std::nullopt : std::optional(gone.error());
  if (removal_failure_) return false;
  ++view_.revision;
  if (is_folder) {
    chains_.erase(chains_.begin() + (&chain - chains_.data()));
    return true;
  }
  if (chain.member == member_) status_.bytes -= disk_bytes(items.front().bytes);
  if (!is_backup && chain.unmeasured > 0) --chain.unmeasured;
  if (!is_backup) view_.pruned_through = std::max(view_.pruned_through, std::min(items.front().last, expiry.base.last));
  items.pop_front();
  return true;
}

Index Archiver::held_before() const {
  const std::lock_guard lock(mutex_);
  return held_before_;
}

Status::Journal Archiver::report() const {
  const std::lock_guard lock(mutex_);
  Status::Journal status = status_;
  status.failure = view_.failure ? view_.failure : backup_failure_ ? backup_failure_ : removal_failure_;
  if (!has_own() || chains_.back().volumes.empty()) return status;
  const Chain& chain = chains_.back();
  status.last_index = chain.usable(chain.volumes.back().last);
  const auto first = std::ranges::lower_bound(chain.backups, chain.whole_after, {}, &Item::last);
  if (first == chain.backups.end() || first->last > status.last_index) return status;
  status.first_index = first->last;
  status.backup_index = chain.backups.back().last;
  return status;
}

}  // namespace flotilla::journal
