// Holds values of several types. A std::tuple costs the compiler dozens of functions for each list of types, and a program has
// such a list for each command and table. A Pack has no function. Applications must not use this.
#pragma once

#include <cstddef>
#include <utility>

namespace flotilla::detail {

template <std::size_t I, class T>
struct Slot {
  T value;
};

/// Code that knows `I` and `T` reaches the values with `pack.Slot<I, T>::value`.
template <class Positions, class... T>
struct PackOf;
template <std::size_t... I, class... T>
struct PackOf<std::index_sequence<I...>, T...> : Slot<I, T>... {};

template <class... T>
using Pack = PackOf<std::index_sequence_for<T...>, T...>;

template <std::size_t I, class T>
constexpr const T& value_at(const Slot<I, T>& slot) {
  return slot.value;
}

/// `(Pack<>() + ... + Candidate<is_wanted<T>, T>{values})` is the Pack of the wanted values.
template <bool IsWanted, class T>
struct Candidate {
  const T& value;
};
template <std::size_t... I, class... T, bool IsWanted, class Next>
constexpr auto operator+(const PackOf<std::index_sequence<I...>, T...>& pack, Candidate<IsWanted, Next> next) {
  if constexpr (IsWanted) {
    return Pack<T..., Next>{{static_cast<const Slot<I, T>&>(pack).value}..., {next.value}};
  } else {
    return pack;
  }
}

}  // namespace flotilla::detail
