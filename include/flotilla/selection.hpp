// What typed tables return: some of their rows, or a row that may be missing. model.hpp has names for these types.
#pragma once

#include <cstddef>
#include <iterator>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/detail/key_parts.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"

namespace flotilla::detail {
/// Throws model::Missing. `key` is encoded as a value. It is empty if a selection has no row.
[[noreturn]] void throw_missing(std::string_view table, std::string_view key);
/// Throws model::Rejected, because a selection has more than model::removed_rows_max rows.
[[noreturn]] void throw_too_many_to_remove(std::string_view table);
}  // namespace flotilla::detail

namespace flotilla::model {

/// The most rows that `selection.remove()` takes. All other commands wait meanwhile.
inline constexpr std::size_t removed_rows_max = 100'000;

/// What a table throws if it refuses a read or a write. A command that does not catch it fails as if it had returned error().
class Rejected : public std::runtime_error {
 public:
  Rejected(Errc code, const std::string& message) : std::runtime_error(message), code_(code) {}
  /// For the library: the same, for a message that quotes no key and no value, so that an end user may see it.
  static Rejected without_data(Errc code, const std::string& message) {
    Rejected rejected(code, message);
    rejected.may_quote_data_ = false;
    return rejected;
  }
  Error error() const;

 private:
  Errc code_;
  bool may_quote_data_ = true;
};

/// A row that may be missing. It is like a std::optional, but value() and `*` throw model::Missing if there is no row. A
/// temporary one gives its row by value, so a loop over it cannot dangle. That copy is const, because changing it would store nothing.
template <class V>
class Found {
 public:
  explicit Found(V row) : row_(std::move(row)), has_row_(true) {}
  /// Makes a missing row. The arguments are kept for the error.
  Found(std::string_view table, Bytes key) : table_(table), key_(std::move(key)) {}

  bool has_value() const noexcept { return has_row_; }
  explicit operator bool() const noexcept { return has_value(); }
  operator std::optional<V>() const& {
    return has_row_ ? std::optional<V>(row_) : std::nullopt;
  }  // NOLINT: meant to be implicit
  operator std::optional<V>() && { return has_row_ ? std::optional<V>(std::move(row_)) : std::nullopt; }  // NOLINT

  const V& value() const& {
    if (!has_row_) detail::throw_missing(table_, key_);
    return row_;
  }
  const V value() && {
    if (!has_row_) detail::throw_missing(table_, key_);
    return std::move(row_);
  }
  const V value() const&& { return value(); }
  const V& operator*() const& { return value(); }
  const V operator*() && { return std::move(*this).value(); }
  const V operator*() const&& { return value(); }
  const V* operator->() const& { return &value(); }
  const V* operator->() const&& {
    static_assert(sizeof(V) == 0,
                  "in a loop, this would refer to a row that is gone: write at(key).field or value().field");
    return nullptr;
  }
  const V value_or(V other) const& { return has_row_ ? row_ : other; }
  const V value_or(V other) && { return std::move(has_row_ ? row_ : other); }

  friend bool operator==(const Found& found, std::nullopt_t) { return !found.has_row_; }
  friend bool operator==(const Found& found, const V& row) { return found.has_row_ && found.row_ == row; }

 private:
  V row_ = V();  // a std::optional would cost the compiler thirty functions for each type
  bool has_row_ = false;
  std::string_view table_;
  Bytes key_;
};

/// What Selection::page() returns.
template <class Row>
struct PageOf {
  std::vector<Row> rows;
  Bytes next;  ///< pass this to page() to get the next rows, also in a later transaction; empty after the last page
};
/// The page of a table.
template <class K, class V>
using Page = PageOf<std::pair<K, V>>;

}  // namespace flotilla::model

namespace flotilla::detail {

/// page() also takes a cursor in the text forms that JSON gives it. These two convert what page() takes and
/// what it returns, so that no key is mistaken for such a text.
Bytes cursor_from_caller(std::string_view next);
Bytes cursor_for_caller(Bytes next);
/// Throws model::Rejected unless a bound names a place among the keys that begin with `prefix`.
void check_bound(std::string_view table, std::string_view prefix, const KeyStart& bound);

/// Changes the bounds of a Range.
struct Ranges {
  using Pairs = Range;

