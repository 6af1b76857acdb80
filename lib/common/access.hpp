// Compares the tokens and passwords that clients send.
#pragma once

#include <string_view>

namespace flotilla {

/// Compares secrets. Takes the same time wherever the two differ.
bool is_equal_secret(std::string_view left, std::string_view right);

}  // namespace flotilla
