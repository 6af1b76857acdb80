// Converts values and keys of the stored schema's types for code that lacks the C++ types (docs/http.md#typed-rows).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "encoding/type_tree.hpp"
#include "encoding/typed_value.hpp"
#include "flotilla/detail/key_parts.hpp"
#include "flotilla/types.hpp"

namespace flotilla::encoding {

using detail::KeyStart;
using detail::TypeTree;

/// Returns the key for an encoded value, which may have only the first fields of the type, or be the first field itself.
/// Returns nullopt if it is none of these. Set `is_last` if nothing follows the key. In an index, something does.
std::optional<KeyStart> key_of_value(const TypeTree& type, std::string_view value, bool is_last);
/// Does the same for an argument of a command line or a part of a URL.
Result<KeyStart> key_of_word(const TypeTree& type, std::string_view word, bool is_last);
/// Does the same for JSON, in which a text has its quotes and a number has none.
Result<KeyStart> key_of_json(const TypeTree& type, JsonView key, bool is_last);

/// Appends the next value as JSON. Returns false if it is not of the type.
bool append_json(const TypePlace& place, ValueReader& in, std::string& out);
/// Returns JSON with the stored numbers of enumerators, dates, times and durations. Commands in C and Python compute with this, so
/// logged entries depend on it. Nothing that leaves the process has this form.
std::optional<std::string> json_with_stored_numbers(const TypeTree& type, std::string_view value);
/// Replaces each enumerator, decimal, date, time, duration and UUID in a value by its text, for outputs that are not JSON.
Bytes with_own_texts(const TypeTree& type, const Bytes& value);

}  // namespace flotilla::encoding
