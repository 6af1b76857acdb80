// The functions of a declared table in one transaction: what `users(txn)` returns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/key_parts.hpp"
#include "flotilla/model/index.hpp"
#include "flotilla/model/open_table.hpp"
#include "flotilla/model/typed.hpp"
#include "flotilla/selection.hpp"

namespace flotilla::detail {

/// The rows of a declared table, for a Selection. `Index` is void if they are in the order of their own keys.
template <class Declared, class Index, class OrderedBy>
struct DeclaredSource {
  using Key = OrderedBy;
  using Row = std::pair<typename Declared::Key, typename Declared::Value>;
  static constexpr bool is_index = !std::is_void_v<Index>;

  const Declared* declared;
  OpenTable open;

  std::string_view table_name() const { return declared->name(); }
  Row row_of(KeyValue pair) const {
    if constexpr (is_index) pair = open.row_of_entry(pair, Index::is_unique);
    return {declared->read_key(pair.first, open.is_recorded()), declared->read_row(pair.first, pair.second)};
  }
  typename Declared::Key key_of(KeyValue pair) const {
    if constexpr (is_index) pair.first = OpenTable::key_of_entry(pair, Index::is_unique);
    return declared->read_key(pair.first, open.is_recorded());
  }
  template <class... Parts>
  KeyStart start_of(const Parts&... parts) const {
    KeyStart start = key_start<Key, is_index>(parts...);
    if (start.is_whole) start.bytes = declared->stored_key(std::move(start.bytes), open.is_recorded());
    return start;
  }
  void select_from(Range& range, const KeyStart& start) const {
    Ranges::from(range, start);
    // This byte is the empty text, which does not begin with it.
    const bool is_zero = start.bytes == empty_text_key;
    if (!is_index && Declared::has_text_key && open.is_recorded() && is_zero) Ranges::above(range, {start.bytes, true});
  }
};

/// Rows are returned as copies. If one cannot be decoded, its functions throw a std::runtime_error that names it.
template <class Declared, bool CanWrite>
class DeclaredRows {
  using K = typename Declared::Key;
  using V = typename Declared::Value;
  using Source = DeclaredSource<Declared, void, K>;

 public:
  DeclaredRows(const Declared& declared, const Table& rows) : declared_(&declared), open_(rows, declared.opener()) {}

  Found<V> get(const K& key) const {
    const Bytes bytes = stored_key(key);
    const auto row = open_.rows().get(bytes);
    return row ? Found<V>(declared_->read_row(bytes, *row)) : Found<V>(declared_->name(), encode_value(key));
  }
  /// Returns a row that must exist. Otherwise, this throws, and a command fails with model::Missing.
  V at(const K& key) const { return existing(key, stored_key(key)); }
  bool contains(const K& key) const { return open_.rows().contains(stored_key(key)); }
  /// Takes the same time for a table of any size.
  std::uint64_t size() const { return open_.rows().size(); }
  bool empty() const { return size() == 0; }
  Found<std::pair<K, V>> first() const { return all().first(); }
  Found<std::pair<K, V>> last() const { return all_backward().first(); }

  // ---- selections; see selection.hpp

  Selection<Source> all() const { return select(open_.rows().all()); }
  Selection<Source> all_backward() const { return select(open_.rows().all_backward()); }
  /// The rows with low <= key < high, or all from `low` on.
  Selection<Source> range(const K& low) const { return select(open_.rows().range(stored_key(low))); }
  Selection<Source> range(const K& low, const K& high) const {
    return select(open_.rows().range(stored_key(low), stored_key(high)));
  }
  /// The rows whose keys begin with these parts. If the key is a string, the argument is its beginning.
  template <class... Parts>
  Selection<Source> prefix(const Parts&... parts) const {
    if constexpr (IsText<K>) {
      return all().starting_with(parts...);
    } else {
      return select(open_.rows().prefix(key_prefix<K>(parts...)));
    }
  }
  /// The rows whose key in the index has these first parts, in the order of the index. A row comes once for each of its
  /// keys. Throws model::NotReady unless the index is ready().
  template <class Index, class... Parts>
  auto by(const Index& index, const Parts&... parts) const {
    static_assert(Declared::template has_part<Index>, "this index belongs to another table");
    using Key = KeyOfIndex<Index, K, V>;
    return Selection<DeclaredSource<Declared, Index, Key>>(
        open_.index(index.name).prefix(key_start<Key, true>(parts...).bytes), {declared_, open_});
  }
  /// Whether DB::migrate() has built this index.
  template <class Index>
  bool ready(const Index& index) const {
    static_assert(Declared::template has_part<Index>, "this index belongs to another table");
    return open_.is_ready(index.name);
  }

