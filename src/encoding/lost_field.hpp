// Finds what a value has lost on its way through an older type and back.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/detail/type_tree.hpp"

namespace flotilla::encoding {

/// Returns the field of `old` that has become the field of `now` at this position. It has the same name, or else the
/// same position and a name that is gone. Returns nullptr for a new field.
const detail::TypeTree* former_field(const detail::TypeTree& now, std::size_t position, const detail::TypeTree& old);

/// Compares two encoded values of the type `now`, apart from the fields that `old` lacks. Returns the path of the first
/// field that differs, which is empty for a value without fields.
std::optional<std::string> lost_field(const detail::TypeTree& now, const detail::TypeTree& old,
                                      std::string_view written, std::string_view kept);

}  // namespace flotilla::encoding
