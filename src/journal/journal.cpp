#include "journal/journal.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "state/copies/backup.hpp"

namespace flotilla::journal {
namespace {

/// More would delay the next volume.
constexpr unsigned removals_max = 256;
constexpr std::size_t probes_max = 16;

Result<void> make_folder(files::FileSystem& files, const std::filesystem::path& path) {
  auto made = files.make_directory(path);
  if (!made && made.error() == Errc::not_found && path.has_relative_path())
    made = make_folder(files, path.parent_path()).and_then([&] { return files.make_directory(path); });
  return made.and_then([&] { return files.sync_directory(path.parent_path()); });
}

Result<std::uint64_t> size_of(files::FileSystem& files, const std::string& path) {
  return files.open(path, files::FileSystem::Mode::read).and_then([](const auto& file) { return file->size(); });
}

std::uint64_t bytes_after(const std::deque<Item>& items, Index index = {}) {
  std::uint64_t bytes = 0;
  for (auto item = items.rbegin(); item != items.rend() && item->last > index; ++item) bytes += item->bytes;
  return bytes;
}

/// The entry after which the volumes follow each other without a hole.
Index after_last_hole(const std::deque<Item>& volumes) {
  Index reached;
  Index hole;
  for (const Item& volume : volumes) {
    if (volume.before > reached) hole = volume.before;
    reached = volume.last;
  }
  return hole;
}

}  // namespace

Journal::Journal(files::FileSystem& files, Options options, NodeId member, Index log_end)
    : files_(files),
      options_(std::move(options)),
      member_(member),
      backlog_(options_.journal_memory_bytes_max),
      log_end_(log_end) {}

Result<void> Journal::write(const ClusterId& cluster, std::uint64_t newest) {
  Result<void> done = notice_losses(cluster);
  while (const auto waiting = done ? backlog_.oldest(newest) : std::nullopt) {
    if (!is_loaded_) done = load(cluster);
    if (done) done = write_one(*waiting);
    if (done) backlog_.written(waiting->number);
  }
  if (done) done = name_backup();
  if (!done && done.error() != Errc::disk_full) is_loaded_ = false;  // the archive may be another one when it is back
  const std::lock_guard lock(mutex_);
  status_.failure = done ? std::nullopt : std::optional(done.error());
  return done;
}

/// Other programs clean directories up. Each call looks for the outer backups and a few volumes, because there can be millions.
Result<void> Journal::notice_losses(const ClusterId& cluster) {
  const Chain* const chain = own();
  if (chain == nullptr) return {};
  std::vector<std::string> paths;
  if (!chain->backups.empty())
    paths = {chain->backup_path(chain->backups.back()), chain->backup_path(chain->backups.front())};
  for (std::size_t left = std::min(probes_max, chain->volumes.size()); left > 0; --left)
    paths.push_back(chain->volume_path(chain->volumes[probes_++ % chain->volumes.size()]));
  const auto is_gone = [&](const std::string& path) { return !files_.exists(path).value_or(true); };
  const auto gone = std::ranges::find_if(paths, is_gone);
  if (gone == paths.end()) return {};
  return load(cluster).map([&] {
    if (is_gone(*gone)) report_gap(fmt::format("files of the archive have disappeared, such as {}", *gone));
  });
}

void Journal::report_gap(std::string text) {
  log_line(options_.log_sink, LogLevel::warning, "{}. The journal goes on, with a new backup if it needs one", text);
  const std::lock_guard lock(mutex_);
  ++status_.gaps;
  status_.last_gap = std::move(text);
}

/// Also syncs the names, because the process that made them may have been killed before it did.
Result<void> Journal::measure(Chain& chain) const {
  for (auto* const items : {&chain.volumes, &chain.backups}) {
    for (Item& item : *items) {
      const auto bytes = size_of(files_, items == &chain.volumes ? chain.volume_path(item) : chain.backup_path(item));
      if (!bytes) return fail(bytes.error());
      item.bytes = *bytes;
    }
  }
  return files_.sync_directory(chain.path);
}

Result<void> Journal::load(const ClusterId& cluster) {
  const std::filesystem::path folder = options_.journal_dir / cluster.text();
  auto chains =
      make_folder(files_, folder).and_then([&] { return list_chains(files_, options_.journal_dir, cluster); });
  if (!chains) return fail(chains.error());
  // This fails above a mount point that the member may not read, whose name is durable anyway.
  static_cast<void>(files_.sync_directory(folder.parent_path().parent_path()));
  std::stable_partition(chains->begin(), chains->end(), [&](const Chain& chain) { return chain.member != member_; });
  std::uint64_t bytes = 0;
  for (Chain& chain : *chains) {
    if (auto measured = chain.member == member_ ? measure(chain) : Result<void>(); !measured) return measured;
    bytes += bytes_after(chain.volumes) + bytes_after(chain.backups);
  }
  {
    const std::lock_guard lock(mutex_);
    cluster_ = cluster;
    chains_ = std::move(*chains);
    whole_after_ = own() == nullptr ? Index() : after_last_hole(own()->volumes);
    status_.bytes = bytes;
  }
  end_.reset();
  if (const Chain* const chain = own(); chain != nullptr && !chain->volumes.empty()) {
    const auto last = read_volume(files_, chain->volume_path(chain->volumes.back()), chain->volumes.back());
    if (!last && last.error() != Errc::damaged && last.error() != Errc::version_unsupported) return fail(last.error());
    if (!last) log_line(options_.log_sink, LogLevel::warning, "{}", last.error().message());
    if (last && !chain->wrong_after && last->last.index <= log_end_) end_ = last->last;
    if (last) agreed_ = last->agreed;
    bytes_since_backup_ = bytes_after(chain->volumes, chain->backups.empty() ? Index() : chain->backups.back().last);
  }
  is_loaded_ = true;
  return {};
}

Result<void> Journal::write_one(const Backlog::Waiting& waiting) {
  if (auto warned = waiting.wrong_after ? warn(*waiting.wrong_after) : Result<void>(); !warned || waiting.is_warning)
    return warned;
  const Volume& volume = waiting.volume;
  // A start applies entries again that the archive has.
  if (end_ && volume.last.index < end_->index) return {};
  if (!end_ || !volume.passes(*end_)) {
    if (auto warned = end_ && volume.before.index <= end_->index ? warn({}) : Result<void>(); !warned) return warned;
    if (auto begun = begin_chain(volume, waiting.break_before); !begun) return begun;
  }
  {
    const std::lock_guard lock(mutex_);
    is_continued_ = true;
  }
  if (volume.last == end_) return {};
  log_end_ = std::max(log_end_, volume.last.index);
  Item item{volume.before.index, volume.last.index, volume.time};
  const auto bytes = write_volume(files_, own()->volume_path(item), volume);
  if (!bytes) return fail(bytes.error());
  item.bytes = *bytes;
  end_ = volume.last;
  has_begun_ = true;
  agreed_ = std::max(agreed_, volume.agreed);
  bytes_since_backup_ += item.bytes;
  const std::lock_guard lock(mutex_);
  own()->volumes.push_back(item);
  status_.bytes += item.bytes;
  return {};
}

Result<void> Journal::warn(Index last_right) {
  last_right = std::max(last_right, agreed_);
  if (!end_ || end_->index <= last_right) return {};
  if (auto written = files::write_file_durably(files_, own()->warning_path(last_right), ""); !written) return written;
  end_.reset();
  const std::lock_guard lock(mutex_);
  own()->wrong_after = last_right;
  return {};
}

Result<void> Journal::begin_chain(const Volume& first, std::string_view why) {
  const Chain* const previous = own();
  const Index begin = first.before.index;
  // The last attempt may have made the folder, but no volume.
  if (previous != nullptr && previous->volumes.empty() && previous->backups.empty() && previous->begin == begin)
    return make_folder(files_, previous->path);
  Chain chain =
      Chain::make(options_.journal_dir, cluster_, member_, previous == nullptr ? 1 : previous->number + 1, begin);
  if (auto made = make_folder(files_, chain.path); !made) return made;
  if (previous != nullptr || !why.empty() || has_begun_) {
    const Index had = previous == nullptr         ? Index()
                      : previous->volumes.empty() ? previous->begin
                                                  : previous->usable(previous->volumes.back().last);
    report_gap(had < begin
                   ? fmt::format("the journal of this member lacks the entries {} to {}, because {}", had.value + 1,
                                 begin.value,
                                 why.empty() ? "they were not written before a restart, or their files are gone" : why)
                   : fmt::format(
                         "the journal of this member begins again after entry {}, because its last file is damaged, or "
                         "has other data than the member",
                         begin.value));
  }
  end_.reset();
  agreed_ = {};
  const std::lock_guard lock(mutex_);
  chains_.push_back(std::move(chain));
  whole_after_ = {};
  return {};
}

std::optional<std::string> Journal::begin_backup() {
  if (unnamed_ || !end_) return std::nullopt;
  if (!is_backup_due(*own(), bytes_since_backup_, options_) && own()->backups.back().last >= whole_after_)
    return std::nullopt;
  // A crash leaves these. If they stay, the backup says so.
  for (const Chain& chain : chains_) {
    if (chain.member != member_) continue;
    static_cast<void>(files::remove_if_exists(files_, chain.path + "/backup.tmp"));
    static_cast<void>(files::remove_if_exists(files_, state::unfinished_name(chain.path + "/backup.tmp")));
  }
  unnamed_ = {own()->path + "/backup.tmp"};
  return unnamed_->path;
}

void Journal::backup_ended(const Result<void>& result) {
  if (!unnamed_) return;
  const auto backup = result.and_then([&] { return state::read_backup(files_, unnamed_->path); });
  if (backup) {
    unnamed_->item = {{}, backup->index, backup->time, size_of(files_, unnamed_->path).value_or(backup->bytes)};
  } else {
    unnamed_.reset();
  }
  const std::lock_guard lock(mutex_);
  backup_failure_.reset();
  if (!backup) backup_failure_.emplace(backup.error().code(), "no backup was made: " + backup.error().message());
}

/// A backup that is ahead of the volumes may have entries that a power loss undoes, or that come after a gap.
Result<void> Journal::name_backup() {
  if (!unnamed_ || !unnamed_->item) return {};
  const Item item = *unnamed_->item;
  const bool belongs = end_ && files::directory_of(unnamed_->path) == own()->path && item.last >= own()->begin &&
                       (own()->backups.empty() || own()->backups.back().last < item.last);
  if (belongs && end_->index < item.last) return {};
  const std::string path = std::move(unnamed_->path);
  unnamed_.reset();
  if (!belongs) return files::remove_if_exists(files_, path);
  if (auto named = files_.rename(path, own()->backup_path(item)); !named) return named;
  if (auto synced = files_.sync_directory(own()->path); !synced) return synced;
  bytes_since_backup_ = 0;
  is_loaded_ = false;  // to learn what other members have left in the archive
  const std::lock_guard lock(mutex_);
  own()->backups.push_back(item);
  status_.bytes += item.bytes;
  return {};
}

void Journal::prune(std::uint64_t time, Index consumed, const std::set<NodeId>& removed) {
  if (!end_) return;
  for (unsigned removals = 0; removals < removals_max; ++removals) {
    std::vector<Chain*> kept;
    for (Chain& chain : chains_) {
      if (chain.member == member_ || removed.contains(chain.member)) kept.push_back(&chain);
    }
    const auto expiry = find_expiry({kept, status_.bytes, time, consumed}, options_);
    if (!expiry || std::ranges::none_of(kept, [&](Chain* chain) { return remove_oldest(*chain, *expiry); })) return;
  }
}

/// Backups go first, and each removal is durable before the next. So no crash leaves what looks like a lost file.
bool Journal::remove_oldest(Chain& chain, const Expiry& expiry) {
  const bool is_backup = !chain.backups.empty() && chain.backups.front().is_older_than(expiry.base);
  std::deque<Item>& items = is_backup ? chain.backups : chain.volumes;
  const bool is_folder = chain.backups.empty() && chain.volumes.empty();
  const bool is_volume = !items.empty() && items.front().is_older_than(expiry.base) &&
                         items.front().last <= expiry.through && (&chain != own() || items.size() > 1);
  if (!is_backup && !is_volume && !is_folder) return false;
  const std::string path = is_folder   ? chain.path
                           : is_backup ? chain.backup_path(items.front())
                                       : chain.volume_path(items.front());
  const auto gone = files_.remove(path).and_then([&] { return files_.sync_directory(files::directory_of(path)); });
  const std::lock_guard lock(mutex_);
  removal_failure_ = gone || gone.error() == Errc::not_found ? std::nullopt : std::optional(gone.error());
  if (removal_failure_) return false;
  if (is_folder) {
    chains_.erase(chains_.begin() + (&chain - chains_.data()));
  } else {
    status_.bytes -= items.front().bytes;
    items.pop_front();
  }
  return true;
}

Status::Journal Journal::report() const {
  const std::lock_guard lock(mutex_);
  Status::Journal status = status_;
  if (!status.failure) status.failure = backup_failure_ ? backup_failure_ : removal_failure_;
  if (chains_.empty() || chains_.back().member != member_ || chains_.back().volumes.empty()) return status;
  const Chain& chain = chains_.back();
  status.last_index = chain.usable(chain.volumes.back().last);
  const auto first = std::ranges::lower_bound(chain.backups, whole_after_, {}, &Item::last);
  if (first == chain.backups.end() || first->last > status.last_index) return status;
  status.first_index = first->last;
  status.backup_index = chain.backups.back().last;
  return status;
}

}  // namespace flotilla::journal
