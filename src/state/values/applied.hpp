// How much of the log a database includes.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <string>

#include "flotilla/types.hpp"
#include "raft/configuration.hpp"

namespace flotilla::state {

// Which version of each command the log uses now. From this, members know how long old versions are still needed.

struct VersionInUse {
  unsigned version = 1;
  Index since;  ///< the entry that changed to this version. All entries with another version are older

  friend bool operator==(const VersionInUse&, const VersionInUse&) = default;
};

/// By the name of the command. Commands whose version never changed are missing: they use version 1.
using VersionsInUse = std::map<std::string, VersionInUse, std::less<>>;

struct Decided;

inline constexpr std::uint64_t no_timer = std::numeric_limits<std::uint64_t>::max();

/// See rows/failed_timers.hpp.
struct FailedTimerCounts {
  std::map<std::string, std::uint64_t> by_command;
};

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
  std::shared_ptr<const Decided> decided = nullptr;         ///< nullptr: the log has never had a decision
  std::shared_ptr<const FailedTimerCounts> failed_timers = nullptr;  ///< nullptr: there are none
};

}  // namespace flotilla::state
