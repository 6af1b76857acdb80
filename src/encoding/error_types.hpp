// Shows the fields of typed errors with their names, for clients that lack the C++ types.
#pragma once

#include <optional>
#include <string>

#include "flotilla/detail/type_tree.hpp"
#include "flotilla/error.hpp"

namespace flotilla::encoding {

/// Returns a JSON object. The result is nullopt if the error is not typed, if this program has no type for it, or if two of its types
/// have that name and would show it differently. Thread: any.
std::optional<std::string> named_fields_of(const Error& error);

}  // namespace flotilla::encoding
