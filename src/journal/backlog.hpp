// The records that wait in memory for the spool. The apply thread never waits for them: beyond the limit, the older half is lost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>

#include "journal/volume.hpp"

namespace flotilla::journal {

/// Thread: any.
class Backlog final : public state::EffectSink {
 public:
  struct Waiting {
    Volume volume;
    std::uint64_t number = 0;
    std::string_view break_before = {};     ///< why it may not continue the previous volume
    std::optional<Index> wrong_after = {};  ///< the volumes before this one may be wrong after that entry
    bool is_warning = false;                ///< it only carries `wrong_after`
  };
  struct State {
    std::uint64_t newest = 0;  ///< the number of the newest volume, also if that is gone
    std::uint64_t sealed = 0;  ///< the same for the volumes that take no more records
    std::uint64_t gone = 0;    ///< all volumes up to this one were written or lost
    Index lost_through = {};
    Index agreed = {};  ///< see confirm()
  };

  explicit Backlog(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  void committed(const Commit& commit) override;
  void replaced(const DigestAt& last, std::uint64_t time) override;
  void disowned() override;

  /// A majority of the voters has the same digests up to this entry, and no power loss can undo it.
  void confirm(Index agreed);
  /// Returns how far consumers may read, here and in the files.
  Index readable() const;

  /// Makes the next record begin another volume. Returns State::newest.
  std::uint64_t seal();
  State state() const;
  /// The oldest volume, unless its number is above `newest`.
  std::optional<Waiting> oldest(std::uint64_t newest) const;
  void written(std::uint64_t number);
  std::optional<Volume> find(Index index) const;

 private:
  void push(Waiting waiting);
  void seal_newest();
  std::size_t weight_of(const Waiting& waiting) const;
  Waiting pop();

  const std::size_t bytes_max_;
  mutable std::mutex mutex_;
  // All guarded by mutex_:
  std::deque<Waiting> waiting_;
  SharedBytes memory_;     ///< has the newest records. Readers share them, so they never move
  std::span<char> room_;   ///< its unused end
  std::size_t bytes_ = 0;  ///< of the sealed volumes
  State state_;
};

}  // namespace flotilla::journal
