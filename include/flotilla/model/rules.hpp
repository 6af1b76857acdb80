// Declares the rules of a table: references, checks and totals. docs/rules.md teaches them.
//
//   constexpr auto by_team = model::reference("by_team", teams, &Person::team).cascade();
//   constexpr auto is_paid = model::check("is_paid", [](const Person& person) { return person.pay > 0; });
//   constexpr auto payroll = model::total("payroll", &Person::team).sum(&Person::pay);
//   constexpr auto people = model::table<int, Person>("people", by_team, is_paid, payroll);
//
// Rules take the fields and functions that an index takes. They have no effect until DB::migrate() has begun their steps. To change
// the results of a function, give the rule a new name.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/detail/field_at.hpp"
#include "flotilla/detail/table_keys.hpp"
#include "flotilla/model/index.hpp"
#include "flotilla/selection.hpp"

namespace flotilla::model {

/// As the target of a reference, stands for the table that is being declared, or for a later one. K is the type of its key.
template <class K>
struct TableName {
  using Key = K;
  std::string_view text;

  constexpr std::string_view name() const { return text; }
};

/// What a total has for one group: the number of its rows, and a `sum` or several `sums`.
template <std::size_t Sums = 1>
struct Total {
  std::int64_t count = 0;
  std::array<std::int64_t, Sums> sums = {};
};
template <>
struct Total<1> {
  std::int64_t count = 0;
  std::int64_t sum = 0;
};
template <>
struct Total<0> {
  std::int64_t count = 0;
};

}  // namespace flotilla::model

namespace flotilla::detail {

// Each rule has each_rule_key() and describe(); see RuleDeclaration.

template <class T>
concept IsRule = requires {
  T::rule_kind;
};

/// The code that all kinds of references share. `Key` is the key of the target table.
template <class Key>
struct TargetKeys {
  /// `given` has the parts of a Key.
  static Bytes rule_key_of(const auto& given) {
    if constexpr (is_one_text<Key>()) {
      return key_to_find(OwningOf<decltype(given)>(given));
    } else {
      return encode_key(given);
    }
  }
  template <class Index, class K, class V>
  static void each_rule_key(const Index& index, const K& key, const V& row, KeySink& sink) {
    const auto& keys = index.keys_of(key, row);
    using Keys = std::remove_cvref_t<decltype(keys)>;
    if constexpr (!HasManyKeys<Keys>) {
      sink.add(rule_key_of(keys));
    } else if constexpr (IsOptional<Keys>) {
      if (keys) sink.add(rule_key_of(*keys));
    } else {
      for (const typename Keys::value_type& one : keys) sink.add(rule_key_of(one));
    }
  }
  template <class Index, class K, class V>
  static constexpr void check() {
    static_assert(std::is_same_v<KeyParts<KeyOfIndex<Index, K, V>>, KeyParts<Key>>,
                  "a reference must have the type of its target's key, or be an optional or a container of that. If "
                  "one of several parts is optional, pass a function that returns an optional key");
  }
  static void describe(RuleDeclaration& rule, std::string_view target, bool cascades) {
    rule.set_target(target, type_info<Key>(), cascades, [](std::string_view rule_key) {
      // key_to_find() gives no bytes only for the text "\0".
      const Key key = read_stored_key<Key>("a target", rule_key.empty() ? empty_text_key : rule_key, !rule_key.empty());
      return key_start<Key, true>(key).bytes;
    });
  }
};

template <class Key, class... F>
struct UnindexedReference {
  static constexpr RuleKind rule_kind = RuleKind::reference;

  std::string_view name;
  std::string_view target;
  model::IndexOf<false, F...> keys;
  bool is_dropped = false;

  constexpr UnindexedReference cascade() const {
    static_assert(sizeof(Key) == 0, "a cascade needs the index of its reference");
    return *this;
  }

  void each_rule_key(const auto& key, const auto& row, KeySink& sink) const {
    TargetKeys<Key>::each_rule_key(keys, key, row, sink);
  }
  template <class K, class V>
  static constexpr void check() {
    TargetKeys<Key>::template check<model::IndexOf<false, F...>, K, V>();
  }
  template <class K, class V>
  void describe(RuleDeclaration& rule) const {
    TargetKeys<Key>::describe(rule, target, false);
  }
};

template <class Key, bool Cascades, class... F>
struct ReferenceOf : model::IndexOf<false, F...> {
  using Index = model::IndexOf<false, F...>;
  static constexpr RuleKind rule_kind = RuleKind::reference;

