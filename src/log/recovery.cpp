#include "log/recovery.hpp"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/assert.hpp"
#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "files/inode.hpp"
#include "flotilla/detail/cause.hpp"
#include "log/read_buffer.hpp"
#include "log/synced_position.hpp"

namespace flotilla::log {
namespace {

constexpr std::size_t chunk_bytes = 1u << 20;
/// Beyond this offset, holes are not read, because a file that was extended by mistake may have terabytes of them.
/// Segments of the usual size are read in full, so that they do not depend on how the file system reports holes.
constexpr std::uint64_t trusted_holes_from = 256u << 20;
std::string advice() {
  return fmt::format(
      "This log may lack entries that the member acknowledged, so nothing was changed. If this is a copy, copy the "
      "directory again while no member runs in it. Otherwise, {}",
      replace_directory);
}

/// Segments begin as zeros, so a sector that an interrupted write has not reached holds only zeros.
bool has_empty_sector(std::string_view block) {
  for (std::size_t at = 0; at < block.size(); at += sector_bytes) {
    if (all_zero(block.substr(at, sector_bytes))) return true;
  }
  return false;
}

class Walker {
 public:
  Walker(files::FileSystem& files, const LogOptions& options) : files_(files), options_(options) {}

  Result<Chain> run(SyncedFile synced) {
    if (Result<void> done = find_segments(); !done) return fail(std::move(done.error()));
    if (segments_.empty()) return std::move(chain_);
    if (Result<void> done = read_first_headers(); !done) return fail(std::move(done.error()));
    if (Result<void> done = begin(); !done) return fail(std::move(done.error()));
    if (Result<void> done = walk_segments(); !done) return fail(std::move(done.error()));
    if (Result<void> done = read_synced(synced); !done) return fail(std::move(done.error()));
    if (Result<void> done = judge_rest(); !done) return fail(std::move(done.error()));
    return std::move(chain_);
  }

  /// Follows the chain from `offset` in segment `first` up to the first damage. The result has no segments if no block
  /// is good.
  Result<Chain> run_until_damage(std::uint64_t first, std::uint64_t offset) {
    const auto failed = [](const Result<void>& done) { return !done && done.error() != Errc::damaged; };
    if (auto done = find_segments(first); failed(done)) return fail(done.error());
    if (auto done = read_first_headers(); failed(done)) return fail(done.error());
    if (auto done = read_synced(SyncedFile::optional); !done) return fail(done.error());
    if (offset > 0 && !segments_.empty() && !begin_within(offset)) return Chain{};
    const bool is_foreign = synced_.stream != 0 && synced_.stream != chain_.stream;
    if (segments_.empty() || is_foreign || !begin()) return Chain{};
    if (auto done = walk_segments(); failed(done)) return fail(done.error());
    if (walked_ == 0) return Chain{};
    for (std::size_t which = 0; which <= end_segment_; ++which) chain_.segments.push_back(segments_[which].segment);
    chain_.end_offset = end_offset_;
    return std::move(chain_);
  }

 private:
  struct Found {
    SegmentFile segment;
    std::optional<BlockHeader> first;  ///< valid, at offset 0
  };

  tl::unexpected<Error> damage(const Found& in, std::uint64_t offset, std::string_view found) const {
    return fail(
        Errc::damaged,
        fmt::format("{}/{} at {}: {}. {}", options_.directory, segment_name(in.segment.id), offset, found, advice()),
        detail::Cause::unusable_directory);
  }

  /// Only one file is open at a time, because a log may have more segments than a process has descriptors.
  Result<std::unique_ptr<files::File>> open(std::uint64_t id) {
    return files_.open(options_.directory + "/" + segment_name(id), files::FileSystem::Mode::read);
  }

