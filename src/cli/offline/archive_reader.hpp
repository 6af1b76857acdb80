// Reads what the entries in an archive did, without a database.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/model/consumers.hpp"
#include "journal/archive.hpp"

namespace flotilla::cli {

/// False for a data directory, and for anything else that has no folder of a cluster.
bool is_archive(const std::string& directory);

class ArchiveReader {
 public:
  /// Without a cluster, the archive must have only one.
  static Result<ArchiveReader> open(const std::string& archive, ClusterId cluster);

  const ClusterId& cluster() const { return cluster_; }
  Index first() const { return first_; }
  Index last() const { return last_; }
  /// Returns an entry before which all are older than `time`.
  Index first_since(LogTime time) const;

  struct Found {
    journal::Volume volume;
    Index through;  ///< its later records must not be used
  };
  /// Tries the files of all members. Errors: not_found; that of a file.
  Result<Found> find(Index entry) const;

  /// Returns whether to go on. `time` is that of the last entry that was read.
  using Visit = std::function<bool(const model::EventPage& page, LogTime time)>;
  /// Visits the events of the entries `from` to `to`, as a consumer gets them. It passes over entries that it cannot read, and
  /// returns a sentence about each run of those.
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

/// Returns the events of the entries `from` to `to` of a volume, or of the first ones if they are many.
model::EventPage events_in(const journal::Volume& volume, model::Interest interest, Index from, Index to);

}  // namespace flotilla::cli
