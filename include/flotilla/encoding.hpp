// Turns C++ values into bytes and back, in the MessagePack format (https://msgpack.org). typed.hpp uses this.
//
// The supported types are bool, integers, enumerations, float and double, std::string, std::string_view, times and
// durations of std::chrono, std::chrono::year_month_day, plain structures (fields.hpp), std::optional, std::variant,
// std::pair, std::tuple, std::array, the containers of the standard library that keep an order, and your own types
// (model/stored.hpp). They may contain each other. Unordered containers are not
// supported, because their order may differ between members. Only parameters may contain a std::string_view; results
// and rows may not. Encoding throws std::length_error if containers and structures are nested more than 32 levels deep.
// A number may have at most 64 bits. An optional cannot directly contain another one, because both would be empty in the
// same way. Put the inner one into a structure. Only the elements of a container are stored, so a class must not inherit
// from one, and a comparator must have no state. All NaNs are stored as the same one.
//
// A structure becomes a list of its fields, or a map if they have names. Missing fields are accepted if they are
// std::optional and, in a list, at its end. Empty optional fields at the end are not written. A structure can therefore
// gain new optional fields at its end, and its bytes stay the same until one of them is set. A program without the new field
// cannot decode it then; docs/changing.md explains what that means for upgrades. A missing optional field is empty,
// whatever its default value. All other fields are required, even if they have a default.
//
// A variant becomes a list of the position of its alternative and its value. A date becomes a number such as 20261231.
//
// A decoded enumeration can have any value of its underlying type, even one without a name, and a date can be the 31st
// of February. So check them in the command.
#pragma once

#include <array>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "flotilla/detail/byte_sink.hpp"
#include "flotilla/fields.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

/// Writes values one after the other.
class ValueWriter {
 public:
  void nothing();
  void boolean(bool value);
  void integer(std::int64_t value);
  void natural(std::uint64_t value);
  void number(float value);
  void number(double value);
  void text(std::string_view bytes);
  void list(std::size_t size);  ///< must be followed by `size` values
  void map(std::size_t size);   ///< must be followed by `size` pairs of values
  /// Copies what another writer has made.
  void encoded(std::string_view bytes) { bytes_.write(bytes.data(), bytes.size()); }
  Bytes take() { return bytes_.take(); }

  /// For the library.
  std::string_view view() { return bytes_.view(); }

 private:
  detail::ByteSink bytes_;
};

/// Reads values one after the other. If the next value has a different type, a function reads nothing and returns
/// false. Views point into the input bytes.
class ValueReader {
 public:
  static constexpr unsigned depth_max = 32;

  explicit ValueReader(std::string_view bytes) : rest_(bytes) {}
  bool at_end() const { return rest_.empty(); }
  std::string_view rest() const { return rest_; }

  bool nothing();
  bool boolean(bool& value);
  bool integer(std::int64_t& value);
  bool natural(std::uint64_t& value);
  bool number(double& value);  ///< also accepts an integer
  bool text(std::string_view& bytes);
  /// Lists and maps can be nested at most depth_max levels deep. leave() ends one level.
  bool list(std::size_t& size);
  bool map(std::size_t& size);
  void leave() { --depth_; }

 private:
  bool size_of(std::size_t& size, unsigned char few, unsigned char few_max, unsigned char two_bytes,
               std::size_t least_bytes);
  std::uint64_t take(std::size_t bytes);
  std::string_view rest_;
  unsigned depth_ = 0;
};

