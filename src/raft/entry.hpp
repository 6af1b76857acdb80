// An entry of the log, as the core, the disk, the network and the applier use it.
#pragma once

#include <cstdint>

#include "base/bytes.hpp"
#include "flotilla/types.hpp"

namespace flotilla::raft {

/// The numbers are part of the record format (log/FORMAT.md#record). A member refuses an entry of an unknown type, and
/// stops if it finds one in its own log.
enum class EntryType : std::uint8_t {
  noop = 0,           ///< the first entry of a leader's term, or one that only advances the time; empty payload
  command = 1,        ///< payload: state/values/payload.hpp
  configuration = 2,  ///< payload: raft/configuration.hpp; in force as soon as it is in the log
  session = 3,        ///< registers a client session; payload: state/values/payload.hpp
};

/// Largest payload of an entry, unless an option sets a lower limit.
inline constexpr std::size_t payload_bytes_limit = 64u << 20;

/// What the entries of this release have in Entry::rules_version.
inline constexpr std::uint8_t newest_rules_version = 1;

/// The record of an entry has the same bytes on every disk and on the wire. So the leader that appends the entry
/// computes its checksum once. Every reader verifies it and passes it on.
struct Entry {
  Term term;
  Index index;
  EntryType type = EntryType::noop;
  std::uint64_t time = 0;  ///< microseconds since the epoch; never decreases along the log
  std::uint32_t crc = 0;   ///< of everything after the crc field of the record; see seal()
  SharedBytes payload;
  /// Of a command: its version minus 1. 0 for all other types. Or, for any type, converted_revision.
  std::uint16_t revision = 0;
  /// Says by which rules the entry is applied. Only state/earlier/rules.hpp interprets it.
  std::uint8_t rules_version = newest_rules_version;

  /// Marks an entry that src/convert has converted. No command has such a high version.
  static constexpr std::uint16_t converted_revision = 0xffff;
  bool is_converted() const noexcept { return revision == converted_revision; }
  /// False for an entry of a later release.
  bool has_known_rules() const noexcept { return rules_version <= newest_rules_version; }
  /// The version of its command.
  unsigned version() const noexcept { return is_converted() ? 1 : revision + 1u; }

  friend bool operator==(const Entry&, const Entry&) = default;
};

/// Size of a record without its payload: crc32c u32, length u32, type u8, rules version u8, revision u16, term u64, index
/// u64, time u64. `length` counts only the payload.
inline constexpr std::size_t record_header_bytes = 4 + 4 + 4 + 8 + 8 + 8;
inline std::size_t record_bytes(const Entry& entry) {
  return record_header_bytes + entry.payload.size();
}

/// Writes record_header_bytes with entry.crc.
void put_record_header(char* to, const Entry& entry) noexcept;
/// Computes the checksum for entry.crc.
std::uint32_t record_crc(const Entry& entry) noexcept;
/// Sets entry.crc.
inline void seal(Entry& entry) noexcept {
  entry.crc = record_crc(entry);
}

/// What parse_record() found at the start of `bytes`.
enum class RecordState : std::uint8_t {
  whole,     ///< a record with a valid checksum; `entry` is set
  short_of,  ///< more bytes are needed
  damaged,   ///< checksum or length is wrong
};
/// Reads the record at the start of `bytes`, which are part of a buffer that `owner` keeps alive. The payload becomes a
/// slice of the buffer, not a copy. A length above `payload_bytes_max` is damage. A record of an unknown type is
/// `whole`; the caller decides what to do with it.
RecordState parse_record(const std::shared_ptr<const void>& owner, std::string_view bytes,
                         std::size_t payload_bytes_max, Entry& entry);

/// Entries with the same term: those from `first` on, up to the next run.
struct TermRun {
  Index first;
  Term term;
};

}  // namespace flotilla::raft
