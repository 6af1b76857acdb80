// Logs that the tests of recovery start from, and ways to damage them.
#pragma once

#include <algorithm>
#include <random>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "log/log.hpp"
#include "support.hpp"

namespace recovery_test {

using namespace flotilla;
using namespace flotilla::files;
using namespace flotilla::log;
using namespace flotilla::log::test;

/// Returns the blocks of segment 1, except the first block of a new log.
inline std::vector<BlockHeader> groups_of(const std::string& segment) {
  std::vector<BlockHeader> blocks = blocks_of(segment);
  REQUIRE(blocks.at(0).records == 0);
  blocks.erase(blocks.begin());
  return blocks;
}

/// A log in several segments, after a power loss. Each group has one entry, and the last block has the number `groups`
/// + 1.
struct Written {
  MemoryFileSystem files;
  LogOptions options;
  Model model;

  explicit Written(std::uint64_t groups, std::size_t payload_bytes = 600, std::size_t segment_bytes = 4096)
      : options(small_options(segment_bytes)) {
    const auto log = must_open(files, options);
    for (std::uint64_t index = 1; index <= groups; ++index) {
      const std::vector<raft::Entry> what = entries(index, index, 1, payload_bytes);
      REQUIRE(append(*log, what, vote(1 + index, 5)));
      model.put(what);
      model.hard_state = vote(1 + index, 5);
    }
    set_synced(files, 0);
  }
  std::string newest() { return segment_paths(files).back(); }
  void flip(const std::string& path, std::size_t at, unsigned char mask = 0xff) {
    std::string bytes = files.contents(path);
    bytes[at] = static_cast<char>(static_cast<unsigned char>(bytes[at]) ^ mask);
    files.set_contents(path, bytes);
  }
  void replace(const std::string& path, std::size_t at, std::string_view with) {
    std::string bytes = files.contents(path);
    bytes.resize(std::max(bytes.size(), at + with.size()));
    bytes.replace(at, with.size(), with);
    files.set_contents(path, bytes);
  }
  /// Removes the newest group, as a torn tail does.
  void lose_last() {
    model.held.pop_back();
    model.hard_state.term = Term{model.hard_state.term.value - 1};
  }
  void check_damaged(std::string_view says = "") {
    const auto before = image_of(files);
    const Result<std::unique_ptr<Log>> log = Log::open(files, options);
    REQUIRE_FALSE(log.has_value());
    CHECK(log.error() == Errc::damaged);
    CAPTURE(log.error().message());
    CHECK(log.error().message().find(says) != std::string::npos);
    CHECK(image_of(files) == before);
  }
  void check_torn() {
    auto log = must_open(files, options);
    REQUIRE(log->recovered().torn_tail);
    REQUIRE(log->recovered().hard_state == model.hard_state);
    check_same(*log, model);
    const auto settled = image_of(files);
    log = must_open(files, options);
    CHECK_FALSE(log->recovered().torn_tail);
    REQUIRE(log->recovered().hard_state == model.hard_state);
    check_same(*log, model);
    CHECK(image_of(files) == settled);  // opening the log again changes nothing
    const std::vector<raft::Entry> more = entries(model.last() + 1, model.last() + 1, 1);
    REQUIRE(append(*log, more));
    log = must_open(files, options);
    REQUIRE(log->last_index() == more.back().index);
  }
};

/// A log of three groups, and a block without records that could follow them.
struct Followed : Written {
  std::uint64_t end = 0;
  BlockHeader next;

  Followed() : Written(3, 300) {
    const BlockHeader last = blocks_of(files.contents(segment_path(1))).back();
    end = last.offset + whole_sectors(last.bytes);
    next = last;
    next.number = last.number + 1;
    next.previous_crc = last.crc;
    next.first_index = Index{};
    next.records = 0;
    next.records_crc = 0;
    next.bytes = block_header_bytes;
    next.durable_through = last.number;
    next.offset = end;
  }
  void put(BlockHeader header, std::uint64_t at) {
    std::string bytes(block_header_bytes, '\0');
    put_block_header(bytes.data(), header);
    replace(segment_path(1), at, bytes);
  }
};

/// Changes one field of a header, and corrects the checksum.
inline void rewrite_header(std::string& segment, std::mt19937_64& random) {
  std::vector<std::size_t> places;
  for (std::size_t at = 0; at + sector_bytes <= segment.size(); at += sector_bytes) {
    BlockHeader header;
    if (parse_block_header(std::string_view(segment).substr(at), header) == HeaderState::valid) places.push_back(at);
  }
  if (places.empty()) return;
  char* const at = segment.data() + (random() % 2 == 0 ? places.back() : places[random() % places.size()]);
  const std::size_t field = 8 + 8 * (random() % 16);
  const std::uint64_t old = get_fixed<std::uint64_t>(at + field);
  const std::uint64_t values[] = {
      0, 1, old + 1, old - 1, ~std::uint64_t{0}, ~std::uint64_t{0} - 1, random(), random() % 64};
  put_fixed(at + field, values[random() % std::size(values)]);
  put_fixed(at + block_header_bytes - 4, crc32c({at, block_header_bytes - 4}));
}

/// Damages the disk in one random way.
inline void spoil(Written& written, std::mt19937_64& random) {
  const std::vector<std::string> paths = segment_paths(written.files);
  if (paths.empty()) return;
  const std::string& path = random() % 2 == 0 ? paths.back() : paths[random() % paths.size()];
  std::string bytes = written.files.contents(path);
  const auto sector = [&] { return random() % (bytes.size() / sector_bytes) * sector_bytes; };
  if (bytes.size() < sector_bytes) return;
  switch (random() % 9) {
    case 0: bytes[random() % bytes.size()] ^= static_cast<char>(1 << random() % 8); break;
    case 1: bytes.replace(sector(), sector_bytes, std::string(sector_bytes, '\0')); break;
    case 2: bytes.replace(sector(), sector_bytes, bytes.substr(sector(), sector_bytes)); break;
    case 3: bytes.resize(random() % (bytes.size() + 1)); break;
    case 4: bytes.append(random() % 2000, static_cast<char>(random() % 2)); break;
    case 5: written.files.erase(path); return;
    case 6: written.files.set_contents(segment_path(1 + random() % 12), bytes); return;
    default: rewrite_header(bytes, random); break;
  }
  written.files.set_contents(path, bytes);
}

}  // namespace recovery_test
