// Decides when a member needs a new backup, and which of its files may go.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "flotilla/options.hpp"
#include "journal/archive.hpp"

namespace flotilla::journal {

/// `bytes_since`: of the volumes after the chain's newest backup. Requires: the chain has a volume.
bool is_backup_due(const Chain& chain, std::uint64_t bytes_since, const Options& options);

/// Returns the log time up to which moments have expired at `time`; 0 if none has. The longest step between two volumes does
/// not count towards their age, because it may be the leap of a wrong clock.
std::uint64_t expired_until(std::span<const Chain> chains, std::uint64_t time, const Options& options);

/// Backups that are older than `base` may go. So may the volumes that end before it, up to the entry `through`.
struct Expiry {
  Item base;
  Index through;
};
struct Holdings {
  std::span<const Chain> chains;
  std::uint64_t bytes = 0;
  std::uint64_t time = 0;     ///< of the newest entry
  std::uint64_t expired = 0;  ///< see expired_until()
  Index consumed;             ///< no consumer needs an entry up to this one
};
/// While the chains are too large, each call gives up a little more. nullopt: all must stay.
std::optional<Expiry> find_expiry(const Holdings& holdings, const Options& options);

}  // namespace flotilla::journal
