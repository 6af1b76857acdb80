// Describes C++ types to programs in other languages, with a JSON Schema (https://json-schema.org) of how they are
// encoded (encoding.hpp). The HTTP server shows the schemas of typed commands.
//
//   #include <iostream>
//   #include <optional>
//   #include <vector>
//   #include <flotilla/schema.hpp>
//
//   std::cout << "schema: " << flotilla::schema_of<std::vector<std::optional<bool>>>() << "\n";
//
// A string is described by a reference to `Text`, because it may hold bytes that are not text; see docs/http.md.
#pragma once

#include <string>

#include "flotilla/detail/type_info.hpp"

namespace flotilla {

/// Returns the schema of T, which must be a type that encoding.hpp supports. `depth` is its nesting level.
template <class T>
std::string schema_of(unsigned depth = 0) {
  return detail::json_schema(detail::type_info<T>(), depth);
}

}  // namespace flotilla
