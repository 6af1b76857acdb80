// The notations of PostgreSQL and Python within a cell. The text of a Misfit continues a sentence about the cell.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace flotilla::detail::rows {

/// Whether the text has backslashes, and each begins an escape that PostgreSQL's COPY or jq's @tsv writes.
bool looks_escaped(std::string_view text);
/// Whether one of them may have written a file that begins so.
bool has_only_escapes(std::string_view beginning);
std::string without_escapes(std::string_view text);
/// Decodes a bytea such as \x00ff, or the same without its first two letters.
std::optional<std::string> bytes_of_hex(std::string_view text);
/// Turns an array such as {1,"a b",NULL}, or a row such as (1,"a b",), into a JSON array of strings and nulls. nullopt if it is
/// neither.
std::optional<std::string> json_of_postgres(std::string_view text);
/// Rewrites what repr() makes of a list, a tuple or a dict, and with `is_set` of a set. The result may be no JSON.
std::string json_of_python(std::string_view text, bool is_set);

}  // namespace flotilla::detail::rows
