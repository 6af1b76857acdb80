// Finds the records of a member's history in its archive, and the entries that the member lacks.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "journal/archiver.hpp"

namespace flotilla::journal {

/// Entries that a consumer or a restore would need.
struct Gap {
  Span span;
  bool is_wanted = true;  ///< false if retention has removed them
};

struct Coverage {
  std::vector<Gap> gaps;
  Index events_after = no_end;  ///< see Status::Journal
  Index first_index;            ///< the oldest backup from which the archive has no gap; 0 if there is none
};

/// It lists the archive only for records that the Archiver does not know. Thread: any.
class Finder {
 public:
  Finder(const Archiver::Parts& parts, const Archiver& archiver) : parts_(parts), archiver_(archiver) {}

  /// See Journal::read(). No member has the entry `missing`.
  Result<Found> read(Index position, Index missing) const;
  /// Looks for gaps up to `last` that follow the `positions` of consumers, or the member's own files.
  Coverage cover(std::vector<Span> spooled, const std::vector<Index>& positions, Index last) const;

 private:
  struct Survey {
    std::uint64_t revision = 0;
    std::vector<Chain> chains = {};
    std::vector<Span> spans = {};
    std::optional<Error> failure = {};  ///< why the archive may have more
  };
  std::shared_ptr<const Survey> known_survey(const Archiver::View& view) const;
  std::shared_ptr<const Survey> new_survey(const Archiver::View& view) const;

  const Archiver::Parts parts_;
  const Archiver& archiver_;
  mutable std::mutex mutex_;
  mutable std::shared_ptr<const Survey> survey_;  ///< guarded by mutex_
};

}  // namespace flotilla::journal
