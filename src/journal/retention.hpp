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

/// Backups that are older than `base` may go. So may the volumes that end before it, up to the entry `through`.
struct Expiry {
  Item base;
  Index through;
};
struct Holdings {
  std::span<Chain* const> chains;
  std::uint64_t bytes = 0;
  std::uint64_t time = 0;  ///< of the newest entry
  Index consumed;          ///< no consumer needs an entry up to this one
};
/// While the chains are too large, each call gives up a little more. nullopt: all must stay.
std::optional<Expiry> find_expiry(const Holdings& holdings, const Options& options);

}  // namespace flotilla::journal
