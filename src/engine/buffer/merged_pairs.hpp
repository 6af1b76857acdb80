// Merges the pairs of an LMDB read transaction with the changes in a view of the write buffer.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/buffer/view.hpp"
#include "engine/pairs/lmdb_pairs.hpp"

namespace flotilla::state::buffer {

/// The keys and values that it returns stay valid as long as the transaction and the layers.
class MergedPairs final : public Pairs {
 public:
  MappedPairs& stored() noexcept { return stored_; }
  View& view() noexcept { return view_; }
  const View& view() const noexcept { return view_; }
  /// Returns LMDB's pairs directly if the view has no layers, and otherwise this object.
  Pairs& fastest() noexcept { return view_.empty() ? static_cast<Pairs&>(stored_) : *this; }

  /// Finds a key of a plain table, or a pair of a table with duplicates.
  int find(const LookupKey& lookup, std::string_view& value);
  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int count(MDB_dbi dbi, std::uint64_t& pairs) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;
  /// Records the empty ranges that readers have suggested: see EmptyRanges::suggest(). Requires: this is the view of a
  /// batch.
  void record_suggested_ranges();

 private:
  View view_;
  MappedPairs stored_;
};

}  // namespace flotilla::state::buffer
