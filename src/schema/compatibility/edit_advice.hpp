// Finds the edits of flotilla/model/edits.hpp that turn the stored rows into those of a program, so that an error can print them.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/type_tree.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

inline constexpr std::string_view advice_on_layouts =
    "A row may gain optional fields at its end. This change needs a model::layout()";
inline constexpr std::string_view advice_on_file_rows =
    "A row may gain optional fields at its end. A table file cannot express this change. "
    "Export the rows and import them into a new table, or declare a model::layout() in C++";
inline constexpr std::string_view advice_on_file_parts =
    R"(To change a part, give it a new name, and keep the old one as it was, with "dropped": true)";

/// Returns a C++ type that is stored like this one; nullopt if only the program knows its name.
std::optional<std::string> spelling_of(const detail::TypeTree& type);

/// Whether a field of the program reads a stored one without an edit.
using FieldFits = std::function<bool(const detail::TypeTree& stored, const detail::TypeTree& own)>;

/// Says what to declare. `format` is the one that the program has for the stored rows, whose type with notes is `meaning`.
std::string advice_on_edits(const detail::TableDeclaration& table, const detail::FormatDeclaration& format,
                            const StoredTable& stored, std::string_view meaning, const FieldFits& fits);

}  // namespace flotilla::state
