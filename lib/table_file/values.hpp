// Encodes the values and keys of a table file's types exactly as encoding.hpp and keys.hpp encode their C++ counterparts.
//
// The functions throw a std::runtime_error if a value is not of its type.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "flotilla/detail/type_tree.hpp"
#include "flotilla/types.hpp"

namespace flotilla::table_file {

/// The encoding of an empty optional.
inline constexpr std::string_view no_value = "\xc0";

enum class Form : std::uint8_t {
  stored,
  wrapped,   ///< an integer that is too large wraps around, as it does in a program that has only the narrow type
  complete,  ///< a structure keeps the empty optionals at its end
};

/// Decodes a value and encodes it again. That sorts sets and maps, and gives each number its one encoding.
Bytes recoded(const detail::TypeTree& type, std::string_view value, Form form = Form::stored);
/// Returns the value that C++ gives a variable of this type without an initializer.
Bytes zero_of(const detail::TypeTree& type);

/// Returns the encoded elements of a list or a structure.
std::vector<std::string_view> elements_of(std::string_view value);
/// Does the same, and adds the empty optionals that were left out.
std::vector<std::string_view> fields_of(const detail::TypeTree& structure, std::string_view value);

/// Returns a value as a part of a key. `is_last`: nothing follows it.
Bytes key_part_of(const detail::TypeTree& type, std::string_view value, bool is_last);
/// These two convert between a value and the key under which a recorded table stores it.
Bytes stored_key_of(const detail::TypeTree& type, std::string_view value);
Bytes value_of_stored_key(const detail::TypeTree& type, std::string_view key);

}  // namespace flotilla::table_file
