// Converts values and keys of the stored schema's types for those who lack the C++ types (docs/http.md#typed-rows).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "encoding/type_tree.hpp"
#include "encoding/typed_value.hpp"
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
/// The same for a word of a command line or a URL.
Result<KeyBeginning> key_of_word(const TypeTree& type, std::string_view word, bool is_last);

/// Appends the next value as JSON. Returns false if it is not of the type.
bool append_json(const TypePlace& place, ValueReader& in, detail::JsonStyle style, std::string& out);
/// Replaces each model::Decimal and model::Uuid in a value by its text, for outputs that know no types.
Bytes with_own_texts(const TypeTree& type, const Bytes& value);

}  // namespace flotilla::encoding