  std::string_view target;

  /// Removing a row of the target also removes the rows that refer to it.
  constexpr ReferenceOf<Key, true, F...> cascade() const { return {Index(*this), target}; }
  /// Returns the reference without its index. Writes cost less, but each command that removes rows of the target reads this whole table.
  constexpr UnindexedReference<Key, F...> unindexed() const {
    static_assert(!Cascades, "a cascade needs the index of its reference");
    return {this->name, target, Index(*this), this->is_dropped};
  }
  constexpr ReferenceOf log_structured() const { return {Index::log_structured(), target}; }
  /// Deleted, because its result would be only an index, without the rule.
  void sparse() const = delete;

  void each_rule_key(const auto& key, const auto& row, KeySink& sink) const {
    TargetKeys<Key>::each_rule_key(*this, key, row, sink);
  }
  template <class K, class V>
  static constexpr void check() {
    TargetKeys<Key>::template check<Index, K, V>();
    using Keys = KeysOfIndex<Index, K, V>;
    static_assert(!Cascades || !HasManyKeys<Keys> || IsOptional<Keys>,
                  "a container of references cannot cascade, because one element would remove the whole row");
  }
  template <class K, class V>
  void describe(RuleDeclaration& rule) const {
    TargetKeys<Key>::describe(rule, target, Cascades);
    rule.has_index = true;
  }
};
template <class Key, bool Cascades, class... F>
struct IsIndex<ReferenceOf<Key, Cascades, F...>> : std::true_type {};

/// Returns references to the parts of a key.
template <class K>
auto tied_parts(const K& key) {
  [[maybe_unused]] const auto tie = [](const auto&... parts) { return std::tie(parts...); };
  if constexpr (!IsConverted<K> && IsTuple<K>) {
    return std::apply(tie, key);
  } else if constexpr (!IsConverted<K> && IsStructure<K>) {
    return with_fields(key, tie);
  } else {
    return std::tie(key);
  }
}

template <class Parts, std::size_t... I>
auto first_parts(const Parts& parts, std::index_sequence<I...>) {
  return std::tie(std::get<I>(parts)...);
}

/// A reference that consists of the first parts of the row's own key.
template <class Key>
struct KeyReference {
  static constexpr RuleKind rule_kind = RuleKind::reference;

  std::string_view name;
  std::string_view target;
  bool cascades = false;
  bool is_dropped = false;

  /// Removing a row of the target also removes the rows that refer to it.
  constexpr KeyReference cascade() const { return {name, target, true, is_dropped}; }

  template <class K>
  static constexpr bool is_first_part = std::is_same_v<std::tuple_element_t<0, KeyParts<K>>, Key>;
  template <class K>
  static constexpr std::size_t part_count =
      is_first_part<K> || std::tuple_size_v<KeyParts<K>> < std::tuple_size_v<KeyParts<Key>>
          ? 1
          : std::tuple_size_v<KeyParts<Key>>;
  template <class K>
  static auto parts_in(const K& key) {
    return first_parts(tied_parts(key), std::make_index_sequence<part_count<K>>());
  }

  void each_rule_key(const auto& key, const auto&, KeySink& sink) const {
    sink.add(TargetKeys<Key>::rule_key_of(parts_in(key)));
  }
  template <class K, class V>
  static constexpr void check() {
    static_assert(is_first_part<K> || std::is_same_v<OwningOf<decltype(parts_in(std::declval<K>()))>, KeyParts<Key>>,
                  "a reference without fields needs a table whose key begins with the key of the target");
  }
  template <class K, class V>
  void describe(RuleDeclaration& rule) const {
    TargetKeys<Key>::describe(rule, target, cascades);
    rule.place =
        part_count<K> == std::tuple_size_v<KeyParts<K>> ? ReferencePlace::whole_key : ReferencePlace::key_start;
  }
};

template <class F, class K, class V>
using PartResult =
    std::remove_cvref_t<decltype(index_part(std::declval<F>(), std::declval<const K&>(), std::declval<const V&>()))>;

template <class F>
struct CheckOf {
  static constexpr RuleKind rule_kind = RuleKind::check;

