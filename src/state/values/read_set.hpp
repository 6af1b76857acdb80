// The keys that one run of a query has read. As long as no command changes any of them, another run has the same
// result.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/types.hpp"

namespace flotilla::state {

/// The keys with low <= key < high, whether they exist or not.
struct KeySpan {
  std::string table;
  Bytes low = {};
  std::optional<Bytes> high = {};  ///< nullopt: to the end

  bool contains(std::string_view key) const { return key >= low && (!high || key < *high); }
  friend bool operator==(const KeySpan&, const KeySpan&) = default;
};

struct ReadSet {
  std::vector<KeySpan> spans;  ///< sorted, and without overlaps
  /// Set if the query has also read something whose changes the feed does not report, such as the timers.
  bool is_incomplete = false;
  /// The first table that has one span for all its keys only because there were too many reads; otherwise empty.
  std::string overflowed = {};
};

}  // namespace flotilla::state
