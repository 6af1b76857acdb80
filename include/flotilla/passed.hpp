// The type in which typed calls take an argument, a key or a row. It fails the call if an integer does not fit.
#pragma once

#include <cstdint>
#include <type_traits>

#include "flotilla/detail/key_parts.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/types.hpp"

namespace flotilla::detail {

/// An integer that does not fit the type for which it was passed. Every type can hold 0, so that stands for none.
struct NarrowedNumber {
  std::uint64_t bits = 0;
  bool is_negative = false;

  /// Throws std::out_of_range. It returns only in an entry of a release that cut such numbers off.
  void refuse() const;
  /// Encodes the whole number, so that the call fails as any other with a wrong argument does. In a command, where it
  /// could only become the argument of a timer, this calls refuse() and returns `cut`.
  Bytes as_argument(Bytes cut) const;
};

}  // namespace flotilla::detail

namespace flotilla {

/// A parameter of the type T, which is an integer or an optional one.
template <class T>
class CheckedNumber {
 public:
  CheckedNumber() = default;
  template <class From>
  requires std::is_convertible_v<const From&, T> CheckedNumber(const From& given)  // NOLINT: meant to be implicit
      : value_(converted(given)) {}

  operator const T&() const {  // NOLINT: meant to be implicit
    if (narrowed_.bits != 0) narrowed_.refuse();
    return value_;
  }
  Bytes as_argument() const {
    return narrowed_.bits == 0 ? encode_value(value_) : narrowed_.as_argument(encode_value(value_));
  }

 private:
  template <class From>
  T converted(const From& given) {
    static_assert(!detail::LosesMeaning<From, T>,
                  "this would cut a fraction off. Round it, and cast it to the integer type");
    if constexpr (!detail::narrows<From, T>()) {
      return given;
    } else if constexpr (detail::IsOptional<From>) {
      return given ? converted(*given) : T();
    } else {
      if (!detail::can_hold<T>(given)) narrowed_ = {static_cast<std::uint64_t>(given), given < From()};
      return static_cast<typename detail::Unwrapped<T>::type>(given);
    }
  }

  detail::NarrowedNumber narrowed_;
  T value_ = T();
};

/// Whether T is an integer, or an optional one.
template <class T>
inline constexpr bool can_be_narrowed = std::is_integral_v<T> && !std::is_same_v<T, bool>;
template <class T>
inline constexpr bool can_be_narrowed<std::optional<T>> = can_be_narrowed<T>;

/// The type of a parameter that takes a T. You never need to name it: pass a T.
template <class T>
using Passed = std::conditional_t<can_be_narrowed<T>, CheckedNumber<T>, T>;

}  // namespace flotilla

namespace flotilla::detail {

template <class T>
Bytes encode_argument(const Passed<T>& given) {
  if constexpr (can_be_narrowed<T>) {
    return given.as_argument();
  } else {
    return encode_value(given);
  }
}

}  // namespace flotilla::detail
