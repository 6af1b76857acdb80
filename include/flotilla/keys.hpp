// Turns C++ values into keys that are sorted as the values are: numbers as numbers, and tuples and structures by their
// first part, then by the second, and so on. typed.hpp uses this.
//
// Keys consist of bool, integers, float, double, enumerations, strings, times, durations and dates of std::chrono, and your
// own types (model/stored.hpp). They may stand alone or in tuples, pairs, arrays, optionals, variants and plain structures.
// An empty optional comes first. -0.0 is the same key as 0.0, and all NaNs are one key, which comes last.
//
// An enumeration must be an `enum class` or name its type, as in `enum State : int`.
// Otherwise, a new enumerator could change that type, and with it the bytes of all keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/encoding.hpp"

namespace flotilla {

/// Writes the parts of a key one after the other.
class KeyWriter {
 public:
  /// Writes the lowest `bytes` bytes of a number.
  void number(std::uint64_t value, std::size_t bytes) { key_.number(value, bytes); }
  void fraction(float value);
  void fraction(double value);
  /// Writes a string as it is if it is the `last` part. Any other string is escaped and gets a terminator that cannot
  /// occur inside a string.
  void text(std::string_view bytes, bool last);
  Bytes take() { return key_.take(); }

 private:
  detail::ByteSink key_;
};

/// Reads the parts of a key. The functions return false if the key does not have such a part.
class KeyReader {
 public:
  explicit KeyReader(std::string_view key) : rest_(key) {}
  bool at_end() const { return rest_.empty(); }
  bool number(std::uint64_t& value, std::size_t bytes);
  bool fraction(float& value);
  bool fraction(double& value);
  bool text(std::string& bytes, bool last);

