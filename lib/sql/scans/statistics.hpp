// How many rows the planner expects on a path.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "sql/scans/relation.hpp"

namespace flotilla::sql {

/// Whether plans for the one size are useless for the other.
bool differs_much(std::uint64_t size, std::uint64_t other);

/// Samples the pairs at both ends of a path when it is first asked about that path. No live query depends on the
/// sampled pairs.
class Statistics {
 public:
  explicit Statistics(const Relation& relation) : relation_(relation) {}

  /// Call this before each plan. Returns the number of rows.
  std::uint64_t refresh(const ReadTxn& txn);
  /// Estimates how many rows share the same values in the first `fixed` key parts.
  double rows_with(const ReadTxn& txn, const AccessPath& path, std::size_t fixed);

 private:
  const Relation& relation_;
  std::uint64_t size_ = 0;
  /// For each length of a key prefix, how often that prefix changes between neighboring sampled pairs.
  std::map<const AccessPath*, std::vector<unsigned>> changes_;
};

}  // namespace flotilla::sql
