// A type of the stored schema, parsed from its text (src/state/FORMAT.md#types). Applications must not use this.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/types.hpp"

namespace flotilla::detail {

struct TypeTree {
  std::string field;   ///< its name, if it is a field
  std::string kind;    ///< such as "i", "array" or "duration"
  std::string number;  ///< what follows the kind, such as "64" or "1/1000"
  std::vector<TypeTree> parts;
  // Only in a text with notes:
  std::map<std::int64_t, std::string> names = {};  ///< of the enumerators or alternatives, by their numbers
  bool is_multi = false;                           ///< a map or a set may have a key several times
  bool is_uuid = false;                            ///< the array is a model::Uuid
  std::optional<unsigned> scale = {};              ///< the integer is a model::Decimal with this many places
  bool is_blob = false;                            ///< the text is a model::Blob
  bool is_nullable = false;                        ///< the tuple is a model::Nullable
  std::optional<Bytes> initial = {};               ///< a value of the structure whose fields have their defaults

  /// Returns nullopt if the text is malformed.
  static std::optional<TypeTree> parse(std::string_view text);

  /// The bits of a number, the size of an array, or how many structures an `outer` skips.
  std::size_t count() const;
  bool is_integer() const { return kind == "i" || kind == "u"; }
  /// The range of an integer.
  std::uint64_t largest() const { return UINT64_MAX >> (64 - count() + (kind == "i" ? 1 : 0)); }
  std::int64_t least() const { return kind == "i" ? -static_cast<std::int64_t>(largest()) - 1 : 0; }
  /// Whether a value is stored as a plain number, whose type is parts[0].
  bool is_wrapped_number() const { return kind == "date" || kind == "time" || kind == "duration"; }
  /// Whether a value has one field for each of the parts.
  bool has_fields() const { return kind == "struct" || kind == "named" || kind == "tuple"; }
  /// Whether a key of this type is only a text, which may be empty.
  bool is_one_text() const { return kind == "text" || (has_fields() && parts.size() == 1 && parts[0].is_one_text()); }
  /// The same type as flotilla/detail/type_info.hpp describes it.
  std::string shape() const;
  /// Returns a key of a recorded table as the value of the same type; nullopt if it is not of this type.
  std::optional<Bytes> value_of_key(std::string_view key) const;
};

/// The structures and tuples around a value, the innermost first.
struct TypesAround {
  const TypeTree& type;
  const TypesAround* next;
};
/// Returns the enclosing type to which a recursive reference (the kind `outer`) refers; nullptr if there is none.
inline const TypesAround* target_of(const TypeTree& outer, const TypesAround* around) {
  for (std::size_t left = outer.count(); left > 0 && around != nullptr; --left) around = around->next;
  return around;
}

/// Returns an encoded value as JSON (docs/values.md); nullopt if it is not of this type.
std::optional<std::string> json_of_value(const TypeTree& type, std::string_view value);
/// Does the same for the result of a function or a route, in which the cursor of a page becomes a text that fits into a URL.
std::optional<std::string> json_of_result(const TypeTree& type, std::string_view value);

/// Where no type says that a string is a number, NaN and the infinities are shown as these eight bytes. They are invalid UTF-8, and so become {"base64": "..."}.
Bytes bytes_of_non_finite(double value);
/// The reverse of bytes_of_non_finite(). Returns nullopt for any other bytes.
std::optional<double> non_finite_of_bytes(std::string_view bytes);

}  // namespace flotilla::detail
