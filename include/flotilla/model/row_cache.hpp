// What the function of `table.update_many()` gets: copies of some rows, each of which is read once and written once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/detail/open_table.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/passed.hpp"
#include "flotilla/selection.hpp"

namespace flotilla::detail {

/// Gives each key of update_many() a number, its slot, and reads the rows of these keys in key order.
class RowSlots {
 public:
  struct Row {
    std::size_t slot;
    std::string_view key;
    std::string_view bytes;
  };

  RowSlots(const OpenTable& table, std::string key_type, std::vector<Bytes> keys);
  RowSlots(const RowSlots&) = delete;
  RowSlots& operator=(const RowSlots&) = delete;

  const OpenTable& table() const noexcept { return table_; }
  std::size_t size() const noexcept { return keys_.size(); }
  /// Returns the rows that exist, in key order.
  const std::vector<Row>& found() const noexcept { return found_; }
  /// Throws for a key that the constructor was not given.
  std::size_t slot_of(std::string_view key) const;
  /// Calls `store` for each row, and then checks the unique indexes. An exception fails the command even if the command catches it.
  void store_all(const std::function<void(const Row&)>& store) const;

 private:
  void require_unchanged(const Row& row) const;
  void index_keys();
  std::size_t bucket_of(std::string_view key) const;

  const OpenTable& table_;
  std::string key_type_;
  std::vector<Bytes> keys_;
  std::vector<std::uint32_t> buckets_;  ///< a hash table of the keys. A bucket holds a slot plus 1, or 0 if it is empty
  std::vector<Row> found_;
};

/// The rows of one update_many(). Pointers and references to them are valid until its function returns. Asking for a key that
/// update_many() was not given throws.
template <class Declared>
class RowCache {
  using K = typename Declared::Key;
  using V = typename Declared::Value;

 public:
  /// Returns nullptr if the table has no such row.
  V* find(const Passed<K>& key) {
    std::optional<V>& row = rows_[slots_.slot_of(declared_.keys().write(slots_.table(), key))];
    return row ? &*row : nullptr;
  }
  /// Throws model::Missing if the table has no such row.
  V& at(const Passed<K>& given) {
    const K& key = given;
    V* const row = find(key);
    if (row == nullptr) throw_missing(slots_.table().name(), encode_value(key));
    return *row;
  }

 private:
  template <class, bool>
  friend class DeclaredRows;

  RowCache(const Declared& declared, const OpenTable& table, std::vector<Bytes> keys)
      : declared_(declared), slots_(table, type_text<K>(), std::move(keys)), rows_(slots_.size()) {
    for (const RowSlots::Row& row : slots_.found()) rows_[row.slot] = declared.read_row(row.key, row.bytes);
  }

  const Declared& declared_;
  const RowSlots slots_;
  std::vector<std::optional<V>> rows_;
};

}  // namespace flotilla::detail
