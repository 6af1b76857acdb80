#include "encoding/typed_json.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "encoding/text.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/keys.hpp"

namespace flotilla::encoding {
namespace {

using Around = detail::TypesAround;

/// Stands for a field that a program has added, but not yet recorded.
const TypeTree& any_type() {
  static const TypeTree any{.kind = "any"};
  return any;
}

/// Each function reads one value, and returns false if that is not of the type.
class JsonWriter {
 public:
  explicit JsonWriter(ValueReader& in) : in_(in) {}

  bool add(const TypeTree& type, const Around* around, std::string& out) {
    const std::string_view kind = type.kind;
    const auto is = [&](auto... kinds) { return kind == "any" || ((kind == kinds) || ...); };
    if (is("optional") && in_.nothing()) return out += "null", true;
    if (type.kind == "optional" || type.is_wrapped_number()) return add(type.parts[0], around, out);
    if (type.kind == "outer") {
      around = detail::target_of(type, around);
      return around != nullptr && add(around->type, around->next, out);
    }
    if (std::string_view text; is("text") && in_.text(text)) return out += json(text), true;
    if (bool value = false; is("bool") && in_.boolean(value)) return out += value ? "true" : "false", true;
    if (std::uint64_t value = 0; is("i", "u", "f") && in_.natural(value)) return out += std::to_string(value), true;
    if (std::int64_t value = 0; is("i", "f") && in_.integer(value)) return out += std::to_string(value), true;
    if (double value = 0; is("f") && in_.number(value)) return out += fraction(type, value), true;
    std::size_t size = 0;
    const bool is_map = is("map", "named") && in_.map(size);
    if (!is_map && !(is("struct", "tuple", "variant", "list", "set", "array") && in_.list(size))) return false;
    const Around here{type, around};
    const bool is_whole = type.has_fields()        ? add_fields(here, size, out)
                          : type.kind == "variant" ? size == 2 && add_variant(type, around, out)
                          : is_map                 ? add_map(type, around, size, out)
                                                   : add_list(type, around, size, out);
    in_.leave();
    return is_whole;
  }

 private:
  static const TypeTree& part_of(const TypeTree& type, std::size_t at) {
    return at < type.parts.size() ? type.parts[at] : any_type();
  }

  static std::string fraction(const TypeTree& type, double value) {
    if (!std::isfinite(value)) return json(detail::bytes_of_non_finite(value));
    if (value == 0 && std::signbit(value)) return "-0.0";  // parsers take -0 for an integer, which has no sign
    if (type.number != "32") return fmt::to_string(value);
    // Parsers round to a double first, so the shortest text of a float can end up at its neighbor.
    const auto small = static_cast<float>(value);
    const std::string text = fmt::to_string(small);
    return static_cast<float>(std::strtod(text.c_str(), nullptr)) == small ? text : fmt::to_string(value);
  }

  bool add_list(const TypeTree& type, const Around* around, std::size_t size, std::string& out) {
    out += '[';
    for (std::size_t at = 0; at < size; ++at) {
      if (!add(part_of(type, 0), around, out += at == 0 ? "" : ",")) return false;
    }
    out += ']';
    return true;
  }

  bool add_variant(const TypeTree& type, const Around* around, std::string& out) {
    std::uint64_t which = 0;
    return in_.natural(which) && add(part_of(type, which), around, out += fmt::format("[{},", which)) &&
           (out += ']', true);
  }

  /// Only texts and integers that differ can be the names in an object. Any other map becomes a list of pairs.
  bool add_map(const TypeTree& type, const Around* around, std::size_t size, std::string& out) {
    const TypeTree& key_type = part_of(type, 0);
    const bool has_numbers = key_type.is_integer();
    bool is_object = has_numbers || key_type.kind == "text" || type.kind == "any";
    std::vector<std::pair<std::string, std::string>> pairs;
    for (; size > 0; --size) {
      auto& [key, value] = pairs.emplace_back();
      if (!add(key_type, around, key) || !add(part_of(type, 1), around, value)) return false;
      is_object = is_object && (has_numbers || key.starts_with('"'));
    }
    is_object = is_object && !repeats_key(pairs);
    out += is_object ? '{' : '[';
    const char* comma = "";
    for (const auto& [key, value] : pairs) {
      out += std::exchange(comma, ",");
      out +=
          is_object ? fmt::format("{}:{}", has_numbers ? json(key) : key, value) : fmt::format("[{},{}]", key, value);
    }
    out += is_object ? '}' : ']';
    return true;
  }

