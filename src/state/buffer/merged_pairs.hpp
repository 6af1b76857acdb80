// The pairs of a read transaction of LMDB, with the changes that a view of the write buffer has.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "state/buffer/view.hpp"
#include "state/pairs/lmdb_pairs.hpp"

namespace flotilla::state::buffer {

/// All views that it returns stay valid as long as the transaction and the layers.
class MergedPairs final : public Pairs {
 public:
  MappedPairs& stored() noexcept { return stored_; }
  View& view() noexcept { return view_; }
  const View& view() const noexcept { return view_; }
  /// This object, or a faster one with the same pairs.
  Pairs& fastest() noexcept { return view_.empty() ? static_cast<Pairs&>(stored_) : *this; }

  /// Finds a key of a plain table, or a pair of a table with duplicates.
  int find(const Sought& sought, std::string_view& value);
  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int count(MDB_dbi dbi, std::uint64_t& pairs) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;
  /// See Gaps::suggest(). Requires: this is the view of a batch.
  void find_suggested_gaps();

 private:
  View view_;
  MappedPairs stored_;
};

}  // namespace flotilla::state::buffer
