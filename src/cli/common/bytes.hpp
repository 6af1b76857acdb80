// Keys and values as text.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "encoding/text.hpp"
#include "flotilla/command.hpp"
#include "flotilla/model/functions.hpp"
#include "flotilla/write.hpp"

namespace flotilla::cli {

/// Longer texts are cut off where a line shows several of them.
inline constexpr std::size_t shown_bytes_max = 100;

/// Returns a text as it is, and other bytes as \xHH.
std::string text_or_escaped(std::string_view bytes);

/// Escapes all control characters except line ends and tabs, as JSON does. A terminal may act even on those that JSON
/// allows in a string.
std::string without_controls(std::string_view text);

/// Returns the types that this program declares for the command with this label. One that it lacks has none.
model::Function function_of(const Commands& commands, std::string_view label);

/// Cuts a long text off, and then names the size of the value that it stands for.
std::string cut_json(const std::string& json, std::size_t bytes_max, std::size_t value_bytes);
/// These return an argument or a result in quotes, or as JSON if the function is typed. Long ones are cut off.
std::string argument_text(const model::Function& function, std::size_t position, std::string_view bytes,
                          std::size_t bytes_max);
std::string result_text(const model::Function& function, std::string_view bytes, std::size_t bytes_max);

using encoding::end_of_prefix;

/// Says what a write did. Texts of more than `bytes_max` bytes are cut off.
std::string write_text(Write::Operation operation, std::string_view table, std::string_view key, std::string_view value,
                       std::size_t bytes_max);
/// Does the same, but shows the key and the row as JSON if the program declares their table.
std::string write_text(const Commands& commands, const Write& write, std::size_t bytes_max);

}  // namespace flotilla::cli
