// How many rows the planner expects on a path.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "sql/relation.hpp"

namespace flotilla::sql {

/// Whether plans for the one size are useless for the other.
bool differs_much(std::uint64_t size, std::uint64_t other);

/// Looks at the pairs at both ends of a path, when it is first asked. No live query depends on those.
class Statistics {
 public:
  explicit Statistics(const Relation& relation) : relation_(relation) {}

  /// To be called before each plan. Returns the number of rows.
  std::uint64_t refresh(const ReadTxn& txn);
  /// The rows that have the same `fixed` first parts.
  double rows_with(const ReadTxn& txn, const Path& path, std::size_t fixed);

 private:
  const Relation& relation_;
  std::uint64_t size_ = 0;
  /// For each number of first parts, how often they change between neighbors.
  std::map<const Path*, std::vector<unsigned>> changes_;
};

}  // namespace flotilla::sql
