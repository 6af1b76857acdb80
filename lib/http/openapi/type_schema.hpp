// Describes the JSON of typed rows, arguments and results with JSON Schema, within an OpenAPI document.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "encoding/value.hpp"

namespace flotilla::http {

using encoding::Json;

/// `kind` is a part of the components, such as "schemas".
Json reference_to(std::string_view kind, std::string_view name);
Json any_of_schemas(std::initializer_list<Json> schemas);
/// Describes an array that has one value for each of these schemas.
Json tuple_schema(Json schemas);

/// Adds a schema to the components, and returns a reference to it. If the name is taken, a number is appended.
Json add_component(Json& document, std::string name, Json schema);

/// Describes a type, which is given as its text. A structure that contains itself becomes a component, named after `owner`.
Json type_schema(Json& document, std::string_view type, const std::string& owner);

}  // namespace flotilla::http
