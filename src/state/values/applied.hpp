// How much of the log a database includes.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>

#include "flotilla/types.hpp"
#include "raft/configuration.hpp"
#include "state/values/versions_in_use.hpp"

namespace flotilla::state {

inline constexpr std::uint64_t no_timer = std::numeric_limits<std::uint64_t>::max();

/// Each LMDB transaction changes this together with the data, so the two always match.
struct Applied {
  Index index;                        ///< the last entry that the database includes
  Term term;                          ///< term of that entry
  std::uint64_t time = 0;             ///< highest log time so far, in microseconds since the epoch
  raft::Configuration configuration;  ///< the newest one up to `index`
  Index configuration_index;          ///< entry of that configuration
  std::uint64_t digest = 0;           ///< what the commands up to `index` did (digest.hpp)
  std::shared_ptr<const VersionsInUse> versions = nullptr;  ///< nullptr: no command has ever changed its version
  std::uint64_t next_timer = no_timer;                      ///< when the first timer is due, in log time
};

}  // namespace flotilla::state
