// Spans and volumes. FORMAT.md#volumes
//
// A span is a range of entries that excludes `before` and includes `last`, so the span (10, 13] has the entries 11, 12
// and 13. A volume holds one record for each entry of a span, in memory or as one file. It also has the digests at both
// ends. The volume (13, 20] therefore continues the volume (10, 13] exactly if both have the same digest for entry 13.
// An empty volume such as (70, 70] only states the digest at an entry, for example after a snapshot.
//
// Invariants of a volume:
// - `before.index <= last.index`, and there is exactly one record for each entry of that span.
// - `last` and `time` are those of the last record, if there is one.
// - Terms and times never decrease from one record to the next.
//
// Files and other members can violate these, so decode_volume() checks them and returns an error.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/digest_at.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "state/values/effects.hpp"

namespace flotilla::journal {

/// As an upper limit, this means that there is none.
inline constexpr Index no_end{UINT64_MAX};

/// Volumes are kept this small because a reader loads a whole one into memory. Only a single batch can make one larger.
inline constexpr std::size_t volume_bytes_max = 4U << 20;

/// The entries after `before`, up to `last`.
struct Span {
  Index before;
  Index last;

  /// Whether the span contains the entry after `position`.
  bool continues(Index position) const { return before <= position && position < last; }
};
/// Appends `span`, or merges it into the last span if it begins within that one or at its end. Ignores an empty span.
void append(std::vector<Span>& spans, const Span& span);

/// Distinguishes an entry from the entry with the same index in another history.
struct Fingerprint {
  std::uint64_t digest = 0;
  std::uint64_t time = 0;  ///< 0 if it is not known
};
/// Whether both are known and equal. An unknown time matches any time.
bool match(const std::optional<Fingerprint>& left, const std::optional<Fingerprint>& right);

struct Volume {
  DigestAt before;         ///< the entry before the first record
  DigestAt last;           ///< the same as `before` if there is no record
  std::uint64_t time = 0;  ///< of the last entry
  Index agreed = {};       ///< the entries up to here were known to be confirmed
  /// The schema as of `before`. It has at least the tables that the records use, and may be nullptr.
  std::shared_ptr<const state::StoredSchema> schema = {};
  SharedBytes records = {};

  /// Calls visit(index, record, its bytes) for each entry, until it returns false.
  template <class Visit>
  void each(Visit visit) const {
    std::string_view rest = records.view();
    state::EffectRecord record;
    Index index = before.index;
    for (std::string_view from = rest; state::take_record(rest, record); from = rest) {
      index = index.next();
      if (!visit(index, record, from.substr(0, from.size() - rest.size()))) return;
    }
  }
  /// Whether the volume has this digest at this entry. Returns false outside of `before` to `last`.
  bool has_digest(const DigestAt& entry) const;
  /// Returns nullopt outside of `before` to `last`. The time of the entry `before` is only known if the volume is
  /// empty.
  std::optional<Fingerprint> fingerprint_at(Index index) const;
  /// Returns a copy without the records after `index`. Requires: `index` is above `before`, or the volume is empty.
  Volume truncated_after(Index index) const;
};

/// Whether `next` continues `first`, and one schema describes the records of both.
bool can_merge(const Volume& first, const Volume& next);
/// Returns one volume with the entries of all. Requires: can_merge() holds for each volume and the next.
Volume merge_volumes(std::span<const Volume> volumes);

/// The result of a read of the journal.
struct Found {
  Volume volume;
  Index through;  ///< the volume's records after this entry must not be used
};

/// The disk space that a file of this length takes: whole blocks, and at least one.
std::uint64_t disk_bytes(std::uint64_t length);
/// Whether an error says that a file is gone or unusable, so that another attempt would not help.
bool is_permanent(const Error& error);

/// The part of the volume's file before its records.
std::string encode_head(const Volume& volume);
/// Writes and syncs the file under a temporary name, and then renames it. Returns its size.
[[nodiscard]] Result<std::uint64_t> write_volume(files::FileSystem& files, const std::string& path,
                                                 const Volume& volume);
[[nodiscard]] Result<void> write_volume(files::FileSystem& files, const std::string& path, std::string_view head,
                                        std::string_view records);
/// These check the whole file. Errors: damaged, version_unsupported.
[[nodiscard]] Result<Volume> decode_volume(const SharedBytes& file);
[[nodiscard]] Result<Volume> read_volume(files::FileSystem& files, const std::string& path);

}  // namespace flotilla::journal
