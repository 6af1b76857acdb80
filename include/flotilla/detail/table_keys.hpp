// Reads and writes the keys of a declared table, also while its rows are still in its origin, the table that model::was() names.
// Applications must not use this.
#pragma once

#include <cstddef>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/detail/key_parts.hpp"
#include "flotilla/detail/open_table.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/model/origin.hpp"

namespace flotilla::detail {

/// Whether the whole key is a single text. Only such a key can encode to no bytes, which LMDB does not allow.
template <class K>
constexpr bool is_one_text() {
  if constexpr (IsConverted<K>) {
    return is_one_text<StoredAs<K>>();
  } else if constexpr (IsTuple<K> || IsStructure<K>) {
    if constexpr (std::tuple_size_v<KeyParts<K>> == 1) return is_one_text<std::tuple_element_t<0, KeyParts<K>>>();
  }
  return IsText<K>;
}

/// Returns the bytes under which a table stores an encoded key; see stored_text_key().
template <class K>
Bytes stored_key(Bytes encoded, bool is_recorded) {
  if (is_one_text<K>() && is_recorded) return stored_text_key(std::move(encoded));
  return encoded;
}

/// Like stored_key(), for lookups. It swaps "" and "\0" instead of throwing for the latter. No row has an empty key, so a lookup of
/// "\0" finds nothing.
template <class K>
Bytes key_to_find(const K& key) {
  Bytes bytes = encode_key(key);
  if (is_one_text<K>() && bytes.size() <= 1 && bytes[0] == '\0') bytes.resize(1 - bytes.size());
  return bytes;
}

template <class K>
K read_stored_key(std::string_view table, std::string_view bytes, bool is_recorded) try {
  auto key = K();
  const bool is_empty = is_one_text<K>() && is_recorded && bytes == empty_text_key;
  if (!decode_key(is_empty ? std::string_view() : bytes, key))
    throw std::runtime_error("its key is not of the declared type");
  return key;
} catch (...) {
  throw_unreadable(table, type_text(type_info<K>()), bytes);
}

template <class K, class Origin>
struct TableKeys {
  /// Whether model::was() gives the origin another type of key.
  static constexpr bool is_converted = !std::is_void_v<typename Origin::Key>;
  using Old = std::conditional_t<is_converted, typename Origin::Key, K>;
  static_assert(!is_converted || is_allowed_or_explained<Old, true>(), "the old key of was() cannot be a key");

  [[no_unique_address]] Origin origin;

  /// Returns nullopt if no old key stands for this one.
  std::optional<Old> old_key(const K& key) const {
    if constexpr (is_converted) {
      try {
        Old old = origin.old_key(key);
        if (encode_key(origin.template new_key<K>(old)) == encode_key(key)) return old;
      } catch (...) {
        text_of_exception();  // rethrows what is a problem of this member
      }
      return std::nullopt;
    } else {
      return key;
    }
  }
  /// Reads a key of the old table.
  K read_old(std::string_view bytes, bool is_recorded = true) const {
    Old old = read_stored_key<Old>(origin.name, bytes, is_recorded);
    if constexpr (is_converted) {
      K key = origin.template new_key<K>(old);
      if (encode_key(origin.old_key(key)) != encode_key(old)) throw LostInKey();
      return key;
    } else {
      return old;
    }
  }

  /// Encodes a key for the table that has the rows now. Returns no bytes if that is the origin, and the key has no old form.
  Bytes write(const OpenTable& open, const K& key) const {
    if constexpr (is_converted) {
      if (open.is_origin()) {
        const std::optional<Old> old = old_key(key);
        return old ? stored_key<Old>(encode_key(*old), open.is_recorded()) : Bytes();
      }
    }
    return stored_key<K>(encode_key(key), open.is_recorded());
  }
  K read(const OpenTable& open, std::string_view bytes) const {
    if constexpr (is_converted) {
      if (open.is_origin()) return read_old(bytes, open.is_recorded());
    }
    return read_stored_key<K>(open.name(), bytes, open.is_recorded());
  }

  /// Encodes the first parts of a key.
  template <class... Parts>
  KeyStart encoded(const OpenTable& open, const Parts&... parts) const {
    if constexpr (is_converted && sizeof...(Parts) > 0) {
      if (open.is_origin()) return old_start(open, std::index_sequence_for<Parts...>(), parts...);
    }
    return key_start<K, false>(parts...);
  }
  /// Like encoded(), but a whole key gets its stored form, so that it can limit a range.
  template <class... Parts>
  KeyStart bound(const OpenTable& open, const Parts&... parts) const {
    KeyStart start = encoded(open, parts...);
    if (start.is_whole) start.bytes = stored_key<K>(std::move(start.bytes), open.is_recorded());
    return start;
  }

 private:
  /// Converts a bound for the origin. That is only possible if old and new keys sort alike, and the old type can hold the parts.
  template <std::size_t... I, class... Parts>
  KeyStart old_start(const OpenTable& open, std::index_sequence<I...>, [[maybe_unused]] const Parts&... parts) const {
    if constexpr (Origin::template keeps_order<K>()) {
      if constexpr (sizeof...(Parts) == 1 && (std::is_same_v<Parts, K> && ...)) {
        if (const std::optional<Old> old = old_key(parts...)) return key_start<Old, false>(*old);
      } else {
        const std::tuple<PartOf<I, KeyParts<K>>...> given{key_part<PartOf<I, KeyParts<K>>>(parts)...};
        const auto old = copied_by_names<false, std::tuple<PartOf<I, KeyParts<Old>>...>>(given);
        if (encode_value(old) == encode_value(given)) return key_start<Old, false>(std::get<I>(old)...);
      }
    }
    open.refuse_bound();
  }
};

}  // namespace flotilla::detail
