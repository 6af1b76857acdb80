// The text of a named token: "flt_", its name, "_", and 64 random hexadecimal digits.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace flotilla::client {

std::string new_token(std::string_view name);
/// Returns nullopt if the text is no such token.
std::optional<std::string_view> name_of_token(std::string_view text);

}  // namespace flotilla::client
