// The functions of a declared table in one transaction: what `users(txn)` returns.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <limits>
#include <optional>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/detail/key_parts.hpp"
#include "flotilla/detail/merged.hpp"
#include "flotilla/detail/open_table.hpp"
#include "flotilla/model/index.hpp"
#include "flotilla/model/row_cache.hpp"
#include "flotilla/model/rules.hpp"
#include "flotilla/model/sequence.hpp"
#include "flotilla/model/stored.hpp"
#include "flotilla/passed.hpp"
#include "flotilla/selection.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::detail {

template <class Declared, bool CanWrite>
class DeclaredRows;

/// The rows of a declared table, for a Selection. `Index` is void if they are in the order of their own keys.
template <class Declared, class Index, class OrderedBy, bool CanWrite>
struct DeclaredSource {
  using Key = OrderedBy;
  using Row = std::pair<typename Declared::Key, typename Declared::Value>;
  using Element = std::conditional_t<CanWrite, std::pair<typename Declared::Key, const typename Declared::Value>, Row>;
  static constexpr bool is_index = !std::is_void_v<Index>;

  const Declared* declared;
  OpenTable open;
  std::string_view index = {};

  std::string_view table_name() const { return open.name(); }
  Row row_of(KeyValue pair) const {
    if constexpr (is_index) pair = open.row_of_entry(pair, Index::is_unique);
    return {declared->keys().read(open, pair.first), declared->read_row(pair.first, pair.second)};
  }
  typename Declared::Key key_of(KeyValue pair) const {
    if constexpr (is_index) pair.first = OpenTable::key_of_entry(pair, Index::is_unique);
    return declared->keys().read(open, pair.first);
  }
  template <class... Parts>
  KeyStart encoded(const Parts&... parts) const {
    if constexpr (is_index) {
      return key_start<Key, true>(parts...);
    } else {
      return declared->keys().encoded(open, parts...);
    }
  }
  template <class... Parts>
  KeyStart start_of(const Parts&... parts) const {
    if constexpr (is_index) {
      return encoded(parts...);
    } else {
      return declared->keys().bound(open, parts...);
    }
  }
  Bytes cursor_of(std::string_view key, const Range& range, std::string_view prefix) const {
    return open.cursor_of(key, {index, range, prefix});
  }
  Bytes key_of_cursor(std::string_view cursor, const Range& range, std::string_view prefix) const {
    return open.key_of_cursor(cursor, {index, range, prefix});
  }
  template <class Keys>
  std::size_t remove_rows(const Keys& keys) const {
    DeclaredRows<Declared, CanWrite> rows(*declared, open);
    std::size_t removed = 0;
    for (const auto& key : keys) removed += rows.remove(key) ? 1 : 0;
    return removed;
  }
  void select_from(Range& range, const KeyStart& start) const {
    Ranges::from(range, start);
    // A recorded table stores the empty text as the byte 0. That row must not be among those that begin with "\0".
    const bool is_zero = start.bytes == empty_text_key;
    if (!is_index && Declared::has_text_key && open.is_recorded() && is_zero) Ranges::above(range, {start.bytes, true});
  }
};

template <class Parts, std::size_t Skipped, std::size_t... I>
std::tuple<std::tuple_element_t<Skipped + I, Parts>...> later_parts(std::index_sequence<I...>);

/// The source for within(): the rows of an index whose first parts are fixed. Bounds compare the remaining parts, the tuple `Later`.
template <class Declared, class Index, class Later, bool CanWrite>
struct GroupSource : DeclaredSource<Declared, Index, Later, CanWrite> {
  Bytes fixed;

  template <class... Parts>
  KeyStart encoded(const Parts&... parts) const {
    return {fixed + key_start<Later, true>(parts...).bytes};
  }
  template <class... Parts>
  KeyStart start_of(const Parts&... parts) const {
    return encoded(parts...);
  }
};

/// The source for by_any(): the rows of several such groups, merged.
template <class Declared, class Index, class Later, bool CanWrite>
struct MergedSource : DeclaredSource<Declared, Index, Later, CanWrite> {
  static Bytes cursor_of(std::string_view place, const MergedRange&, std::string_view) { return Bytes(place); }
  static Bytes key_of_cursor(std::string_view cursor, const MergedRange&, std::string_view) { return Bytes(cursor); }
  static void select_from(MergedRange& range, const KeyStart& start) { MergedRange::from(range, start); }
};