  Result<void> find_segments(std::uint64_t first = 0) {
    Result<std::vector<std::string>> names = files_.list(options_.directory);
    if (!names) return fail(std::move(names.error()));
    for (const std::string& name : *names) {  // sorted by id, because ids have a fixed width
      const std::optional<std::uint64_t> id = segment_id(name);
      if (!id || *id < first) continue;
      if (!segments_.empty() && *id != segments_.back().segment.id + 1) {
        return fail(Errc::damaged,
                    fmt::format("{}: segment {} is missing. {}", options_.directory,
                                segment_name(segments_.back().segment.id + 1), advice()),
                    detail::Cause::unusable_directory);
      }
      auto file = open(*id);
      if (!file) return fail(std::move(file.error()));
      Result<std::uint64_t> size = (*file)->size();
      if (!size) return fail(std::move(size.error()));
      segments_.push_back(Found{{*id, *size}, std::nullopt});
    }
    return {};
  }

  // Offset 0 never holds a payload, so a valid header there that names another place or log is damage.
  Result<void> read_first_headers() {
    for (Found& found : segments_) {
      const auto file = open(found.segment.id);
      if (!file) return fail(file.error());
      Result<std::string> bytes = (*file)->read_at(0, layout_.header_bytes);
      if (!bytes) return fail(std::move(bytes.error()));
      BlockHeader header;
      const HeaderState state = layout_.parse(*bytes, header);
      if (state == HeaderState::other_version) return unknown_version(found, 0);
      if (state != HeaderState::valid) continue;
      if (header.segment != found.segment.id || header.offset != 0) {
        return damage(
            found, 0,
            fmt::format("this block belongs to segment {} at {}", segment_name(header.segment), header.offset));
      }
      if (chain_.stream != 0 && header.stream != chain_.stream)
        return damage(found, 0, "this block belongs to another log");
      if (header.number == 0) return damage(found, 0, "this block has no number");
      chain_.stream = header.stream;
      found.first = header;
    }
    return {};
  }

  // The log creates this file before its first segment and never removes it.
  Result<void> read_synced(SyncedFile file) {
    if (file == SyncedFile::none) return {};
    const Result<SyncedPosition> synced =
        read_synced_position(files_, options_.directory, {chain_.stream, chain_.number});
    if (!synced && (synced.error() == Errc::not_found || synced.error() == Errc::damaged)) {
      chain_.lacks_synced = true;
      if (file == SyncedFile::optional) return {};
      return fail(
          Errc::damaged,
          fmt::format("{} {}. {}", synced_position_path(options_.directory),
                      synced.error() == Errc::damaged ? "has a wrong checksum, so the log may have lost its end"
                                                      : "is missing or too short, so this may be an incomplete copy",
                      advice()),
          detail::Cause::unusable_directory);
    }
    if (!synced) return fail(synced.error());
    synced_ = *synced;
    return {};
  }

  tl::unexpected<Error> unknown_version(const Found& in, std::uint64_t offset) const {
    return fail(
        Errc::version_unsupported,
        fmt::format("{}/{} at {}: this program does not know the format version of the block. Nothing was changed. "
                    "Start the version of the program that wrote this log",
                    options_.directory, segment_name(in.segment.id), offset));
  }

  // Treats the block at `offset` as the first one of the oldest segment, unless an earlier recovery has cut it off.
  bool begin_within(std::uint64_t offset) {
    const auto file = open(segments_.front().segment.id);
    const auto bytes = file ? (*file)->read_at(offset, layout_.header_bytes) : fail(file.error());
    BlockHeader header;
    if (!bytes || layout_.parse(*bytes, header) != HeaderState::valid || header.number == 0) return false;
    if (chain_.stream == 0) chain_.stream = header.stream;
    segments_.front().first = header;
    begin_offset_ = offset;
    return header.number <= limit_of(0).value_or(header.number);
  }

  // The chain starts with block 1 in segment 1. After a trim, it starts with the first block of the oldest segment.
  Result<void> begin() {
    const Found& oldest = segments_.front();
    if (oldest.segment.id == 1 && begin_offset_ == 0) return {};
    if (!oldest.first) return damage(oldest, 0, "the oldest segment does not begin with a block");
    chain_.number = oldest.first->number - 1;
    chain_.crc = oldest.first->previous_crc;
    chain_.hard_state = oldest.first->hard_state;
    const bool has_records = oldest.first->records > 0 && oldest.first->first_index;
    if (has_records) {
      chain_.map.reset(oldest.first->first_index.previous(), Term{});
    } else {
      chain_.map.reset(oldest.first->last_index, oldest.first->last_term);
    }
    return {};
  }