  static bool repeats_key(const std::vector<std::pair<std::string, std::string>>& pairs) {
    std::vector<std::string_view> keys;
    for (const auto& pair : pairs) keys.emplace_back(pair.first);
    std::ranges::sort(keys);
    return std::ranges::adjacent_find(keys) != keys.end();
  }

  bool add_fields(const Around& here, std::size_t size, std::string& out) {
    const TypeTree& type = here.type;
    const bool is_tuple = type.kind == "tuple";
    std::vector<bool> is_present(type.parts.size());
    out += is_tuple ? '[' : '{';
    const char* comma = "";
    const auto begin_field = [&](std::string_view name) {
      out += std::exchange(comma, ",");
      if (is_tuple) return true;
      const std::string quoted = json(name);
      out += quoted + ':';
      return quoted.starts_with('"');
    };
    for (std::size_t position = 0; position < size; ++position) {
      std::string_view name;
      if (type.kind == "named" && !in_.text(name)) return false;
      const std::size_t at =
          type.kind == "named" ? std::ranges::find(type.parts, name, &TypeTree::field) - type.parts.begin() : position;
      if (at < type.parts.size()) {
        is_present[at] = true;
        name = type.parts[at].field;
      }
      if (!begin_field(name.empty() ? std::to_string(at) : std::string(name)) || !add(part_of(type, at), &here, out))
        return false;
    }
    for (std::size_t at = 0; at < type.parts.size(); ++at) {
      if (is_present[at]) continue;
      if (type.parts[at].kind != "optional" || !begin_field(type.parts[at].field)) return false;
      out += "null";
    }
    out += is_tuple ? ']' : '}';
    return true;
  }