namespace detail {

/// A specialization stores T as another type, with the functions `to` and `from`.
template <class T>
struct Conversion {};
template <class T>
concept IsConverted = requires {
  &Conversion<T>::from;
};
/// Such a type is a string in JSON, and has a note in the stored schema.
template <class T>
concept HasOwnText = requires {
  Conversion<T>::flotilla_note();
};
template <class T>
using StoredAs = std::remove_cvref_t<decltype(Conversion<T>::to(std::declval<const T&>()))>;

template <>
struct Conversion<std::chrono::year_month_day> {
  /// Throws std::out_of_range if the month or the day is above 99.
  static std::int32_t to(const std::chrono::year_month_day& date);
  static std::chrono::year_month_day from(std::int32_t number);
};

template <class T>
struct Alternatives {};
template <class... T>
struct Alternatives<std::variant<T...>> : std::type_identity<std::tuple<T...>> {};
template <class T>
concept IsVariant = requires {
  typename Alternatives<T>::type;
};
/// Gives a variant the alternative at `position`, and returns `read(alternative)`; false if there is no such alternative.
template <class... T, class F>
bool read_alternative(std::variant<T...>& value, std::uint64_t position, const F& read) {
  return [&]<std::size_t... I>(std::index_sequence<I...>) {
    return ((position == I && read(value.template emplace<I>())) || ...);
  }
  (std::index_sequence_for<T...>());
}

template <class T>
concept IsOptional = std::is_same_v<T, std::optional<typename T::value_type>>;
template <class T>
concept IsText = std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view>;
template <class T>
concept IsDuration = std::is_same_v<T, std::chrono::duration<typename T::rep, typename T::period>>;
template <class T>
concept IsTime = std::is_same_v<T, std::chrono::time_point<typename T::clock, typename T::duration>>;
template <class T>
concept IsMap = requires(const T& value) {
  typename T::mapped_type;
  value.begin();
};
template <class T>
concept IsSequence = !IsText<T> && !IsMap<T> && requires(const T& value) {
  typename T::value_type;
  value.begin();
  value.size();
};
template <class T>
concept IsTuple = !IsSequence<T> && requires {
  std::tuple_size<T>::value;
};
template <class T, std::size_t... I>
std::type_identity<std::tuple<std::tuple_element_t<I, T>...>> element_types(std::index_sequence<I...>);
/// The std::tuple with the elements of a pair or a tuple.
template <class T>
using ElementTypes = typename decltype(element_types<T>(std::make_index_sequence<std::tuple_size_v<T>>()))::type;
template <class T>
concept IsUnordered = requires {
  typename T::hasher;
};
template <class T>
concept IsStructure = std::is_aggregate_v<T> && std::is_class_v<T> && !IsSequence<T> && !IsTuple<T>;

template <class T>
struct IsArray : std::false_type {};
template <class T, std::size_t N>
struct IsArray<std::array<T, N>> : std::true_type {};

template <class T>
struct IsOfTemplate : std::false_type {};
template <template <class...> class Container, class... T>
struct IsOfTemplate<Container<T...>> : std::true_type {};

/// Whether a container may consist of more than its elements, as a class that inherits from one does.
template <class T>
constexpr bool has_own_state() {
  if constexpr (requires { typename T::key_compare; }) {
    if (!std::is_empty_v<typename T::key_compare>) return true;
  }
  return (IsMap<T> || IsSequence<T>)&&!IsArray<T>::value && (!IsOfTemplate<T>::value || std::is_aggregate_v<T>);
}

template <class T>
constexpr bool is_value(unsigned depth = 0);

template <class... T>
constexpr bool are_values(std::type_identity<std::tuple<T...>>, [[maybe_unused]] unsigned depth) {
  return (is_value<T>(depth) && ...);
}

struct TypesOf {
  template <class... T>
  constexpr std::type_identity<std::tuple<std::remove_cvref_t<T>...>> operator()(T&...) const {
    return {};
  }
};
/// The types of the fields of a structure, as a tuple.
template <class T>
using FieldTypes = typename decltype(with_fields(std::declval<T&>(), TypesOf()))::type;

/// Whether T can be encoded. A structure may contain itself, so this looks only at the outer levels.
template <class T>
constexpr bool is_value(unsigned depth) {
  if constexpr (IsConverted<T>) {
    return std::is_default_constructible_v<T> && !IsOptional<StoredAs<T>> &&
           (depth > 4 || is_value<StoredAs<T>>(depth + 1));
  } else if constexpr (IsVariant<T>) {
    return depth > 4 || detail::are_values(std::type_identity<typename Alternatives<T>::type>(), depth + 1);
  } else if constexpr (std::is_arithmetic_v<T> || std::is_enum_v<T> || IsText<T> || IsDuration<T> || IsTime<T>) {
    return IsText<T> || sizeof(T) <= 8;
  } else if constexpr (IsUnordered<T> || has_own_state<T>()) {
    return false;
  } else if constexpr (IsMap<T>) {
    return depth > 4 || (is_value<typename T::key_type>(depth + 1) && is_value<typename T::mapped_type>(depth + 1));
  } else if constexpr (IsOptional<T> || IsSequence<T>) {
    if (IsOptional<T> && IsOptional<typename T::value_type>) return false;
    return depth > 4 || is_value<typename T::value_type>(depth + 1);
  } else if constexpr (IsTuple<T>) {
    return depth > 4 || detail::are_values(std::type_identity<ElementTypes<T>>(), depth + 1);
  } else if constexpr (IsStructure<T>) {
    return depth > 4 || detail::are_values(std::type_identity<FieldTypes<T>>(), depth + 1);
  } else {
    return false;
  }
}

template <class... T>
constexpr bool has_optional(std::type_identity<std::tuple<T...>>) {
  return (IsOptional<T> || ...);
}

/// Whether T is a structure that is always written as the list of all its fields.
template <class T>
constexpr bool has_fixed_fields() {
  if constexpr (IsStructure<T> && !HasFieldNames<T>) return !detail::has_optional(std::type_identity<FieldTypes<T>>());
  return false;
}

/// The number of fields of a structure, without the empty std::optional ones at its end.
template <class T>
std::size_t fields_to_write(const T& value) {
  std::size_t seen = 0;
  std::size_t count = 0;
  const auto see = [&]<class Field>(const Field& field) {
    ++seen;
    if constexpr (IsOptional<Field>) {
      if (!field) return;
    }
    count = seen;
  };
  with_fields(value, [&](const auto&... fields) { (see(fields), ...); });
  return count;
}

/// Whether char and wchar_t have a sign depends on the processor, but their bytes must be the same on all members.
template <class T>
using Portable = typename std::conditional_t<std::is_same_v<T, char> || std::is_same_v<T, wchar_t>, std::make_signed<T>,
                                             std::type_identity<T>>::type;

/// Compilers hide their own warnings in installed headers, so this one comes from the assembler.
template <class T>
void warn_if_sorted_by_char() {
  if constexpr (std::is_unsigned_v<char> && std::is_same_v<typename T::key_type, char>) {
#ifdef __clang__
#pragma clang diagnostic push
#pragma clang diagnostic warning "-Winline-asm"
#endif
    __asm__(
        ".warning \"Flotilla encodes a map or a set with keys of type char, which this processor sorts differently "
        "than x86-64. Members on both would disagree. Use signed char or unsigned char to avoid this warning\"");
#ifdef __clang__
#pragma clang diagnostic pop
#endif
  }
}

template <class T>
void encode(ValueWriter& out, const T& value, unsigned depth = 0) {
  if constexpr (!IsConverted<T> && requires { typename T::key_type; }) warn_if_sorted_by_char<T>();
  if constexpr (!IsConverted<T> && (IsMap<T> || IsSequence<T> || IsTuple<T> || IsStructure<T> || IsVariant<T>)) {
    if (depth++ == ValueReader::depth_max) throw std::length_error("a value is nested more than 32 levels deep");
  }
  static_assert(!std::is_integral_v<T> || sizeof(T) <= 8, "an integer may have at most 64 bits");
  if constexpr (IsConverted<T>) {
    encode(out, Conversion<T>::to(value), depth);
  } else if constexpr (IsVariant<T>) {
    out.list(2);
    out.natural(value.index());
    std::visit([&](const auto& alternative) { encode(out, alternative, depth); }, value);
  } else if constexpr (std::is_same_v<T, bool>) {
    out.boolean(value);
  } else if constexpr (std::is_enum_v<T>) {
    encode(out, static_cast<std::underlying_type_t<T>>(value));
  } else if constexpr (std::is_integral_v<T> && std::is_signed_v<Portable<T>>) {
    out.integer(static_cast<Portable<T>>(value));
  } else if constexpr (std::is_integral_v<T>) {
    out.natural(value);
  } else if constexpr (std::is_floating_point_v<T>) {
    out.number(value);
  } else if constexpr (IsText<T>) {
    out.text(value);
  } else if constexpr (IsDuration<T>) {
    encode(out, value.count());
  } else if constexpr (IsTime<T>) {
    encode(out, value.time_since_epoch().count());
  } else if constexpr (IsOptional<T>) {
    static_assert(!IsOptional<typename T::value_type>, "an optional cannot directly contain another one");
    value ? encode(out, *value, depth) : out.nothing();
  } else if constexpr (IsMap<T>) {
    out.map(value.size());
    for (const auto& [key, mapped] : value) {
      encode(out, key, depth);
      encode(out, mapped, depth);
    }
  } else if constexpr (IsSequence<T>) {
    out.list(value.size());
    for (const typename T::value_type& element : value) encode(out, element, depth);
  } else if constexpr (IsTuple<T>) {
    out.list(std::tuple_size_v<T>);
    std::apply([&](const auto&... elements) { (encode(out, elements, depth), ...); }, value);
  } else if constexpr (has_fixed_fields<T>()) {
    with_fields(value, [&](const auto&... fields) { out.list(sizeof...(fields)), (encode(out, fields, depth), ...); });
  } else {
    static_assert(HasFieldNames<T> || IsStructure<T>, "this type cannot be encoded; encoding.hpp lists those that can");
    const std::size_t count = fields_to_write(value);
    HasFieldNames<T> ? out.map(count) : out.list(count);
    std::size_t next = 0;
    const auto write = [&](const auto& field) {
      if (next == count) return;
      if constexpr (HasFieldNames<T>) {
        constexpr auto names = names_of_fields<T>();
        out.text(names[next]);
      }
      encode(out, field, depth);
      ++next;
    };
    with_fields(value, [&](const auto&... fields) { (write(fields), ...); });
  }
}

template <class T>
bool decode(ValueReader& in, T& value);

template <class T>
bool decode_integer(ValueReader& in, T& value) {
  using Wide = std::conditional_t<std::is_signed_v<Portable<T>>, std::int64_t, std::uint64_t>;
  Wide wide = 0;
  bool found = false;
  if constexpr (std::is_signed_v<Portable<T>>) {
    found = in.integer(wide);
  } else {
    found = in.natural(wide);
  }
  using Limits = std::numeric_limits<Portable<T>>;
  if (!found || wide < Limits::min() || wide > Limits::max()) return false;
  value = static_cast<T>(wide);
  return true;
}

/// Reads a whole decimal number.
template <class T>
bool integer_of(std::string_view text, T& value) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size();
}