  // The first block of the next segment says which block is the last of this one. What follows that block was cut off
  // by an earlier recovery.
  std::optional<std::uint64_t> limit_of(std::size_t which) const {
    for (std::size_t later = which + 1; later < segments_.size(); ++later) {
      if (segments_[later].first) return segments_[later].first->number - 1;
    }
    return std::nullopt;
  }

  Result<void> walk_segments() {
    for (std::size_t which = 0; which < segments_.size(); ++which) {
      const std::optional<std::uint64_t> limit = limit_of(which);
      if (limit && chain_.number >= *limit) continue;  // an earlier recovery cut off all of it
      end_segment_ = which;
      end_offset_ = which == 0 ? begin_offset_ : 0;
      const auto file = open(segments_[which].segment.id);
      if (!file) return fail(file.error());
      ReadBuffer buffer(**file, chunk_bytes);
      while (!limit || chain_.number < *limit) {
        const Result<bool> good = walk_block(segments_[which], buffer);
        if (!good) return fail(good.error());
        if (*good) continue;
        // The log begins a segment only when every block before it is durable, so these blocks were lost later.
        if (limit) return too_short(*limit);
        return {};
      }
    }
    return {};
  }

  tl::unexpected<Error> too_short(std::uint64_t durable_through) const {
    return damage(segments_[end_segment_], end_offset_,
                  fmt::format("{}, but block {} was durable, and the log now ends with block {}", broken_,
                              durable_through, chain_.number));
  }

  // Returns true if the block is good and belongs to the chain. Otherwise the chain ends here, and broken_ says why.
  Result<bool> walk_block(const Found& in, ReadBuffer& buffer) {
    Result<std::string_view> head = buffer.view(end_offset_, layout_.header_bytes);
    if (!head) return fail(std::move(head.error()));
    written_whole_ = false;
    BlockHeader header;
    switch (layout_.parse(*head, header)) {
      case HeaderState::invalid:
        if (head->empty()) return broken("the file ends");
        written_whole_ = !all_zero(*head);
        return broken(all_zero(*head) ? "there is no block" : "the header has a wrong checksum");
      case HeaderState::other_version: return unknown_version(in, end_offset_);
      case HeaderState::valid: break;
    }
    if (const std::string_view wrong = contradiction(header, in); !wrong.empty()) return damage(in, end_offset_, wrong);
    const bool fits = header.bytes >= layout_.header_bytes && header.bytes <= in.segment.bytes &&
                      whole_sectors(header.bytes) <= in.segment.bytes - end_offset_;
    if (!fits) return broken("the block reaches beyond the end of the file");
    Result<std::string_view> bytes = buffer.view(end_offset_, whole_sectors(header.bytes));
    if (!bytes) return fail(std::move(bytes.error()));
    if (bytes->size() != whole_sectors(header.bytes)) return broken("the file ends inside the block");
    written_whole_ = !has_empty_sector(*bytes);
    if (!all_zero(bytes->substr(header.bytes))) return broken("the padding is not zero");
    places_.clear();
    if (const std::string_view wrong = parse_records(header, bytes->substr(0, header.bytes)); !wrong.empty()) {
      return broken(wrong);
    }
    if (const std::string_view wrong = contradiction(header); !wrong.empty()) return damage(in, end_offset_, wrong);
    accept(header, in);
    return true;
  }

  Result<bool> broken(std::string_view why) {
    broken_ = why;
    return false;
  }

