#include "encoding/typed_json.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "encoding/page_cursors.hpp"
#include "encoding/text.hpp"
#include "encoding/web_text.hpp"
#include "flotilla/call_json.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/keys.hpp"
#include "flotilla/model/folded.hpp"

namespace flotilla::encoding {
namespace {

using Around = detail::TypesAround;

/// Stands for a field that a program has added, but not yet recorded.
const TypeTree& any_type() {
  static const TypeTree any{.kind = "any"};
  return any;
}

/// What is being converted. Only commands in other languages get `stored_numbers`: see json_with_stored_numbers().
enum class Content : std::uint8_t { value, result, stored_numbers };

/// Converts an encoded value to JSON. Each function reads one value, and returns false if that is not of the type.
class JsonWriter {
 public:
  explicit JsonWriter(ValueReader& in, Content content = Content::value)
      : in_(in), has_cursors_(content == Content::result), is_readable_(content != Content::stored_numbers) {}

  bool add(const TypeTree& type, const Around* around, std::string& out) {
    const std::string_view kind = type.kind;
    const auto is = [&](auto... kinds) { return kind == "any" || ((kind == kinds) || ...); };
    if (is("optional") && in_.nothing()) return out += "null", true;
    if (kind == "optional") return add(type.parts[0], around, out);
    if (is_readable_ || type.scale || type.is_uuid) {
      if (const Scalar scalar(type); needs_string(scalar)) return scalar.write(in_, out += '"') && (out += '"', true);
    }
    if (!type.parts.empty() && type.is_wrapped_number()) return add(type.parts[0], around, out);
    if (kind == "outer") {
      around = detail::target_of(type, around);
      return around != nullptr && add(around->type, around->next, out);
    }
    if (std::string_view text; is("text") && in_.text(text)) return add_text(type, text, out), true;
    if (bool value = false; is("bool") && in_.boolean(value)) return out += value ? "true" : "false", true;
    // Even a whole number gets an exponent if it is large, so that no reader takes it for an exact integer.
    if (double value = 0; is_readable_ && kind == "f" && in_.number(value)) return add_floating(type, value, out), true;
    if (std::uint64_t value = 0; is("i", "u", "f") && in_.natural(value)) return out += std::to_string(value), true;
    if (std::int64_t value = 0; is("i", "f") && in_.integer(value)) return out += std::to_string(value), true;
    if (double value = 0; is("f") && in_.number(value)) return add_floating(type, value, out), true;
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

  /// Whether the next value is shown as a string. That includes the numbers that JSON lacks or that JavaScript would round.
  bool needs_string(const Scalar& scalar) const {
    using Kind = Scalar::Kind;
    const Kind kind = scalar.kind();
    constexpr double rounded_by_javascript = 0x1p53;
    double number = 0;
    if (kind != Kind::integer && kind != Kind::floating)
      return kind != Kind::none && kind != Kind::text && kind != Kind::boolean;
    return ValueReader(in_).number(number) &&
           (kind == Kind::integer ? std::abs(number) >= rounded_by_javascript : !std::isfinite(number));
  }

  void add_text(const TypeTree& type, std::string_view text, std::string& out) const {
    if (is_readable_ && type.is_blob) return void(out.append(R"({"base64":")").append(base64(text)).append("\"}"));
    out += has_cursors_ && PageCursors::is_cursor(text) ? json(opaque_text(text)) : json(text);
  }

  /// Whether this is the type of a model::Page.
  static bool is_page(const TypeTree& type) {
    if (type.parts.size() != 2) return false;
    const TypeTree& rows = type.parts[0];
    const TypeTree& next = type.parts[1];
    return rows.field == "rows" && rows.kind == "list" && rows.parts[0].kind == "tuple" &&
           rows.parts[0].parts.size() == 2 && next.field == "next" && next.kind == "text" && !next.is_blob;
  }
  /// The cursor of a table with text keys is the next key, which a URL could turn into another one.
  bool add_cursor(std::string& out) {
    constexpr std::string_view safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~:@/";
    std::string_view cursor;
    if (!in_.text(cursor)) return false;
    out += json(cursor.find_first_not_of(safe) == std::string_view::npos ? std::string(cursor) : opaque_text(cursor));
    return true;
  }

  /// Only an object can leave a value out. Anywhere else, a model::Nullable is the list in which it is stored.
  bool add_field(const TypeTree& field, const Around& object, std::string& out) {
    const Around here{Scalar(field).type(), &object};
    if (!is_readable_ || !here.type.is_nullable) return add(field, &object, out);
    std::size_t size = 0;
    return in_.list(size) && size == 1 && add(here.type.parts[0], &here, out) && (in_.leave(), true);
  }
  /// Whether the field is left out if it is empty, because `null` has another meaning.
  bool may_be_absent(const TypeTree& field) const {
    return is_readable_ && field.kind == "optional" && field.parts[0].is_nullable;
  }

