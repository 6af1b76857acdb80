#include "encoding/type_tree.hpp"

#include <algorithm>
#include <cstdint>
#include <unordered_map>
#include <utility>

#include <fmt/format.h>

#include "encoding/type_writer.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/keys.hpp"
#include "flotilla/model/decimal.hpp"

namespace flotilla::detail {

void TypeWriter::separate() {
  if (!text_.empty() && text_.back() != '(' && text_.back() != ':') text_ += ',';
}

void TypeWriter::field(std::string_view name) {
  separate();
  for (const char byte : name) {
    const bool is_special = std::string_view("(),:%").find(byte) != std::string_view::npos;
    text_ += is_special ? fmt::format("%{:02x}", static_cast<unsigned char>(byte)) : std::string(1, byte);
  }
  text_ += ':';
}

void TypeWriter::word(std::string_view text) {
  separate();
  text_ += text;
  note(std::exchange(next_note_, {}));
}

void TypeWriter::word(std::string_view text, long long number) {
  word(fmt::format("{}{}", text, number));
}

void TypeWriter::word(std::string_view text, long long numerator, long long denominator) {
  word(fmt::format("{}{}/{}", text, numerator, denominator));
}

namespace {

constexpr unsigned type_depth_max = 128;

bool is_well_formed(const TypeTree& type) {
  const auto is_one_of = [&](auto... kinds) { return ((type.kind == kinds) || ...); };
  const std::size_t bits = type.count();
  if (type.is_nullable) return type.kind == "tuple" && type.parts.size() == 1;
  if (is_one_of("i", "u")) return type.parts.empty() && (bits == 8 || bits == 16 || bits == 32 || bits == 64);
  if (is_one_of("f")) return type.parts.empty() && (bits == 32 || bits == 64);
  if (is_one_of("bool", "text", "bytes", "outer")) return type.parts.empty();
  if (is_one_of("optional", "list", "set", "array", "date", "time", "duration")) return type.parts.size() == 1;
  return is_one_of("map") ? type.parts.size() == 2 : is_one_of("variant") ? !type.parts.empty() : type.has_fields();
}

std::string_view take_word(std::string_view& rest) {
  const std::string_view word = rest.substr(0, rest.find_first_of("(),:"));
  rest.remove_prefix(word.size());
  return word;
}

bool take_character(std::string_view& rest, char sign) {
  if (!rest.starts_with(sign)) return false;
  rest.remove_prefix(1);
  return true;
}

std::string unescaped(std::string_view name) {
  std::string text;
  for (std::size_t at = 0; at < name.size(); ++at) {
    unsigned char byte = name[at];
    if (byte == '%' && at + 2 < name.size()) {
      std::from_chars(&name[at + 1], &name[at + 1] + 2, byte, 16);
      at += 2;
    }
    text += static_cast<char>(byte);
  }
  return text;
}

/// Removes the note in braces from a word, and stores what it says in `type`.
void take_note(std::string_view& word, TypeTree& type) {
  const std::size_t brace = word.find('{');
  if (brace == std::string_view::npos || !word.ends_with('}')) return;
  std::string_view rest = word.substr(brace + 1);
  word = word.substr(0, brace);
  while (!rest.empty()) {
    const std::string_view item = rest.substr(0, rest.find_first_of(";}"));
    rest.remove_prefix(item.size() + 1);
    const std::size_t sign = item.find('=');
    if (std::int64_t number = 0; integer_of(item.substr(0, sign), number)) type.names[number] = item.substr(sign + 1);
    type.is_multi = type.is_multi || item == "multi";
    type.is_uuid = type.is_uuid || item == "uuid";
    type.is_blob = type.is_blob || item == "blob";
    type.is_nullable = type.is_nullable || item == "nullable";
    if (item.starts_with("initial=")) type.initial = bytes_of_hex(item.substr(sign + 1));
    if (unsigned scale = 0;
        item.starts_with("scale=") && integer_of(item.substr(sign + 1), scale) && scale <= decimal_scale_max)
      type.scale = scale;
  }
}

bool parse_type(std::string_view& rest, TypeTree& type, unsigned depth) {
  std::string_view word = take_word(rest);
  if (take_character(rest, ':')) type.field = unescaped(std::exchange(word, take_word(rest)));
  take_note(word, type);
  type.kind = word.substr(0, word.find_first_of("0123456789"));
  type.number = word.substr(type.kind.size());
  if (take_character(rest, '(') && !take_character(rest, ')')) {
    do {
      if (depth == type_depth_max || !parse_type(rest, type.parts.emplace_back(), depth + 1)) return false;
    } while (take_character(rest, ','));
    if (!take_character(rest, ')')) return false;
  }
  return is_well_formed(type);
}

bool copy_integer(const TypeTree& type, KeyReader& in, ValueWriter& out) {
  const std::size_t bits = type.kind == "bool" ? 8 : type.count();
  std::uint64_t number = 0;
  if (!in.number(number, bits / 8)) return false;
  if (type.kind == "bool") return out.boolean(number != 0), number <= 1;
  type.kind == "u" ? out.natural(number)
                   : out.integer(static_cast<std::int64_t>(number - (std::uint64_t{1} << (bits - 1))));
  return true;
}

template <class Number>
bool copy_floating(KeyReader& in, ValueWriter& out) {
  Number number = 0;
  return in.fraction(number) && (out.number(number), true);
}

/// Reads one part of a key, and writes it as a value. `last` says that nothing follows it, so a text has no terminator.
bool copy_key(const TypeTree& type, KeyReader& in, ValueWriter& out, bool last) {
  const std::string& kind = type.kind;
  if (kind == "bool" || kind == "i" || kind == "u") return copy_integer(type, in, out);
  if (kind == "f") return type.number == "32" ? copy_floating<float>(in, out) : copy_floating<double>(in, out);
  if (std::string text; kind == "text") return in.text(text, last) && (out.text(text), true);
  if (kind == "date" || kind == "time" || kind == "duration") return copy_key(type.parts[0], in, out, last);
  if (std::uint64_t which = 0; kind == "optional" || kind == "variant") {
    if (!in.number(which, 1)) return false;
    if (kind == "optional")
      return which == 0 ? (out.nothing(), true) : which == 1 && copy_key(type.parts[0], in, out, last);
    out.list(2);
    out.natural(which);
    return which < type.parts.size() && copy_key(type.parts[which], in, out, last);
  }
  const bool is_array = kind == "array";
  if (!is_array && !type.has_fields()) return false;
  const std::size_t count = is_array ? type.count() : type.parts.size();
  kind == "named" ? out.map(count) : out.list(count);
  for (std::size_t at = 0; at < count; ++at) {
    if (kind == "named") out.text(type.parts[at].field);
    if (!copy_key(type.parts[is_array ? 0 : at], in, out, last && !is_array && at + 1 == count)) return false;
  }
  return true;
}

}  // namespace

std::optional<TypeTree> TypeTree::parse(std::string_view text) {
  TypeTree type;
  if (!parse_type(text, type, 0) || !text.empty()) return std::nullopt;
  return type;
}

std::size_t TypeTree::count() const {
  std::size_t value = 0;
  return integer_of(number, value) ? value : 0;
}

std::string TypeTree::shape() const {
  if (kind == "text" || kind == "bytes") return "s";
  if (kind == "bool" || kind == "f") return kind.substr(0, 1);
  if (kind == "i" || kind == "u") return fmt::format("{}{}:", kind, count() - (kind == "i" ? 1 : 0));
  if (kind == "outer") return fmt::format("^{}:", number);
  std::string inner;
  for (const TypeTree& part : parts) {
    if (kind == "named") inner += fmt::format("{}:{}", part.field.size(), part.field);
    inner += part.shape();
  }
  if (kind == "optional") return "?" + inner;
  if (kind == "list" || kind == "set") return "*" + inner;
  if (kind == "array") return fmt::format("a{}:{}", number, inner);
  if (kind == "map") return (parts[0].kind == "i" || parts[0].kind == "u" ? "#" : "{") + inner;
  if (kind == "variant") return "[" + inner + "]";
  if (kind == "named") return "<" + inner + ">";
  return has_fields() ? "(" + inner + ")" : inner;
}

std::optional<Bytes> TypeTree::value_of_key(std::string_view key) const {
  KeyReader in(is_one_text() && key == empty_text_key ? std::string_view() : key);
  ValueWriter out;
  if (!copy_key(*this, in, out, true) || !in.at_end()) return std::nullopt;
  return out.take();
}

}  // namespace flotilla::detail

std::shared_ptr<const flotilla::detail::TypeTree> flotilla::encoding::shared_type(const std::string& text) {
  // Clients can choose some of the texts, so their bytes are limited.
  constexpr std::size_t bytes_max = std::size_t{512} << 10;
  thread_local std::unordered_map<std::string, std::shared_ptr<const detail::TypeTree>> known;
  thread_local std::size_t bytes = 0;
  if (const auto found = known.find(text); found != known.end()) return found->second;
  auto type = detail::TypeTree::parse(text);
  if (!type) return nullptr;
  if (bytes > bytes_max) {
    known.clear();
    bytes = 0;
  }
  bytes += text.size();
  return known.emplace(text, std::make_shared<const detail::TypeTree>(std::move(*type))).first->second;
}