  /// Returns the same range with a cursor of its own.
  static Range copy(const Range& range);
  static void reverse(Range& range) noexcept;
  static bool is_backward(const Range& range) noexcept;
  /// These four leave only the keys from, above, below or up to and including those that begin with `start`.
  static void from(Range& range, const KeyStart& start);
  static void above(Range& range, const KeyStart& start);
  static void below(Range& range, const KeyStart& start);
  static void through(Range& range, const KeyStart& start);
  /// Returns the position of a pair, in the form that continue_at() takes.
  static std::string_view place_of(const Range&, const KeyValue& pair) { return pair.first; }
  /// Leaves out the keys that a loop would visit before this one.
  static void continue_at(Range& range, std::string_view key);
  /// Whether a loop would end before it came to this key.
  static bool ends_before(const Range& range, std::string_view key);
  static std::size_t count(Range range);
};

template <class T>
concept IsTextInKeys = IsText<T> || requires {
  typename T::is_text_in_keys;
};

/// A source that gives only the keys of the rows of another one.
template <class Source>
struct OnlyKeys : Source {
  using Row = typename Source::Row::first_type;
  using Element = Row;
  Row row_of(const KeyValue& pair) const { return Source::key_of(pair); }
};

/// Some rows of a table, in the order of its keys or of an index. It is an input range of the standard library, whose
/// elements are pairs of a key and a row. They are const copies. No function changes its bounds. It can be used until
/// its transaction ends, and a loop over it may write to the table; see Range.
///
/// `Source` encodes keys and decodes rows for one kind of table or index. `Bounds` has the functions of Ranges for its kind of range.
template <class Source, class Bounds = Ranges>
class Selection {
  using Pairs = typename Bounds::Pairs;

 public:
  using Pair = typename Source::Row;
  /// What a loop gets. In a command, its row stays const even if the loop takes it by value.
  using Row = typename Source::Element;

  template <class At>
  class IteratorOver {
   public:
    using value_type = Row;
    using difference_type = std::ptrdiff_t;

    explicit IteratorOver(At at, Source source) : at_(std::move(at)), source_(std::move(source)) {}
    const Row operator*() const { return source_.row_of(*at_); }
    IteratorOver& operator++() {
      ++at_;
      return *this;
    }
    void operator++(int) { ++at_; }
    friend bool operator==(const IteratorOver& iterator, std::default_sentinel_t end) { return iterator.at_ == end; }

   private:
    At at_;
    Source source_;
  };
  using Iterator = IteratorOver<typename Pairs::Iterator>;

  /// For the library. All keys of the range begin with `prefix`.
  Selection(Pairs range, Source source, Bytes prefix = {})
      : range_(std::move(range)), source_(std::move(source)), prefix_(std::move(prefix)) {}

  Iterator begin() & { return Iterator(range_.begin(), source_); }
  IteratorOver<typename Pairs::KeepingIterator> begin() const& {
    return IteratorOver<typename Pairs::KeepingIterator>(Bounds::copy(range_).begin(), source_);
  }
  static std::default_sentinel_t end() { return {}; }

  /// The same rows in reverse order.
  [[nodiscard]] Selection backward() const {
    Selection selection = copy();
    Bounds::reverse(selection.range_);
    return selection;
  }
  /// Only the keys of these rows. A selection by an index then reads no row.
  [[nodiscard]] Selection<OnlyKeys<Source>, Bounds> keys() const {
    return Selection<OnlyKeys<Source>, Bounds>(Bounds::copy(range_), OnlyKeys<Source>{source_}, prefix_);
  }
  /// These four compare the first parts of each key with their arguments, and keep the rows for which the parts are >=, >,
  /// < or <=. In a selection by an index, they compare the key of the index. After prefix() or by(), they must repeat its parts.
  template <class... Parts>
  [[nodiscard]] Selection from(const Parts&... parts) const {
    return narrowed(Bounds::from, checked(source_.start_of(parts...)));
  }
  template <class... Parts>
  [[nodiscard]] Selection above(const Parts&... parts) const {
    return narrowed(Bounds::above, checked(source_.start_of(parts...)));
  }
  template <class... Parts>
  [[nodiscard]] Selection below(const Parts&... parts) const {
    return narrowed(Bounds::below, checked(source_.start_of(parts...)));
  }
  template <class... Parts>
  [[nodiscard]] Selection through(const Parts&... parts) const {
    return narrowed(Bounds::through, checked(source_.start_of(parts...)));
  }
  /// Keeps the rows whose keys begin with these parts, of which the last one is only the beginning of a text.
  template <class... Parts>
  [[nodiscard]] Selection starting_with(const Parts&... parts) const {
    static_assert(IsTextInKeys<std::tuple_element_t<sizeof...(Parts) - 1, KeyParts<typename Source::Key>>>,
                  "the last argument of starting_with() must stand for a text in the key");
    KeyStart start = checked(source_.encoded(parts...));
    if (!std::exchange(start.is_whole, false))
      start.bytes.resize(start.bytes.size() - 2);  // removes the text's terminator
    Selection selection = narrowed(Bounds::through, start);
    source_.select_from(selection.range_, start);
    return selection;
  }
  /// Leaves out the first `count` of the rows that it has now. This visits their keys, but decodes no row.
  [[nodiscard]] Selection skip(std::size_t count) const {
    Selection rest = copy();
    Pairs range = Bounds::copy(range_);
    for (const KeyValue pair : range) {
      if (count-- > 0) continue;
      Bounds::continue_at(rest.range_, Bounds::place_of(range, pair));
      return rest;
    }
    Bounds::below(rest.range_, {});
    return rest;
  }

