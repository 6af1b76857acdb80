// Takes an encoded value apart, without decoding its parts.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "flotilla/detail/type_tree.hpp"

namespace flotilla::encoding {

using EncodedParts = std::vector<std::string_view>;

/// Returns the elements of a list, or those of a map with each key before its value. Returns nullopt for any other value, and for a
/// malformed one.
std::optional<EncodedParts> split_container(std::string_view value);
/// Does the same, but returns no elements in those cases.
EncodedParts encoded_parts(std::string_view value);

/// Returns one field from the parts of a structure. Returns no bytes for one that the value leaves out, such as an empty optional.
std::string_view encoded_field(const detail::TypeTree& type, std::size_t position, const EncodedParts& parts);

/// The encoding of an empty optional.
inline constexpr std::string_view encoded_nothing = "\xc0";

/// Visits each field of each structure in a value, at any depth. A field that the value leaves out is passed as encoded_nothing.
void each_field(const detail::TypeTree& type, std::string_view value,
                const std::function<void(const detail::TypeTree& field, std::string_view value)>& visit);

}  // namespace flotilla::encoding
