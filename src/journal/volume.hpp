// A volume has the records of consecutive entries, in memory or as one file of the archive. FORMAT.md#volumes
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/digest_at.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "state/values/effects.hpp"

namespace flotilla::journal {

inline constexpr Index no_end{UINT64_MAX};

/// The entries after `before`, up to `last`.
struct Span {
  Index before;
  Index last;

  bool continues(Index position) const { return before <= position && position < last; }
};
/// Extends the last span if the new one begins in it. An empty one is left out.
void append(std::vector<Span>& spans, const Span& span);

/// What tells an entry from one with the same index in another history.
struct Stamp {
  std::uint64_t digest = 0;
  std::uint64_t time = 0;  ///< 0 if it is not known
};
/// Whether both are known, and fit each other.
bool match(const std::optional<Stamp>& left, const std::optional<Stamp>& right);

struct Volume {
  DigestAt before;         ///< the entry before the first record
  DigestAt last;           ///< the same as `before` if there is no record
  std::uint64_t time = 0;  ///< of the last entry
  Index agreed = {};       ///< up to here, a majority of the voters was known to have the same digests
  /// As of `before`. It has at least the tables that the records use, and may be nullptr.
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
  /// Whether the database had this digest at this entry. False outside of `before` to `last`.
  bool passes(const DigestAt& mark) const;
  std::optional<Stamp> stamp_at(Index index) const;
  /// Returns it without the later records. Requires: `index` is above `before`.
  Volume cut_after(Index index) const;
};

struct Found {
  Volume volume;
  Index through;  ///< later records of it must not be used
};

/// What a file of this length takes on a disk, which is at least one block.
std::uint64_t disk_bytes(std::uint64_t length);
/// Whether an error says that a file is gone or unusable, so that another attempt would not help.
bool is_lasting(const Error& error);

/// The part of the volume's file before its records.
std::string encode_head(const Volume& volume);
/// Makes the file durable under a temporary name first. Returns its size.
[[nodiscard]] Result<std::uint64_t> write_volume(files::FileSystem& files, const std::string& path,
                                                 const Volume& volume);
[[nodiscard]] Result<void> write_volume(files::FileSystem& files, const std::string& path, std::string_view head,
                                        std::string_view records);
/// These check the whole file. Errors: damaged, version_unsupported.
[[nodiscard]] Result<Volume> decode_volume(const SharedBytes& file);
[[nodiscard]] Result<Volume> read_volume(files::FileSystem& files, const std::string& path);

}  // namespace flotilla::journal