  static void add_floating(const TypeTree& type, double value, std::string& out) {
    std::isfinite(value) ? append_floating(value, type.count(), out)
                         : void(out += json(detail::bytes_of_non_finite(value)));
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

  /// A map becomes an object if its keys are distinct texts or integers. Any other map becomes a list of pairs.
  bool add_map(const TypeTree& type, const Around* around, std::size_t size, std::string& out) {
    const TypeTree& key_type = part_of(type, 0);
    const bool has_numbers = key_type.is_integer();
    bool is_object =
        has_numbers || (key_type.kind == "text" && !(is_readable_ && key_type.is_blob)) || type.kind == "any";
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
      out += is_object ? fmt::format("{}:{}", key.starts_with('"') ? key : json(key), value)
                       : fmt::format("[{},{}]", key, value);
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
        if (!is_tuple && may_be_absent(type.parts[at]) && in_.nothing()) continue;
      }
      if (!begin_field(name.empty() ? std::to_string(at) : std::string(name))) return false;
      const bool is_cursor = has_cursors_ && name == "next" && is_page(type);
      const TypeTree& part = part_of(type, at);
      if (!(is_cursor ? add_cursor(out) : is_tuple ? add(part, &here, out) : add_field(part, here, out))) return false;
    }
    for (std::size_t at = 0; at < type.parts.size(); ++at) {
      if (is_present[at] || (!is_tuple && may_be_absent(type.parts[at]))) continue;
      if (type.parts[at].kind != "optional" || !begin_field(type.parts[at].field)) return false;
      out += "null";
    }
    out += is_tuple ? ']' : '}';
    return true;
  }

