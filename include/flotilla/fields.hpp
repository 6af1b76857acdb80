// The fields of plain structures, without a macro. typed.hpp uses this.
//
// A plain structure is an aggregate: all its fields are public, and it has no constructors and no base classes. It may
// have member functions and default values:
//
//   struct Order {
//     std::string customer;
//     std::int64_t cents = 0;
//   };
//
// It has at most 24 fields, and none of them is a C array; use std::array.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

namespace flotilla::detail {

inline constexpr std::size_t fields_max = 24;

/// Stands for the value of any field.
struct AnyField {
  template <class T>
  operator T() const noexcept {  // NOLINT: meant to be implicit
    __builtin_trap();            // never called, but clang wants a definition for types in anonymous namespaces
  }
};

template <class T, std::size_t... I>
constexpr bool takes_fields(std::index_sequence<I...>) {
  return requires {
    T{(static_cast<void>(I), AnyField())...};
  };
}

/// Holds for the structures that the library derives itself (detail/edited_row.hpp), which keep their fields in a tuple.
template <class T>
concept HasFieldTuple = requires {
  typename std::tuple_size<decltype(T::flotilla_fields)>::type;
};

/// The quick way, for a structure whose fields may all be left out.
template <class T, std::size_t Count>
constexpr std::size_t count_upward() {
  if constexpr (Count > fields_max || !takes_fields<T>(std::make_index_sequence<Count + 1>())) {
    return Count;
  } else {
    return count_upward<T, Count + 1>();
  }
}

template <class T, std::size_t Count>
constexpr std::size_t count_downward() {
  if constexpr (Count == 0 || takes_fields<T>(std::make_index_sequence<Count>())) {
    return Count;
  } else {
    return count_downward<T, Count - 1>();
  }
}

template <class T>
constexpr std::size_t count_fields() {
  if constexpr (HasFieldTuple<T>) {
    return std::tuple_size_v<decltype(T::flotilla_fields)>;
  } else if constexpr (takes_fields<T>(std::index_sequence<>())) {
    return count_upward<T, 0>();
  } else {
    return count_downward<T, fields_max + 1>();
  }
}

/// Passes references to all fields to `function`.
template <class T, class F>
constexpr decltype(auto) with_fields(T& value, F&& function) {
  constexpr std::size_t count = count_fields<std::remove_const_t<T>>();
  static_assert(count <= fields_max,
                "this structure has more than 24 fields: put some of them into a structure of their own");
  // clang-format off
  if constexpr (HasFieldTuple<T>) { return std::apply(function, value.flotilla_fields); }
  else if constexpr (count == 0) { return function(); }
  else if constexpr (count == 1) { auto& [a] = value; return function(a); }
  else if constexpr (count == 2) { auto& [a, b] = value; return function(a, b); }
  else if constexpr (count == 3) { auto& [a, b, c] = value; return function(a, b, c); }
  else if constexpr (count == 4) { auto& [a, b, c, d] = value; return function(a, b, c, d); }
  else if constexpr (count == 5) { auto& [a, b, c, d, e] = value; return function(a, b, c, d, e); }
  else if constexpr (count == 6) { auto& [a, b, c, d, e, f] = value; return function(a, b, c, d, e, f); }
  else if constexpr (count == 7) { auto& [a, b, c, d, e, f, g] = value; return function(a, b, c, d, e, f, g); }
  else if constexpr (count == 8) { auto& [a, b, c, d, e, f, g, h] = value; return function(a, b, c, d, e, f, g, h); }
  else if constexpr (count == 9) { auto& [a, b, c, d, e, f, g, h, i] = value; return function(a, b, c, d, e, f, g, h, i); }
  else if constexpr (count == 10) { auto& [a, b, c, d, e, f, g, h, i, j] = value; return function(a, b, c, d, e, f, g, h, i, j); }
  else if constexpr (count == 11) { auto& [a, b, c, d, e, f, g, h, i, j, k] = value; return function(a, b, c, d, e, f, g, h, i, j, k); }
  else if constexpr (count == 12) { auto& [a, b, c, d, e, f, g, h, i, j, k, l] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l); }
  else if constexpr (count == 13) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m); }
  else if constexpr (count == 14) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n); }
  else if constexpr (count == 15) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o); }
  else if constexpr (count == 16) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p); }
  else if constexpr (count == 17) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q); }
  else if constexpr (count == 18) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r); }
  else if constexpr (count == 19) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s); }
  else if constexpr (count == 20) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t); }
  else if constexpr (count == 21) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u); }
  else if constexpr (count == 22) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v); }
  else if constexpr (count == 23) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w); }
  else if constexpr (count == 24) { auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x] = value; return function(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x); }
  // clang-format on
}

/// A structure may name its fields, so that programs in other languages see names instead of positions:
/// `static constexpr std::array field_names{"customer", "cents"};`
/// The names are stored with each value. If an existing field gains, changes or loses its name, stored rows can no
/// longer be read.
template <class T>
concept HasFieldNames = requires {
  T::field_names.size();
};

constexpr bool are_distinct(const auto& names) {
  for (std::size_t i = 0; i < names.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (std::string_view(names[i]) == names[j]) return false;
    }
  }
  return true;
}

template <class T>
constexpr auto names_of_fields() {
  constexpr std::size_t count = count_fields<T>();
  static_assert(T::field_names.size() == count, "field_names must have a name for each field");
  static_assert(are_distinct(T::field_names), "field_names has a name twice");
  std::array<std::string_view, count> names;
  for (std::size_t i = 0; i < count && i < T::field_names.size(); ++i) names[i] = T::field_names[i];
  return names;
}

}  // namespace flotilla::detail