  std::string_view name;
  F holds;
  bool is_dropped = false;

  void each_rule_key(const auto& key, const auto& row, KeySink& sink) const {
    if (!index_part(holds, key, row)) sink.add(Bytes());
  }
  template <class K, class V>
  static constexpr void check() {
    static_assert(std::is_same_v<PartResult<F, K, V>, bool>, "the function of a check must return a bool");
  }
  template <class K, class V>
  void describe(RuleDeclaration&) const {}
};

/// Writes a sign and 64 bits, which hold every signed and unsigned integer.
template <class T>
void write_amount(KeyWriter& out, const T& amount) {
  if constexpr (IsConverted<T>) {
    write_amount(out, Conversion<T>::to(amount));
  } else if constexpr (IsOptional<T>) {
    amount ? write_amount(out, *amount) : write_amount(out, 0);
  } else if constexpr (IsDuration<T>) {
    write_amount(out, amount.count());
  } else {
    static_assert(std::is_integral_v<T> && sizeof(T) <= 8, "a total adds only integers, because fractions would drift");
    if constexpr (std::is_integral_v<T>) {
      const auto number = +static_cast<Portable<T>>(amount);
      out.number(std::cmp_less(number, 0), 1);
      out.number(static_cast<std::uint64_t>(number), 8);
    }
  }
}

template <std::size_t Sums>
model::Total<Sums> read_total(const OpenTable& open, std::string_view name, std::string_view value) {
  std::array<std::int64_t, Sums + 1> numbers{};
  open.read_total(name, value, numbers);
  model::Total<Sums> total{numbers[0]};
  if constexpr (Sums == 1) total.sum = numbers[1];
  if constexpr (Sums > 1) {
    for (std::size_t at = 0; at < Sums; ++at) total.sums[at] = numbers[at + 1];
  }
  return total;
}

/// The groups of a total, for a Selection.
template <class Group, std::size_t Sums>
struct TotalSource {
  using Key = Group;
  using Row = std::pair<Group, model::Total<Sums>>;
  using Element = Row;

  OpenTable open;
  std::string_view name;

  std::string_view table_name() const { return open.name(); }
  Row row_of(const KeyValue& pair) const { return {key_of(pair), read_total<Sums>(open, name, pair.second)}; }
  Group key_of(const KeyValue& pair) const {
    return read_stored_key<std::pair<Group, std::string>>(name, pair.first, false).first;
  }
  KeyStart encoded(const auto&... parts) const { return key_start<Key, true>(parts...); }
  KeyStart start_of(const auto&... parts) const { return encoded(parts...); }
  Bytes cursor_of(std::string_view key, const Range& range, std::string_view prefix) const {
    return open.cursor_of(key, {name, range, prefix});
  }
  Bytes key_of_cursor(std::string_view cursor, const Range& range, std::string_view prefix) const {
    return open.key_of_cursor(cursor, {name, range, prefix});
  }
  void select_from(Range& range, const KeyStart& start) const { Ranges::from(range, start); }
};

/// Turns the groups of a row into the rule keys of a total.
struct WithAmounts {
  KeySink& sink;
  Bytes amounts;

  void add(Bytes&& group) { sink.add(std::move(group) + amounts); }
};

/// Puts all rows into one group, for a total without parts.
struct OneGroup {
  constexpr bool operator()(const auto&) const { return true; }
};

template <class Groups, class... Amounts>
struct TotalOf {
  static constexpr RuleKind rule_kind = RuleKind::total;
  static constexpr bool has_groups = !std::is_same_v<Groups, model::IndexOf<false, OneGroup>>;

  std::string_view name;
  Groups groups;
  std::tuple<Amounts...> amounts = {};
  bool is_dropped = false;

  /// Also adds up these fields or functions, each on its own. They give integers, or types that are stored as one. An empty
  /// optional counts as 0.
  template <class... More>
  constexpr TotalOf<Groups, Amounts..., More...> sum(More... more) const {
    return {name, groups, std::tuple_cat(amounts, std::tuple<More...>(more...)), is_dropped};
  }