  ValueReader& in_;
};

bool skip_any(ValueReader& in) {
  std::string ignored;
  return JsonWriter(in).add(any_type(), nullptr, ignored);
}

/// Reads a list, or a map by the names of the fields. Returns a reader at each value, in the order of the fields; nullopt
/// unless they are the first fields of the type.
std::optional<std::vector<ValueReader>> first_fields(const TypeTree& type, ValueReader& in) {
  std::size_t size = 0;
  const bool is_map = in.map(size);
  if ((!is_map && !in.list(size)) || size > type.parts.size()) return std::nullopt;
  std::vector<ValueReader> fields(size, ValueReader({}));
  for (std::size_t position = 0; position < size; ++position) {
    std::string_view name;
    if (is_map && (!in.text(name) || name.empty())) return std::nullopt;
    const std::size_t at =
        is_map ? std::ranges::find(type.parts, name, &TypeTree::field) - type.parts.begin() : position;
    if (at >= size) return std::nullopt;
    fields[at] = in;
    if (!skip_any(in)) return std::nullopt;
  }
  in.leave();
  return fields;
}

bool write_integer(const TypeTree& type, ValueReader& in, KeyWriter& out) {
  const std::size_t bits = type.count();
  std::uint64_t number = 0;
  if (std::int64_t value = 0; type.kind == "i" && in.integer(value)) {
    number = static_cast<std::uint64_t>(value) + (std::uint64_t{1} << (bits - 1));
  } else if (type.kind == "i" || !in.natural(number)) {
    return false;
  }
  out.number(number, bits / 8);
  return bits == 64 || number >> bits == 0;
}

bool write_fraction(const TypeTree& type, ValueReader& in, KeyWriter& out) {
  double value = 0;
  if (!in.number(value)) {
    std::string_view bytes;
    const auto special = in.text(bytes) ? detail::non_finite_of_bytes(bytes) : std::nullopt;
    if (!special) return false;
    value = *special;
  }
  if (type.number != "32") return out.fraction(value), true;
  const auto small = static_cast<float>(value);
  return out.fraction(small), std::isfinite(small) == std::isfinite(value);
}

bool write_key_part(const TypeTree& type, ValueReader& in, KeyWriter& out, bool is_last);

bool write_fields(const TypeTree& type, std::vector<ValueReader>& fields, KeyWriter& out, bool is_last) {
  for (std::size_t at = 0; at < fields.size(); ++at) {
    if (!write_key_part(type.parts[at], fields[at], out, is_last && at + 1 == type.parts.size())) return false;
  }
  return true;
}

bool write_key_part(const TypeTree& type, ValueReader& in, KeyWriter& out, bool is_last) {
  const std::string& kind = type.kind;
  if (kind == "i" || kind == "u") return write_integer(type, in, out);
  if (kind == "f") return write_fraction(type, in, out);
  if (bool value = false; kind == "bool") return in.boolean(value) && (out.number(value ? 1 : 0, 1), true);
  if (std::string_view text; kind == "text") return in.text(text) && (out.text(text, is_last), true);
  if (type.is_wrapped_number()) return write_key_part(type.parts[0], in, out, is_last);
  if (kind == "optional") {
    const bool is_empty = in.nothing();
    out.number(is_empty ? 0 : 1, 1);
    return is_empty || write_key_part(type.parts[0], in, out, is_last);
  }
  if (type.has_fields()) {
    auto fields = first_fields(type, in);
    return fields && fields->size() == type.parts.size() && write_fields(type, *fields, out, is_last);
  }
  std::size_t size = 0;
  if (!in.list(size)) return false;
  bool fits = kind == "array" && size == type.count();
  for (; fits && size > 0; --size) fits = write_key_part(type.parts[0], in, out, false);
  if (std::uint64_t which = 0; kind == "variant" && size == 2 && in.natural(which) && which < type.parts.size()) {
    out.number(which, 1);
    fits = write_key_part(type.parts[which], in, out, is_last);
  }
  in.leave();
  return fits;
}

}  // namespace

std::optional<KeyBeginning> key_of_value(const TypeTree& type, std::string_view value, bool is_last) {
  ValueReader in(value);
  KeyWriter out;
  if (!type.has_fields())
    return write_key_part(type, in, out, is_last) ? std::optional(KeyBeginning{out.take(), true}) : std::nullopt;
  std::size_t size = 0;
  const bool has_parts = type.parts.empty() || ValueReader(value).list(size) || ValueReader(value).map(size);
  auto fields = has_parts ? first_fields(type, in) : std::vector<ValueReader>(1, in);
  if (!fields || !write_fields(type, *fields, out, is_last)) return std::nullopt;
  return KeyBeginning{out.take(), fields->size() == type.parts.size()};
}

}  // namespace flotilla::encoding

namespace flotilla::detail {

std::optional<std::string> json_of_value(const TypeTree& type, std::string_view value, JsonStyle) {
  ValueReader in(value);
  std::string json;
  if (!encoding::JsonWriter(in).add(type, nullptr, json) || !in.at_end()) return std::nullopt;
  return json;
}

Bytes bytes_of_non_finite(double value) {
  KeyWriter bytes;
  bytes.number(std::bit_cast<std::uint64_t>(std::isnan(value) ? std::numeric_limits<double>::quiet_NaN() : value), 8);
  return bytes.take();
}

std::optional<double> non_finite_of_bytes(std::string_view bytes) {
  std::uint64_t bits = 0;
  if (bytes.size() != sizeof bits || !KeyReader(bytes).number(bits, sizeof bits)) return std::nullopt;
  const auto value = std::bit_cast<double>(bits);
  return std::isfinite(value) ? std::nullopt : std::optional(value);
}

}  // namespace flotilla::detail
