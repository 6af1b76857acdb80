// Declares indexes, which find the rows of a table by something other than their keys.
//
//   constexpr auto by_email = model::unique("by_email", &User::email);
//   constexpr auto by_city = model::index("by_city", &User::city, &User::age);  // composite
//   constexpr auto by_domain = model::index("by_domain", [](const User& user) { return domain_of(user.email); });
//
// Each argument after the name is a field, or a function of the row, or of the key and the row. With several, the key in
// the index is a tuple of their results. A single one may also give an optional key, which leaves out the rows without
// one, or a container of keys. Rows with the same key in the index are sorted by their own keys.
//
// A function may depend only on its arguments. To change its results, give the index a new name. A key in an index may have
// 511 bytes, where each text counts 2 more, and where the key of the row counts unless the index is unique.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "flotilla/encoding.hpp"
#include "flotilla/keys.hpp"
#include "flotilla/model/stored.hpp"

namespace flotilla::detail {

/// The type that owns what T refers to.
template <class T>
struct Owning : std::type_identity<T> {};
template <class T>
using OwningOf = typename Owning<std::remove_cvref_t<T>>::type;
template <>
struct Owning<std::string_view> : std::type_identity<std::string> {};
template <class... T>
struct Owning<std::tuple<T...>> : std::type_identity<std::tuple<OwningOf<T>...>> {};

/// Computes one part of an index key. `part` is a field of the row or of the key, or a function.
template <class F, class K, class V>
constexpr decltype(auto) index_part(const F& part, const K& key, const V& row) {
  if constexpr (std::is_invocable_v<const F&, const K&, const V&>) {
    return part(key, row);
  } else if constexpr (std::is_invocable_v<const F&, const V&>) {
    return std::invoke(part, row);
  } else if constexpr (std::is_member_pointer_v<F> && std::is_invocable_v<const F&, const K&>) {
    return std::invoke(part, key);
  } else {
    static_assert(sizeof(F) == 0,
                  "an index takes fields of its table, or functions of `const Row&` or of `const Key&, const Row&`");
    return 0;
  }
}

/// Whether a function with this result gives a row any number of index keys, instead of exactly one.
template <class T>
concept HasManyKeys = !IsConverted<T> && (IsOptional<T> || (IsSequence<T> && !IsArray<T>::value));

template <class... T>
constexpr bool has_empty_part(const std::tuple<T...>& parts) {
  const auto is_empty = []<class Part>([[maybe_unused]] const Part& part) {
    if constexpr (IsOptional<Part>) return !part;
    return false;
  };
  return std::apply([&](const auto&... part) { return (is_empty(part) || ...); }, parts);
}

template <class Key>
Bytes index_key(const Key& key) {
  KeyWriter out;
  write_key(out, key, false);
  return out.take();
}

}  // namespace flotilla::detail

namespace flotilla::model {

/// What index() and unique() return. F are the types of its fields and functions.
template <bool Unique, class... F>
struct IndexOf {
  static constexpr bool is_unique = Unique;

  std::string_view name;
  std::tuple<F...> parts;
  bool is_dropped = false;
  bool is_sparse = false;
  bool is_log_structured = false;

  /// Leaves out each row in which a part is an empty optional. In a unique index, such rows then never conflict.
  constexpr IndexOf sparse() const {
    static_assert(sizeof...(F) > 1, "an index of one optional already leaves out the rows without a value");
    IndexOf index = *this;
    index.is_sparse = true;
    return index;
  }
  /// Stores the index as sorted runs. Inserts become much cheaper, and each selection and removal has to search several runs.
  constexpr IndexOf log_structured() const {
    static_assert(!Unique, "a unique index searches before each insert, so it cannot be log-structured");
    IndexOf index = *this;
    index.is_log_structured = true;
    return index;
  }

  /// For the library.
  template <class K, class V>
  constexpr decltype(auto) keys_of(const K& key, const V& row) const {
    if constexpr (sizeof...(F) == 1) {
      return detail::index_part(std::get<0>(parts), key, row);
    } else {
      return std::apply(
          [&](const F&... part) {
            return std::tuple<decltype(detail::index_part(part, key, row))...>{detail::index_part(part, key, row)...};
          },
          parts);
    }
  }
  /// Calls `add` with each encoded key of a row.
  template <class K, class V, class Sink>
  void each_key(const K& key, const V& row, Sink& sink) const {
    const auto& keys = keys_of(key, row);
    using Keys = std::remove_cvref_t<decltype(keys)>;
    if constexpr (sizeof...(F) > 1) {
      if (!is_sparse || !detail::has_empty_part(keys)) sink.add(detail::index_key(keys));
    } else if constexpr (!detail::HasManyKeys<Keys>) {
      sink.add(detail::index_key(keys));
    } else if constexpr (detail::IsOptional<Keys>) {
      if (keys) sink.add(detail::index_key(*keys));
    } else {
      for (const typename Keys::value_type& one : keys) sink.add(detail::index_key(one));
    }
  }
};

}  // namespace flotilla::model

namespace flotilla::detail {

struct NoKeys {
  constexpr std::optional<bool> operator()(const auto&) const { return {}; }
};
/// An index that is only named to be dropped.
using NamedIndex = model::IndexOf<false, NoKeys>;

/// What the parts of an index give for one row: a key, an optional key, or a container of keys.
template <class Index, class K, class V>
using KeysOfIndex = std::remove_cvref_t<decltype(std::declval<const Index&>().keys_of(std::declval<const K&>(),
                                                                                      std::declval<const V&>()))>;

template <class Keys>
struct OneKey : Owning<Keys> {};
template <HasManyKeys Keys>
struct OneKey<Keys> : Owning<typename Keys::value_type> {};
/// The type of a single key in the index.
template <class Index, class K, class V>
using KeyOfIndex = typename OneKey<KeysOfIndex<Index, K, V>>::type;

template <class T>
struct IsIndex : std::false_type {};
template <bool Unique, class... F>
struct IsIndex<model::IndexOf<Unique, F...>> : std::true_type {};

}  // namespace flotilla::detail

namespace flotilla::model {

/// An index in which several rows may have the same key.
template <class First, class... More>
constexpr auto index(std::string_view name, First first, More... more) {
  return IndexOf<false, First, More...>{name, {first, more...}};
}

/// An index in which no two rows have the same key. A write that would cause that fails with Duplicate.
template <class First, class... More>
constexpr auto unique(std::string_view name, First first, More... more) {
  return IndexOf<true, First, More...>{name, {first, more...}};
}

/// Stands for an index among the parts of its table, so that DB::migrate() drops it. Until then, it is maintained,
/// provided that its functions still give the stored keys. Otherwise, it is like an index that is dropped by its name.
template <bool Unique, class... F>
constexpr auto dropped(IndexOf<Unique, F...> index) {
  index.is_dropped = true;
  return index;
}

}  // namespace flotilla::model
