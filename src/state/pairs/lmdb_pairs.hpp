// The pairs that a transaction of LMDB has.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string_view>

#include "state/lmdb/tree_search.hpp"
#include "state/pairs/pairs.hpp"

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

/// Reads the plain tables of a read transaction directly in the map.
class MappedPairs final : public LmdbPairs {
 public:
  /// To be called whenever `txn` has begun. `map`: see Environment::map().
  void begin(MDB_txn* txn, std::string_view map) noexcept;
  /// The depth is 0 if LMDB must read this table.
  const MappedTree& tree_of(MDB_dbi dbi) noexcept;

  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;

 private:
  static constexpr std::size_t known_max = 32;

  std::string_view map_;
  std::array<MDB_dbi, known_max> known_{};  ///< the tables of trees_, by the remainders of their handles
  std::array<MappedTree, known_max> trees_;
};

}  // namespace flotilla::state
