// Imports rows that refer to each other in a cycle, and so must be stored by one command (FORMAT.md#imports).
//
// These rows may belong to several tables, and may not fit into one log entry. So the importer first *stages* each row
// through the import command of its table, which proves that it has the permission. One more call then runs those
// commands for a range of the staged rows. If that range ends inside of a cycle, the call fails, and says how many of
// its first rows are complete without the others.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/types.hpp"

namespace flotilla::state {

// The fields of these structures are in the log, in this order.

struct StagedRow {
  std::uint64_t number = 0;  ///< within the import
  bool replaces = false;
  Bytes key;
  Bytes value;
};

struct StagedRange {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  bool is_last = false;  ///< no rows follow, so a missing target is an error of the input
};

/// The error for a range that ends inside of a cycle.
struct UnfinishedCycle {
  std::uint64_t complete_rows = 0;
  static constexpr std::string_view error_name = "unfinished_cycle";
};

// The fifth argument of a call, and what the sixth is.
inline constexpr std::string_view stage_action = "stage";      ///< a std::vector<StagedRow>
inline constexpr std::string_view commit_action = "commit";    ///< a StagedRange
inline constexpr std::string_view discard_action = "discard";  ///< empty

}  // namespace flotilla::state
