// SQLite builds no automatic index on a virtual table, so a join without an index would take quadratic time. This takes its place.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sql/budget.hpp"
#include "sql/condition.hpp"

namespace flotilla::sql {

/// These add a value to a hash. A cell that may equal what is wanted gives the same one; nullopt if that cannot be ensured.
std::uint64_t hash_with(std::uint64_t hash, const Column& column, Cell& cell);
std::optional<std::uint64_t> hash_with(std::uint64_t hash, const Column& column, const Wanted& wanted);

class HashedPairs {
 public:
  using Position = std::uint32_t;
  static constexpr Position end = UINT32_MAX;

  HashedPairs(std::uint64_t count, Budget& budget);
  void add(std::uint64_t hash, const KeyValue& pair) {
    items_.push_back({pair, static_cast<std::uint32_t>(hash >> 32)});
  }
  /// To be called after the last add().
  void link();

  /// The pairs of a hash keep their order. Some others are among them.
  Position first(std::uint64_t hash) const { return heads_[(hash >> 32) & (heads_.size() - 1)]; }
  /// Returns nullptr at the end.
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
