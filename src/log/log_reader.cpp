#include "log/log_reader.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/assert.hpp"
#include "base/codec.hpp"

namespace flotilla::log {
namespace {

constexpr std::size_t read_bytes_min = 64u << 10;
constexpr std::size_t read_bytes_max = 1u << 20;

}  // namespace

Result<std::vector<raft::Entry>> LogReader::read(Index first, std::size_t bytes_max) {
  wanted_ = first;
  bytes_max_ = bytes_max;
  while (!full_ && wanted_ <= map_.last_index()) {
    if (Result<void> done = read_run(map_.mark_at(wanted_)); !done) return fail(std::move(done.error()));
  }
  return std::move(entries_);
}

Result<void> LogReader::read_run(const Mark& mark) {
  Result<files::File*> file = segments_.file_of(mark.segment);
  if (!file) return fail(std::move(file.error()));
  ReadBuffer buffer(**file, std::clamp(bytes_max_, read_bytes_min, read_bytes_max));
  Result<BlockHeader> header = header_at(buffer, mark.segment, mark.block);
  if (!header) return fail(std::move(header.error()));
  std::uint64_t at = mark.record;
  const Index reach = map_.reach_of(mark);
  for (Index index = mark.first; index <= reach; ++index) {
    while (at == header->offset + header->bytes) {
      const std::uint64_t next = header->offset + whole_sectors(header->bytes);
      header = header_at(buffer, mark.segment, next);
      if (!header) return fail(std::move(header.error()));
      at = next + layout_.header_bytes;
    }
    Result<raft::Entry> entry = record_at(buffer, mark.segment, at);
    if (!entry) return fail(std::move(entry.error()));
    if (entry->index != index || entry->term != map_.term_at(index)) {
      return fail(segments_.damage(mark.segment, at, "another entry than was written there"));
    }
    at += raft::record_bytes(*entry);
    if (!take(std::move(*entry))) {
      full_ = true;
      return {};
    }
  }
  return {};
}

Result<BlockHeader> LogReader::header_at(ReadBuffer& buffer, std::uint64_t segment, std::uint64_t at) const {
  Result<std::string_view> bytes = buffer.view(at, layout_.header_bytes);
  if (!bytes) return fail(std::move(bytes.error()));
  BlockHeader header;
  const bool right = layout_.parse(*bytes, header) == HeaderState::valid && header.stream == stream_ &&
                     header.segment == segment && header.offset == at && header.bytes >= layout_.header_bytes;
  if (!right) return fail(segments_.damage(segment, at, "the block that was written there is missing"));
  return header;
}

Result<raft::Entry> LogReader::record_at(ReadBuffer& buffer, std::uint64_t segment, std::uint64_t at) const {
  Result<std::string_view> head = buffer.view(at, raft::record_header_bytes);
  if (!head) return fail(std::move(head.error()));
  if (head->size() < raft::record_header_bytes) {
    return fail(segments_.damage(segment, at, "the file ends before a record"));
  }
  const std::size_t payload = get_fixed<std::uint32_t>(head->data() + 4);
  if (payload > payload_bytes_max_) return fail(segments_.damage(segment, at, "a record is too long"));
  Result<std::string_view> bytes = buffer.view(at, raft::record_header_bytes + payload);
  if (!bytes) return fail(std::move(bytes.error()));
  raft::Entry entry;
  if (raft::parse_record(buffer.owner(), *bytes, payload_bytes_max_, entry) != raft::RecordState::whole) {
    return fail(segments_.damage(segment, at, "a record has a wrong checksum"));
  }
  return entry;
}

/// Returns false if the entry exceeds the limit of bytes.
bool LogReader::take(raft::Entry entry) {
  if (entry.index < wanted_) return true;
  const std::size_t bytes = raft::record_bytes(entry);
  if (!entries_.empty() && bytes_ + bytes > bytes_max_) return false;
  FLOTILLA_ASSERT(entry.index == wanted_);
  bytes_ += bytes;
  entries_.push_back(std::move(entry));
  ++wanted_;
  return true;
}

}  // namespace flotilla::log