/// Decodes a field that is not in the bytes.
template <class T>
bool decode_missing(T& value) {
  if constexpr (IsOptional<T>) {
    value.reset();
    return true;
  } else {
    return false;
  }
}

template <class T>
bool decode_map(ValueReader& in, T& value) {
  std::size_t size = 0;
  if (!in.map(size)) return false;
  value.clear();
  for (; size > 0; --size) {
    auto key = typename T::key_type();
    auto mapped = typename T::mapped_type();
    if constexpr (std::is_integral_v<typename T::key_type> && !std::is_same_v<typename T::key_type, bool>) {
      // JSON keys are always strings.
      std::string_view text;
      const bool known = in.text(text) ? integer_of(text, key) : decode(in, key);
      if (!known || !decode(in, mapped)) return false;
    } else {
      if (!decode(in, key) || !decode(in, mapped)) return false;
    }
    value.emplace_hint(value.end(), std::move(key), std::move(mapped));
  }
  in.leave();
  return true;
}

template <class T>
bool decode_sequence(ValueReader& in, T& value) {
  std::size_t size = 0;
  if (!in.list(size)) return false;
  if constexpr (IsArray<T>::value) {
    if (size != value.size()) return false;
    for (auto& element : value) {
      if (!decode(in, element)) return false;
    }
  } else {
    value.clear();
    if constexpr (requires { value.reserve(size); }) value.reserve(size < 4096 ? size : 4096);
    for (std::size_t left = size; left > 0; --left) {
      auto element = typename T::value_type();
      if (!decode(in, element)) return false;
      value.insert(value.end(), std::move(element));
    }
    constexpr bool is_set = requires {
      typename T::key_type;
    };
    if (!is_set && value.size() != size) return false;  // a ring buffer drops elements
  }
  in.leave();
  return true;
}

