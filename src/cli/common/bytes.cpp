#include "cli/common/bytes.hpp"

#include <algorithm>

#include "base/printable.hpp"
#include "cli/common/report.hpp"
#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "flotilla/call_json.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/type_tree.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::cli {

std::string text_or_escaped(std::string_view bytes) {
  bool has_control = false;
  for (std::size_t at = 0; at < bytes.size() && !has_control; ++at)
    has_control = control_bytes(bytes.substr(at)) > 0 && bytes[at] != '\n' && bytes[at] != '\t';
  if (!has_control && is_utf8(bytes)) return std::string(bytes);
  const std::string quoted = in_quotes(bytes, std::string_view::npos);
  return quoted.substr(1, quoted.size() - 2);
}

std::string without_controls(std::string_view text) {
  std::string safe;
  while (!text.empty()) {
    const bool is_harmless = text[0] == '\n' || text[0] == '\t' || text.starts_with("\r\n");
    const std::size_t size = is_harmless ? 0 : control_bytes(text);
    if (size == 0) {
      safe += text[0];
    } else {
      safe += fmt::format("\\u{:04x}", static_cast<unsigned char>(text[size - 1]));
    }
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return safe;
}

model::Function function_of(const Commands& commands, std::string_view label) {
  const auto [name, version] = parse_label(label);
  const auto found = commands.all().find(name);
  const bool is_known = found != commands.all().end() && found->second.contains(version);
  return model::Function::of({std::string(name), is_known ? found->second.at(version).types : std::nullopt});
}

namespace {

std::optional<std::string> json_of(std::string_view meaning, std::string_view value) {
  const std::optional<detail::TypeTree> type = detail::TypeTree::parse(meaning);
  return type ? detail::json_of_value(*type, value) : std::nullopt;
}

/// An entry may be older than the types of this program. A value that does not fit them is shown as it is encoded.
std::string value_text(std::string_view meaning, std::string_view bytes, std::size_t bytes_max) {
  const std::optional<std::string> json = json_of(meaning, bytes);
  return cut_json(text_or_escaped(json ? *json : json_result(Bytes(bytes), true)), bytes_max, bytes.size());
}

std::optional<std::string> row_json(const detail::TableDeclaration& table, std::string_view row) {
  const std::uint32_t tag = detail::take_tag(row);
  for (const detail::FormatDeclaration& format : table.formats) {
    if (detail::tag_of_layout(format.layout) == tag && format.row_type != "bytes")
      return json_of(format.row_meaning.empty() ? format.row_type : format.row_meaning, row);
  }
  return std::nullopt;
}

}  // namespace

std::string argument_text(const model::Function& function, std::size_t position, std::string_view bytes,
                          std::size_t bytes_max) {
  if (!function.is_typed) return in_quotes(bytes, bytes_max);
  const std::vector<std::string>& types = function.noted_parameters();
  return value_text(position < types.size() ? types[position] : "", bytes, bytes_max);
}

std::string result_text(const model::Function& function, std::string_view bytes, std::size_t bytes_max) {
  return function.is_typed ? value_text(function.noted_result(), bytes, bytes_max) : in_quotes(bytes, bytes_max);
}

std::string cut_json(const std::string& json, std::size_t bytes_max, std::size_t value_bytes) {
  if (json.size() <= bytes_max) return json;
  while (bytes_max > 0 && (json[bytes_max] & 0xc0) == 0x80) --bytes_max;  // keeps a character of UTF-8 whole
  return fmt::format("{}... ({} bytes)", json.substr(0, bytes_max), value_bytes);
}

std::string write_text(Write::Operation operation, std::string_view table, std::string_view key, std::string_view value,
                       std::size_t bytes_max) {
  const auto print = [bytes_max](std::string_view bytes) { return in_quotes(bytes, bytes_max); };
  switch (operation) {
    case Write::Operation::put: return fmt::format("{}: put {} = {}", print(table), print(key), print(value));
    case Write::Operation::remove: return fmt::format("{}: remove {}", print(table), print(key));
    case Write::Operation::remove_pair:
      return fmt::format("{}: remove {} = {}", print(table), print(key), print(value));
    case Write::Operation::clear: return fmt::format("{}: clear the table", print(table));
    case Write::Operation::notify: return fmt::format("{}: notify {}", print(table), print(value));
    case Write::Operation::schedule:
      return fmt::format("start the timer {} of the command {}", print(key), print(table));
    case Write::Operation::cancel: return fmt::format("cancel the timer {}", print(key));
  }
  return {};
}

std::string write_text(const Commands& commands, const Write& write, std::size_t bytes_max) {
  const auto& tables = detail::Declarations::of(commands).tables;
  const auto found = tables.find(write.table);
  const bool puts = write.operation == Write::Operation::put;
  std::optional<std::string> key;
  if (found != tables.end() && (puts || write.operation == Write::Operation::remove)) {
    const detail::TableDeclaration& table = *found->second;
    const auto type = detail::TypeTree::parse(table.key_meaning.empty() ? table.key_type : table.key_meaning);
    const auto value = type ? type->value_of_key(write.key) : std::nullopt;
    if (type && value) key = detail::json_of_value(*type, *value);
  }
  if (!key) return write_text(write.operation, write.table, write.key, write.value, bytes_max);
  const std::string shown_key = cut_json(without_controls(*key), bytes_max, write.key.size());
  if (!puts) return fmt::format("{}: remove {}", in_quotes(write.table, bytes_max), shown_key);
  const std::optional<std::string> row = row_json(*found->second, write.value);
  return fmt::format(
      "{}: put {} = {}", in_quotes(write.table, bytes_max), shown_key,
      row ? cut_json(without_controls(*row), bytes_max, write.value.size()) : in_quotes(write.value, bytes_max));
}

}  // namespace flotilla::cli
