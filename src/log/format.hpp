// Blocks and the names of segments as bytes, as FORMAT.md describes them. No other file in this folder knows an offset.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/digest_at.hpp"
#include "flotilla/types.hpp"
#include "raft/ready.hpp"

namespace flotilla::log {

inline constexpr std::size_t sector_bytes = 512;  ///< disks write a whole sector or nothing; blocks begin at one
inline constexpr std::size_t block_header_bytes = 144;
inline constexpr std::uint32_t format_version = 4;
/// Blocks from this version on have the same fields, and one log may have blocks of several versions.
inline constexpr std::uint32_t format_version_min = 3;
static_assert(block_header_bytes <= sector_bytes, "a header must never be torn by itself");

/// The header of a block. FORMAT.md#block
struct BlockHeader {
  bool is_reset = false;      ///< the block has no records and drops all entries before it
  std::uint64_t stream = 0;   ///< random id of this log
  std::uint64_t segment = 0;  ///< id of the segment that holds this block
  std::uint64_t offset = 0;   ///< position of this block in its segment
  std::uint64_t number = 0;   ///< 1, 2, 3, ... across all segments
  std::uint64_t bytes = 0;    ///< size of header and records, without the padding
  std::uint32_t records = 0;
  std::uint32_t previous_crc = 0;     ///< `crc` of the block before; 0 in block 1
  std::uint64_t durable_through = 0;  ///< newest block that was known to be durable when this one was written
  Index first_index;                  ///< of the records; 0 without records
  Index last_index;                   ///< last index of the log after this block
  Term last_term;                     ///< term of the entry at last_index
  raft::HardState hard_state;
  Index commit_index;
  DigestAt applied;               ///< the newest one that was known when this block was written
  std::uint32_t records_crc = 0;  ///< crc32c of the records' own checksums, in order
  std::uint32_t crc = 0;          ///< crc32c of the header before this field
};

/// Sets header.crc and writes block_header_bytes.
void put_block_header(char* to, BlockHeader& header) noexcept;

enum class HeaderState : std::uint8_t {
  valid,
  invalid,        ///< no header, or its checksum is wrong
  other_version,  ///< a header with a valid checksum, but of another format version
};
HeaderState parse_block_header(std::string_view bytes, BlockHeader& header) noexcept;

/// How recovery and reads find the records of a block. Only the conversion of an old log uses another one.
struct BlockLayout {
  std::size_t header_bytes = block_header_bytes;
  HeaderState (*parse)(std::string_view bytes, BlockHeader& header) noexcept = parse_block_header;
};

/// Rounds `bytes` up to whole sectors.
constexpr std::uint64_t whole_sectors(std::uint64_t bytes) noexcept {
  return (bytes + sector_bytes - 1) / sector_bytes * sector_bytes;
}

/// For example "00000000000000a1.seg".
std::string segment_name(std::uint64_t id);
/// Returns the id in `name`; nullopt if it is not the name of a segment.
std::optional<std::uint64_t> segment_id(std::string_view name);

bool all_zero(std::string_view bytes) noexcept;

}  // namespace flotilla::log
