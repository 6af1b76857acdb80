// Implements Pairs on an LMDB transaction.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/lmdb/tree_search.hpp"
#include "engine/pairs/pairs.hpp"

namespace flotilla::state {

/// Calls LMDB for everything. It does not own the transaction.
class LmdbPairs : public Pairs {
 public:
  explicit LmdbPairs(MDB_txn* txn = nullptr) noexcept : txn_(txn) {}

  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int count(MDB_dbi dbi, std::uint64_t& pairs) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;
  int write(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) override;
  TableKind kind(MDB_dbi dbi) const noexcept;

 protected:
  MDB_txn* txn_;
};

/// Reads the plain tables of a read transaction directly from the memory map, which is faster than LMDB's own search.
class MappedPairs final : public LmdbPairs {
 public:
  /// Call this whenever `txn` has begun or was renewed. For `map`, see Environment::map().
  void begin(MDB_txn* txn, std::string_view map) noexcept;
  /// Returns a tree of depth 0 if the table cannot be read directly, and must be read through LMDB.
  const MappedTree& tree_of(MDB_dbi dbi) noexcept;

  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;

 private:
  static constexpr std::size_t known_max = 32;

  std::string_view map_;
  /// Which table each element of trees_ caches. Both arrays are indexed by the handle modulo their size.
  std::array<MDB_dbi, known_max> known_{};
  std::array<MappedTree, known_max> trees_;
};

}  // namespace flotilla::state
