// Reads the literals of PostgreSQL and Python within a cell. The message of an InputError has no subject here, because
// the caller puts the cell before it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace flotilla::detail::rows {

/// Whether the text has backslashes, and each begins an escape that PostgreSQL's COPY or jq's @tsv writes.
bool looks_escaped(std::string_view text);
/// Whether COPY or @tsv may have written a file with this beginning, because every backslash in it begins one of their
/// escapes.
bool has_only_escapes(std::string_view beginning);
std::string without_escapes(std::string_view text);
/// Decodes a PostgreSQL bytea such as \x00ff. The prefix \x is optional.
std::optional<std::string> bytes_of_bytea(std::string_view text);
/// Turns an array such as {1,"a b",NULL}, or a row such as (1,"a b",), into a JSON array of strings and nulls. nullopt if it is
/// neither.
std::optional<std::string> json_of_postgres(std::string_view text);
/// Rewrites the repr() of a Python list, tuple or dict as JSON, and with `is_set` also that of a set. The result is not
/// checked, and may be invalid.
std::string json_of_python(std::string_view text, bool is_set);

}  // namespace flotilla::detail::rows
