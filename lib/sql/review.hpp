// SQLite compares any text with any number, and forgets the collation of a column in a function such as max(). A virtual table
// learns of neither. So this reads the expressions of a statement that SQLite has accepted, and follows their types.
//
// It knows no scopes: a name with different meanings has an unknown type. If it meets syntax that it does not know, it finds nothing.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/relation.hpp"

namespace flotilla::sql {

/// Takes the name of a notation and a value, and returns Notation::sort_key().
inline constexpr const char* sort_key_function = "flotilla_sort_key";

/// Whether a parameter is the text of a JSON array. A review depends only on this, and on the type.
bool is_json_array(const Value& parameter);

/// Throws if the statement has a mistake. Returns it with that function around the operands that have lost their collation.
/// `samples` are values of its plain tables, whose JSON tells which fields are strings.
std::string reviewed(std::string_view wording, std::span<const Relation* const> relations,
                     std::span<const Value> parameters, std::span<const std::string_view> samples);

}  // namespace flotilla::sql