  // Compares the place that a block with a valid checksum claims with its real place in the stream.
  std::string_view contradiction(const BlockHeader& header, const Found& in) const {
    if (header.stream != chain_.stream) return "this block belongs to another log";
    if (header.segment != in.segment.id) return "this block belongs to another segment";
    if (header.offset != end_offset_) return "this block belongs to another place in the segment";
    if (header.number != chain_.number + 1) return "this is not the next block";
    if (header.previous_crc != chain_.crc) return "this block follows another block than the one before it";
    if (header.durable_through >= header.number) return "this block calls itself durable";
    return {};
  }

  // Compares the contents of the block with the log before it. A crash cannot cause any of these contradictions.
  std::string_view contradiction(const BlockHeader& header) const {
    const raft::HardState& old = chain_.hard_state;
    const bool first = walked_ == 0;
    if (header.hard_state.term < old.term) return "the term went back";
    if (header.hard_state.term == old.term && old.voted_for && header.hard_state.voted_for != old.voted_for) {
      return "two votes in one term";
    }
    if (header.commit_index < chain_.commit_index) return "the commit index went back";
    if (header.commit_index > header.last_index) return "the commit index is beyond the log";
    if (header.applied.index > header.commit_index) return "an entry was applied that is not committed";
    if (header.last_index.value == std::numeric_limits<std::uint64_t>::max()) return "no index can follow";
    if (header.is_reset) return header.records > 0 ? "a reset block has records" : "";
    Index last = chain_.map.last_index();
    Term term = chain_.map.last_term();
    if (!places_.empty()) {
      const Index from = places_.front().index;
      if (!from) return "an entry with index 0";
      if (from > last.next()) return "entries are missing";
      if (!first && from <= chain_.commit_index) return "a committed entry is replaced";
      if (from <= last) term = from > chain_.map.first_index() ? chain_.map.term_at(from.previous()) : Term{};
      last = from.previous();
    }
    for (const RecordPlace& place : places_) {
      if (place.index != last.next()) return "entries are out of order";
      if (place.term < term || place.term > header.hard_state.term) return "an entry's term is out of order";
      last = place.index;
      term = place.term;
    }
    if (header.first_index != (places_.empty() ? Index{} : places_.front().index))
      return "first_index is not the index of the first record";
    if (header.last_index != last || header.last_term != term) return "last_index or last_term is wrong";
    return {};
  }

  std::string_view parse_records(const BlockHeader& header, std::string_view bytes) {
    std::size_t at = layout_.header_bytes;
    std::uint32_t crc = 0;
    for (std::uint32_t count = 0; count < header.records; ++count) {
      raft::Entry entry;
      const std::string_view rest = bytes.substr(at);
      if (raft::parse_record(nullptr, rest, options_.payload_bytes_max, entry) != raft::RecordState::whole) {
        return "a record has a wrong checksum";
      }
      crc = crc32c(rest.substr(0, 4), crc);
      places_.push_back(RecordPlace{entry.index, entry.term, end_offset_ + at});
      at += raft::record_bytes(entry);
    }
    if (at != bytes.size()) return "the records are not as long as the header says";
    if (crc != header.records_crc) return "the records are not those of the header";
    return {};
  }

  void accept(const BlockHeader& header, const Found& in) {
    FLOTILLA_ASSERT(header.number == chain_.number + 1);
    chain_.idle = walked_ > 0 && header.records == 0 && !header.is_reset && header.hard_state == chain_.hard_state &&
                  header.commit_index == chain_.commit_index;
    ++walked_;
    if (header.is_reset) chain_.map.reset(header.last_index, header.last_term);
    if (!places_.empty()) chain_.map.truncate(places_.front().index);
    for (const RecordPlace& place : places_) {
      chain_.map.add(place.index, place.term, in.segment.id, end_offset_, place.offset);
    }
    chain_.number = header.number;
    chain_.crc = header.crc;
    chain_.hard_state = header.hard_state;
    chain_.commit_index = header.commit_index;
    if (header.applied.index > (chain_.marks.empty() ? Index{} : chain_.marks.back().index)) {
      chain_.marks.push_back(header.applied);
    }
    chain_.durable_through = std::max(chain_.durable_through, header.durable_through);
    chain_.unsynced.push_back(Chain::Place{header.number, in.segment.id, end_offset_, header.bytes});
    while (!chain_.unsynced.empty() && chain_.unsynced.front().number <= chain_.durable_through) {
      chain_.unsynced.pop_front();
    }

    end_offset_ += whole_sectors(header.bytes);
  }