template <class T>
bool decode_named(ValueReader& in, T& value) {
  constexpr auto names = names_of_fields<T>();
  std::array<bool, names.size()> known{};
  std::size_t size = 0;
  if (!in.map(size)) return false;
  for (; size > 0; --size) {
    std::string_view name;
    if (!in.text(name)) return false;
    std::size_t at = 0;
    while (at < names.size() && names[at] != name) ++at;
    if (at == names.size() || std::exchange(known[at], true)) return false;
    std::size_t next = 0;
    if (!with_fields(value, [&](auto&... fields) { return ((next++ != at || decode(in, fields)) && ...); }))
      return false;
  }
  in.leave();
  std::size_t next = 0;
  return with_fields(value, [&](auto&... fields) { return ((known[next++] || decode_missing(fields)) && ...); });
}

template <class T>
bool decode(ValueReader& in, T& value) {
  if constexpr (IsConverted<T>) {
    auto stored = StoredAs<T>();
    if (!decode(in, stored)) return false;
    value = Conversion<T>::from(std::move(stored));
    return true;
  } else if constexpr (IsVariant<T>) {
    std::size_t size = 0;
    std::uint64_t position = 0;
    if (!in.list(size) || size != 2 || !in.natural(position)) return false;
    const bool whole = read_alternative(value, position, [&](auto& alternative) { return decode(in, alternative); });
    in.leave();
    return whole;
  } else if constexpr (std::is_same_v<T, bool>) {
    return in.boolean(value);
  } else if constexpr (std::is_enum_v<T>) {
    std::underlying_type_t<T> number{};
    if (!decode_integer(in, number)) return false;
    value = static_cast<T>(number);
    return true;
  } else if constexpr (std::is_integral_v<T>) {
    return decode_integer(in, value);
  } else if constexpr (std::is_floating_point_v<T>) {
    double number = 0;
    if (!in.number(number)) return false;
    value = static_cast<T>(number);
    return true;
  } else if constexpr (IsText<T>) {
    std::string_view text;
    if (!in.text(text)) return false;
    value = text;
    return true;
  } else if constexpr (IsDuration<T>) {
    typename T::rep count{};
    if (!decode(in, count)) return false;
    value = T(count);
    return true;
  } else if constexpr (IsTime<T>) {
    typename T::duration since{};
    if (!decode(in, since)) return false;
    value = T(since);
    return true;
  } else if constexpr (IsOptional<T>) {
    value.reset();
    return in.nothing() || decode(in, value.emplace());
  } else if constexpr (IsMap<T>) {
    return decode_map(in, value);
  } else if constexpr (IsSequence<T>) {
    return decode_sequence(in, value);
  } else if constexpr (HasFieldNames<T>) {
    return decode_named(in, value);
  } else {
    std::size_t size = 0;
    if (!in.list(size)) return false;
    const auto decode_all = [&](auto&... parts) {
      if (size > sizeof...(parts)) return false;
      std::size_t next = 0;
      return ((next++ < size ? decode(in, parts) : decode_missing(parts)) && ...);
    };
    bool whole = false;
    if constexpr (IsTuple<T>) {
      whole = std::apply(decode_all, value);
    } else {
      whole = with_fields(value, decode_all);
    }
    in.leave();
    return whole;
  }
}

}  // namespace detail

template <class T>
Bytes encode_value(const T& value) {
  ValueWriter out;
  detail::encode(out, value);
  return out.take();
}

/// Decodes one value. Returns false if the bytes are not exactly one T. Views in `value` point into `bytes`.
template <class T>
[[nodiscard]] bool decode_value(std::string_view bytes, T& value) {
  ValueReader in(bytes);
  return detail::decode(in, value) && in.at_end();
}

}  // namespace flotilla