/// A declared table in one transaction. Rows are returned as const copies, so that `at(key).field += 1`, which would store
/// nothing, does not compile. An integer that does not fit the key or the row throws std::out_of_range. If a row cannot be decoded, the functions throw a std::runtime_error that names it.
template <class Declared, bool CanWrite>
class DeclaredRows {
  using K = typename Declared::Key;
  using V = typename Declared::Value;
  using Source = DeclaredSource<Declared, void, K, CanWrite>;

 public:
  DeclaredRows(const Declared& declared, const Table& rows) : declared_(&declared), open_(rows, declared.opener()) {}
  DeclaredRows(const Declared& declared, const OpenTable& open) : declared_(&declared), open_(open) {}

  model::Found<V> get(const Passed<K>& given) const {
    const K& key = given;
    const Bytes bytes = stored_key(key);
    const auto row = open_.rows().get(bytes);
    return row ? model::Found<V>(declared_->read_row(bytes, *row)) : model::Found<V>(open_.name(), encode_value(key));
  }
  /// Returns a row that must exist. Otherwise, this throws, and a command fails with model::Missing.
  const V at(const Passed<K>& key) const { return existing(key, stored_key(key)); }
  bool contains(const Passed<K>& key) const { return open_.rows().contains(stored_key(key)); }
  /// Takes the same time for a table of any size.
  std::uint64_t size() const { return open_.rows().size(); }
  bool empty() const { return size() == 0; }
  model::Found<std::pair<K, V>> first() const { return all().first(); }
  model::Found<std::pair<K, V>> last() const { return all_backward().first(); }

  // ---- selections; see selection.hpp

  Selection<Source> all() const { return select(open_.rows().all()); }
  Selection<Source> all_backward() const { return select(open_.rows().all_backward()); }
  /// The rows with low <= key < high, or all from `low` on.
  Selection<Source> range(const Passed<K>& low) const { return select(open_.rows().range(bound<K>(low))); }
  Selection<Source> range(const Passed<K>& low, const Passed<K>& high) const {
    return select(open_.rows().range(bound<K>(low), bound<K>(high)));
  }
  /// The rows whose keys begin with these parts. If the key is a string, the argument is its beginning.
  template <class... Parts>
  auto prefix(const Parts&... parts) const {
    if constexpr (IsText<K>) {
      const Bytes start = key_prefix<K>(parts...);
      return Selection<Source>(open_.rows().all(), {declared_, open_}, start).starting_with(start);
    } else {
      Bytes start = stored_prefix(parts...);
      Range range = open_.rows().prefix(start);
      return PrefixSelection<Source, sizeof...(Parts)>(std::move(range), {declared_, open_}, std::move(start));
    }
  }
  /// The rows whose key in the index has these first parts, in the order of the index. A row comes once for each of its
  /// keys. Throws model::NotReady unless the index is ready().
  template <class Index, class... Parts>
  auto by(const Index& index, const Parts&... parts) const {
    static_assert(IsIndex<Index>::value, "by() takes an index, or a reference that has one");
    static_assert(Declared::template has_part<Index>, "this index belongs to another table");
    using Key = KeyOfIndex<Index, K, V>;
    Bytes start = key_start<Key, true>(parts...).bytes;
    Range range = open_.index(index.name).prefix(start);
    return PrefixSelection<DeclaredSource<Declared, Index, Key, CanWrite>, sizeof...(Parts)>(
        std::move(range), {declared_, open_, index.name}, std::move(start));
  }
  /// The same rows, but from(), below() and the other bounds compare the parts after these.
  template <class Index, class... Parts>
  auto within(const Index& index, const Parts&... parts) const {
    static_assert(Declared::template has_part<Index>, "this index belongs to another table");
    using All = KeyParts<KeyOfIndex<Index, K, V>>;
    constexpr std::size_t count = std::tuple_size_v<All>, given = sizeof...(Parts);
    static_assert(given < count, "within() takes fewer parts than the index has: use by()");
    using Later = decltype(later_parts<All, given>(std::make_index_sequence<(given < count ? count - given : 0)>()));
    const Bytes fixed = key_start<All, true>(parts...).bytes;
    return Selection<GroupSource<Declared, Index, Later, CanWrite>>(open_.index(index.name).prefix(fixed),
                                                                    {{declared_, open_, index.name}, fixed}, fixed);
  }
  /// The rows of within() for each element of `groups`, merged in the order of the later parts. An element is the first part of the
  /// index, or a tuple of its first parts.
  template <class Index, class Groups>
  auto by_any(const Index& index, const Groups& groups) const {
    static_assert(Declared::template has_part<Index>, "this index belongs to another table");
    using All = KeyParts<KeyOfIndex<Index, K, V>>;
    using Group = std::remove_cvref_t<decltype(*std::begin(groups))>;
    constexpr bool has_parts = IsTuple<Group> && !std::is_same_v<Group, std::tuple_element_t<0, All>>;
    constexpr std::size_t count = std::tuple_size_v<All>;
    constexpr std::size_t given = std::tuple_size_v<std::conditional_t<has_parts, Group, std::tuple<Group>>>;
    using Later = decltype(later_parts<All, given>(std::make_index_sequence<(given < count ? count - given : 0)>()));
    MergedRange range(open_.index(index.name), open_.name(), index.name);
    const auto add = [&](const auto&... parts) { range.add_group(key_start<All, true>(parts...).bytes); };
    for (const auto& group : groups) {
      if constexpr (has_parts) {
        std::apply(add, group);
      } else {
        add(group);
      }
    }
    return Selection<MergedSource<Declared, Index, Later, CanWrite>, MergedRange>(std::move(range),
                                                                                  {{declared_, open_, index.name}});
  }
  /// Returns the model::Total of one group, in one lookup. Throws model::NotReady unless the total is ready().
  template <class... Of, class... Parts>
  auto total(const TotalOf<Of...>& which, const Parts&... group) const {
    static_assert(Declared::template has_part<TotalOf<Of...>>, "this total belongs to another table");
    return which.template read<K, V>(open_, group...);
  }
  /// Selects the groups that have rows and begin with these parts, each with its model::Total.
  template <class... Of, class... Parts>
  auto totals(const TotalOf<Of...>& which, const Parts&... parts) const {
    static_assert(Declared::template has_part<TotalOf<Of...>>, "this total belongs to another table");
    return which.template select<K, V>(open_, parts...);
  }
  /// Whether DB::migrate() has built this index, or added this rule.
  template <class Index>
  bool ready(const Index& index) const {
    static_assert(Declared::template has_part<Index>, "this index belongs to another table");
    return (!IsIndex<Index>::value || open_.is_ready(index.name)) && (!IsRule<Index> || open_.has_rule(index.name));
  }

