// Runs the hints of Commands::prefetch() before a batch, and announces the pages of their keys.
#pragma once

#include <cstdint>
#include <span>

#include "flotilla/command.hpp"
#include "raft/entry.hpp"
#include "state/apply/safeguards.hpp"
#include "state/txn/database.hpp"

namespace flotilla::state {

/// Hints would slow down a cached database. So each page that a batch reads from the disk pays for some keys of the next
/// batches, and without such credit no hint runs. Thread: apply.
class Hints {
 public:
  /// Both must live as long as this.
  Hints(const Commands& commands, const Safeguards& safeguards) noexcept
      : commands_(commands), safeguards_(safeguards) {}

  void before_batch(const Database& database, std::span<const raft::Entry> entries) noexcept;
  void after_batch() noexcept;
  /// Whether the caller is a hint. Thread: any.
  static bool is_running() noexcept;

 private:
  void name_keys(const raft::Entry& entry, Commands::Keys& keys) const;

  const Commands& commands_;
  const Safeguards& safeguards_;
  std::uint64_t credit_ = 0;
  std::uint64_t pages_before_ = 0;
};

}  // namespace flotilla::state