  // Judges what follows the chain: only zeros, the remains of a torn write, or proof that the chain was longer.
  Result<void> judge_rest() {
    std::size_t last_used = end_segment_;
    std::uint64_t durable_through = chain_.durable_through;
    for (std::size_t which = end_segment_; which < segments_.size(); ++which) {
      const Result<bool> zeros = scan(segments_[which], which == end_segment_ ? end_offset_ : 0, durable_through);
      if (!zeros) return fail(zeros.error());
      if (*zeros) continue;
      last_used = which;
      chain_.torn = true;
    }
    if (synced_.stream != 0 && chain_.stream != 0 && synced_.stream != chain_.stream) {
      return fail(Errc::damaged,
                  fmt::format("{} belongs to another log. {}", synced_position_path(options_.directory), advice()),
                  detail::Cause::unusable_directory);
    }
    durable_through = std::max(durable_through, synced_.number);
    if (durable_through > chain_.number) return too_short(durable_through);
    if (chain_.lacks_synced && written_whole_) {
      return damage(
          segments_[end_segment_], end_offset_,
          fmt::format(
              "{}, although the write was not interrupted, and {} no longer says whether this block was durable",
              broken_, synced_position_path(options_.directory)));
    }
    chain_.durable_through = durable_through;
    // The segments before this one were removed only after its first block was durable, so no crash can have torn it.
    if (end_segment_ == 0 && end_offset_ == 0 && segments_.front().segment.id != 1) {
      return damage(segments_.front(), 0, broken_);
    }
    const bool nothing = chain_.number == 0 && !chain_.torn;
    const std::size_t live = end_offset_ > 0 ? end_segment_ + 1 : end_segment_;
    for (std::size_t which = 0; which < segments_.size(); ++which) {
      const SegmentFile segment = segments_[which].segment;
      if (nothing || which > last_used) {
        chain_.unused.push_back(segment);
      } else if (which >= live) {
        chain_.dead.push_back(segment);
      } else {
        chain_.segments.push_back(segment);
      }
    }
    chain_.end_offset = end_offset_;
    FLOTILLA_ASSERT(chain_.torn || nothing || last_used == end_segment_);
    FLOTILLA_ASSERT(chain_.torn || chain_.dead.empty());
    return {};
  }

  // Returns true if only zeros follow `offset`. A header counts even if its records are torn, because it was written
  // after the blocks that it calls durable.
  Result<bool> scan(const Found& in, std::uint64_t offset, std::uint64_t& durable_through) {
    bool zeros = true;
    const auto file = open(in.segment.id);
    if (!file) return fail(file.error());
    ReadBuffer buffer(**file, chunk_bytes);
    while (offset < in.segment.bytes) {
      if (offset >= trusted_holes_from && files::ends_with_hole(**file, offset)) break;
      Result<std::string_view> chunk = buffer.view(offset, chunk_bytes);
      if (!chunk) return fail(std::move(chunk.error()));
      if (chunk->empty()) break;
      if (!all_zero(*chunk)) {
        zeros = false;
        scan_chunk(in, offset, *chunk, durable_through);
      }
      offset += chunk->size();
    }
    return zeros;
  }

  void scan_chunk(const Found& in, std::uint64_t offset, std::string_view chunk, std::uint64_t& durable_through) {
    FLOTILLA_ASSERT(offset % sector_bytes == 0);
    for (std::size_t at = 0; at < chunk.size(); at += sector_bytes) {
      BlockHeader header;
      if (layout_.parse(chunk.substr(at), header) != HeaderState::valid) continue;
      if (header.segment != in.segment.id || header.offset != offset + at) continue;
      if (chain_.stream == 0) chain_.stream = header.stream;
      if (header.stream == chain_.stream) durable_through = std::max(durable_through, header.durable_through);
    }
  }

