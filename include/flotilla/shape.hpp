// Describes which encoded values a C++ type accepts, in a short text called its shape. typed.hpp uses this.
//
// Members record the shapes of their commands' parameters. If these differ during an upgrade, a call runs only if all
// voters can decode it. src/state/FORMAT.md has the syntax.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <limits>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "flotilla/encoding.hpp"
#include "flotilla/error.hpp"

namespace flotilla::detail {

/// Appends the shape of T. `Outer` are the structures around it, the innermost first, with void for a tuple.
template <class T, class... Outer>
void add_shape(std::string& shape);

template <class... Outer, class... T>
void add_list_shape(std::string& shape, std::type_identity<std::tuple<T...>>) {
  shape += '(';
  (add_shape<std::remove_const_t<T>, Outer...>(shape), ...);
  shape += ')';
}

template <class... Outer, class... T>
void add_variant_shape(std::string& shape, Alternatives<std::variant<T...>>) {
  shape += '[';
  (add_shape<T, Outer...>(shape), ...);
  shape += ']';
}

template <class Structure, class... Outer, class... T>
void add_named_shape(std::string& shape, std::type_identity<std::tuple<T...>>) {
  constexpr auto names = names_of_fields<Structure>();
  auto name = names.begin();
  shape += '<';
  ((shape.append(std::to_string(name->size())).append(":").append(*name), ++name,
    add_shape<T, Structure, Outer...>(shape)),
   ...);
  shape += '>';
}

template <class T>
void add_integer_shape(std::string& shape) {
  shape += std::is_signed_v<Portable<T>> ? 'i' : 'u';
  shape.append(std::to_string(std::numeric_limits<Portable<T>>::digits)).append(":");
}

template <class T, class... Outer>
void add_shape(std::string& shape) {
  if constexpr (IsConverted<T>) {
    add_shape<StoredAs<T>, Outer...>(shape);
  } else if constexpr (IsVariant<T>) {
    add_variant_shape<Outer...>(shape, Alternatives<T>());
  } else if constexpr (std::is_same_v<T, bool>) {
    shape += 'b';
  } else if constexpr (std::is_enum_v<T>) {
    add_integer_shape<std::underlying_type_t<T>>(shape);
  } else if constexpr (std::is_integral_v<T>) {
    add_integer_shape<T>(shape);
  } else if constexpr (std::is_floating_point_v<T>) {
    shape += 'f';
  } else if constexpr (IsText<T>) {
    shape += 's';
  } else if constexpr (IsDuration<T> || IsTime<T>) {
    add_shape<typename T::rep>(shape);
  } else if constexpr (IsOptional<T>) {
    add_shape<typename T::value_type, Outer...>(shape += '?');
  } else if constexpr (IsMap<T>) {
    using Key = typename T::key_type;
    shape += std::is_integral_v<Key> && !std::is_same_v<Key, bool> ? '#' : '{';
    add_shape<Key, Outer...>(shape);
    add_shape<typename T::mapped_type, Outer...>(shape);
  } else if constexpr (IsArray<T>::value) {
    shape.append("a").append(std::to_string(std::tuple_size_v<T>)).append(":");
    add_shape<typename T::value_type, Outer...>(shape);
  } else if constexpr (IsSequence<T>) {
    add_shape<typename T::value_type, Outer...>(shape += '*');
  } else if constexpr (IsTuple<T>) {
    add_list_shape<void, Outer...>(shape, std::type_identity<decltype(std::tuple_cat(std::declval<T>()))>());
  } else if constexpr ((std::is_same_v<T, Outer> || ...)) {
    constexpr bool same[] = {std::is_same_v<T, Outer>...};
    shape.append("^").append(std::to_string(std::find(std::begin(same), std::end(same), true) - same)).append(":");
  } else if constexpr (HasFieldNames<T>) {
    add_named_shape<T, Outer...>(shape, std::type_identity<FieldTypes<T>>());
  } else {
    add_list_shape<T, Outer...>(shape, std::type_identity<FieldTypes<T>>());
  }
}

/// Returns the error of a call whose argument does not fit `shape`. It names the wrong part. The first argument has
/// number 1.
Error wrong_argument(std::size_t number, std::string_view shape, std::string_view argument);

/// Returns the shapes of these parameters, one after the other.
template <class... P>
std::string shape_of() {
  std::string shape;
  (add_shape<P>(shape), ...);
  return shape;
}

}  // namespace flotilla::detail
