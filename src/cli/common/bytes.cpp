#include "cli/common/bytes.hpp"

#include <algorithm>

#include "base/printable.hpp"
#include "cli/common/report.hpp"
#include "commands/command_label.hpp"
#include "flotilla/call_json.hpp"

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
