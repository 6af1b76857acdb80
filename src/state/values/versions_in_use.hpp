// Which version of each command the log uses now. From this, members know how long old versions are still needed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "flotilla/types.hpp"

namespace flotilla::state {

struct VersionInUse {
  unsigned version = 1;
  Index since;  ///< the entry that changed to this version. All entries with another version are older

  friend bool operator==(const VersionInUse&, const VersionInUse&) = default;
};

/// By the name of the command. Commands whose version never changed are missing: they use version 1.
using VersionsInUse = std::map<std::string, VersionInUse, std::less<>>;

}  // namespace flotilla::state