  template <class K, class V>
  void each_rule_key(const K& key, const V& row, KeySink& sink) const {
    KeyWriter out;
    std::apply([&](const Amounts&... amount) { (write_amount(out, index_part(amount, key, row)), ...); }, amounts);
    WithAmounts with_amounts{sink, out.take()};
    groups.each_key(key, row, with_amounts);
  }
  template <class K, class V>
  static constexpr void check() {
    static_assert(is_allowed_or_explained<KeyOfIndex<Groups, K, V>, true>(),
                  "the groups of this total have a type that cannot be a key; keys.hpp lists those that can");
  }
  template <class K, class V>
  void describe(RuleDeclaration& rule) const {
    if constexpr (has_groups) {
      rule.key_type = type_text<KeyOfIndex<Groups, K, V>>();
      rule.key_meaning = meaning_text<KeyOfIndex<Groups, K, V>>();
      rule.fields = fields_at<K, V>(groups.parts);
    }
    rule.sum_meanings = {meaning_text<PartResult<Amounts, K, V>>()...};
    rule.sums = fields_at<K, V>(amounts);
  }

  template <class K, class V, class... Parts>
  model::Total<sizeof...(Amounts)> read(const OpenTable& open, const Parts&... parts) const {
    using Group = KeyOfIndex<Groups, K, V>;
    constexpr bool is_whole = sizeof...(Parts) == std::tuple_size_v<KeyParts<Group>> ||
                              std::is_same_v<std::tuple<Parts...>, std::tuple<Group>>;
    static_assert(has_groups ? is_whole : sizeof...(Parts) == 0,
                  "total() takes all parts of one group: use totals() for several groups");
    const auto value = open.groups(name).get(has_groups ? key_start<Group, true>(parts...).bytes : encode_key(true));
    return value ? read_total<sizeof...(Amounts)>(open, name, *value) : model::Total<sizeof...(Amounts)>();
  }
  template <class K, class V, class... Parts>
  auto select(const OpenTable& open, const Parts&... parts) const {
    static_assert(has_groups, "this total has no groups: use total()");
    const TotalSource<KeyOfIndex<Groups, K, V>, sizeof...(Amounts)> source{open, name};
    const Bytes prefix = source.encoded(parts...).bytes;
    return PrefixSelection<std::remove_const_t<decltype(source)>, sizeof...(Parts)>(open.groups(name).prefix(prefix),
                                                                                    source, prefix);
  }
};

}  // namespace flotilla::detail

namespace flotilla::model {

/// An index whose keys must exist in `target`, which is a table or a TableName. A command that returns while one is missing fails
/// with Dangling. An empty optional refers to nothing, and a container refers once for each element.
template <class Target, class First, class... More>
constexpr auto reference(std::string_view name, const Target& target, First first, More... more) {
  return detail::ReferenceOf<typename Target::Key, false, First, More...>{model::index(name, first, more...),
                                                                          target.name()};
}
/// The same for a table whose key begins with the key of `target`. That needs no index: prefix() finds the rows.
template <class Target>
constexpr auto reference(std::string_view name, const Target& target) {
  return detail::KeyReference<typename Target::Key>{name, target.name()};
}

/// A function of a row that must return true. Otherwise the write throws Violated.
template <class F>
constexpr auto check(std::string_view name, F holds) {
  return detail::CheckOf<F>{name, holds};
}

/// Counts the rows that have the same parts; without parts, all rows.
template <class... Parts>
constexpr auto total(std::string_view name, Parts... parts) {
  if constexpr (sizeof...(Parts) == 0) {
    return detail::TotalOf<model::IndexOf<false, detail::OneGroup>>{name, model::index(name, detail::OneGroup())};
  } else {
    return detail::TotalOf<model::IndexOf<false, Parts...>>{name, model::index(name, parts...)};
  }
}

/// Holds for the results of reference(), check() and total().
template <class T>
concept IsRule = detail::IsRule<T>;

/// Stands for a rule among the parts of its table, so that DB::migrate() drops it. Until then, it is enforced.
template <IsRule Rule>
constexpr Rule dropped(Rule rule) {
  rule.is_dropped = true;
  return rule;
}

}  // namespace flotilla::model
