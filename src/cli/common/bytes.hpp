// Keys and values as text.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "encoding/text.hpp"
#include "flotilla/command.hpp"
#include "flotilla/write.hpp"

namespace flotilla::cli {

/// Longer texts are cut off where a line shows several of them.
inline constexpr std::size_t shown_bytes_max = 100;

/// Returns a text as it is, and other bytes as \xHH.
std::string text_or_escaped(std::string_view bytes);

/// Escapes all control characters except line ends and tabs, as JSON does. A terminal may act even on those that JSON
/// allows in a string.
std::string without_controls(std::string_view text);

/// Whether this program has a typed command with this label.
bool is_typed(const Commands& commands, std::string_view label);

/// Cuts a long text off, and then names the size of the value that it stands for.
std::string cut_json(const std::string& json, std::size_t bytes_max, std::size_t value_bytes);
/// Returns an argument or a result in quotes, or as JSON if it is `typed`. Long ones are cut off.
std::string value_text(std::string_view bytes, bool typed, std::size_t bytes_max);

using encoding::end_of_prefix;

/// Says what a write did. Texts of more than `bytes_max` bytes are cut off.
std::string write_text(Write::Operation operation, std::string_view table, std::string_view key, std::string_view value,
                       std::size_t bytes_max);

}  // namespace flotilla::cli
