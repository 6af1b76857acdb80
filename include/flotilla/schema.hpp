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

#include <cstddef>
#include <limits>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "flotilla/encoding.hpp"

namespace flotilla {

/// Returns the schema of T, which must be a type that encoding.hpp supports. `depth` is its nesting level.
template <class T>
std::string schema_of(unsigned depth = 0);

namespace detail {

/// A structure may contain itself, so types are not described below this depth.
inline constexpr unsigned schema_depth_max = 5;

/// Collects what a list or a structure consists of.
struct SchemaParts {
  std::string schemas, names, needed;

  /// Returns whether the part may be missing.
  template <class T>
  bool add(unsigned depth, std::string_view name = {}) {
    const std::string quoted = name.empty() ? "" : '"' + std::string(name) + '"';
    if (!schemas.empty()) schemas += ',';
    schemas += (quoted.empty() ? "" : quoted + ':') + schema_of<T>(depth);
    if (IsOptional<T>) return true;
    if (!needed.empty()) needed += ',';
    needed += quoted;
    return false;
  }
};

template <class... T>
std::string list_schema(std::type_identity<std::tuple<T...>>, unsigned depth) {
  if (sizeof...(T) == 0) return R"({"type":"array","maxItems":0})";
  SchemaParts parts;
  std::size_t next = 0;
  std::size_t least = 0;
  ((++next, least = parts.add<T>(depth + 1) ? least : next), ...);
  return R"({"type":"array","prefixItems":[)" + parts.schemas + R"(],"minItems":)" + std::to_string(least) +
         R"(,"maxItems":)" + std::to_string(sizeof...(T)) + "}";
}

template <class... T>
std::string variant_schema(Alternatives<std::variant<T...>>, unsigned depth) {
  std::string all;
  std::size_t position = 0;
  for (const std::string& one : {schema_of<T>(depth + 1)...}) {
    all += position == 0 ? "" : ",";
    all += R"({"type":"array","prefixItems":[{"const":)" + std::to_string(position++) + "}," + one +
           R"(],"minItems":2,"maxItems":2})";
  }
  return R"({"anyOf":[)" + all + "]}";
}

template <class Structure, class... T>
std::string object_schema(std::type_identity<std::tuple<T...>>, unsigned depth) {
  constexpr auto names = names_of_fields<Structure>();
  SchemaParts parts;
  std::size_t next = 0;
  (parts.add<T>(depth + 1, names[next++]), ...);
  return R"({"type":"object","properties":{)" + parts.schemas + R"(},"required":[)" + parts.needed +
         R"(],"additionalProperties":false})";
}

}  // namespace detail

template <class T>
std::string schema_of(unsigned depth) {
  if (depth > detail::schema_depth_max) return "{}";
  if constexpr (std::is_void_v<T>) {
    return R"({"type":"null"})";
  } else if constexpr (detail::HasOwnText<T>) {
    return R"({"type":"string"})";
  } else if constexpr (detail::IsConverted<T>) {
    return schema_of<detail::StoredAs<T>>(depth);
  } else if constexpr (detail::IsVariant<T>) {
    return detail::variant_schema(detail::Alternatives<T>(), depth);
  } else if constexpr (std::is_same_v<T, bool>) {
    return R"({"type":"boolean"})";
  } else if constexpr (std::is_enum_v<T>) {
    return schema_of<std::underlying_type_t<T>>(depth);
  } else if constexpr (std::is_integral_v<T>) {
    return R"({"type":"integer","minimum":)" + std::to_string(std::numeric_limits<detail::Portable<T>>::min()) +
           R"(,"maximum":)" + std::to_string(std::numeric_limits<detail::Portable<T>>::max()) + "}";
  } else if constexpr (std::is_floating_point_v<T>) {
    return R"({"type":"number"})";
  } else if constexpr (detail::IsText<T>) {
    return R"({"$ref":"#/components/schemas/Text"})";
  } else if constexpr (detail::IsDuration<T>) {
    return schema_of<typename T::rep>(depth);
  } else if constexpr (detail::IsTime<T>) {
    return schema_of<typename T::rep>(depth);
  } else if constexpr (detail::IsOptional<T>) {
    return R"({"anyOf":[)" + schema_of<typename T::value_type>(depth) + R"(,{"type":"null"}]})";
  } else if constexpr (detail::IsMap<T>) {
    return R"({"type":"object","additionalProperties":)" + schema_of<typename T::mapped_type>(depth + 1) + "}";
  } else if constexpr (detail::IsSequence<T>) {
    return R"({"type":"array","items":)" + schema_of<typename T::value_type>(depth + 1) + "}";
  } else if constexpr (detail::IsTuple<T>) {
    return detail::list_schema(std::type_identity<decltype(std::tuple_cat(std::declval<T>()))>(), depth);
  } else if constexpr (detail::HasFieldNames<T>) {
    return detail::object_schema<T>(std::type_identity<detail::FieldTypes<T>>(), depth);
  } else {
    return detail::list_schema(std::type_identity<detail::FieldTypes<T>>(), depth);
  }
}

}  // namespace flotilla
