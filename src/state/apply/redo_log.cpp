#include "state/apply/redo_log.hpp"

#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <utility>

#include <fmt/format.h>
#include <xxhash.h>

#include "base/assert.hpp"
#include "base/codec.hpp"

namespace flotilla::state {
namespace {

/// Small segments keep the memory of a start small, and let a checkpoint free nearly all of the space.
constexpr std::uint64_t redo_segment_bytes = 4U << 20;
constexpr std::size_t redo_head_bytes = 8 + 8 + 4 + 4;
enum CallFlag : std::uint8_t { has_result = 1, has_result_hash = 2, was_decided = 4 };

std::uint64_t redo_checksum(Index first, std::string_view effects, std::string_view calls) {
  const std::uint64_t seed = XXH3_64bits_withSeed(calls.data(), calls.size(), first.value);
  return XXH3_64bits(effects.data(), effects.size()) ^ seed;
}

std::array<char, redo_head_bytes> redo_head(Index first, std::string_view effects, std::string_view calls) {
  std::array<char, redo_head_bytes> head{};
  Memory memory(head.data());
  BasicEncoder(memory)
      .u64(redo_checksum(first, effects, calls))
      .u64(first.value)
      .u32(static_cast<std::uint32_t>(effects.size()))
      .u32(static_cast<std::uint32_t>(calls.size()));
  return head;
}

/// Returns the effects and the calls of one block.
std::pair<std::string, std::string> joined(std::span<const RedoRecord> records) {
  std::pair<std::string, std::string> parts;
  for (const RedoRecord& record : records) {
    parts.first += record.encoded_effects;
    record.append_to(parts.second);
  }
  return parts;
}

/// Moves the first block of `bytes` into the segment. Returns false unless it is sound and continues the segment.
bool take_redo_block(std::string_view& bytes, RedoSegment& segment) {
  Decoder in(bytes);
  const std::uint64_t checksum = in.u64();
  const Index first{in.u64()};
  const std::uint32_t effects_bytes = in.u32();
  const std::uint32_t calls_bytes = in.u32();
  std::string_view effects = in.raw(effects_bytes);
  const std::string_view encoded_calls = in.raw(calls_bytes);
  if (!in.ok() || first.value != segment.first.value + segment.records.size()) return false;
  if (checksum != redo_checksum(first, effects, encoded_calls)) return false;
  bytes = in.rest();
  Decoder calls(encoded_calls);
  RedoRecord record;
  for (std::string_view before = effects; take_record(effects, record.effects); before = effects) {
    record.encoded_effects = before.substr(0, before.size() - effects.size());
    record.entry_crc = calls.u32();
    const unsigned flags = calls.u8();
    record.result_code = (flags & has_result) != 0 ? std::optional(calls.u16()) : std::nullopt;
    record.result_bytes = record.result_code ? calls.bytes() : std::string_view();
    record.result_hash = (flags & has_result_hash) != 0 ? hash_of_result(record.result_bytes) : 0;
    record.is_decided = (flags & was_decided) != 0;
    record.caveat = calls.bytes();
    if (!calls.ok()) return false;
    segment.records.push_back(record);
  }
  return true;
}

}  // namespace

std::uint32_t hash_of_result(std::string_view bytes) {
  return static_cast<std::uint32_t>(XXH3_64bits(bytes.data(), bytes.size())) | 1;
}

void CallRecord::append_to(std::string& out) const {
  Encoder encoder(out);
  const int flags =
      (result_code ? has_result : 0) | (result_hash != 0 ? has_result_hash : 0) | (is_decided ? was_decided : 0);
  encoder.u32(entry_crc).u8(static_cast<std::uint8_t>(flags));
  if (result_code) encoder.u16(*result_code).bytes(result_bytes);
  encoder.bytes(caveat);
}

RedoSegment RedoSegment::parse(Index first, std::string bytes) {
  RedoSegment segment{.first = first, .bytes = std::make_shared<const std::string>(std::move(bytes))};
  for (std::string_view rest = *segment.bytes; take_redo_block(rest, segment);) continue;
  return segment;
}

std::string RedoSegment::encode(Index first, std::span<const RedoRecord> records) {
  const auto [effects, calls] = joined(records);
  const auto head = redo_head(first, effects, calls);
  return std::string(head.data(), head.size()) + effects + calls;
}

RedoLog::RedoLog(files::FileSystem& files, std::string directory) : files_(files), directory_(std::move(directory)) {
  // The names have a fixed width, so the list is sorted by entry.
  for (const std::string& name : files_.list(directory_).value_or(std::vector<std::string>())) {
    Index first;
    std::from_chars(name.data(), name.data() + name.size(), first.value, 16);
    if (!first || path_of(first) != directory_ + "/" + name) continue;
    const auto file = files_.open(path_of(first), files::FileSystem::Mode::read);
    segments_.push_back({first, file ? (*file)->size().value_or(0) : 0});
  }
  if (segments_.empty()) return;
  const Index first = segments_.back().first;
  last_ =
      first.value - 1 + RedoSegment::parse(first, files::read_file(files_, path_of(first)).value_or("")).records.size();
}

std::string RedoLog::path_of(Index first) const {
  return fmt::format("{}/{:016x}.redo", directory_, first.value);
}

bool RedoLog::is_empty() const {
  const std::lock_guard lock(mutex_);
  return segments_.empty();
}

RedoSegment RedoLog::read(Index index) const {
  const std::lock_guard lock(mutex_);
  const auto next = std::ranges::upper_bound(segments_, index, {}, &Segment::first);
  if (next == segments_.begin()) return {};
  const Index first = std::prev(next)->first;
  RedoSegment segment = RedoSegment::parse(first, files::read_file(files_, path_of(first)).value_or(""));
  // The later records were given up, for example because another program has applied their entries again.
  const Index end = next == segments_.end() ? last().next() : next->first;
  if (segment.records.size() > end - first) segment.records.resize(end - first);
  return segment;
}

Result<void> RedoLog::append(Index first, Index last, std::string_view effects, std::string_view calls) {
  const std::lock_guard lock(mutex_);
  FLOTILLA_ASSERT(first && first <= last);
  if (this->last() != first.previous()) cut_after(first.previous());
  auto written = write(first, effects, calls);
  if (written) last_ = last.value;
  if (!written) cut_after(first.previous());
  return written;
}

Result<void> RedoLog::append(Index first, std::span<const RedoRecord> records) {
  const auto [effects, calls] = joined(records);
  return append(first, first + (records.size() - 1), effects, calls);
}

Result<void> RedoLog::write(Index first, std::string_view effects, std::string_view calls) {
  if (effects.size() > UINT32_MAX) return fail(Errc::entry_too_large, "an entry has written too much for the redo log");
  if (open_ == nullptr || segments_.back().bytes >= redo_segment_bytes) {
    cut_after(first.previous());  // a kill may have left a segment of this name without records
    auto file = files_.make_directory(directory_).and_then([&] {
      return files::remove_if_exists(files_, path_of(first)).and_then([&] {
        return files_.open(path_of(first), files::FileSystem::Mode::create);
      });
    });
    if (!file) return fail(file.error());
    segments_.push_back({first});
    open_ = std::move(*file);
  }
  const auto head = redo_head(first, effects, calls);
  const auto part = [](std::string_view text) { return iovec{const_cast<char*>(text.data()), text.size()}; };
  const std::array parts{part({head.data(), head.size()}), part(effects), part(calls)};
  const std::uint64_t bytes = head.size() + effects.size() + calls.size();
  return open_->write_at(segments_.back().bytes, parts.data(), parts.size()).map([&] {
    segments_.back().bytes += bytes;
    appended_bytes_ += bytes;
  });
}

void RedoLog::remove_after(Index index) {
  const std::lock_guard lock(mutex_);
  cut_after(index);
}

/// Requires: mutex_.
void RedoLog::cut_after(Index index) {
  const auto later = std::ranges::upper_bound(segments_, index, {}, &Segment::first);
  remove({later, segments_.end()});
  segments_.erase(later, segments_.end());
  open_.reset();
  last_ = std::min(last(), index).value;
}

void RedoLog::trim(Index checkpoint) {
  std::vector<Segment> needless;
  {
    const std::lock_guard lock(mutex_);
    auto kept = std::ranges::upper_bound(segments_, checkpoint.next(), {}, &Segment::first);
    if (last() > checkpoint && kept != segments_.begin()) --kept;  // it may have the entry after the checkpoint
    for (std::uint64_t room = tail_bytes_; kept != segments_.begin() && std::prev(kept)->bytes <= room;)
      room -= (--kept)->bytes;
    if (kept == segments_.end()) open_.reset();
    needless.assign(segments_.begin(), kept);
    segments_.erase(segments_.begin(), kept);
  }
  remove(needless);  // without the lock, so that the apply thread does not wait for it
}

/// A file that stays is harmless: a record is used only for its own entry, and must lead to its digest.
void RedoLog::remove(std::span<const Segment> segments) const {
  for (const Segment& segment : segments) static_cast<void>(files_.remove(path_of(segment.first)));
}

}  // namespace flotilla::state
