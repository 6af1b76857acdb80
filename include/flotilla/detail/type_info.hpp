// Describes a C++ type as constant data, from which the library derives all texts about it. So a program compiles no code for
// them. Applications must not use this.
//
// - The type text is for the stored schema and for tools, such as `struct(name:text,tags:list(text))`.
// - The meaning is a type text with notes in braces, which say what numbers stand for, as in `u8{0=open;1=paid}`.
// - The shape says which encoded values a type accepts. Members record the shapes of their commands' parameters. If these differ
//   during an upgrade, a call runs only if all voters can decode it.
//
// src/state/FORMAT.md has their syntax. schema.hpp has a fourth text, the JSON Schema.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/detail/member_names.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::detail {

struct TypeInfo;

struct TypeList {
  /// A function, because a constant cannot refer to itself, as that of a recursive type must.
  using Reference = const TypeInfo& (*)();

  const Reference* types = nullptr;
  std::size_t size = 0;

  const TypeInfo& operator[](std::size_t at) const { return types[at](); }
};

/// Each type has one, so a recursive type leads back to the same address.
struct TypeInfo {
  enum class Kind : std::uint8_t {
    nothing,  ///< void
    boolean,
    integer,
    floating,
    text,
    // These have one part:
    enumeration,
    converted,
    date,
    duration,
    time,
    optional,
    array,
    list,
    set,
    // These have several:
    map,
    tuple,
    variant,
    structure,
    named,  ///< a structure with field_names
  };
  using Signature = const char* (*)();
  using Note = std::string (*)();

  Kind kind;
  TypeList parts = {};
  long long number =
      0;  ///< the bits of a number, the size of an array, the first enumerator, or the numerator of a period
  long long second = 0;                     ///< the number of enumerators, or the denominator of a period
  bool is_signed = false;                   ///< of an integer
  bool repeats_keys = false;                ///< of a map or a set
  const std::string_view* names = nullptr;  ///< of the fields
  const Signature* signatures =
      nullptr;              ///< one for all enumerators, or one for each alternative, which may be nullptr
  Note own_text = nullptr;  ///< of a converted type that JSON shows as a text
  Note route_note = nullptr;
  Note initial = nullptr;  ///< of a structure: encodes one whose fields have their defaults
};

template <class T>
const TypeInfo& type_info();

template <class... T>
inline constexpr TypeList::Reference type_infos[] = {&type_info<std::remove_const_t<T>>..., nullptr};
template <class... T>
inline constexpr TypeList type_list{type_infos<T...>, sizeof...(T)};

// These return a text in which the compiler has spelled out the template arguments, and so the names of enumerators and types. One
// instantiation for all values of an enumeration compiles far faster than one for each value.
template <auto... Spelled>
const char* signature_of_values() {
  return __PRETTY_FUNCTION__;
}
template <class Spelled>
const char* signature_of_type() {
  return __PRETTY_FUNCTION__;
}

/// C++ cannot list enumerators, so this tries each number from -16 to 255 that the type can hold.
template <class Enum, class Number = std::underlying_type_t<Enum>>
struct Enumerators {
  static constexpr bool has_sign = std::is_signed_v<Portable<Number>>;
  static constexpr int first = has_sign ? -16 : 0;
  static constexpr int last = std::is_same_v<Number, bool> ? 1 : has_sign && sizeof(Number) == 1 ? 127 : 255;

  template <int... I>
  static constexpr TypeInfo::Signature signature_of(std::integer_sequence<int, I...>) {
    // A static_cast would not compile for the numbers that an enumeration without a fixed type cannot hold.
    return &signature_of_values<__builtin_bit_cast(Enum, static_cast<Number>(first + I))...>;
  }
  static constexpr TypeInfo::Signature signature = signature_of(std::make_integer_sequence<int, last - first + 1>());
};

/// Names only structures, converted types and enumerations. Compilers differ in how they spell other types, and the type text already
/// tells those apart.
template <class T>
constexpr TypeInfo::Signature signature_of_alternative() {
  if constexpr (IsStructure<T> || IsConverted<T> || std::is_enum_v<T>) return &signature_of_type<T>;
  return nullptr;
}

/// Holds for std::multimap and std::multiset, whose insert() returns an iterator instead of a pair.
template <class T>
concept RepeatsKeys = requires(T& all, typename T::key_type, const typename T::value_type& one) {
  *all.insert(one);
};

/// The members that a description uses are the only ones that the compiler makes.
template <class Tuple>
struct PartsOf;
template <class... T>
struct PartsOf<std::tuple<T...>> {
  static constexpr TypeList list = type_list<T...>;
  static constexpr TypeInfo::Signature signatures[] = {signature_of_alternative<T>()..., nullptr};
};