 private:
  std::string_view rest_;
};

namespace detail {

/// How a table of model.hpp stores a key that is the empty text, because LMDB has no empty key.
inline constexpr std::string_view empty_text_key{"\0", 1};

template <class T>
constexpr bool is_key();

template <class... T>
constexpr bool are_keys(std::type_identity<std::tuple<T...>>) {
  return sizeof...(T) > 0 && (is_key<T>() && ...);
}

template <class Enum>
concept HasFixedType = requires(std::underlying_type_t<Enum> number) {
  Enum{number};
};

/// Whether T can be a key.
template <class T>
constexpr bool is_key() {
  if constexpr (IsConverted<T>) {
    return std::is_default_constructible_v<T> && is_key<StoredAs<T>>();
  } else if constexpr (std::is_same_v<T, float> || std::is_same_v<T, double>) {
    return true;
  } else if constexpr (IsOptional<T>) {
    return !IsOptional<typename T::value_type> && is_key<typename T::value_type>();
  } else if constexpr (IsArray<T>::value) {
    return std::tuple_size_v<T> > 0 && is_key<typename T::value_type>();
  } else if constexpr (IsVariant<T>) {
    return std::variant_size_v<T> <= 256 && are_keys(std::type_identity<typename Alternatives<T>::type>());
  } else if constexpr (std::is_enum_v<T>) {
    return sizeof(T) <= 8 && HasFixedType<T>;
  } else if constexpr (std::is_integral_v<T> || std::is_same_v<T, std::string>) {
    return std::is_same_v<T, std::string> || sizeof(T) <= 8;
  } else if constexpr (IsDuration<T>) {
    return std::is_integral_v<typename T::rep> && sizeof(T) <= 8;
  } else if constexpr (IsTime<T>) {
    return is_key<typename T::duration>();
  } else if constexpr (IsTuple<T>) {
    return detail::are_keys(std::type_identity<ElementTypes<T>>());
  } else if constexpr (IsStructure<T> && !IsOptional<T>) {
    return detail::are_keys(std::type_identity<FieldTypes<T>>());
  } else {
    return false;
  }
}

/// Negative numbers come before positive ones if their first bit is inverted.
template <class T>
constexpr std::uint64_t sign_bit = std::is_signed_v<Portable<T>> ? std::uint64_t{1} << (8 * sizeof(T) - 1) : 0;

template <class T>
void write_key(KeyWriter& out, const T& value, bool last) {
  const auto write_all = [&](const auto&... parts) {
    std::size_t left = sizeof...(parts);
    (write_key(out, parts, last && --left == 0), ...);
  };
  if constexpr (IsConverted<T>) {
    write_key(out, Conversion<T>::to(value), last);
  } else if constexpr (std::is_floating_point_v<T>) {
    out.fraction(value);
  } else if constexpr (IsOptional<T>) {
    out.number(value.has_value(), 1);
    if (value) write_key(out, *value, last);
  } else if constexpr (IsArray<T>::value) {
    for (const auto& element : value) write_key(out, element, false);
  } else if constexpr (IsVariant<T>) {
    out.number(value.index(), 1);
    std::visit([&](const auto& alternative) { write_key(out, alternative, last); }, value);
  } else if constexpr (std::is_enum_v<T>) {
    write_key(out, static_cast<std::underlying_type_t<T>>(value), last);
  } else if constexpr (std::is_integral_v<T>) {
    out.number(static_cast<std::uint64_t>(static_cast<Portable<T>>(value)) ^ sign_bit<T>, sizeof(T));
  } else if constexpr (IsText<T>) {
    out.text(value, last);
  } else if constexpr (IsDuration<T>) {
    write_key(out, value.count(), last);
  } else if constexpr (IsTime<T>) {
    write_key(out, value.time_since_epoch(), last);
  } else if constexpr (IsTuple<T>) {
    std::apply(write_all, value);
  } else {
    with_fields(value, write_all);
  }
}

template <class T>
bool read_key(KeyReader& in, T& value, bool last) {
  const auto read_all = [&](auto&... parts) {
    std::size_t left = sizeof...(parts);
    return (read_key(in, parts, last && --left == 0) && ...);
  };
  if constexpr (IsConverted<T>) {
    auto stored = StoredAs<T>();
    if (!read_key(in, stored, last)) return false;
    value = Conversion<T>::from(std::move(stored));
    return true;
  } else if constexpr (std::is_floating_point_v<T>) {
    return in.fraction(value);
  } else if constexpr (IsOptional<T>) {
    std::uint64_t is_set = 0;
    value.reset();
    return in.number(is_set, 1) && (is_set == 0 || (is_set == 1 && read_key(in, value.emplace(), last)));
  } else if constexpr (IsArray<T>::value) {
    for (auto& element : value) {
      if (!read_key(in, element, false)) return false;
    }
    return true;
  } else if constexpr (IsVariant<T>) {
    std::uint64_t position = 0;
    return in.number(position, 1) &&
           read_alternative(value, position, [&](auto& alternative) { return read_key(in, alternative, last); });
  } else if constexpr (std::is_enum_v<T>) {
    std::underlying_type_t<T> number{};
    if (!read_key(in, number, last)) return false;
    value = static_cast<T>(number);
    return true;
  } else if constexpr (std::is_integral_v<T>) {
    std::uint64_t number = 0;
    if (!in.number(number, sizeof(T))) return false;
    value = static_cast<T>(number ^ sign_bit<T>);
    return true;
  } else if constexpr (IsText<T>) {
    return in.text(value, last);
  } else if constexpr (IsDuration<T>) {
    typename T::rep count{};
    if (!read_key(in, count, last)) return false;
    value = T(count);
    return true;
  } else if constexpr (IsTime<T>) {
    typename T::duration since{};
    if (!read_key(in, since, last)) return false;
    value = T(since);
    return true;
  } else if constexpr (IsTuple<T>) {
    return std::apply(read_all, value);
  } else {
    return with_fields(value, read_all);
  }
}

}  // namespace detail

template <class T>
[[gnu::flatten]] Bytes encode_key(const T& value) {
  KeyWriter out;
  detail::write_key(out, value, true);
  return out.take();
}

/// Returns false if the key is not exactly one T.
template <class T>
[[nodiscard]] bool decode_key(std::string_view key, T& value) {
  KeyReader in(key);
  return detail::read_key(in, value, true) && in.at_end();
}

}  // namespace flotilla
