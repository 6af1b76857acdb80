// The type of a key or a row in the stored schema, parsed from its text (FORMAT.md#types).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/types.hpp"

namespace flotilla::state {

struct TypeTree {
  std::string field;   ///< its name, if it is a field
  std::string kind;    ///< such as "i", "array" or "duration"
  std::string number;  ///< what follows the kind, such as "64" or "1/1000"
  std::vector<TypeTree> parts;

  /// Returns nullopt if the text is malformed.
  static std::optional<TypeTree> parse(std::string_view text);

  /// Whether its parts lie one after the other.
  bool has_fields() const { return kind == "struct" || kind == "named" || kind == "tuple"; }
  /// Whether a key of this type is only a text, which may be empty.
  bool is_one_text() const { return kind == "text" || (has_fields() && parts.size() == 1 && parts[0].is_one_text()); }
  /// The same type as flotilla/shape.hpp describes it.
  std::string shape() const;
  /// Returns a key of a recorded table as the value of the same type; nullopt if it is not of this type.
  std::optional<Bytes> value_of_key(std::string_view key) const;
};

}  // namespace flotilla::state
