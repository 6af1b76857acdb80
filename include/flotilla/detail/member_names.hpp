// The names that the fields of a plain structure have in the source code. typed.hpp and model.hpp use this; applications
// must not.
//
// C++20 has no reflection, so the names come from the compiler. The address of a field becomes a template argument, and
// __PRETTY_FUNCTION__ spells that argument as something like `{&unconstructed<User>.object.email}`. The last word is the name.
#pragma once

#include <cstddef>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/detail/pack.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/fields.hpp"
#include "flotilla/keys.hpp"

namespace flotilla::detail {

/// Storage for a T that is never constructed, because only the addresses of its fields are needed. An `extern T` would be simpler,
/// but does not compile for a type without linkage.
template <class T>
union Unconstructed {
  constexpr Unconstructed() : nothing() {}
  constexpr ~Unconstructed() {}  // NOLINT(modernize-use-equals-default): that would delete it
  char nothing;
  T object;
};
template <class T>
inline Unconstructed<T> unconstructed;

/// As the argument of a template, this makes the compiler spell out the name of a field.
template <class T>
struct FieldAddress {
  const T* address;
};

struct TieFields {
  template <class... T>
  constexpr auto operator()(T&... fields) const {
    return std::tie(fields...);
  }
};

struct FieldAddresses {
  template <class... T>
  constexpr auto operator()(T&... fields) const {
    return Pack<FieldAddress<T>...>{{{__builtin_addressof(fields)}}...};
  }
};

template <class T, std::size_t I>
constexpr auto field_at() {
  return value_at<I>(with_fields(unconstructed<T>.object, FieldAddresses()));
}

/// Returns the last name before the last closing brace. The compiler evaluates loops far faster than the functions of a string_view.
constexpr std::string_view last_name_in(const char* text, std::size_t end) {
  while (text[end] != '}') --end;
  while (text[end - 1] == ')') --end;
  std::size_t begin = end;
  while (text[begin - 1] != '.' && text[begin - 1] != ':') --begin;
  return {text + begin, end - begin};
}

template <class T, auto TheField>
constexpr std::string_view name_in_signature() {
  return last_name_in(__PRETTY_FUNCTION__, sizeof __PRETTY_FUNCTION__ - 1);
}

template <class T, std::size_t I>
inline constexpr std::string_view member_name = name_in_signature<T, field_at<T, I>()>();

/// Never compiles. The compiler's error shows the template arguments, and so names the field.
template <auto TheField, class Type, bool IsKey>
struct WrongField {
  static_assert(
      IsKey || sizeof(Type) == 0,
      "this field has a type that cannot be stored. encoding.hpp lists those that can, and model/stored.hpp adds "
      "your own");
  static_assert(
      !IsKey || sizeof(Type) == 0,
      "this field has a type that cannot be part of a key. keys.hpp lists those that can, and model/stored.hpp "
      "adds your own");
  static constexpr bool is_named = true;
};

template <class T, bool IsKey>
constexpr bool is_allowed() {
  if constexpr (IsKey) {
    return is_key<T>();
  } else {
    return is_value<T>();
  }
}

template <class T, bool IsKey, unsigned Depth = 0>
constexpr bool reports_wrong_field();

template <class T, std::size_t I, bool IsKey, unsigned Depth>
constexpr bool reports_wrong_field_at() {
  using Type = std::tuple_element_t<I, FieldTypes<T>>;
  if constexpr (is_allowed<Type, IsKey>()) {
    return false;
  } else if constexpr (reports_wrong_field<Type, IsKey, Depth + 1>()) {
    return true;
  } else {
    return WrongField<field_at<T, I>(), Type, IsKey>::is_named;
  }
}

/// If a field within T is why T cannot be stored, this causes a compile error that names the field, and returns true.
template <class T, bool IsKey, unsigned Depth>
constexpr bool reports_wrong_field() {
  if constexpr (Depth > 5 || IsConverted<T> || IsUnordered<T> || has_own_state<T>()) {  // NOLINT(bugprone-branch-clone)
    return false;
  } else if constexpr (IsMap<T>) {
    return reports_wrong_field<typename T::mapped_type, IsKey, Depth + 1>();
  } else if constexpr (IsOptional<T> || IsSequence<T>) {
    return reports_wrong_field<typename T::value_type, IsKey, Depth + 1>();
  } else if constexpr (IsStructure<T>) {
    return []<std::size_t... I>(std::index_sequence<I...>) {
      return (reports_wrong_field_at<T, I, IsKey, Depth>() || ...);
    }
    (std::make_index_sequence<count_fields<T>()>());
  } else {
    return false;
  }
}

/// Whether T can be stored. If one of its fields cannot, this causes a compile error that names the field. It then returns true, so
/// that the static_assert of the caller adds no second error.
template <class T, bool IsKey = false>
constexpr bool is_allowed_or_explained() {
  if constexpr (is_allowed<T, IsKey>()) {
    return true;
  } else {
    return reports_wrong_field<T, IsKey>();
  }
}

}  // namespace flotilla::detail
