// Who may use a service on the port.
#pragma once

#include <string_view>

#include "flotilla/types.hpp"

namespace flotilla {

/// Compares secrets. Takes the same time wherever the two differ.
bool is_equal_secret(std::string_view left, std::string_view right);

/// Whether a client's address belongs to this machine.
bool is_this_machine(const Address& remote);

}  // namespace flotilla