  model::Found<Pair> first() const {
    Pairs range = Bounds::copy(range_);
    for (const KeyValue pair : range) return model::Found<Pair>(source_.row_of(pair));
    return {source_.table_name(), {}};
  }
  model::Found<Pair> last() const { return backward().first(); }
  bool empty() const {
    Pairs range = Bounds::copy(range_);
    return range.begin() == range.end();
  }
  /// Visits each key, but decodes no row.
  std::size_t count() const { return Bounds::count(Bounds::copy(range_)); }
  /// Returns at most `count` rows. `next` is PageOf::next of the page before. Throws Rejected if that page belongs to
  /// another selection.
  model::PageOf<Pair> page(std::size_t count, std::string_view next = {}) const {
    Pairs range = Bounds::copy(range_);
    if (!next.empty()) Bounds::continue_at(range, source_.key_of_cursor(cursor_from_caller(next), range, prefix_));
    model::PageOf<Pair> result;
    for (const KeyValue pair : range) {
      if (result.rows.size() == count) {
        result.next = cursor_for_caller(Bytes(source_.cursor_of(Bounds::place_of(range, pair), range, prefix_)));
        break;
      }
      result.rows.push_back(source_.row_of(pair));
    }
    return result;
  }

  /// Removes these rows from a declared table, with their index entries and cascades. Returns how many it has removed. Throws
  /// Rejected if there are more than model::removed_rows_max. A job with model::removal() removes any number.
  std::size_t remove() const {
    const auto keys = first_keys(model::removed_rows_max + 1);
    if (keys.size() > model::removed_rows_max) throw_too_many_to_remove(source_.table_name());
    return source_.remove_rows(keys);
  }
  /// Removes only the first `count` of them.
  std::size_t remove_first(std::size_t count) const { return source_.remove_rows(first_keys(count)); }

 private:
  auto first_keys(std::size_t count) const {
    std::vector<decltype(source_.key_of(KeyValue()))> keys;
    Pairs range = Bounds::copy(range_);
    for (const KeyValue pair : range) {
      if (keys.size() == count) break;
      keys.push_back(source_.key_of(pair));
    }
    return keys;
  }
  Selection copy() const { return Selection(Bounds::copy(range_), source_, prefix_); }
  KeyStart checked(KeyStart bound) const {
    if (!prefix_.empty()) check_bound(source_.table_name(), prefix_, bound);
    return bound;
  }
  Selection narrowed(void (*narrow)(Pairs&, const KeyStart&), const KeyStart& start) const {
    Selection selection = copy();
    narrow(selection.range_, start);
    return selection;
  }

  Pairs range_;
  Source source_;
  Bytes prefix_;
};

/// The rows whose keys begin with `Count` given parts. It lets the compiler refuse a bound that cannot include those.
template <class Source, std::size_t Count>
class PrefixSelection : public Selection<Source> {
  using All = Selection<Source>;

 public:
  using All::All;
  using All::operator=;

  template <class... Parts>
  [[nodiscard]] All from(const Parts&... parts) const {
    return for_bound<Parts...>().from(parts...);
  }
  template <class... Parts>
  [[nodiscard]] All above(const Parts&... parts) const {
    return for_bound<Parts...>().above(parts...);
  }
  template <class... Parts>
  [[nodiscard]] All below(const Parts&... parts) const {
    return for_bound<Parts...>().below(parts...);
  }
  template <class... Parts>
  [[nodiscard]] All through(const Parts&... parts) const {
    return for_bound<Parts...>().through(parts...);
  }

 private:
  template <class... Parts>
  const All& for_bound() const {
    static_assert(
        sizeof...(Parts) > Count || (std::is_same_v<Parts, typename Source::Key> || ...),
        "a bound begins with the first part of the key, also after prefix() or by(). Repeat their parts, as in "
        "prefix(file).above(file, last)");
    return *this;
  }
};

}  // namespace flotilla::detail
