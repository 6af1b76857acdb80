#include "state/values/row_errors.hpp"

#include <cstdint>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "encoding/type_tree.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::state {
namespace {

/// An error can have two keys, each of them twice, and must fit into 4 KiB.
constexpr std::size_t key_text_bytes_max = 300;

/// Puts a text in quotes. Control characters and invalid UTF-8 become escapes such as \x0a. With `as_json`, the
/// backslash of such an escape is doubled.
std::string quoted_text(std::string_view text, bool as_json = false) {
  std::string out;
  for (std::size_t bytes = 0; !text.empty(); text.remove_prefix(std::max<std::size_t>(bytes, 1))) {
    bytes = detail::character_bytes(text);
    const std::string character =
        bytes == 0 ? fmt::format("\\x{:02x}", static_cast<unsigned char>(text[0])) : printable(text.substr(0, bytes));
    const bool is_escaped = character.size() != bytes;
    for (const char byte : character) {
      if (byte == '"' || (byte == '\\' && (!is_escaped || as_json))) out += '\\';
      out += byte;
    }
  }
  return '"' + out + '"';
}

/// Appends the next value as people write it. Returns false if it is malformed.
bool add_text(ValueReader& in, std::string& out) {
  if (std::string_view text; in.text(text)) return out += quoted_text(text), true;
  if (in.nothing()) return out += "null", true;
  if (bool value = false; in.boolean(value)) return out += value ? "true" : "false", true;
  if (std::int64_t value = 0; in.integer(value)) return out += std::to_string(value), true;
  if (std::uint64_t value = 0; in.natural(value)) return out += std::to_string(value), true;
  if (double value = 0; in.number(value)) return out += fmt::format("{}", value), true;
  std::size_t size = 0;
  const bool is_list = in.list(size);
  if (!is_list && !in.map(size)) return false;
  out += '(';
  for (std::size_t at = 0; at < size; ++at) {
    out += at == 0 ? "" : ", ";
    if (std::string_view name; (!is_list && !in.text(name)) || !add_text(in, out)) return false;
  }
  in.leave();
  out += ')';
  return true;
}

std::string text_of_value(std::string_view value) {
  ValueReader in(value);
  std::string text;
  add_text(in, text);
  if (text.size() <= key_text_bytes_max) return text;
  std::size_t end = key_text_bytes_max;
  while ((text[end] & 0xc0) == 0x80) --end;  // to the start of a UTF-8 character
  return text.substr(0, end) + "...";
}

/// Returns a typed error. Its text has its name, its fields as a JSON list, and a sentence for people.
model::Rejected with_fields_of(std::string_view name, std::initializer_list<std::string_view> fields,
                               std::string_view sentence) {
  std::string list;
  for (const std::string_view field : fields) list += (list.empty() ? "" : ",") + quoted_text(field, true);
  return {Errc::command_failed, fmt::format("{} [{}]: {}", name, list, sentence)};
}

}  // namespace

std::string key_text(std::string_view key_type, std::string_view key) {
  const auto type = TypeTree::parse(key_type);
  const auto value = type ? type->value_of_key(key) : std::nullopt;
  return value ? text_of_value(*value) : in_quotes(key);
}

std::string key_value_text(std::string_view value) {
  return text_of_value(value);
}

model::Rejected duplicate_error(std::string_view table, std::string_view index, std::string_view key,
                                std::string_view other) {
  return with_fields_of(
      "duplicate", {table, index, key, other},
      fmt::format("the rows {} and {} of {} have the same key in the unique index {}", other, key, table, index));
}

model::Rejected not_ready_error(std::string_view table, std::string_view index, std::string_view sentence) {
  return with_fields_of("not_ready", {table, index}, sentence);
}

model::Rejected violated_error(std::string_view table, std::string_view rule, std::string_view key) {
  return with_fields_of("violated", {table, rule, key},
                        fmt::format("the row {} of {} does not pass the check {}", key, table, rule));
}

model::Rejected dangling_error(std::string_view table, std::string_view rule, std::string_view key,
                               std::string_view target_table, std::string_view target) {
  return with_fields_of("dangling", {table, rule, key, target},
                        fmt::format("the row {} of {} needs the row {} of {}, because of the reference {}", key, table,
                                    target, target_table, rule));
}

model::Rejected long_entry_error(std::string_view table, std::string_view index, std::string_view key,
                                 std::size_t bytes) {
  return {Errc::invalid_argument,
          fmt::format("the row {} of {} has a key of {} bytes in the index {}, but at most {} are allowed", key, table,
                      bytes, index, key_bytes_max)};
}

}  // namespace flotilla::state

namespace flotilla::detail {

void throw_missing(std::string_view table, std::string_view key) {
  const std::string text = state::text_of_value(key);
  throw state::with_fields_of("missing", {table, text},
                              key.empty() ? fmt::format("a selection from {} has no row", table)
                                          : fmt::format("the table {} has no row {}", table, text));
}

void throw_too_many_to_remove(std::string_view table) {
  throw model::Rejected::without_data(
      Errc::command_failed,
      fmt::format(
          "nothing was removed from {}, because the selection has more than {} rows, and all other commands would "
          "wait. Start a job with model::removal(), or use remove_first()",
          table, model::removed_rows_max));
}

}  // namespace flotilla::detail
