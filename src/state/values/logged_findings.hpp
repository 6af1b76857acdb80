// What members have found to be wrong with the data, and have told each other through the log (FORMAT.md#findings).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace flotilla::state {

/// Pairs of the name of a table and the name of one of its indexes, layouts or rules.
using TableParts = std::set<std::pair<std::string, std::string>>;

// The fields of these structures are stored in this order.

/// A number that a command has cut off, because a voter with an older program did so. Only entries of earlier releases log one.
struct Truncation {
  std::string table;
  std::string layout;  ///< in which the row was stored
  std::string text;    ///< names the row and the number

  friend bool operator==(const Truncation&, const Truncation&) = default;
};
/// By the index of the command's entry.
using Truncations = std::map<std::uint64_t, Truncation>;
/// Only the newest ones are kept.
inline constexpr std::size_t truncations_max = 64;

inline void add_truncation(Truncations& all, std::uint64_t entry, const Truncation& truncation) {
  all.emplace(entry, truncation);
  if (all.size() > truncations_max) all.erase(all.begin());
}

/// The rows that a running step has found to break its rule, or not to fit their types.
struct Offenders {
  std::uint64_t count = 0;
  std::string first = {};  ///< the error of the first one

  friend bool operator==(const Offenders&, const Offenders&) = default;
};

struct LoggedFindings {
  /// They are stored as a dropped table of this name.
  static constexpr std::string_view row_name = "flotilla:findings";

  // These differ from their rows, and are out of use until a step has compared or removed them:
  TableParts indexes = {};
  TableParts rules = {};
  Truncations truncations = {};
  std::map<std::string, Offenders> offenders = {};  ///< by table

  bool has_index(std::string_view table, std::string_view name) const { return has(indexes, table, name); }
  bool has_rule(std::string_view table, std::string_view name) const { return has(rules, table, name); }
  static bool has(const TableParts& parts, std::string_view table, std::string_view name) {
    return !parts.empty() && parts.contains({std::string(table), std::string(name)});
  }

  friend bool operator==(const LoggedFindings&, const LoggedFindings&) = default;
};

}  // namespace flotilla::state
