// Converts values and keys of the stored schema's types for those who lack the C++ types (docs/http.md#typed-rows).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "encoding/type_tree.hpp"
#include "flotilla/types.hpp"

namespace flotilla::encoding {

using detail::TypeTree;

struct KeyBeginning {
  Bytes bytes;
  bool is_whole = false;
};
/// Returns the key for an encoded value, which may have only the first fields of the type, or be the first field itself.
/// nullopt if it is none of these. `is_last`: nothing follows the key, unlike in an index.
std::optional<KeyBeginning> key_of_value(const TypeTree& type, std::string_view value, bool is_last);

}  // namespace flotilla::encoding
