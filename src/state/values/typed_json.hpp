// Converts values and keys of the stored schema's types for those who lack the C++ types (docs/http.md#typed-rows).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "flotilla/types.hpp"
#include "state/values/type_tree.hpp"

namespace flotilla::state {

/// Returns a JSON string, or the form for bytes that are no text.
using QuoteText = std::string (*)(std::string_view bytes);

/// Returns an encoded value as JSON with the names of its fields; nullopt if it is not of this type.
std::optional<std::string> json_of_value(const TypeTree& type, std::string_view value, QuoteText quote);

struct KeyBeginning {
  Bytes bytes;
  bool is_whole = false;
};
/// Returns the key for an encoded value, which may have only the first fields of the type, or be the first field itself.
/// nullopt if it is none of these. `is_last`: nothing follows the key, unlike in an index.
std::optional<KeyBeginning> key_of_value(const TypeTree& type, std::string_view value, bool is_last);

}  // namespace flotilla::state
