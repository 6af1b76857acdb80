#include "cli/common/bytes.hpp"

#include <algorithm>

#include "base/command_label.hpp"
#include "base/printable.hpp"
#include "cli/common/report.hpp"
#include "flotilla/call_json.hpp"

namespace flotilla::cli {

std::string text_or_escaped(std::string_view bytes) {
  const auto is_ascii_control = [](unsigned char byte) {
    return (byte < ' ' && byte != '\n' && byte != '\t') || byte == 0x7f;
  };
  const auto is_other_control = [](unsigned char first, unsigned char second) {
    return first == 0xc2 && second < 0xa0;
  };
  const bool has_control = std::ranges::any_of(bytes, is_ascii_control) ||
                           std::ranges::adjacent_find(bytes, is_other_control) != bytes.end();
  if (!has_control && is_utf8(bytes)) return std::string(bytes);
  const std::string quoted = in_quotes(bytes, std::string_view::npos);
  return quoted.substr(1, quoted.size() - 2);
}

std::string without_controls(std::string_view json) {
  std::string safe;
  for (const char byte : json) {
    const auto code = static_cast<unsigned char>(byte);
    const bool ends_pair = safe.ends_with('\xc2') && code < 0xa0;
    if (ends_pair) safe.pop_back();
    safe += ends_pair || code == 0x7f ? fmt::format("\\u{:04x}", code) : std::string(1, byte);
  }
  return safe;
}

bool is_typed(const Commands& commands, std::string_view label) {
  const auto [name, version] = parse_label(label);
  const auto found = commands.all().find(name);
  return found != commands.all().end() && found->second.contains(version) && found->second.at(version).types;
}

std::string value_text(std::string_view bytes, bool typed, std::size_t bytes_max) {
  if (!typed) return in_quotes(bytes, bytes_max);
  return cut_json(text_or_escaped(json_result(Bytes(bytes), true)), bytes_max, bytes.size());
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

}  // namespace flotilla::cli