  struct RecordPlace {
    Index index;
    Term term;
    std::uint64_t offset = 0;
  };

  files::FileSystem& files_;
  const LogOptions& options_;
  const BlockLayout layout_ = options_.layout;
  std::vector<Found> segments_;
  SyncedPosition synced_;
  Chain chain_;
  std::uint64_t walked_ = 0;
  std::size_t end_segment_ = 0;
  std::uint64_t begin_offset_ = 0;  ///< in the first segment
  std::uint64_t end_offset_ = 0;
  std::string_view broken_;
  bool written_whole_ = false;       ///< no missing sector explains why the block is broken
  std::vector<RecordPlace> places_;  ///< of the block that is being checked
};

/// Returns the offset of the next valid block header after `offset`, or nullopt if there is none.
Result<std::optional<std::uint64_t>> next_header(files::FileSystem& files, const std::string& directory,
                                                 const SegmentFile& segment, std::uint64_t offset) {
  const auto file = files.open(directory + "/" + segment_name(segment.id), files::FileSystem::Mode::read);
  if (!file) return fail(file.error());
  ReadBuffer buffer(**file, chunk_bytes);
  for (offset += sector_bytes; offset < segment.bytes; offset += sector_bytes) {
    if (offset >= trusted_holes_from && offset % chunk_bytes == 0 && files::ends_with_hole(**file, offset)) break;
    const Result<std::string_view> head = buffer.view(offset, block_header_bytes);
    if (!head) return fail(head.error());
    BlockHeader header;
    if (parse_block_header(*head, header) == HeaderState::valid && header.segment == segment.id &&
        header.offset == offset) {
      return offset;
    }
  }
  return std::nullopt;
}

}  // namespace

Result<std::vector<SegmentStart>> list_segments(files::FileSystem& files, const std::string& directory,
                                                const BlockLayout& layout) {
  const Result<std::vector<std::string>> names = files.list(directory);
  if (!names) return fail(names.error());
  std::vector<SegmentStart> segments;
  for (const std::string& name : *names) {
    const std::optional<std::uint64_t> id = segment_id(name);
    if (!id) continue;
    const auto file = files.open(directory + "/" + name, files::FileSystem::Mode::read);
    if (!file && file.error() == Errc::not_found) continue;  // trimmed since list()
    if (!file) return fail(file.error());
    const Result<std::uint64_t> size = (*file)->size();
    if (!size) return fail(size.error());
    const Result<std::string> head = (*file)->read_at(0, layout.header_bytes);
    if (!head) return fail(head.error());
    BlockHeader header;
    const bool valid = layout.parse(*head, header) == HeaderState::valid;
    segments.push_back({{*id, *size}, valid ? std::optional(header) : std::nullopt});
  }
  return segments;
}

Result<Chain> walk(files::FileSystem& files, const LogOptions& options, SyncedFile synced) {
  return Walker(files, options).run(synced);
}

Result<std::vector<Chain>> readable_parts(files::FileSystem& files, const LogOptions& options) {
  std::vector<Chain> parts;
  const auto segments = list_segments(files, options.directory);
  if (!segments && segments.error() == Errc::not_found) return parts;
  if (!segments) return fail(segments.error());
  for (const SegmentStart& start : *segments) {
    for (std::optional<std::uint64_t> offset = 0; offset;) {
      if (!parts.empty() && start.segment.id < parts.back().segments.back().id) break;
      const bool has_read = !parts.empty() && start.segment.id == parts.back().segments.back().id;
      if (has_read && *offset <= parts.back().end_offset) {
        offset = parts.back().end_offset;
      } else {
        auto part = Walker(files, options).run_until_damage(start.segment.id, *offset);
        if (!part) return fail(part.error());
        if (!part->segments.empty()) {
          parts.push_back(std::move(*part));
          continue;
        }
      }
      const auto next = next_header(files, options.directory, start.segment, *offset);
      if (!next) return fail(next.error());
      offset = *next;
    }
  }
  return parts;
}

}  // namespace flotilla::log
