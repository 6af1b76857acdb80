// Derives the texts about a type from its TypeInfo. Members store and compare all but the JSON Schema, so they must not change.
#include "flotilla/detail/type_info.hpp"

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "encoding/type_writer.hpp"
#include "flotilla/detail/hex.hpp"

namespace flotilla::detail {
namespace {

using Kind = TypeInfo::Kind;

/// The tuples and structures around a type, the innermost first. A recursive type refers to one of them by its position.
struct Outer {
  const TypeInfo* type;
  const Outer* next;
};

std::optional<long long> position_among(const Outer* outer, const TypeInfo& type) {
  if (type.kind != Kind::structure && type.kind != Kind::named) return std::nullopt;
  for (long long position = 0; outer != nullptr; outer = outer->next, ++position) {
    if (outer->type == &type) return position;
  }
  return std::nullopt;
}

void write_initial(TypeWriter& out, const TypeInfo& type) try {
  if (type.initial != nullptr) out.note("initial=" + hex_of(type.initial()));
} catch (const std::logic_error&) {
  // A converted type may refuse to encode its default. A call that would need one is then refused.
}

void write_type(TypeWriter& out, const TypeInfo& type, const Outer* outer) {
  if (const auto position = position_among(outer, type)) return out.word("outer", *position);
  const Outer around{&type, outer};
  switch (type.kind) {
    case Kind::nothing: return;
    case Kind::boolean: return out.word("bool");
    case Kind::integer: return out.word(type.is_signed ? "i" : "u", type.number);
    case Kind::floating: return out.word("f", type.number);
    case Kind::text: return out.word("text");
    case Kind::enumeration:
      write_type(out, type.parts[0], outer);
      return out.enumerators(static_cast<int>(type.number), static_cast<int>(type.second), type.signatures[0]());
    case Kind::converted:
      if (type.own_text != nullptr) out.note_next(type.own_text());
      if (type.route_note != nullptr) out.note_next(type.route_note());
      return write_type(out, type.parts[0], outer);
    case Kind::date: out.word("date"); break;
    case Kind::duration: out.word("duration", type.number, type.second); break;
    case Kind::time: out.word("time", type.number, type.second); break;
    case Kind::optional: out.word("optional"); break;
    case Kind::array: out.word("array", type.number); break;
    case Kind::list: out.word("list"); break;
    case Kind::set: out.word("set"); break;
    case Kind::map: out.word("map"); break;
    case Kind::variant: {
      std::vector<const char*> signatures;
      for (std::size_t at = 0; at < type.parts.size; ++at)
        signatures.push_back(type.signatures[at] != nullptr ? type.signatures[at]() : "");
      out.word("variant");
      out.alternatives(signatures);
      break;
    }
    case Kind::tuple:
    case Kind::structure:
    case Kind::named:
      out.word(type.kind == Kind::tuple ? "tuple" : type.kind == Kind::named ? "named" : "struct");
      if (out.has_defaults()) write_initial(out, type);
      outer = &around;
  }
  if (type.repeats_keys) out.note("multi");
  out.open();
  for (std::size_t at = 0; at < type.parts.size; ++at) {
    if (type.names != nullptr) out.field(type.names[at]);
    write_type(out, type.parts[at], outer);
  }
  out.close();
}

std::string shape_text(const TypeInfo& type, const Outer* outer) {
  if (const auto position = position_among(outer, type)) return fmt::format("^{}:", *position);
  const Outer around{&type, outer};
  const bool encloses = type.kind == Kind::tuple || type.kind == Kind::structure || type.kind == Kind::named;
  std::string parts;
  for (std::size_t at = 0; at < type.parts.size; ++at) {
    if (type.kind == Kind::named) parts += fmt::format("{}:{}", type.names[at].size(), type.names[at]);
    parts += shape_text(type.parts[at], encloses ? &around : outer);
  }
  switch (type.kind) {
    case Kind::boolean: return "b";
    case Kind::integer: return type.is_signed ? fmt::format("i{}:", type.number - 1) : fmt::format("u{}:", type.number);
    case Kind::floating: return "f";
    case Kind::text: return "s";
    case Kind::enumeration: return type.parts[0].kind == Kind::boolean ? "u1:" : parts;
    case Kind::optional: return '?' + parts;
    case Kind::array: return fmt::format("a{}:{}", type.number, parts);
    case Kind::list:
    case Kind::set: return '*' + parts;
    case Kind::map: return (type.parts[0].kind == Kind::integer ? '#' : '{') + parts;
    case Kind::variant: return '[' + parts + ']';
    case Kind::tuple:
    case Kind::structure: return '(' + parts + ')';
    case Kind::named: return '<' + parts + '>';
    default: return parts;
  }
}

std::string integer_schema(const TypeInfo& type) {
  const std::uint64_t largest = UINT64_MAX >> (64 - type.number + (type.is_signed ? 1 : 0));
  const std::int64_t least = type.is_signed ? -static_cast<std::int64_t>(largest) - 1 : 0;
  return fmt::format(R"({{"type":"integer","minimum":{},"maximum":{}}})", least, largest);
}

/// For the types that have several parts. Optional parts may be missing, but in a list only at the end.
std::string schema_of_parts(const TypeInfo& type, unsigned depth) {
  std::vector<std::string> parts;
  std::vector<std::string> required;
  std::size_t least = 0;
  for (std::size_t at = 0; at < type.parts.size; ++at) {
    std::string part = json_schema(type.parts[at], depth + 1);
    if (type.kind == Kind::variant)
      part = fmt::format(R"({{"type":"array","prefixItems":[{{"const":{}}},{}],"minItems":2,"maxItems":2}})", at, part);
    if (type.kind == Kind::named) part = fmt::format(R"("{}":{})", type.names[at], part);
    parts.push_back(std::move(part));
    if (type.parts[at].kind == Kind::optional) continue;
    least = at + 1;
    if (type.kind == Kind::named) required.push_back(fmt::format(R"("{}")", type.names[at]));
  }
  if (type.kind == Kind::variant) return fmt::format(R"({{"anyOf":[{}]}})", fmt::join(parts, ","));
  if (type.kind == Kind::named) {
    return fmt::format(R"({{"type":"object","properties":{{{}}},"required":[{}],"additionalProperties":false}})",
                       fmt::join(parts, ","), fmt::join(required, ","));
  }
  if (parts.empty()) return R"({"type":"array","maxItems":0})";
  return fmt::format(R"({{"type":"array","prefixItems":[{}],"minItems":{},"maxItems":{}}})", fmt::join(parts, ","),
                     least, parts.size());
}

}  // namespace

std::string type_text(const TypeInfo& type) {
  TypeWriter out;
  write_type(out, type, nullptr);
  return out.take();
}

std::string meaning_text(const TypeInfo& type) {
  TypeWriter out(true);
  write_type(out, type, nullptr);
  return out.take();
}

std::string signature_text(const TypeInfo& type) {
  TypeWriter out(true, true);
  write_type(out, type, nullptr);
  return out.take();
}

std::string shape_of(TypeList types) {
  std::string shape;
  for (std::size_t at = 0; at < types.size; ++at) shape += shape_text(types[at], nullptr);
  return shape;
}

std::string json_schema(const TypeInfo& type, unsigned depth) {
  constexpr unsigned depth_max = 5;  // a structure may contain itself
  if (depth > depth_max) return "{}";
  if (type.own_text != nullptr) return R"({"type":"string"})";
  switch (type.kind) {
    case Kind::nothing: return R"({"type":"null"})";
    case Kind::boolean: return R"({"type":"boolean"})";
    case Kind::integer: return integer_schema(type);
    case Kind::floating: return R"({"type":"number"})";
    case Kind::text: return R"({"$ref":"#/components/schemas/Text"})";
    case Kind::enumeration:
    case Kind::converted:
    case Kind::date:
    case Kind::duration:
    case Kind::time: return json_schema(type.parts[0], depth);
    case Kind::optional: return R"({"anyOf":[)" + json_schema(type.parts[0], depth) + R"(,{"type":"null"}]})";
    case Kind::array:
    case Kind::list:
    case Kind::set: return R"({"type":"array","items":)" + json_schema(type.parts[0], depth + 1) + "}";
    case Kind::map: return R"({"type":"object","additionalProperties":)" + json_schema(type.parts[1], depth + 1) + "}";
    default: return schema_of_parts(type, depth);
  }
}

}  // namespace flotilla::detail
