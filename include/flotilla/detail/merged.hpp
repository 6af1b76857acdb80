// Several groups of an index as one range, for by_any(). Applications must not use this.
#pragma once

#include <cstddef>
#include <iterator>
#include <string_view>

#include "flotilla/detail/key_parts.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::detail {

struct MergeState;  // src/schema/tables/merged.cpp
void release(MergeState* state) noexcept;

/// Merges the pairs of several groups in sorted order. A group is the part of an index whose keys have one prefix. The merged pairs
/// lack that prefix, and a pair that several groups have comes only once.
class MergedRange {
 public:
  /// An iterator has cursors of its own, so it may outlive its range.
  class Iterator;
  using KeepingIterator = Iterator;

  MergedRange(const Table& index, std::string_view table, std::string_view name);

  void add_group(std::string_view prefix);
  Iterator begin() const;
  static std::default_sentinel_t end() { return {}; }

  // These mirror detail::Ranges (selection.hpp), so that a Selection can use this class as its Bounds.
  using Pairs = MergedRange;
  static MergedRange copy(const MergedRange& range);
  static void reverse(MergedRange& range);
  static void from(MergedRange& range, const KeyStart& start);
  static void above(MergedRange& range, const KeyStart& start);
  static void below(MergedRange& range, const KeyStart& start);
  static void through(MergedRange& range, const KeyStart& start);
  static Bytes place_of(const MergedRange& range, const KeyValue& pair);
  /// Throws Rejected if `place` comes from the place_of() of another selection.
  static void continue_at(MergedRange& range, std::string_view place);
  static std::size_t count(const MergedRange& range);

 private:
  Owned<MergeState> state_;
};

class MergedRange::Iterator {
 public:
  explicit Iterator(MergedRange range);
  KeyValue operator*() const;
  Iterator& operator++();
  bool operator==(std::default_sentinel_t) const;

 private:
  MergedRange range_;
};

}  // namespace flotilla::detail
