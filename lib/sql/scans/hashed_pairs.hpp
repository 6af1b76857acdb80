// A hash table of key-value pairs, for hash joins. SQLite builds no automatic index on a virtual table, so a join
// without an index would otherwise take quadratic time.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sql/scans/budget.hpp"
#include "sql/scans/condition.hpp"

namespace flotilla::sql {

/// These mix a value into a hash. Every cell that may equal the filter's value gives the same hash as the filter. The
/// second function returns nullopt if it cannot guarantee that.
std::uint64_t hash_with(std::uint64_t hash, const Column& column, const ValueFilter& filter, Cell& cell);
std::optional<std::uint64_t> hash_with(std::uint64_t hash, const Column& column, const ValueFilter& filter);

class HashedPairs {
 public:
  using Position = std::uint32_t;
  static constexpr Position end = UINT32_MAX;

  HashedPairs(std::uint64_t count, Budget& budget);
  static std::size_t bytes_for(std::uint64_t count);
  void add(std::uint64_t hash, const KeyValue& pair) {
    items_.push_back({pair, static_cast<std::uint32_t>(hash >> 32)});
  }
  /// Builds the buckets. Call this after the last add().
  void link();

  /// Returns the start of the bucket for a hash. A bucket keeps the order of add(), and may also hold pairs with other
  /// hashes.
  Position first(std::uint64_t hash) const { return heads_[(hash >> 32) & (heads_.size() - 1)]; }
  /// Returns the next pair that may have this hash, and advances `at`. Returns nullptr at the end of the bucket.
  const KeyValue* take(std::uint64_t hash, Position& at) const {
    while (at != end) {
      const Item& item = items_[std::exchange(at, items_[at].next)];
      if (item.hash == hash >> 32) return &item.pair;
    }
    return nullptr;
  }

 private:
  struct Item {
    KeyValue pair;
    std::uint32_t hash;
    Position next = end;
  };
  std::vector<Item> items_;
  std::vector<Position> heads_;
};

}  // namespace flotilla::sql