  // ---- writes, which maintain indexes and rules. They throw model::Duplicate or model::Violated before they change anything.

  void put(const Passed<K>& key, const Passed<V>& row) {
    const Bytes bytes = stored_key(key);
    store(key, bytes, row, present_keys(key, bytes));
  }
  /// Returns whether the key is new. If the key exists, nothing changes.
  [[nodiscard]] bool insert(const Passed<K>& key, const Passed<V>& row) {
    const Bytes bytes = stored_key(key);
    if (open_.rows().contains(bytes)) return false;
    store(key, bytes, row, {});
    return true;
  }
  /// Stores a new row, and returns its key. The key is above all present keys, and above all that append() has ever returned.
  K append(const Passed<V>& row) { return append_with({}, row); }
  /// Does the same, and the key is also the newest number of this sequence.
  K append(const Passed<V>& row, const model::Sequence& ids) {
    return append_with(ids.flotilla_declaration().name, row);
  }
  /// Passes a row that must exist to `change`, stores it, and returns it.
  template <class F>
  const V update(const Passed<K>& key, F change) {
    const Bytes bytes = stored_key(key);
    V row = existing(key, bytes);
    IndexKeys before = keys_of(key, bytes, row);
    const std::uint64_t writes = writable().writes();
    change_row(row, change);
    if (open_.has_rules() && writes != open_.writes()) existing(key, bytes);  // a cascade may have removed it
    if (open_.writes() != writes) before = present_keys(key, bytes);          // `change` may have written this row
    store(key, bytes, row, std::move(before), {}, &row);
    return row;
  }
  /// Reads the rows with these keys, which may repeat, and passes copies of them to `change` as a RowCache. Then it stores each
  /// changed copy once, in key order. If one is refused, the command fails even if it catches the error.
  template <class Keys = std::initializer_list<K>, class F>
  void update_many(const Keys& keys, F change) {
    static_assert(std::is_void_v<std::invoke_result_t<F&, RowCache<Declared>&>>,
                  "update_many() would ignore the result of its function: use model::raise() for an error");
    std::vector<Bytes> all;
    if constexpr (requires { std::size(keys); }) all.reserve(std::size(keys));
    for (const auto& key : keys) all.push_back(stored_key(key));
    RowCache<Declared> cache(*declared_, writable(), std::move(all));
    change(cache);
    cache.slots_.store_all([&](const RowSlots::Row& row) {
      const K key = declared_->keys().read(open_, row.key);
      store(key, row.key, *cache.rows_[row.slot], present_keys(key, row.key), row.bytes);
    });
  }
  /// Returns whether the row existed.
  bool remove(const Passed<K>& key) {
    const Bytes bytes = stored_key(key);
    if (has_no_old_form(bytes)) return false;
    return writable().write(bytes, std::nullopt, present_keys(key, bytes), {});
  }
  void clear() { writable().clear(); }

