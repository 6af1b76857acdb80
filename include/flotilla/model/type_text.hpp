// Describes a C++ type for the stored schema and for tools, such as `struct(name:text,tags:list(text))`. src/state/FORMAT.md has the
// syntax. Applications must not use this.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/encoding.hpp"
#include "flotilla/member_names.hpp"

namespace flotilla::detail {

/// Puts the commas and the parentheses between the words.
class TypeWriter {
 public:
  /// Precedes the type of a field.
  void field(std::string_view name);
  void word(std::string_view text);
  void word(std::string_view text, long long number);
  void word(std::string_view text, long long numerator, long long denominator);
  void open() { text_ += '('; }
  void close() { text_ += ')'; }
  std::string take() { return std::move(text_); }

 private:
  void separate();
  std::string text_;
};

/// `Outer` are the structures around T, the innermost first, with void for a tuple.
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
inline constexpr std::type_identity<std::tuple<T...>> types{};

template <class T, class... Outer>
void add_type(TypeWriter& out) {
  if constexpr (std::is_same_v<T, std::chrono::year_month_day>) {
    out.word("date"), add_types(out, types<StoredAs<T>>);
  } else if constexpr (IsConverted<T>) {
    add_type<StoredAs<T>, Outer...>(out);
  } else if constexpr (IsVariant<T>) {
    out.word("variant"), add_types<Outer...>(out, std::type_identity<typename Alternatives<T>::type>());
  } else if constexpr (std::is_same_v<T, bool>) {
    out.word("bool");
  } else if constexpr (std::is_enum_v<T>) {
    add_type<std::underlying_type_t<T>>(out);
  } else if constexpr (std::is_arithmetic_v<T>) {
    out.word(std::is_floating_point_v<T> ? "f" : std::is_signed_v<Portable<T>> ? "i" : "u", 8 * sizeof(T));
  } else if constexpr (IsText<T>) {
    out.word("text");
  } else if constexpr (IsDuration<T> || IsTime<T>) {
    out.word(IsTime<T> ? "time" : "duration", T::period::num, T::period::den), add_types(out, types<typename T::rep>);
  } else if constexpr (IsOptional<T>) {
    out.word("optional"), add_types<Outer...>(out, types<typename T::value_type>);
  } else if constexpr (IsMap<T>) {
    out.word("map"), add_types<Outer...>(out, types<typename T::key_type, typename T::mapped_type>);
  } else if constexpr (IsArray<T>::value) {
    out.word("array", std::tuple_size_v<T>), add_types<Outer...>(out, types<typename T::value_type>);
  } else if constexpr (IsSequence<T>) {
    constexpr bool is_set = requires {
      typename T::key_type;
    };
    out.word(is_set ? "set" : "list"), add_types<Outer...>(out, types<typename T::value_type>);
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

}  // namespace flotilla::detail