  // ---- writes, which maintain the indexes. They throw model::Duplicate before they change anything.

  void put(const K& key, const V& row) {
    const Bytes bytes = stored_key(key);
    static_cast<void>(store(key, bytes, row, present_keys(key, bytes)));
  }
  /// Returns whether the key is new. If the key exists, nothing changes.
  bool insert(const K& key, const V& row) {
    const Bytes bytes = stored_key(key);
    if (open_.rows().contains(bytes)) return false;
    static_cast<void>(store(key, bytes, row, {}));
    return true;
  }
  /// Passes a row that must exist to `change`, stores it, and returns it.
  template <class F>
  V update(const K& key, F change) {
    const Bytes bytes = stored_key(key);
    V row = existing(key, bytes);
    IndexKeys before = keys_of(key, bytes, row);
    const std::uint64_t writes = writable().writes();
    change_row(row, change);
    if (open_.writes() != writes) before = present_keys(key, bytes);  // `change` may have written this row
    std::optional<V> stored = store(key, bytes, row, std::move(before));
    if (stored) return std::move(*stored);
    return row;
  }
  /// Returns whether the row existed.
  bool remove(const K& key) {
    const Bytes bytes = stored_key(key);
    return writable().write(bytes, std::nullopt, present_keys(key, bytes), {});
  }
  void clear() { writable().clear(); }

 private:
  const OpenTable& writable() const {
    static_assert(CanWrite, "only a command can write: this table belongs to a ReadTxn or a Reader");
    return open_;
  }
  Selection<Source> select(Range range) const { return Selection<Source>(std::move(range), {declared_, open_}); }
  Bytes stored_key(const K& key) const { return declared_->stored_key(encode_key(key), open_.is_recorded()); }
  V existing(const K& key, std::string_view bytes) const {
    const auto row = open_.rows().get(bytes);
    if (!row) throw_missing(declared_->name(), encode_value(key));
    return declared_->read_row(bytes, *row);
  }

  IndexKeys keys_of([[maybe_unused]] const K& key, [[maybe_unused]] std::string_view bytes,
                    [[maybe_unused]] const V& row) const {
    IndexKeys keys;
    if (!open_.has_indexes()) return keys;
    declared_->each_index([&](const auto& index) {
      const auto position = open_.maintained(index.name, bytes);
      if (position) index.each_key(key, row, [&](Bytes one) { keys.emplace_back(*position, std::move(one)); });
    });
    return keys;
  }
  IndexKeys present_keys(const K& key, std::string_view bytes) const {
    const auto row = open_.has_indexes() ? open_.rows().get(bytes) : std::nullopt;
    if (!row) return {};
    try {
      return keys_of(key, bytes, declared_->read_row(bytes, *row));
    } catch (...) {  // such a row can still be replaced or removed
      return open_.search_keys(bytes);
    }
  }
  /// If the row is stored in an older layout, this returns what is left of it. The indexes must have the keys of that.
  std::optional<V> store(const K& key, std::string_view bytes, const V& row, IndexKeys before) {
    const auto& formats = declared_->formats();
    const auto tag = open_.tag();
    const std::size_t format = tag ? formats.format_of(*tag) : 0;
    const Bytes value = formats.write(format, row);
    std::optional<V> left;
    if (format != formats.newest) {
      left = declared_->read_row(bytes, value);
      if (encode_row_value(*left) != encode_row_value(row)) open_.warn_of_loss();
    }
    writable().write(bytes, value, std::move(before), keys_of(key, bytes, left ? *left : row));
    return left;
  }

  const Declared* declared_;
  OpenTable open_;
};

}  // namespace flotilla::detail