 private:
  const OpenTable& writable() const {
    static_assert(CanWrite, "only a command can write: this table belongs to a ReadTxn or a Reader");
    return open_;
  }
  Selection<Source> select(Range range) const { return Selection<Source>(std::move(range), {declared_, open_}); }
  Bytes stored_key(const Passed<K>& key) const { return declared_->keys().write(open_, key); }
  /// Whether the rows are still in the origin, whose key type cannot hold this key. stored_key() gives no bytes for such a key.
  bool has_no_old_form(std::string_view key) const {
    return Declared::Keys::is_converted && key.empty() && open_.is_origin();
  }
  template <class... Parts>
  Bytes bound(const Parts&... parts) const {
    return declared_->keys().bound(open_, parts...).bytes;
  }
  template <class... Parts>
  Bytes stored_prefix(const Parts&... parts) const {
    if constexpr (Declared::Keys::is_converted) {
      if (open_.is_origin()) return bound(parts...);
    }
    return key_prefix<K>(parts...);
  }
  K append_with(std::string_view sequence, const V& row) {
    constexpr bool is_number = std::is_integral_v<K> && !std::is_same_v<K, bool>;
    static_assert(is_number, "append() needs a table whose key is an integer: use insert()");
    if constexpr (is_number) {
      const auto limited = [](K key) {
        return can_hold<std::int64_t>(key) ? static_cast<std::int64_t>(key) : INT64_MAX;
      };
      const std::int64_t highest = limited(all_backward().keys().first().value_or(0));
      for (;;) {  // the keys of an origin may sort differently, so `highest` may be too low
        const auto key = static_cast<K>(writable().take_id(sequence, highest, limited(std::numeric_limits<K>::max())));
        if (insert(key, row)) return key;
      }
    } else {
      return {};  // so that the assertion is the only error
    }
  }
  V existing(const K& key, std::string_view bytes) const {
    const auto row = open_.rows().get(bytes);
    if (!row) throw_missing(open_.name(), encode_value(key));
    return declared_->read_row(bytes, *row);
  }

  IndexKeys keys_of([[maybe_unused]] const K& key, [[maybe_unused]] std::string_view bytes,
                    [[maybe_unused]] const V& row) const {
    IndexKeys keys;
    if constexpr (Declared::part_count > 0) {
      if (!open_.has_indexes()) return keys;
      KeysInForce sink(open_, bytes, keys, Declared::part_count);
      declared_->add_keys(key, row, sink);
    }
    return keys;
  }
  /// Returns the index keys of the row that is stored now.
  IndexKeys present_keys(const K& key, std::string_view bytes) const {
    const auto row = open_.has_indexes() ? open_.rows().get(bytes) : std::nullopt;
    if (!row) return {};
    try {
      return keys_of(key, bytes, declared_->read_row(bytes, *row));
    } catch (...) {  // a row that cannot be read must still be replaceable and removable
      return open_.search_keys(bytes);
    }
  }
  /// Writes a row and its index keys, unless its bytes equal `unchanged`. If the table still stores an older layout, which may discard
  /// fields, this computes the index keys from the row as it will be read back, and assigns that to `kept_row`, unless that is nullptr.
  void store(const K& key, std::string_view bytes, const V& row, IndexKeys&& before,
             std::optional<std::string_view> unchanged = {}, [[maybe_unused]] V* kept_row = nullptr) {
    if (has_no_old_form(bytes)) open_.refuse_key();
    open_.require_agreed_widths();
    const auto& formats = declared_->formats();
    const auto tag = open_.tag();
    const std::size_t format = tag ? formats.format_of(*tag) : 0;
    ValueWriter encoded;
    formats.write(encoded, format, row);
    const std::string_view value = encoded.view();
    if constexpr (Declared::has_layouts) {
      if (format != formats.newest) {
        V read_back = declared_->read_row(bytes, value);
        if (const Bytes whole = encode_row_value(row), kept = encode_row_value(read_back); kept != whole)
          open_.report_loss(bytes, whole, kept);
        if (value != unchanged) writable().write(bytes, value, std::move(before), keys_of(key, bytes, read_back));
        if (kept_row != nullptr) *kept_row = std::move(read_back);
        return;
      }
    }
    if (value != unchanged) writable().write(bytes, value, std::move(before), keys_of(key, bytes, row));
  }

  const Declared* declared_;
  OpenTable open_;
};

}  // namespace flotilla::detail
