#include "http/openapi/type_schema.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "encoding/scalar.hpp"

namespace flotilla::http {
namespace {

Json array_schema(Json items) {
  return {{"type", "array"}, {"items", std::move(items)}};
}

/// Returns the schema of the string form of such a value, or null if the value has no string form.
Json string_schema(const encoding::Scalar& scalar) {
  using Kind = encoding::Scalar::Kind;
  const auto with = [](const char* name, Json value) { return Json{{"type", "string"}, {name, std::move(value)}}; };
  Json names = Json::array();
  for (const auto& name : scalar.type().names) names.push_back(name.second);
  switch (scalar.kind()) {
    case Kind::integer: return scalar.bits() == 64 ? with("pattern", "^-?[0-9]+$") : Json();
    case Kind::floating: return with("enum", {"NaN", "Infinity", "-Infinity"});
    case Kind::enumeration: return with("enum", names);
    case Kind::decimal:
      return with("pattern", fmt::format(R"(^-?[0-9]+(\.[0-9]{{0,{}}})?$)", scalar.type().scale.value_or(0)));
    case Kind::date:
    case Kind::time: return with("format", scalar.tick() % encoding::day_nanoseconds == 0 ? "date" : "date-time");
    case Kind::duration: return with("format", "duration");
    case Kind::uuid: return with("format", "uuid");
    default: return {};
  }
}

/// The JSON of a blob looks like that of a structure, but a client should give it a form of its own.
Json with_cpp_type(Json schema, const detail::TypeTree& type) {
  if (type.is_blob) schema["x-flotilla-type"] = "blob";
  return schema;
}

class SchemaWriter {
 public:
  SchemaWriter(Json& document, const std::string& owner) : document_(document), owner_(owner) {}

  Json describe(const detail::TypeTree& type, const detail::TypesAround* around) {
    const encoding::Scalar scalar(type);
    Json text = scalar.is_optional() ? Json() : string_schema(scalar);
    if (text.is_null()) return with_cpp_type(describe_by_kind(type, around), type);
    const bool is_number =
        scalar.kind() == encoding::Scalar::Kind::integer || scalar.kind() == encoding::Scalar::Kind::floating;
    return is_number ? any_of_schemas({describe_by_kind(type, around), text}) : text;
  }

 private:
  Json describe_by_kind(const detail::TypeTree& type, const detail::TypesAround* around) {
    const std::string_view kind = type.kind;
    if (type.is_integer()) return {{"type", "integer"}, {"minimum", type.least()}, {"maximum", type.largest()}};
    if (kind == "bool") return {{"type", "boolean"}};
    if (kind == "f") return {{"type", "number"}};
    if (type.is_blob) return reference_to("schemas", "Blob");
    if (kind == "text" || kind == "bytes") return reference_to("schemas", "Text");
    if (kind == "outer") return refer_back(detail::target_of(type, around));
    if (type.has_fields()) return describe_fields({type, around});
    Json parts = Json::array();
    for (const detail::TypeTree& part : type.parts) parts.push_back(describe(part, around));
    if (kind == "optional") return any_of_schemas({parts[0], Json{{"type", "null"}}});
    if (kind == "map") return describe_map(type.parts[0], parts);
    if (kind == "variant") {
      for (std::size_t at = 0; at < parts.size(); ++at)
        parts[at] = tuple_schema(Json::array({Json{{"enum", Json::array({at})}}, parts[at]}));
      return {{"anyOf", parts}};
    }
    Json list = array_schema(parts[0]);
    if (kind == "array") list["minItems"] = list["maxItems"] = type.count();
    return list;
  }

  /// As a field of an object, a model::Nullable is its value or null.
  Json describe_field(const detail::TypeTree& field, const detail::TypesAround& object) {
    const detail::TypesAround here{encoding::Scalar(field).type(), &object};
    if (object.type.kind == "tuple" || !here.type.is_nullable) return describe(field, &object);
    Json schema = describe(here.type.parts[0], &here);
    schema["x-flotilla-type"] = "nullable";
    return schema;
  }

  static Json describe_map(const detail::TypeTree& key, const Json& pair) {
    Json pairs = array_schema(tuple_schema(pair));
    if (!key.is_integer() && (key.kind != "text" || key.is_blob)) return pairs;
    return any_of_schemas({Json{{"type", "object"}, {"additionalProperties", pair[1]}}, pairs});
  }

  /// Returns a reference to an enclosing structure, for a recursive type. The component is added empty, and
  /// describe_fields() fills it once it has described all fields.
  Json refer_back(const detail::TypesAround* target) {
    if (target == nullptr) return Json::object();
    Json& reference = references_[&target->type];
    if (reference.is_null()) reference = add_component(document_, owner_ + "_node", {});
    return reference;
  }

  Json describe_fields(const detail::TypesAround& here) {
    Json values = Json::array();
    for (const detail::TypeTree& part : here.type.parts) values.push_back(describe_field(part, here));
    if (here.type.kind == "tuple") return tuple_schema(std::move(values));
    Json object{{"type", "object"}, {"properties", Json::object()}, {"additionalProperties", false}};
    for (std::size_t at = 0; at < values.size(); ++at) {
      const detail::TypeTree& part = here.type.parts[at];
      object["properties"][part.field] = std::move(values[at]);
      if (part.kind != "optional") object["required"].push_back(part.field);
    }
    const auto reference = references_.find(&here.type);
    if (reference == references_.end()) return object;
    document_[Json::json_pointer(reference->second["$ref"].get<std::string>().substr(1))] = std::move(object);
    return reference->second;
  }

  Json& document_;
  const std::string& owner_;
  std::map<const detail::TypeTree*, Json> references_;  ///< to the structures that contain themselves
};

}  // namespace

Json reference_to(std::string_view kind, std::string_view name) {
  return {{"$ref", fmt::format("#/components/{}/{}", kind, name)}};
}

Json any_of_schemas(std::initializer_list<Json> schemas) {
  return {{"anyOf", Json::array_t(schemas)}};
}

Json tuple_schema(Json schemas) {
  if (schemas.empty()) return {{"type", "array"}, {"maxItems", 0}};
  const std::size_t size = schemas.size();
  return {{"type", "array"}, {"prefixItems", std::move(schemas)}, {"minItems", size}, {"maxItems", size}};
}

Json add_component(Json& document, std::string name, Json schema) {
  const auto is_special = [](char byte) {
    return (byte < '0' || byte > '9') && (byte < 'A' || byte > 'Z') && (byte < 'a' || byte > 'z');
  };
  std::ranges::replace_if(name, is_special, '_');
  Json& all = document["components"]["schemas"];
  std::string free = name;
  for (unsigned number = 2; all.contains(free); ++number) free = fmt::format("{}_{}", name, number);
  all[free] = std::move(schema);
  return reference_to("schemas", free);
}

Json type_schema(Json& document, std::string_view type, const std::string& owner) {
  const auto parsed = detail::TypeTree::parse(type);
  return parsed ? SchemaWriter(document, owner).describe(*parsed, nullptr) : Json::object();
}

}  // namespace flotilla::http
