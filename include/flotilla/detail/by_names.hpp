// Copies a value between an old type and a new one that has more fields, wider numbers or optional ones. Applications must not use this.
#pragma once

#include <cstddef>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "flotilla/detail/key_parts.hpp"
#include "flotilla/detail/member_names.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::detail {

/// The position of the field of T that has this name; the number of its fields if there is none.
template <class T>
constexpr std::size_t position_of_member(std::string_view name) {
  return [&]<std::size_t... I>(std::index_sequence<I...>) {
    std::size_t position = 0;
    static_cast<void>(((member_name<T, I> == name || (++position, false)) || ...));
    return position;
  }
  (std::make_index_sequence<count_fields<T>()>());
}

/// Calls `visit` with each std::integral_constant below Count, until it returns false. Returns whether it never did.
template <std::size_t Count, class F>
constexpr bool all_positions(const F& visit) {
  return [&]<std::size_t... I>(std::index_sequence<I...>) {
    return (visit(std::integral_constant<std::size_t, I>()) && ...);
  }
  (std::make_index_sequence<Count>());
}

template <class T, class... Others>
inline constexpr bool is_one_of = (std::is_same_v<T, Others> || ...);

/// Whether a type has another position in the new variant. Alternatives are copied by position, so it would turn into another one.
template <class... Old, class... New>
constexpr bool has_moved_alternative(Alternatives<std::variant<Old...>>, Alternatives<std::variant<New...>>) {
  if constexpr (sizeof...(Old) == sizeof...(New)) return ((!std::is_same_v<Old, New> && is_one_of<Old, New...>) || ...);
  return false;
}

/// Whether a New can hold every Old. The fields of structures are examined when they are copied, so that the error names them.
template <class Old, class New>
constexpr bool can_copy() {
  if constexpr (IsOptional<New> && !IsOptional<Old>) {
    return can_copy<Old, typename New::value_type>();
  } else if constexpr (std::is_same_v<Old, float> && std::is_same_v<New, double>) {
    return true;
  } else if constexpr (std::is_same_v<Old, New> || IsConverted<Old> || IsConverted<New>) {
    return std::is_same_v<Old, New>;
  } else if constexpr (std::is_integral_v<Old> && std::is_integral_v<New>) {
    return !std::is_same_v<Old, bool> && !narrows<Portable<Old>, Portable<New>>();
  } else if constexpr (IsVariant<Old> && IsVariant<New>) {
    return !has_moved_alternative(Alternatives<Old>(), Alternatives<New>()) &&
           can_copy<typename Alternatives<Old>::type, typename Alternatives<New>::type>();
  } else if constexpr (AreLikeTuples<Old, New>) {
    return all_positions<std::tuple_size_v<Old>>(
        [](auto at) { return can_copy<PartOf<decltype(at)::value, Old>, PartOf<decltype(at)::value, New>>(); });
  } else if constexpr (IsArray<Old>::value && IsArray<New>::value) {
    return std::tuple_size_v<Old> == std::tuple_size_v<New> &&
           can_copy<typename Old::value_type, typename New::value_type>();
  } else if constexpr ((IsOptional<Old> && IsOptional<New>) || (IsMap<Old> && IsMap<New>) ||
                       (IsSequence<Old> && IsSequence<New>)) {
    return !IsArray<Old>::value && !IsArray<New>::value &&
           can_copy<typename Old::value_type, typename New::value_type>();
  } else {
    return IsStructure<Old> && IsStructure<New>;
  }
}

template <class New, class Type, std::size_t Position>
constexpr bool has_field_for() {
  if constexpr (Position < count_fields<New>()) {
    return can_copy<Type, std::tuple_element_t<Position, FieldTypes<New>>>();
  } else {
    return false;
  }
}

/// Fails to compile if the new row lacks an old field. The compiler's error shows the template arguments, and so names the field.
template <auto TheField, bool IsKept>
struct OldField {
  static_assert(
      IsKept,
      "the new row has no field of this name and type. To rename it, rename it in the old row too. To change or "
      "remove it, give layout() functions for both directions");
  static constexpr bool is_kept = IsKept;
};

/// Copies an old value to a new one, or back. On the way back, new fields are left out, an empty optional becomes the
/// default of its type, and integers wrap around as they would in the old program.
template <bool IsUp, class From, class To>
void copy_by_names(const From& from, To& to);

template <bool IsUp, class To, class From>
To copied_by_names(const From& from) {
  auto to = To();
  copy_by_names<IsUp>(from, to);
  return to;
}

template <bool IsUp, class From, class To>
void copy_fields(const From& from, To& to) {
  using Old = std::conditional_t<IsUp, From, To>;
  using New = std::conditional_t<IsUp, To, From>;
  const auto sources = with_fields(from, TieFields());
  const auto targets = with_fields(to, TieFields());
  all_positions<count_fields<Old>()>([&]<std::size_t I>(std::integral_constant<std::size_t, I>) {
    constexpr std::size_t position = position_of_member<New>(member_name<Old, I>);
    using Type = std::tuple_element_t<I, FieldTypes<Old>>;
    if constexpr (OldField<field_at<Old, I>(), has_field_for<New, Type, position>()>::is_kept) {
      constexpr std::size_t source = IsUp ? I : position, target = IsUp ? position : I;
      copy_by_names<IsUp>(std::get<source>(sources), std::get<target>(targets));
    }
    return true;
  });
}

template <bool IsUp, class From, class To>
void copy_by_names(const From& from, To& to) {
  if constexpr (std::is_same_v<From, To>) {
    to = from;
  } else if constexpr (IsOptional<From> && !IsOptional<To>) {
    from ? copy_by_names<IsUp>(*from, to) : void(to = To());
  } else if constexpr (IsOptional<To> && !IsOptional<From>) {
    copy_by_names<IsUp>(from, to.emplace());
  } else if constexpr (std::is_floating_point_v<To>) {
    to = static_cast<To>(from);
  } else if constexpr (std::is_integral_v<To>) {
    to = static_cast<To>(static_cast<Portable<From>>(from));  // NOLINT(bugprone-signed-char-misuse): it is a number
  } else if constexpr (IsOptional<To>) {
    from ? copy_by_names<IsUp>(*from, to.emplace()) : to.reset();
  } else if constexpr (IsVariant<To>) {
    all_positions<std::variant_size_v<To>>([&]<std::size_t I>(std::integral_constant<std::size_t, I>) {
      if (from.index() == I) copy_by_names<IsUp>(std::get<I>(from), to.template emplace<I>());
      return true;
    });
  } else if constexpr (IsTuple<To>) {
    all_positions<std::tuple_size_v<To>>([&]<std::size_t I>(std::integral_constant<std::size_t, I>) {
      return copy_by_names<IsUp>(std::get<I>(from), std::get<I>(to)), true;
    });
  } else if constexpr (IsArray<To>::value) {
    for (std::size_t at = 0; at < to.size(); ++at) copy_by_names<IsUp>(from[at], to[at]);
  } else if constexpr (IsMap<To>) {
    using Pair = std::pair<typename To::key_type, typename To::mapped_type>;
    to.clear();
    for (const auto& pair : from) to.insert(to.end(), copied_by_names<IsUp, Pair>(pair));
  } else if constexpr (IsSequence<To>) {
    to.clear();
    for (const typename From::value_type& one : from)
      to.insert(to.end(), copied_by_names<IsUp, typename To::value_type>(one));
  } else {
    copy_fields<IsUp>(from, to);
  }
}

}  // namespace flotilla::detail
