#include "table_file/values.hpp"

#include <map>
#include <stdexcept>
#include <utility>

#include "encoding/typed_json.hpp"
#include "flotilla/detail/open_table.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::table_file {
namespace {

using detail::TypeTree;

void require_type(bool fits) {
  if (!fits) throw std::runtime_error("it is not of the declared type");
}

/// Reads a value of any type, and returns its bytes.
std::string_view take_value(ValueReader& in) {
  const std::string_view from = in.rest();
  bool truth = false;
  double number = 0;
  std::string_view text;
  if (!in.nothing() && !in.boolean(truth) && !in.number(number) && !in.text(text)) {
    std::size_t size = 0;
    const bool is_map = in.map(size);
    require_type(is_map || in.list(size));
    for (size *= is_map ? 2 : 1; size > 0; --size) take_value(in);
    in.leave();
  }
  return from.substr(0, from.size() - in.rest().size());
}

void recode_integer(const TypeTree& type, ValueReader& in, Form form, ValueWriter& out) {
  std::int64_t low = 0;
  std::uint64_t high = 0;
  const bool is_signed = in.integer(low);
  require_type(is_signed || in.natural(high));
  auto number = is_signed ? encoding::Int128{low} : encoding::Int128{high};
  if (form == Form::wrapped)
    number = ((number - type.least()) & ((encoding::Int128{1} << type.count()) - 1)) + type.least();
  require_type(number >= type.least() && number <= type.largest());
  number < 0 ? out.integer(static_cast<std::int64_t>(number)) : out.natural(static_cast<std::uint64_t>(number));
}

/// Keys sort like their values, so their order is that of a std::set or a std::map. Those also keep the first of equal keys.
void recode_sorted(const TypeTree& type, ValueReader& in, Form form, ValueWriter& out) {
  const bool is_map = type.kind == "map";
  std::size_t size = 0;
  require_type(is_map ? in.map(size) : in.list(size));
  std::map<Bytes, Bytes> entries;
  for (; size > 0; --size) {
    const Bytes key = recoded(type.parts[0], take_value(in), form);
    entries.emplace(key_part_of(type.parts[0], key, true),
                    is_map ? key + recoded(type.parts[1], take_value(in), form) : key);
  }
  is_map ? out.map(entries.size()) : out.list(entries.size());
  for (const auto& [key, entry] : entries) out.encoded(entry);
}

void recode(const TypeTree& type, std::string_view value, Form form, ValueWriter& out) {
  const std::string& kind = type.kind;
  ValueReader in(value);
  if (kind == "optional" && value == no_value) return out.nothing();
  if (form == Form::wrapped && value == no_value) return recode(type, zero_of(type), form, out);
  if (kind == "optional" || type.is_wrapped_number()) return recode(type.parts[0], value, form, out);
  if (type.is_integer()) return recode_integer(type, in, form, out);
  if (kind == "set" || kind == "map") return recode_sorted(type, in, form, out);
  if (bool truth = false; kind == "bool" && in.boolean(truth)) return out.boolean(truth);
  if (std::string_view text; kind == "text" && in.text(text)) return out.text(text);
  if (double number = 0; kind == "f" && in.number(number))
    return type.count() == 32 ? out.number(static_cast<float>(number)) : out.number(number);
  require_type(type.has_fields() || kind == "list" || kind == "array");
  std::vector<std::string_view> parts = type.has_fields() ? fields_of(type, value) : elements_of(value);
  require_type(kind != "array" || parts.size() == type.count());
  while (kind == "struct" && form != Form::complete && !parts.empty() && parts.back() == no_value &&
         type.parts[parts.size() - 1].kind == "optional")
    parts.pop_back();
  out.list(parts.size());
  for (std::size_t at = 0; at < parts.size(); ++at)
    recode(type.parts[type.has_fields() ? at : 0], parts[at], form, out);
}

}  // namespace

Bytes recoded(const TypeTree& type, std::string_view value, Form form) {
  ValueReader in(value);
  require_type(take_value(in).size() == value.size());
  ValueWriter out;
  recode(type, value, form, out);
  return out.take();
}

Bytes zero_of(const TypeTree& type) {
  if (type.kind == "optional") return Bytes(no_value);
  if (type.kind == "bool") return encode_value(false);
  if (type.kind == "text") return encode_value(std::string_view());
  if (type.is_integer() || type.kind == "f" || type.is_wrapped_number()) return encode_value(0);
  const std::size_t size = type.has_fields() ? type.parts.size() : type.count();  // of a container, that is 0
  ValueWriter out;
  type.kind == "map" ? out.map(0) : out.list(size);
  for (std::size_t at = 0; at < size; ++at) out.encoded(zero_of(type.parts[type.has_fields() ? at : 0]));
  return out.take();
}

std::vector<std::string_view> elements_of(std::string_view value) {
  ValueReader in(value);
  std::size_t size = 0;
  require_type(in.list(size));
  std::vector<std::string_view> elements;
  for (; size > 0; --size) elements.push_back(take_value(in));
  return elements;
}

std::vector<std::string_view> fields_of(const TypeTree& structure, std::string_view value) {
  std::vector<std::string_view> fields = elements_of(value);
  require_type(fields.size() <= structure.parts.size());
  fields.resize(structure.parts.size(), no_value);
  return fields;
}

Bytes key_part_of(const TypeTree& type, std::string_view value, bool is_last) {
  auto key = encoding::key_of_value(type, recoded(type, value, Form::complete), is_last);
  require_type(key.has_value());
  return std::move(key.value().bytes);
}

Bytes stored_key_of(const TypeTree& type, std::string_view value) {
  Bytes key = key_part_of(type, value, true);
  return type.is_one_text() ? detail::stored_text_key(std::move(key)) : key;
}

Bytes value_of_stored_key(const TypeTree& type, std::string_view key) {
  std::optional<Bytes> value = type.value_of_key(key);
  if (!value) throw std::runtime_error("its key is not of the declared type");
  return std::move(*value);
}

}  // namespace flotilla::table_file
