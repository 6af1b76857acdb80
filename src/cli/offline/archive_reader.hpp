// Reads the effects of the entries in an archive, without restoring a database.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/model/consumers.hpp"
#include "journal/archive.hpp"

namespace flotilla::cli {

/// Whether the directory has the folder of at least one cluster, and is not a data directory.
bool is_archive(const std::string& directory);

class ArchiveReader {
 public:
  /// Without a cluster, the archive must have only one. `folder` chooses a branch, as for journal::live_branch().
  static Result<ArchiveReader> open(const std::string& archive, ClusterId cluster, std::string_view folder = {});

  const ClusterId& cluster() const { return cluster_; }
  Index first() const { return first_; }
  Index last() const { return last_; }
  /// Returns an index at which a search for `time` can begin, because all entries before it are older.
  Index first_since(LogTime time) const;

  struct Found {
    journal::Volume volume;
    Index through;  ///< the last usable entry; later records of the volume are not on the live branch
  };
  /// Returns a volume with this entry, from the first member's chain in which it can be read. Errors: not_found, or the
  /// error of reading a volume.
  Result<Found> find(Index entry) const;

  /// Returns whether to go on. `time` is that of the last entry that was read.
  using Visit = std::function<bool(const model::EventPage& page, LogTime time)>;
  /// Visits the events of the entries `from` to `to`, as a consumer gets them. It skips the entries that it cannot
  /// read, and returns a sentence about each such gap.
  [[nodiscard]] std::vector<std::string> each_page(const model::Interest& interest, Index from, Index to,
                                                   const Visit& visit) const;

 private:
  ArchiveReader(const ClusterId& cluster, std::vector<journal::Chain> chains);
  Index next_volume_after(Index entry) const;

  ClusterId cluster_;
  std::vector<journal::Chain> chains_;
  Index first_{UINT64_MAX};
  Index last_;
};

/// Returns the events of the entries `from` to `to` of a volume. If they exceed one page, EventPage::index says where
/// the page ends.
model::EventPage events_in(const journal::Volume& volume, model::Interest interest, Index from, Index to);

}  // namespace flotilla::cli
