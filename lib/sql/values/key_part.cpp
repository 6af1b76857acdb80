#include "sql/values/key_part.hpp"

#include <algorithm>
#include <array>

#include "flotilla/keys.hpp"

namespace flotilla::sql {
namespace {

inline std::string_view take_bytes(std::string_view& rest, std::size_t count) {
  if (rest.size() < count) throw_type_mismatch();
  const std::string_view bytes(rest.data(), count);
  rest.remove_prefix(count);
  return bytes;
}

[[gnu::always_inline]] inline std::uint64_t take_rank(std::string_view& rest, std::size_t width) {
  const char* const at = take_bytes(rest, width).data();
  return width == 4   ? big_endian<4>(at)
         : width == 8 ? big_endian<8>(at)
         : width == 1 ? big_endian<1>(at)
                      : big_endian<2>(at);
}

/// Removes an escaped text from the beginning of `rest`, and returns it with its terminator.
std::string_view take_escaped(std::string_view& rest) {
  const std::size_t end = rest.find(std::string_view("\0\0", 2));
  return take_bytes(rest, end == std::string_view::npos ? end : end + 2);
}

/// Skips one encoded value. Requires: it is not the last part of the key, whose text would have no terminator.
void skip_key(const TypeTree& type, std::string_view& rest) {
  if (type.kind == "text") {
    take_escaped(rest);
  } else if (type.kind == "optional") {
    if (take_rank(rest, 1) != 0) skip_key(type.parts[0], rest);
  } else if (type.kind == "variant") {
    const std::uint64_t which = take_rank(rest, 1);
    if (which >= type.parts.size()) throw_type_mismatch();
    skip_key(type.parts[which], rest);
  } else if (type.kind == "array") {
    for (std::size_t left = type.count(); left > 0; --left) skip_key(type.parts[0], rest);
  } else if (type.parts.empty()) {
    take_bytes(rest, type.kind == "bool" ? 1 : type.count() / 8);
  } else {
    for (const TypeTree& part : type.parts) skip_key(part, rest);
  }
}

Bytes take_encoded(const TypeTree& type, std::string_view& rest, bool is_last) {
  const char* const begin = rest.data();
  is_last ? rest.remove_prefix(rest.size()) : skip_key(type, rest);
  // value_of_key() decodes whole keys, whose last text has no terminator. So the part is wrapped in an optional if it
  // was last, and otherwise in an array of one element, within which texts keep their terminators.
  const TypeTree wrapper{.kind = is_last ? "optional" : "array", .number = "1", .parts = {type}};
  const auto value = wrapper.value_of_key(Bytes(is_last ? "\1" : "").append(begin, rest.data()));
  if (!value) throw_type_mismatch();
  return value->substr(is_last ? 0 : 1);
}

}  // namespace

void KeyPart::take(std::string_view& rest, Cell& cell) const {
  cell.is_null = column.is_optional && take_rank(rest, 1) == 0;
  if (cell.is_null) return;
  if (column.has_rank()) {
    cell.rank = take_rank(rest, column.width);
    cell.is_null = cell.rank > column.rank_max;  // NaN
  } else if (column.width != 0) {
    cell.bytes = take_bytes(rest, column.width);
  } else if (column.kind == Column::Kind::json) {
    cell.bytes = cell.storage = take_encoded(column.type, rest, is_last);
    cell.is_encoded = true;
  } else if (is_last) {
    cell.bytes = take_bytes(rest, rest.size());
    if (maps_empty && cell.bytes == detail::empty_text_key) cell.bytes = "";
  } else {
    const std::string_view escaped = take_escaped(rest);
    cell.bytes = escaped.substr(0, escaped.size() - 2);
    if (cell.bytes.find('\0') == std::string_view::npos) return;
    if (!KeyReader(escaped).text(cell.storage, false)) throw_type_mismatch();
    cell.bytes = cell.storage;
  }
}

void KeyPart::append_null(Bytes& key) const {
  column.is_optional ? void(key += '\0') : append(column.rank_max + 1, key);
}

void KeyPart::append(std::uint64_t rank, Bytes& key) const {
  if (column.is_optional) key += '\1';
  for (std::size_t left = column.width; left > 0; --left) key += static_cast<char>(rank >> (8 * (left - 1)));
}

void KeyPart::append(std::string_view bytes, Bytes& key) const {
  if (column.is_optional) key += '\1';
  KeyWriter out;
  out.text(maps_empty && bytes.empty() ? detail::empty_text_key : bytes, is_last || column.width != 0);
  key += out.take();
}

void read_key(std::span<const KeyPart> parts, std::string_view key, Cell* cells) {
  for (const KeyPart& part : parts) {
    Cell& cell = cells[part.column.cell];
    if (part.column.kind <= Column::Kind::u64 && !part.column.is_optional) {
      cell.is_null = false;
      cell.rank = take_rank(key, part.column.width);
    } else {
      part.take(key, cell);
    }
  }
  if (!key.empty() && !parts.empty() && parts.back().is_last) throw_type_mismatch();
}

}  // namespace flotilla::sql
