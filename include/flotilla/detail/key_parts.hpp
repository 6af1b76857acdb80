// Finds the keys that begin with given parts. typed.hpp and model.hpp use this; applications must not.
#pragma once

#include <cstddef>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/encoding.hpp"
#include "flotilla/error.hpp"
#include "flotilla/keys.hpp"
#include "flotilla/types.hpp"

namespace flotilla::detail {

/// T without any Result or std::optional around it.
template <class T>
struct Unwrapped : std::type_identity<T> {};
template <class T>
struct Unwrapped<std::optional<T>> : Unwrapped<T> {};
template <class T>
struct Unwrapped<Result<T>> : Unwrapped<T> {};

template <class A, class B>
concept AreLikeTuples = IsTuple<A> && IsTuple<B> && std::tuple_size<A>::value == std::tuple_size<B>::value;
template <std::size_t I, class T>
using PartOf = std::decay_t<std::tuple_element_t<I, T>>;

/// Whether a number may change when it becomes a `To`, also within an optional or a tuple.
template <class Given, class Taken, class From = typename Unwrapped<Given>::type,
          class To = typename Unwrapped<Taken>::type>
constexpr bool narrows() {
  if constexpr (AreLikeTuples<From, To>) {
    return []<std::size_t... I>(std::index_sequence<I...>) {
      return (narrows<PartOf<I, From>, PartOf<I, To>>() || ...);
    }
    (std::make_index_sequence<std::tuple_size_v<To>>());
  } else if constexpr (std::is_arithmetic_v<From> && std::is_arithmetic_v<To>) {
    return !requires(From from) {
      To{from};
    };
  } else {
    return false;
  }
}

/// Whether `given` keeps its value as a `To`. Only integers are examined.
template <class To, class From>
constexpr bool can_hold(const From& given) {
  using Held = typename Unwrapped<To>::type;
  if constexpr (!narrows<From, To>()) {  // NOLINT(bugprone-branch-clone): the other branches would not compile
    return true;
  } else if constexpr (!std::is_same_v<From, typename Unwrapped<From>::type>) {
    return !given.has_value() || can_hold<To>(*given);
  } else if constexpr (IsTuple<From>) {
    return [&]<std::size_t... I>(std::index_sequence<I...>) {
      return (can_hold<PartOf<I, Held>>(std::get<I>(given)) && ...);
    }
    (std::make_index_sequence<std::tuple_size_v<From>>());
  } else if constexpr (std::is_integral_v<From> && std::is_integral_v<Held>) {
    const auto held = static_cast<Held>(given);
    return static_cast<From>(held) == given && (held > Held{}) == (given > From{});
  } else {
    return true;
  }
}

/// Whether the implicit conversion is surely a mistake: a string literal would become `true`, or 1.5 would be truncated to 1.
template <class From, class To>
concept LosesMeaning = std::is_integral_v<typename Unwrapped<To>::type> &&
    (std::is_pointer_v<typename Unwrapped<From>::type> || std::is_floating_point_v<typename Unwrapped<From>::type>);

/// Converts a part of a key. Throws for a number that does not fit, because truncating it would select the rows of another key.
template <class To, class From>
To key_part(const From& given) {
  constexpr bool fits = std::is_convertible_v<const From&, std::conditional_t<IsText<To>, std::string_view, To>> &&
                        !LosesMeaning<std::decay_t<const From>, To>;
  static_assert(fits, "an argument of prefix() must have the type of its part of the key");
  if constexpr (fits) {
    if (!can_hold<To>(given)) throw std::out_of_range("a number in prefix() does not fit its part of the key");
    return static_cast<To>(given);
  } else {
    return {};  // so that the assertion is the only error
  }
}

/// Encodes the first parts of a key. Even the last text gets its terminator, because more parts follow in the whole key.
template <class... K, class... Parts>
Bytes write_parts(std::type_identity<std::tuple<K...>>, const Parts&... parts) {
  static_assert(sizeof...(Parts) > 0 && sizeof...(Parts) < sizeof...(K), "prefix() takes fewer parts than the key has");
  KeyWriter out;
  [&]<std::size_t... I>(std::index_sequence<I...>) {
    const auto given = std::tie(parts...);
    (write_key(out, key_part<std::tuple_element_t<I, std::tuple<K...>>>(std::get<I>(given)), false), ...);
  }
  (std::index_sequence_for<Parts...>());
  return out.take();
}

template <class K, class... Parts>
Bytes key_prefix(const Parts&... parts) {
  if constexpr (IsText<K>) {
    static_assert(sizeof...(Parts) == 1, "prefix() takes one string if the key is a string");
    return Bytes(parts...);
  } else if constexpr (IsTuple<K>) {
    return detail::write_parts(std::type_identity<ElementTypes<K>>(), parts...);
  } else if constexpr (IsStructure<K>) {
    return detail::write_parts(std::type_identity<FieldTypes<K>>(), parts...);
  } else {
    static_assert(sizeof(K) == 0, "prefix() needs a key that is a string or has several parts: use get() or range()");
    return {};
  }
}

/// The parts of a key, as a tuple.
template <class K>
constexpr auto parts_of_key() {
  if constexpr (!IsConverted<K> && IsTuple<K>) {
    return std::type_identity<ElementTypes<K>>();
  } else if constexpr (!IsConverted<K> && IsStructure<K>) {
    return std::type_identity<FieldTypes<K>>();
  } else {
    return std::type_identity<std::tuple<K>>();
  }
}
template <class K>
using KeyParts = typename decltype(parts_of_key<K>())::type;

/// An encoded key, or the encoded first parts of one.
struct KeyStart {
  Bytes bytes;
  bool is_whole = false;  ///< the bytes are a complete key, so longer keys that begin with them do not match
};

/// Encodes the first parts of a key, or all of them. In an index, more bytes follow each key.
template <class K, bool IsIndex, class... Given>
KeyStart key_start(const Given&... given) {
  constexpr std::size_t count = std::tuple_size_v<KeyParts<K>>;
  static_assert(sizeof...(Given) <= count, "these are more parts than the key has");
  KeyWriter out;
  bool is_whole = !IsIndex;
  if constexpr (sizeof...(Given) == 1 && (std::is_same_v<Given, K> && ...)) {
    write_key(out, given..., is_whole);
  } else if constexpr (sizeof...(Given) <= count) {
    is_whole = is_whole && sizeof...(Given) == count;
    [&]<std::size_t... I>(std::index_sequence<I...>) {
      (write_key(out, key_part<std::tuple_element_t<I, KeyParts<K>>>(given), is_whole && I + 1 == count), ...);
    }
    (std::index_sequence_for<Given...>());
  }
  return {out.take(), is_whole};
}

}  // namespace flotilla::detail
