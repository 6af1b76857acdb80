#include "log/segments.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "files/inode.hpp"
#include "log/format.hpp"

namespace flotilla::log {
namespace {

/// Size of the segments of a short log, if LogOptions::segment_bytes allows it.
constexpr std::uint64_t small_segment_bytes = 2u << 20;
constexpr std::uint64_t large_block_bytes = 128u << 10;

}  // namespace

Result<void> Segments::remove_temporaries() {
  Result<std::vector<std::string>> names = files_.list(options_.directory);
  if (!names) return fail(std::move(names.error()));
  for (const std::string& name : *names) {
    if (!name.ends_with(".tmp")) continue;
    if (Result<void> done = files_.remove(options_.directory + "/" + name); !done) return done;
  }
  // This also makes names durable that a killed process left visible, but not durable.
  return files_.sync_directory(options_.directory);
}

// Recovery may have read blocks that are only in the page cache, because the process was killed before its sync, or
// because the sync failed. After a failed sync the kernel calls the pages clean, so another sync would prove nothing.
// Therefore the same bytes are written again.
Result<void> Segments::sync_tail(const Chain& chain) {
  for (std::size_t i = 0; i < chain.unsynced.size(); ++i) {
    const Chain::Place& place = chain.unsynced[i];
    Result<files::File*> file = file_of(place.segment);
    if (!file) return fail(std::move(file.error()));
    Result<std::string> bytes = (*file)->read_at(place.offset, whole_sectors(place.bytes));
    if (!bytes) return fail(std::move(bytes.error()));
    BlockHeader header;
    if (parse_block_header(*bytes, header) != HeaderState::valid || header.number != place.number) {
      return fail(damage(place.segment, place.offset, "the block changed while it was read"));
    }
    const iovec part{bytes->data(), bytes->size()};
    if (Result<void> done = (*file)->write_at(place.offset, &part, 1); !done) return done;
    const bool more_of_it = i + 1 < chain.unsynced.size() && chain.unsynced[i + 1].segment == place.segment;
    if (more_of_it) continue;
    if (Result<void> done = (*file)->sync(); !done) return done;
  }
  return {};
}

// Removes one segment after the other, so that a crash leaves no gap among the names.
Result<void> Segments::remove_newest_first(std::span<const SegmentFile> doomed) {
  for (; !doomed.empty(); doomed = doomed.first(doomed.size() - 1)) {
    if (Result<void> done = files_.remove(path_of(doomed.back().id)); !done) return done;
    if (Result<void> done = files_.sync_directory(options_.directory); !done) return done;
  }
  return {};
}

Result<void> Segments::prepare(const Chain& chain) {
  // A dead segment must not stay: once a trim removes the segments before it, the log would seem to begin with it. It
  // is removed before anything is written after it, so the segments of zeros, which come later, go first.
  const std::size_t kept = chain.dead.empty() && !chain.unused.empty() ? 1 : 0;
  if (Result<void> done = remove_newest_first(std::span(chain.unused).subspan(kept)); !done) return done;
  if (Result<void> done = remove_newest_first(chain.dead); !done) return done;
  std::optional<Segment> ready;
  std::uint64_t next = segments_.empty() ? 1 : segments_.back().id + 1;
  if (kept > 0) {
    const SegmentFile& unused = chain.unused.front();
    FLOTILLA_ASSERT(segments_.empty() || unused.id == next);
    next = unused.id;
    Result<std::unique_ptr<files::File>> file = files_.open(path_of(unused.id), files::FileSystem::Mode::open);
    if (!file) return fail(std::move(file.error()));
    ready = Segment{unused.id, unused.bytes, std::move(*file)};
  }
  maker_.emplace(files_, options_.directory, options_.prepare_ahead, next, std::move(ready));
  if (chain.torn || segments_.empty()) return begin_next();
  Result<std::unique_ptr<files::File>> file = files_.open(path_of(active_id()), files::FileSystem::Mode::open);
  if (!file) return fail(std::move(file.error()));
  active_ = std::move(*file);
  active_bytes_ = files::real_bytes(*active_);
  offset_ = chain.end_offset;
  return {};
}

std::uint64_t Segments::block_bytes_max() const {
  const std::uint64_t capacity = segments_.back().bytes;
  return std::max<std::uint64_t>(options_.segment_bytes, capacity - std::min(offset_, capacity));
}

std::uint64_t Segments::bytes() const {
  std::uint64_t sum = maker_ ? maker_->bytes_ready() : 0;
  for (const SegmentFile& segment : segments_) sum += segment.bytes;
  return sum;
}

std::uint64_t Segments::bytes_between(std::uint64_t older, std::uint64_t newer) const {
  std::uint64_t sum = 0;
  for (const SegmentFile& segment : segments_) sum += segment.id > older && segment.id < newer ? segment.bytes : 0;
  return sum;
}

bool Segments::has_room(std::uint64_t block_bytes) const {
  if (offset_ >= options_.segment_bytes) return false;  // even if somebody has extended the file
  const std::uint64_t capacity = segments_.back().bytes;
  // A block that is too large for any segment gets one of its own, which grows to the size of the block.
  return offset_ == 0 || (offset_ <= capacity && block_bytes <= capacity - offset_);
}

void Segments::order_next(std::uint64_t block_bytes) {
  if (offset_ + block_bytes >= active_bytes_) notice_loss();  // this block would give an emptied file its size back
  // The next segment is ordered late, because a database that is rarely written to needs only one.
  const bool wanted = offset_ + block_bytes > segments_.back().bytes / 4;
  if (wanted && !next_wanted_) {
    // For large blocks, writing zeros first takes longer than what it saves their sync.
    const bool has_large_blocks = (written_bytes_ + block_bytes) / (blocks_ + 1) >= large_block_bytes;
    maker_->want(next_segment_bytes(), has_large_blocks ? Zeros::reserved : Zeros::written);
  }
  next_wanted_ = wanted;
}

Result<void> Segments::begin_next() {
  notice_loss();
  blocks_ = written_bytes_ = 0;
  Result<Segment> segment = maker_->take(next_segment_bytes());
  if (!segment) return fail(std::move(segment.error()));
  FLOTILLA_ASSERT(segments_.empty() || segment->id == active_id() + 1);
  segments_.push_back(SegmentFile{segment->id, segment->bytes});
  active_ = std::move(segment->file);
  active_bytes_ = files::real_bytes(*active_);
  offset_ = 0;
  next_wanted_ = false;
  return {};
}

/// A quarter of what the log holds. Trimming removes whole segments, so a log of which little is needed stays small,
/// and a long log has few files.
std::uint64_t Segments::next_segment_bytes() const {
  std::uint64_t held = 0;
  for (const SegmentFile& segment : segments_) held += segment.bytes;
  const std::uint64_t least = std::min<std::uint64_t>(small_segment_bytes, options_.segment_bytes);
  return std::clamp<std::uint64_t>(whole_sectors(held / 4), least, options_.segment_bytes);
}

Result<void> Segments::write(const std::vector<iovec>& parts) {
  return active_->write_at(offset_, parts.data(), static_cast<int>(parts.size()));
}

void Segments::advance(std::uint64_t bytes) {
  FLOTILLA_ASSERT(bytes % sector_bytes == 0);
  // The newest entries are in memory anyway. A second copy of large ones would push the database out of the page cache.
  if (bytes >= large_block_bytes && options_.sync_each_group) files::release_cache(*active_, offset_ + bytes);
  ++blocks_;
  written_bytes_ += bytes;
  offset_ += bytes;
  active_bytes_ = std::max(active_bytes_, offset_);
  segments_.back().bytes = std::max(segments_.back().bytes, offset_);
}

Result<void> Segments::remove_oldest() {
  FLOTILLA_ASSERT(can_remove_oldest());
  FLOTILLA_ASSERT(!removal_unsynced_);
  if (reading_segment_ == oldest_id()) reading_.reset();
  if (Result<void> done = files_.remove(path_of(oldest_id())); !done) return done;
  removal_unsynced_ = true;
  segments_.pop_front();
  return {};
}

Result<void> Segments::sync_removal() {
  if (!removal_unsynced_) return {};
  if (Result<void> done = files_.sync_directory(options_.directory); !done) return done;
  removal_unsynced_ = false;
  return {};
}

/// Only the open file shows that a segment was emptied or replaced while blocks were written to it.
void Segments::notice_loss() {
  if (!active_ || active_->descriptor() < 0) return;
  if (files::is_lost(path_of(active_id()), active_bytes_, active_.get())) lost_segment_ = active_id();
}

std::optional<std::string> Segments::find_lost() const {
  for (const SegmentFile& segment : segments_) {
    const std::string path = path_of(segment.id);
    if (segment.id == lost_segment_) return path;
    const bool is_active = segment.id == active_id();
    if (is_active ? files::is_lost(path, active_bytes_, active_.get()) : files::is_lost(path, sector_bytes))
      return path;
  }
  return std::nullopt;
}

Result<files::File*> Segments::file_of(std::uint64_t segment) {
  if (active_ && segment == active_id()) return active_.get();
  if (!reading_ || reading_segment_ != segment) {
    Result<std::unique_ptr<files::File>> file = files_.open(path_of(segment), files::FileSystem::Mode::open);
    if (!file && file.error() == Errc::not_found) return fail(damage(segment, 0, "the segment has vanished"));
    if (!file) return fail(std::move(file.error()));
    reading_ = std::move(*file);
    reading_segment_ = segment;
  }
  return reading_.get();
}

Error Segments::damage(std::uint64_t segment, std::uint64_t at, std::string_view found) const {
  return Error(Errc::damaged, fmt::format("{} at {}: {}", path_of(segment), at, found));
}

std::string Segments::path_of(std::uint64_t segment) const {
  return options_.directory + "/" + segment_name(segment);
}

}  // namespace flotilla::log
