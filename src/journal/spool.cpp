#include "journal/spool.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"

namespace flotilla::journal {
namespace {

/// The file name endings, in the order of SpoolItem::Kind.
constexpr std::array<std::string_view, 4> spool_item_suffixes{".own", ".fetched", ".mark", ".kept"};
/// Kept items take at most the spool's size divided by this.
constexpr std::uint64_t kept_divisor = 16;
constexpr std::size_t kept_files_max = 128;
/// Appending makes no item larger than the spool's size divided by this, because a full spool drops whole items.
constexpr std::uint64_t item_divisor = 8;

/// The entries of the item that are trusted.
Span span_of(const SpoolItem& item) {
  return {item.volume.before.index, std::min(item.volume.last.index, item.trusted)};
}

Result<void> unless_gone(const Result<void>& done) {
  return done || done.error() == Errc::not_found ? Result<void>() : done;
}

}  // namespace

std::string archive_note_path(const std::filesystem::path& data_dir) {
  return data_dir / spool_name / "archive";
}

Spool::Spool(files::FileSystem& files, const Options& options)
    : files_(files),
      folder_(options.data_dir / spool_name),
      bytes_max_(options.journal_spool_bytes_max),
      budget_(files, options),
      room_{bytes_max_, UINT64_MAX} {}

std::string Spool::path_of(const File& file) const {
  const Volume& volume = file.item.volume;
  return fmt::format("{}/{:016}-{}-{}-{}-{}-{}-{}-{}{}", folder_, file.item.sequence, volume.before.index.value,
                     volume.before.digest, volume.last.index.value, volume.last.digest, volume.agreed.value,
                     file.item.log_end.value, file.bytes,
                     spool_item_suffixes.at(static_cast<std::size_t>(file.item.kind)));
}

/// Returns nullopt for a name that path_of() would not produce.
std::optional<Spool::File> Spool::parse(const std::string& name) const {
  File file;
  Volume& volume = file.item.volume;
  std::istringstream in(name);
  for (std::uint64_t* const number :
       {&file.item.sequence, &volume.before.index.value, &volume.before.digest, &volume.last.index.value,
        &volume.last.digest, &volume.agreed.value, &file.item.log_end.value, &file.bytes})
    (in >> *number).ignore();
  for (std::size_t kind = 0; kind < spool_item_suffixes.size(); ++kind) {
    if (name.ends_with(spool_item_suffixes.at(kind))) file.item.kind = static_cast<SpoolItem::Kind>(kind);
  }
  return path_of(file) == folder_ + "/" + name ? std::optional(file) : std::nullopt;
}

Result<void> Spool::load(const DigestAt& applied) {
  const auto names = files_.list(folder_);
  if (!names) return unless_gone(fail(names.error()));
  std::map<std::uint64_t, File> found;
  for (const std::string& name : *names) {
    if (const auto file = parse(name)) found.emplace(file->item.sequence, *file);
  }
  if (auto judged = find_trusted(found, applied); !judged) return judged;
  for (const auto& [sequence, file] : found) {
    sequence_ = sequence;
    insert(file);
  }
  return {};
}

/// Sets `trusted` for the items of earlier runs. It follows the digests backwards from `anchor`, the last entry of the
/// database, and trusts each item that they link to it. Before a break in these links, only confirmed records are
/// trusted.
Result<void> Spool::find_trusted(std::map<std::uint64_t, File>& found, DigestAt anchor) const {
  Index trusted = no_end;
  for (auto at = found.rbegin(); at != found.rend(); ++at) {
    SpoolItem& item = at->second.item;
    const Volume& named = item.volume;
    if (item.kind == SpoolItem::Kind::fetched) continue;
    item.trusted = {};
    if (item.kind == SpoolItem::Kind::invalidation || named.before.index > anchor.index) continue;
    bool is_linked = named.last == anchor;
    if (named.last.index > anchor.index) {
      const auto volume = read_volume(files_, path_of(at->second));
      if (!volume && !is_permanent(volume.error())) return fail(volume.error());
      is_linked = volume && volume->has_digest(anchor);
    }
    // An item that has another digest confirmed at the anchor belongs to another branch.
    if (!is_linked && std::min(named.agreed, named.last.index) >= anchor.index) continue;
    trusted = std::max(is_linked ? trusted : Index(), named.agreed);
    item.trusted = std::min(trusted, anchor.index);
    anchor = named.before;
  }
  return {};
}

/// Returns how much a file counts towards the limit. That is capped, because a single command may write more than the
/// limit, and must not cause a gap.
std::uint64_t Spool::weight_of(const File& file) const {
  return std::min(disk_bytes(file.bytes), bytes_max_ / 4);
}

void Spool::insert(const File& file) {
  const std::lock_guard lock(mutex_);
  const SpoolItem& item = file.item;
  Queue& queue = item.kind == SpoolItem::Kind::kept ? kept_ : waiting_;
  queue.files.emplace(item.sequence, file);
  queue.bytes += disk_bytes(file.bytes);
  queue.weight += weight_of(file);
  if (item.kind == SpoolItem::Kind::invalidation && item.number != 0)
    invalidations_.emplace(item.sequence, item.volume.agreed);
}

void Spool::erase(Queue& queue, std::uint64_t sequence) {
  const std::lock_guard lock(mutex_);
  const auto gone = queue.files.extract(sequence);
  FLOTILLA_ASSERT(!gone.empty());
  queue.bytes -= disk_bytes(gone.mapped().bytes);
  queue.weight -= weight_of(gone.mapped());
  invalidations_.erase(sequence);
}

/// Removes an item and its file. For an item that the archive has not got, `why` explains the gap to the operator.
Result<void> Spool::discard(Queue& queue, std::uint64_t sequence, std::string_view why) {
  const File file = queue.files.at(sequence);
  FLOTILLA_ASSERT(file.item.kind != SpoolItem::Kind::invalidation);
  FLOTILLA_ASSERT(why.empty() == (file.item.kind == SpoolItem::Kind::kept));
  if (auto removed = files::remove_if_exists(files_, path_of(file)); !removed) return removed;
  erase(queue, sequence);
  if (why.empty() || file.item.kind != SpoolItem::Kind::own) return {};
  last_loss_ = why;
  const std::lock_guard lock(mutex_);
  lost_through_ = std::max(lost_through_, file.item.volume.last.index);
  return {};
}

/// Removes items until there is this much room for more.
Result<void> Spool::make_room(const DiskBudget::Space& wanted) {
  const auto file_count = [&] { return waiting_.files.size() + kept_.files.size(); };
  DiskBudget::Space room = budget_.spool_limit({waiting_.bytes + kept_.bytes, file_count()});
  room.bytes = std::min(room.bytes, bytes_max_);
  {
    const std::lock_guard lock(mutex_);
    room_ = room;
  }
  const auto lacks_inodes = [&] { return file_count() + wanted.inodes > room.inodes; };
  Result<void> done;
  while (done && (waiting_.weight + kept_.weight + wanted.bytes > room.bytes || lacks_inodes())) {
    const auto oldest = std::ranges::find_if(
        waiting_.files, [](const auto& one) { return one.second.item.kind != SpoolItem::Kind::invalidation; });
    if (!kept_.files.empty()) {
      done = discard(kept_, kept_.files.begin()->first);
    } else if (oldest != waiting_.files.end() && (wanted.inodes > 0 || waiting_.files.size() > 1)) {
      done = discard(waiting_, oldest->first,
                     room.bytes == bytes_max_ && !lacks_inodes()
                         ? "they had to wait for the archive, and exceeded Options::journal_spool_bytes_max"
                         : "they had to wait for the archive, and the disk of the data was nearly full");
    } else {
      break;
    }
  }
  return done;
}

/// Puts the records of the newest waiting items in front of those of `item`. Returns their sequence numbers, the newest
/// first. Only items of this run qualify, because they have the same trust and the same `log_end`.
std::vector<std::uint64_t> Spool::absorb_newest(SpoolItem& item) const {
  const std::uint64_t item_bytes_max = std::min<std::uint64_t>(volume_bytes_max, bytes_max_ / item_divisor);
  std::vector<std::uint64_t> absorbed;
  std::vector<Volume> volumes{item.volume};
  std::uint64_t bytes = item.volume.records.size();
  for (auto at = waiting_.files.rbegin(); at != waiting_.files.rend() && at->first > handed_out_; ++at) {
    const File& file = at->second;
    const bool is_alike = file.item.kind == item.kind && file.item.trusted == no_end && item.trusted == no_end &&
                          file.item.log_end == item.log_end && (file.item.number == 0) == (item.number == 0);
    const bool is_small = file.bytes <= std::max(2 * bytes, disk_bytes(0)) && file.bytes + bytes <= item_bytes_max;
    if (!is_alike || !is_small || !item.gap_reason.empty() || file.item.volume.last != volumes.front().before) break;
    auto volume = read_volume(files_, path_of(file));
    if (!volume || !can_merge(*volume, volumes.front())) break;
    volumes.insert(volumes.begin(), std::move(*volume));
    bytes += file.bytes;
    item.gap_reason = file.item.gap_reason;
    absorbed.push_back(at->first);
  }
  if (!absorbed.empty()) item.volume = merge_volumes(volumes);
  return absorbed;
}

/// Each removal is durable before the next, so what a crash leaves has no hole, and only repeats records.
Result<void> Spool::remove_absorbed(const std::vector<std::uint64_t>& absorbed) {
  for (const std::uint64_t sequence : absorbed) {
    if (auto removed = files::remove_if_exists(files_, path_of(waiting_.files.at(sequence))); !removed) return removed;
    erase(waiting_, sequence);
    if (auto synced = files_.sync_directory(folder_); !synced) return synced;
  }
  return {};
}

Result<void> Spool::add(SpoolItem item) {
  FLOTILLA_ASSERT(item.kind != SpoolItem::Kind::kept);
  FLOTILLA_ASSERT(item.kind != SpoolItem::Kind::invalidation || item.volume.records.empty());
  const std::lock_guard changing(change_mutex_);
  Result<void> done = has_folder_ ? Result<void>() : files_.make_directory(folder_);
  if (done && !has_folder_) done = files_.sync_directory(files::directory_of(folder_));
  if (done) done = make_room({weight_of({{}, item.volume.records.size()}), 1});
  const std::vector<std::uint64_t> absorbed = done ? absorb_newest(item) : std::vector<std::uint64_t>();
  const std::string head = encode_head(item.volume);
  const SharedBytes records = std::exchange(item.volume.records, {});
  item.volume.schema.reset();
  item.sequence = ++sequence_;
  const File file{std::move(item), head.size() + records.size()};
  if (done) done = write_volume(files_, path_of(file), head, records.view());
  has_folder_ = done.has_value();
  if (!done) {
    // The file may exist despite the error, and the next start would then archive it out of order.
    static_cast<void>(files_.remove(path_of(file)));
    return done;
  }
  insert(file);
  static_cast<void>(remove_absorbed(absorbed));  // those that stay are archived twice
  return {};
}

void Spool::distrust_after(Index last_valid) {
  const std::scoped_lock locks(change_mutex_, mutex_);
  // This goes from the newest item to the oldest, because an item's confirmation also covers the items that it
  // continues.
  Index later_agreed;
  DigestAt later_before;
  for (Queue* const queue : {&waiting_, &kept_}) {
    for (auto at = queue->files.rbegin(); at != queue->files.rend(); ++at) {
      SpoolItem& item = at->second.item;
      if (item.kind == SpoolItem::Kind::fetched || item.kind == SpoolItem::Kind::invalidation) continue;
      later_agreed = std::max(item.volume.last == later_before ? later_agreed : Index(), item.volume.agreed);
      later_before = item.volume.before;
      item.trusted = std::min(item.trusted, std::max(last_valid, later_agreed));
    }
  }
}

Result<std::optional<SpoolItem>> Spool::next(std::uint64_t after) {
  const std::lock_guard changing(change_mutex_);
  for (auto at = waiting_.files.upper_bound(after); at != waiting_.files.end();
       at = waiting_.files.upper_bound(after)) {
    SpoolItem item = at->second.item;
    auto volume = item.kind == SpoolItem::Kind::invalidation ? item.volume : read_volume(files_, path_of(at->second));
    if (volume) {
      item.volume = std::move(*volume);
      handed_out_ = std::max(handed_out_, item.sequence);
      if (!last_loss_.empty()) item.gap_reason = last_loss_;
      return item;
    }
    if (!is_permanent(volume.error())) return fail(volume.error());
    if (auto gone = discard(waiting_, at->first, "their file in the data directory was damaged or removed"); !gone)
      return fail(gone.error());
  }
  return std::nullopt;
}

/// Syncs the folder before the next item is archived, so that a crash makes the archiver see at most one item again.
Result<void> Spool::archived(std::uint64_t sequence, Index consumed) {
  const std::lock_guard changing(change_mutex_);
  const auto at = waiting_.files.find(sequence);
  if (at == waiting_.files.end()) return {};
  File kept = at->second;
  const bool is_own = std::exchange(kept.item.kind, SpoolItem::Kind::kept) == SpoolItem::Kind::own;
  const bool stays = is_own && span_of(kept.item).last > consumed;
  const std::string path = path_of(at->second);
  Result<void> done = unless_gone(stays ? files_.rename(path, path_of(kept)) : files_.remove(path));
  if (done) done = unless_gone(files_.sync_directory(folder_));
  if (!done) return done;
  if (is_own) last_loss_ = {};
  if (stays) insert(kept);
  erase(waiting_, sequence);
  return {};
}

Result<void> Spool::release(Index consumed) {
  const std::lock_guard changing(change_mutex_);
  Result<void> done = waiting_.files.empty() ? Result<void>() : make_room({});
  while (done && !kept_.files.empty()) {
    const SpoolItem& oldest = kept_.files.begin()->second.item;
    if (span_of(oldest).last > consumed && kept_.bytes <= room_.bytes / kept_divisor &&
        kept_.files.size() <= kept_files_max)
      break;
    done = discard(kept_, oldest.sequence);
  }
  return done;
}

std::optional<Spool::File> Spool::find(Index position) const {
  const std::lock_guard lock(mutex_);
  for (const Queue* const queue : {&waiting_, &kept_}) {
    for (auto at = queue->files.rbegin(); at != queue->files.rend(); ++at) {
      if (span_of(at->second.item).continues(position)) return at->second;
    }
  }
  return std::nullopt;
}

/// A missing or damaged file is no error here. Its records have usually just moved to a newer item, or to the archive,
/// where the caller looks next.
Result<std::optional<Found>> Spool::read(Index position) const {
  std::uint64_t tried = 0;
  for (auto file = find(position); file && file->item.sequence != tried; file = find(position)) {
    auto volume = read_volume(files_, path_of(*file));
    if (volume) return Found{std::move(*volume), span_of(file->item).last};
    if (!is_permanent(volume.error())) return fail(volume.error());
    tried = file->item.sequence;
  }
  return std::nullopt;
}

std::vector<Span> Spool::spans() const {
  const std::lock_guard lock(mutex_);
  std::vector<Span> spans;
  for (const Queue* const queue : {&kept_, &waiting_}) {
    for (const auto& [sequence, file] : queue->files) append(spans, span_of(file.item));
  }
  return spans;
}

Spool::State Spool::state() const {
  const std::lock_guard lock(mutex_);
  State state{waiting_.bytes, waiting_.weight < room_.bytes / 2 && waiting_.files.size() < room_.inodes / 2,
              lost_through_};
  for (const auto& [sequence, last_valid] : invalidations_) state.wrong_after = std::min(state.wrong_after, last_valid);
  return state;
}

Result<std::uint64_t> Spool::reserve_for_optional_work() const {
  std::unique_lock lock(mutex_);
  const DiskBudget::Space waiting{waiting_.bytes, waiting_.files.size()};
  lock.unlock();
  return budget_.reserve_for_optional_work(waiting);
}

}  // namespace flotilla::journal