  ValueReader& in_;
  const bool has_cursors_;
  const bool is_readable_;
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

constexpr std::string_view folded_tag = "folded";

/// A part of model::folded() is stored as a structure with one text, but people type only the text. This replaces each such part by
/// a text whose TypeTree::number is `folded_tag`, which tells write_key_part() to fold it.
TypeTree with_folded_texts(TypeTree type) {
  if (type.kind == "struct" && type.is_one_text() && type.parts[0].field == "case_folded")
    return {type.field, "text", std::string(folded_tag), {}};
  for (TypeTree& part : type.parts) part = with_folded_texts(std::move(part));
  return type;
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

bool write_floating(const TypeTree& type, ValueReader& in, KeyWriter& out) {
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
  if (std::string_view text; kind == "text" && type.number == folded_tag && in.text(text))
    return out.text(detail::fold_case(text), is_last), true;
  if (kind == "f") return write_floating(type, in, out);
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

/// Whether a reader needs the type to know what the stored number stands for.
bool is_coded_number(const Scalar& scalar) {
  using Kind = Scalar::Kind;
  return scalar.kind() == Kind::enumeration || scalar.kind() == Kind::decimal || scalar.type().is_wrapped_number();
}

bool has_own_text(const Scalar& scalar) {
  return is_coded_number(scalar) || scalar.kind() == Scalar::Kind::uuid;
}

bool copy_with_texts(const TypeTree& declared, const Around* around, ValueReader& in, ValueWriter& out) {
  if (in.nothing()) return out.nothing(), true;
  const Scalar scalar(declared);
  const TypeTree& type = scalar.type();
  if (std::string text; has_own_text(scalar)) return scalar.write(in, text) && (out.text(text), true);
  if (const Around* target = type.kind == "outer" ? detail::target_of(type, around) : nullptr)
    return copy_with_texts(target->type, target->next, in, out);
  const std::string_view before = in.rest();
  std::size_t size = 0;
  const bool is_map = in.map(size);
  if (!is_map && !in.list(size))
    return skip_any(in) && (out.encoded(before.substr(0, before.size() - in.rest().size())), true);
  is_map ? out.map(size) : out.list(size);
  const Around here{type, around};
  const auto copy = [&](std::size_t at) {
    return copy_with_texts(at < type.parts.size() ? type.parts[at] : any_type(), type.has_fields() ? &here : around, in,
                           out);
  };
  std::uint64_t which = 0;
  if (type.kind == "variant" && size == 2 && in.natural(which)) out.natural(which), --size;
  for (std::size_t at = 0; at < size; ++at) {
    if (std::string_view name; type.kind == "named" && in.text(name)) out.text(name);  // C++ keeps their order
    if (!copy(type.has_fields() ? at : which) || (type.kind == "map" && !copy(1))) return false;
  }
  return in.leave(), true;
}

/// Encodes the first parts of a key as a value, from their readable form.
Result<Bytes> value_of_key_word(const TypeTree& type, std::string_view word, const ValueSource& source) {
  if (!type.has_fields() || type.parts.empty()) return encode_word(type, word, source);
  if (!word.starts_with('[') && !word.starts_with('{'))
    return encode_word(type.parts[0], word, source).map([](const Bytes& part) { return '\x91' + part; });
  const auto parts = JsonView::parse(word);
  if (!parts) return fail(Errc::invalid_argument, "The key is not JSON");
  // Such a key would select all rows. It is what remains if a client drops the fields that it lacks values for.
  if (parts->size() == 0) return fail(Errc::invalid_argument, "The key has no parts. To select all rows, leave it out");
  TypeTree first = type;
  first.parts.resize(std::min(type.parts.size(), parts->size() / (parts->is_object() ? 2 : 1)));
  if (first.kind == "struct") first.kind = "named";  // unlike a `struct`, this keeps empty optionals at its end
  return encode_json(first, *parts, source);
}

/// Reads a key whose parts are plain texts and numbers. If it begins with a text, the argument is taken as one, even if it looks
/// like a number.
std::optional<KeyStart> key_of_plain_word(const TypeTree& type, std::string_view word, bool is_last) {
  const bool has_parts = type.kind != "text" && (word.starts_with('[') || word.starts_with('{'));
  const TypeTree& first = type.has_fields() && !type.parts.empty() ? type.parts[0] : type;
  if (has_scalar(has_parts ? type : first, is_coded_number)) return std::nullopt;
  if (has_parts || first.kind != "text") {
    auto key = key_of_value(type, typed_argument(word), is_last);
    if (key && key->bytes.empty() && !key->is_whole) return std::nullopt;
    if (key || has_parts) return key;
  }
  return key_of_value(type, encode_value(word), is_last);
}

std::optional<std::string> whole_json(const TypeTree& type, std::string_view value, Content content) {
  ValueReader in(value);
  std::string json;
  if (!JsonWriter(in, content).add(type, nullptr, json) || !in.at_end()) return std::nullopt;
  return json;
}

}  // namespace

bool append_json(const TypePlace& place, ValueReader& in, std::string& out) {
  return JsonWriter(in).add(place.type, place.around, out);
}

std::optional<std::string> json_with_stored_numbers(const TypeTree& type, std::string_view value) {
  return whole_json(type, value, Content::stored_numbers);
}

Bytes with_own_texts(const TypeTree& type, const Bytes& value) {
  ValueReader in(value);
  ValueWriter out;
  return has_scalar(type, has_own_text) && copy_with_texts(type, nullptr, in, out) ? out.take() : value;
}

Result<KeyStart> key_of_word(const TypeTree& stored, std::string_view word, bool is_last) {
  const TypeTree type = is_last ? stored : with_folded_texts(stored);
  if (auto key = key_of_plain_word(type, word, is_last)) return std::move(*key);
  // A number without a meaning, such as an invalid date, may be the key of a row that an operator wants to see or to correct.
  const Result<Bytes> value = value_of_key_word(type, word, {.subject = "The key", .sender = Sender::correction});
  if (auto key = value ? key_of_value(type, *value, is_last) : std::nullopt) return std::move(*key);
  return fail(Errc::invalid_argument, value ? "The key lacks a field" : value.error().message());
}

Result<KeyStart> key_of_json(const TypeTree& stored, JsonView key, bool is_last) {
  const TypeTree type = is_last ? stored : with_folded_texts(stored);
  const ValueSource source{.subject = "The key"};
  const bool has_parts = key.is_array() || (key.is_object() && !key.bytes());
  const Result<Bytes> value =
      !type.has_fields() || type.parts.empty() ? encode_json(type, key, source)
      : has_parts                              ? value_of_key_word(type, key.raw(), source)
                  : encode_json(type.parts[0], key, source).map([](const Bytes& part) { return '\x91' + part; });
  if (auto start = value ? key_of_value(type, *value, is_last) : std::nullopt) return std::move(*start);
  return fail(Errc::invalid_argument, value ? "The key lacks a field" : value.error().message());
}

std::optional<KeyStart> key_of_value(const TypeTree& type, std::string_view value, bool is_last) {
  ValueReader in(value);
  KeyWriter out;
  if (!type.has_fields())
    return write_key_part(type, in, out, is_last) ? std::optional(KeyStart{out.take(), true}) : std::nullopt;
  std::size_t size = 0;
  const bool has_parts = type.parts.empty() || ValueReader(value).list(size) || ValueReader(value).map(size);
  auto fields = has_parts ? first_fields(type, in) : std::vector<ValueReader>(1, in);
  if (!fields || !write_fields(type, *fields, out, is_last)) return std::nullopt;
  return KeyStart{out.take(), fields->size() == type.parts.size()};
}

}  // namespace flotilla::encoding

namespace flotilla::detail {

std::optional<std::string> json_of_value(const TypeTree& type, std::string_view value) {
  return encoding::whole_json(type, value, encoding::Content::value);
}

std::optional<std::string> json_of_result(const TypeTree& type, std::string_view value) {
  return encoding::whole_json(type, value, encoding::Content::result);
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
