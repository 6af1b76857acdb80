// The types of a table file. They are those of the stored schema (src/state/FORMAT.md#types), and some have short names.
#pragma once

#include <cstddef>
#include <string_view>

#include "flotilla/detail/type_tree.hpp"
#include "table_file/source.hpp"

namespace flotilla::table_file {

using detail::TypeTree;

/// Reads a type from its text, or a structure from an object with its fields. Throws a Mistake.
TypeTree type_in(JsonView value, unsigned depth = 0);

/// Whether values of this type have an order, as is_key() in keys.hpp decides for C++.
bool can_be_key(const TypeTree& type);
/// Whether the types are the same, except that integers may be wider in the second.
bool fits_into(const TypeTree& narrow, const TypeTree& wide, bool is_key);
/// Returns the number of fields if none has this name.
std::size_t position_in(const TypeTree& structure, std::string_view field);

}  // namespace flotilla::table_file