template <class T, class Positions = std::make_index_sequence<count_fields<T>()>, bool = HasFieldNames<T>>
struct StoredNames;
template <class T, std::size_t... I>
struct StoredNames<T, std::index_sequence<I...>, false> {
  static constexpr std::string_view all[] = {member_name<T, I>..., {}};
};
template <class T, std::size_t... I>
struct StoredNames<T, std::index_sequence<I...>, true> {
  static constexpr std::string_view all[] = {names_of_fields<T>()[I]..., {}};
};

template <class T>
Bytes encode_initial() {
  return encode_value(T());
}
/// Some structures serve only as keys.
template <class T>
constexpr TypeInfo::Note initial_of() {
  if constexpr (is_value<T>() && std::is_default_constructible_v<T>) return &encode_initial<T>;
  return nullptr;
}

template <class T>
constexpr TypeInfo describe_type() {
  using Kind = TypeInfo::Kind;
  if constexpr (std::is_void_v<T>) {
    return {Kind::nothing};
  } else if constexpr (IsConverted<T>) {
    TypeInfo info{std::is_same_v<T, std::chrono::year_month_day> ? Kind::date : Kind::converted,
                  type_list<StoredAs<T>>};
    if constexpr (HasOwnText<T>) info.own_text = &Conversion<T>::flotilla_note;
    if constexpr (requires { Conversion<T>::flotilla_route_note(); })
      info.route_note = &Conversion<T>::flotilla_route_note;
    return info;
  } else if constexpr (std::is_same_v<T, bool>) {
    return {Kind::boolean};
  } else if constexpr (std::is_arithmetic_v<T>) {
    return {
        std::is_integral_v<T> ? Kind::integer : Kind::floating, {}, 8 * sizeof(T), 0, std::is_signed_v<Portable<T>>};
  } else if constexpr (std::is_enum_v<T>) {
    using All = Enumerators<T>;
    return {.kind = Kind::enumeration,
            .parts = type_list<std::underlying_type_t<T>>,
            .number = All::first,
            .second = All::last - All::first + 1,
            .signatures = &All::signature};
  } else if constexpr (IsText<T>) {
    return {Kind::text};
  } else if constexpr (IsVariant<T>) {
    using All = PartsOf<typename Alternatives<T>::type>;
    return {.kind = Kind::variant, .parts = All::list, .signatures = All::signatures};
  } else if constexpr (IsDuration<T> || IsTime<T>) {
    return {IsTime<T> ? Kind::time : Kind::duration, type_list<typename T::rep>, T::period::num, T::period::den};
  } else if constexpr (IsOptional<T>) {
    return {Kind::optional, type_list<typename T::value_type>};
  } else if constexpr (IsMap<T>) {
    return {.kind = Kind::map,
            .parts = type_list<typename T::key_type, typename T::mapped_type>,
            .repeats_keys = RepeatsKeys<T>};
  } else if constexpr (IsArray<T>::value) {
    return {Kind::array, type_list<typename T::value_type>, std::tuple_size_v<T>};
  } else if constexpr (IsSequence<T>) {
    constexpr bool is_set = requires {
      typename T::key_type;
    };
    return {.kind = is_set ? Kind::set : Kind::list,
            .parts = type_list<typename T::value_type>,
            .repeats_keys = RepeatsKeys<T>};
  } else if constexpr (IsTuple<T>) {
    return {Kind::tuple, PartsOf<ElementTypes<T>>::list};
  } else {
    return {.kind = HasFieldNames<T> ? Kind::named : Kind::structure,
            .parts = PartsOf<FieldTypes<T>>::list,
            .names = StoredNames<T>::all,
            .initial = initial_of<T>()};
  }
}

template <class T>
const TypeInfo& type_info() {
  if constexpr (std::is_const_v<T>) {
    return type_info<std::remove_const_t<T>>();
  } else {
    static constexpr TypeInfo info = describe_type<T>();
    return info;
  }
}

std::string type_text(const TypeInfo& type);
std::string meaning_text(const TypeInfo& type);
/// Returns the meaning with the defaults of all structures.
std::string signature_text(const TypeInfo& type);
/// Returns the shapes of these types, one after the other.
std::string shape_of(TypeList types);
std::string json_schema(const TypeInfo& type, unsigned depth = 0);

template <class T>
std::string type_text() {
  return type_text(type_info<T>());
}
template <class T>
std::string meaning_text() {
  return meaning_text(type_info<T>());
}
template <class... P>
std::string shape_of() {
  return shape_of(type_list<P...>);
}

}  // namespace flotilla::detail
