// A volume has the records of consecutive entries, in memory or as one file of the archive. FORMAT.md#volumes
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/digest_at.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "state/values/effects.hpp"

namespace flotilla::journal {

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
};

/// Makes the file durable under a temporary name first. Returns its size.
[[nodiscard]] Result<std::uint64_t> write_volume(files::FileSystem& files, const std::string& path,
                                                 const Volume& volume);
/// Checks the whole file. Errors: damaged, version_unsupported.
[[nodiscard]] Result<Volume> decode_volume(const SharedBytes& file);

}  // namespace flotilla::journal
