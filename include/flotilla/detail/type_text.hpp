// Describes a C++ type for the stored schema and for tools, such as `struct(name:text,tags:list(text))`. src/state/FORMAT.md has the
// syntax. Applications must not use this.
//
// A note in braces says what the numbers of a type stand for, as in `u8{0=open;1=paid}`. A type text with its notes is called a meaning.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/detail/member_names.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::detail {

/// Builds the text of a type from its words, and puts the commas between them.
class TypeWriter {
 public:
  /// Without `has_notes`, the functions that add a note do nothing.
  explicit TypeWriter(bool has_notes = false) : has_notes_(has_notes) {}

  /// Writes the name of a field. Its type must follow.
  void field(std::string_view name);
  void word(std::string_view text);
  void word(std::string_view text, long long number);
  void word(std::string_view text, long long numerator, long long denominator);
  /// These add a note to the last word. The signatures come from signature_of_values() and signature_of_type().
  void note(std::string_view text);
  void enumerators(int first, int count, std::string_view signature);
  void alternatives(std::initializer_list<const char*> signatures);
  /// Adds a note to the next word.
  void note_next(std::string text) { next_note_ = std::move(text); }
  void open() { text_ += '('; }
  void close() { text_ += ')'; }
  std::string take() { return std::move(text_); }

 private:
  void separate();
  std::string text_;
  std::string next_note_;
  bool has_notes_;
};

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
template <class Enum>
void add_enumerators(TypeWriter& out) {
  using Number = std::underlying_type_t<Enum>;
  constexpr bool has_sign = std::is_signed_v<Portable<Number>>;
  constexpr int first = has_sign ? -16 : 0;
  constexpr int last = std::is_same_v<Number, bool> ? 1 : has_sign && sizeof(Number) == 1 ? 127 : 255;
  // A static_cast would not compile for the numbers that an enumeration without a fixed type cannot hold.
  [&]<int... I>(std::integer_sequence<int, I...>) {
    out.enumerators(first, sizeof...(I),
                    signature_of_values<__builtin_bit_cast(Enum, static_cast<Number>(first + I))...>());
  }
  (std::make_integer_sequence<int, last - first + 1>());
}

/// Names only structures, converted types and enumerations. Compilers differ in how they spell other types, and the type text already
/// tells those apart.
template <class... T>
void add_alternatives(TypeWriter& out, Alternatives<std::variant<T...>>) {
  out.alternatives({(IsStructure<T> || IsConverted<T> || std::is_enum_v<T> ? signature_of_type<T>() : "")...});
}

/// Holds for std::multimap and std::multiset, whose insert() returns an iterator instead of a pair.
template <class T>
concept RepeatsKeys = requires(T& all, typename T::key_type, const typename T::value_type& one) {
  *all.insert(one);
};

/// `Outer` are the structures around T, the innermost first, with void for a tuple. A recursive type refers to one of them
/// by its position, as in `outer0`.
template <class T, class... Outer>
void add_type(TypeWriter& out);

template <class... Outer, class... T>
void add_types(TypeWriter& out, std::type_identity<std::tuple<T...>>) {
  out.open();
  (add_type<std::remove_const_t<T>, Outer...>(out), ...);
  out.close();
}

template <class T, std::size_t I>
std::string_view stored_name() {
  if constexpr (HasFieldNames<T>) {
    return names_of_fields<T>()[I];
  } else {
    return member_name<T, I>;
  }
}

template <class T, class... Outer, std::size_t... I>
void add_fields(TypeWriter& out, std::index_sequence<I...>) {
  out.open();
  ((out.field(stored_name<T, I>()), add_type<std::tuple_element_t<I, FieldTypes<T>>, T, Outer...>(out)), ...);
  out.close();
}

template <class... T>
inline constexpr std::type_identity<std::tuple<T...>> type_list{};

template <class T, class... Outer>
void add_type(TypeWriter& out) {
  if constexpr (std::is_same_v<T, std::chrono::year_month_day>) {
    out.word("date"), add_types(out, type_list<StoredAs<T>>);
  } else if constexpr (IsConverted<T>) {
    if constexpr (HasOwnText<T>) out.note_next(Conversion<T>::flotilla_note());
    if constexpr (requires { Conversion<T>::flotilla_route_note(); })
      out.note_next(Conversion<T>::flotilla_route_note());
    add_type<StoredAs<T>, Outer...>(out);
  } else if constexpr (IsVariant<T>) {
    out.word("variant"), add_alternatives(out, Alternatives<T>());
    add_types<Outer...>(out, std::type_identity<typename Alternatives<T>::type>());
  } else if constexpr (std::is_same_v<T, bool>) {
    out.word("bool");
  } else if constexpr (std::is_enum_v<T>) {
    add_type<std::underlying_type_t<T>>(out), add_enumerators<T>(out);
  } else if constexpr (std::is_arithmetic_v<T>) {
    out.word(std::is_floating_point_v<T> ? "f" : std::is_signed_v<Portable<T>> ? "i" : "u", 8 * sizeof(T));
  } else if constexpr (IsText<T>) {
    out.word("text");
  } else if constexpr (IsDuration<T> || IsTime<T>) {
    out.word(IsTime<T> ? "time" : "duration", T::period::num, T::period::den),
        add_types(out, type_list<typename T::rep>);
  } else if constexpr (IsOptional<T>) {
    out.word("optional"), add_types<Outer...>(out, type_list<typename T::value_type>);
  } else if constexpr (IsMap<T>) {
    out.word("map"), out.note(RepeatsKeys<T> ? "multi" : "");
    add_types<Outer...>(out, type_list<typename T::key_type, typename T::mapped_type>);
  } else if constexpr (IsArray<T>::value) {
    out.word("array", std::tuple_size_v<T>), add_types<Outer...>(out, type_list<typename T::value_type>);
  } else if constexpr (IsSequence<T>) {
    constexpr bool is_set = requires {
      typename T::key_type;
    };
    out.word(is_set ? "set" : "list"), out.note(RepeatsKeys<T> ? "multi" : "");
    add_types<Outer...>(out, type_list<typename T::value_type>);
  } else if constexpr (IsTuple<T>) {
    out.word("tuple"),
        add_types<void, Outer...>(out, std::type_identity<decltype(std::tuple_cat(std::declval<T>()))>());
  } else if constexpr ((std::is_same_v<T, Outer> || ...)) {
    long long position = 0;
    static_cast<void>(((std::is_same_v<T, Outer> || (++position, false)) || ...));
    out.word("outer", position);
  } else {
    out.word(HasFieldNames<T> ? "named" : "struct");
    add_fields<T, Outer...>(out, std::make_index_sequence<count_fields<T>()>());
  }
}

template <class T>
std::string type_text() {
  TypeWriter out;
  add_type<T>(out);
  return out.take();
}

/// Like type_text(), with notes that say what its numbers stand for, such as `u8{0=open;1=paid}`.
template <class T>
std::string meaning_text() {
  TypeWriter out(true);
  add_type<T>(out);
  return out.take();
}

}  // namespace flotilla::detail
