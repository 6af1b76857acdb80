// The rows of sequences (FORMAT.md#rows-and-indexes).
#pragma once

#include <string>
#include <string_view>

namespace flotilla::state {

inline constexpr std::string_view sequences_table = "flotilla:sequences";

/// Returns the name of the sequence from which append() takes the keys of a table.
inline std::string own_sequence(std::string_view table) {
  return std::string("flotilla:").append(table);
}

}  // namespace flotilla::state
