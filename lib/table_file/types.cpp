#include "table_file/types.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "encoding/meaning.hpp"
#include "encoding/scalar.hpp"
#include "flotilla/detail/runtime_types.hpp"
#include "flotilla/detail/value_text.hpp"

namespace flotilla::table_file {
namespace {

/// A row may be nested ValueReader::depth_max levels deep, so this leaves room for objects and a text together.
constexpr unsigned type_depth_max = 12;

const std::map<std::string_view, std::string_view>& short_names() {
  static const std::map<std::string_view, std::string_view> names{{"blob", "text{blob}"},
                                                                  {"date", "date(i32)"},
                                                                  {"duration", "duration1/1000000(i64)"},
                                                                  {"time", "time1/1000000(i64)"},
                                                                  {"uuid", "array16{uuid}(u8)"}};
  return names;
}

/// Removes the text before the first of these signs, and returns it without spaces around it.
std::string_view take_until(std::string_view& rest, std::string_view signs) {
  const std::string_view word = rest.substr(0, rest.find_first_of(signs));
  rest.remove_prefix(word.size());
  return detail::trimmed(word);
}

/// Replaces the short names in a type. A malformed text stays malformed.
std::string in_long_form(std::string_view rest) {
  std::string text;
  while (!rest.empty()) {
    const std::string_view word = take_until(rest, "(),:");
    if ((word == "decimal" || word == "enum") && rest.starts_with('(')) {
      text += word == "enum" ? "u8{" : "i64{scale=";
      for (int number = 0; !rest.empty() && rest[0] != ')'; ++number) {
        rest.remove_prefix(1);
        if (word == "enum") text += fmt::format("{}{}=", number == 0 ? "" : ";", number);
        text += take_until(rest, word == "enum" ? ",)" : ")");
      }
      text += rest.empty() ? "" : "}";
    } else {
      const auto known =
          rest.starts_with(':') || rest.starts_with('(') ? short_names().end() : short_names().find(word);
      text.append(known == short_names().end() ? word : known->second).append(rest.substr(0, 1));
    }
    rest.remove_prefix(rest.empty() ? 0 : 1);
  }
  return text;
}

bool is_enumeration(const TypeTree& type) {
  std::set<std::string_view> seen;
  return std::ranges::all_of(type.names, [&](const auto& one) {
    const auto& [number, name] = one;
    const bool fits = number >= type.least() && std::cmp_less_equal(number, type.largest());
    return fits && name.find_first_of("{=\" ") == std::string::npos && !name.empty() &&
           !encoding::integer_of_text(name) && seen.insert(name).second;
  });
}

/// The parser of types also accepts texts that no C++ type has, such as `text7`.
bool is_supported(const TypeTree& type, unsigned depth) {
  const std::string& kind = type.kind;
  const std::string text = encoding::meaning_of(type);
  if (type.is_integer() && text.starts_with(kind + std::to_string(type.count())))
    return type.scale ? text == fmt::format("i64{{scale={}}}", *type.scale)
                      : is_enumeration(type) && !type.is_uuid && !type.is_blob && !type.is_multi;
  if (kind == "time" || kind == "duration")
    return text == kind + type.number + "(i64)" && type.number.starts_with("1/") && encoding::Scalar(type).tick() != 0;
  if (kind == "optional" || kind == "list" || kind == "set" || kind == "map" || kind == "struct" || kind == "tuple") {
    const auto is_part_supported = [depth](const TypeTree& part) {
      return part.field.find_first_of("{}") == std::string::npos && is_supported(part, depth + 1);
    };
    return depth < type_depth_max && text.starts_with(kind + "(") &&
           std::ranges::all_of(type.parts, is_part_supported) &&
           ((kind != "set" && kind != "map") || can_be_key(type.parts[0]));
  }
  return text == "bool" || text == "text" || text == "f32" || text == "f64" ||
         std::ranges::any_of(short_names(), [&](const auto& name) { return name.second == text; });
}

}  // namespace

TypeTree type_in(JsonView value, unsigned depth) {
  if (depth > type_depth_max)
    throw Mistake(value, fmt::format("this type is more than {} levels deep", type_depth_max));
  if (value.is_object()) {
    TypeTree structure{{}, "struct", {}, {}};
    const Object fields(value, "the structure");
    for (const Object::Member& field : fields.members()) {
      if (field.name.empty() || field.name.find_first_of(std::string_view("{}#\0", 4)) != std::string::npos)
        throw Mistake(field.label, "the name of a field must not be empty, or contain braces or #");
      structure.parts.push_back(type_in(field.value, depth + 1));
      structure.parts.back().field = field.name;
    }
    return structure;
  }
  const std::string given = text_in(value, "a type");
  const std::string text = in_long_form(given);
  Result<TypeTree> type = detail::runtime_type(text);
  if (type && encoding::meaning_of(*type) == text && is_supported(*type, depth)) return std::move(*type);
  throw Mistake(value, quoted_name(given) +
                           " is no type. The types are bool, i8 to i64, u8 to u64, f32, f64, text, blob, uuid, date, "
                           "time, duration, decimal(PLACES), enum(NAME, ...), optional(T), list(T), set(KEY), "
                           "map(KEY, T), tuple(T, ...) and struct(NAME: T, ...)");
}

bool can_be_key(const TypeTree& type) {
  if (type.kind == "list" || type.kind == "set" || type.kind == "map") return false;
  return !(type.has_fields() && type.parts.empty()) && std::ranges::all_of(type.parts, can_be_key);
}

bool fits_into(const TypeTree& narrow, const TypeTree& wide, bool is_key) {
  if (encoding::meaning_of(narrow) == encoding::meaning_of(wide)) return true;
  if (!is_key && wide.kind == "optional" && narrow.kind != "optional") return fits_into(narrow, wide.parts[0], is_key);
  if (!is_key && narrow.kind == "f" && wide.kind == "f") return narrow.count() <= wide.count();
  const auto is_plain = [](const TypeTree& type) { return type.is_integer() && type.names.empty() && !type.scale; };
  if (is_plain(narrow) && is_plain(wide)) return wide.least() <= narrow.least() && wide.largest() >= narrow.largest();
  const auto part_fits = [is_key](const TypeTree& one, const TypeTree& other) {
    return one.field == other.field && fits_into(one, other, is_key);
  };
  return !narrow.parts.empty() && narrow.kind == wide.kind && narrow.number == wide.number &&
         std::ranges::equal(narrow.parts, wide.parts, part_fits);
}

std::size_t position_in(const TypeTree& structure, std::string_view field) {
  return static_cast<std::size_t>(std::ranges::find(structure.parts, field, &TypeTree::field) -
                                  structure.parts.begin());
}

}  // namespace flotilla::table_file
