#include "rows/literals.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "encoding/text.hpp"
#include "encoding/time_text.hpp"
#include "flotilla/detail/hex.hpp"
#include "rows/errors.hpp"

namespace flotilla::detail::rows {
namespace {

using encoding::take_prefix;

constexpr std::string_view escape_letters = "\\bfnrtv";

/// Takes up to `most` digits.
std::optional<unsigned> take_code(std::string_view& text, std::size_t most, int base) {
  unsigned code = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + std::min(most, text.size()), code, base);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return error == std::errc() ? std::optional(code) : std::nullopt;
}

char take_letter(std::string_view& text) {
  const char letter = text[0];
  text.remove_prefix(1);
  return letter;
}

/// Takes what follows the opening quote of an element.
std::optional<std::string> take_postgres_string(std::string_view& text) {
  for (std::string bytes; text.size() > 1; bytes += take_letter(text)) {
    if (!take_prefix(text, "\\") && take_prefix(text, "\"") && !text.starts_with('"')) return bytes;
  }
  return std::nullopt;
}

bool take_postgres_list(std::string_view& text, unsigned depth, std::string& json) {
  const bool is_row = take_prefix(text, "(");
  if ((!is_row && !take_prefix(text, "{")) || depth == 32) return false;
  if (!is_row && take_prefix(text, "}")) return json += "[]", true;
  json += '[';
  do {
    if (!is_row && text.starts_with('{')) {
      if (!take_postgres_list(text, depth + 1, json)) return false;
    } else if (take_prefix(text, "\"")) {
      const auto bytes = take_postgres_string(text);
      if (!bytes) return false;
      json += encoding::json(*bytes);
    } else {
      const std::string_view word = text.substr(0, text.find_first_of(is_row ? ",() \"\\" : ",{} \"\\"));
      if (word.empty() && !is_row) return false;
      text.remove_prefix(word.size());
      json += word == (is_row ? "" : "NULL") ? "null" : encoding::json(word);
    }
    json += ',';
  } while (take_prefix(text, ","));
  json.back() = ']';
  return take_prefix(text, is_row ? ")" : "}");
}

void take_python_string(std::string_view& text, std::string& json) {
  const char quote = take_letter(text);
  json += '"';
  while (!text.empty()) {
    const char letter = take_letter(text);
    if (letter == quote) return void(json += '"');
    if (letter != '\\' || text.empty()) {
      json.append(letter == '"' ? "\\" : "") += letter;
    } else if (take_prefix(text, "x")) {
      json += "\\u00";
    } else if (take_prefix(text, "U")) {
      const unsigned code = take_code(text, 8, 16).value_or(0);
      json += fmt::format("\\u{:04x}\\u{:04x}", 0xd7c0 + (code >> 10), 0xdc00 + (code & 0x3ff));
    } else {
      if (!text.starts_with('\'')) json += '\\';
      json += take_letter(text);
    }
  }
}

}  // namespace

bool looks_escaped(std::string_view text) {
  std::size_t at = text.find('\\');
  if (at == text.npos) return false;
  while (at < text.size() - 1 && escape_letters.find(text[at + 1]) != text.npos) at = text.find('\\', at + 2);
  return at == text.npos;
}

bool has_only_escapes(std::string_view beginning) {
  for (std::size_t at = 0; (at = beginning.find('\\', at)) != beginning.npos && at + 1 < beginning.size(); at += 2) {
    const char letter = beginning[at + 1];
    if (escape_letters.find(letter) == beginning.npos && letter != 'N' && letter != '.') return false;
  }
  return true;
}

std::string without_escapes(std::string_view text) {
  std::string bytes;
  while (!text.empty()) {
    if (!take_prefix(text, "\\")) {
      bytes += take_letter(text);
    } else if (text.empty()) {
      throw InputError("a cell ends with a backslash, which escapes nothing");
    } else if (take_prefix(text, "x")) {
      bytes += static_cast<char>(take_code(text, 2, 16).value_or('x'));
    } else if (const auto code = take_code(text, 3, 8)) {
      bytes += static_cast<char>(*code);
    } else {
      const char letter = take_letter(text);
      const std::size_t known = escape_letters.find(letter);
      bytes += known == text.npos ? letter : "\\\b\f\n\r\t\v"[known];
    }
  }
  return bytes;
}

std::optional<std::string> bytes_of_bytea(std::string_view text) {
  if (!take_prefix(text, "\\x") && !take_prefix(text, "0x")) take_prefix(text, "0X");
  return bytes_of_hex(text);
}

std::optional<std::string> json_of_postgres(std::string_view text) {
  std::string json;
  if (take_postgres_list(text, 0, json) && text.empty()) return json;
  return std::nullopt;
}

std::string json_of_python(std::string_view text, bool is_set) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 10> words{{{"None", "null"},
                                                                                 {"True", "true"},
                                                                                 {"False", "false"},
                                                                                 {"nan", R"("NaN")"},
                                                                                 {"inf", R"("inf")"},
                                                                                 {"-inf", R"("-inf")"},
                                                                                 {"set()", "[]"},
                                                                                 {"(", "["},
                                                                                 {",)", "]"},
                                                                                 {")", "]"}}};
  std::string json;
  while (!text.empty()) {
    const auto word = std::ranges::find_if(words, [&](const auto& one) { return take_prefix(text, one.first); });
    std::string_view rest = text.substr(text.starts_with('-') ? 1 : 0);
    if (word != words.end()) {
      json += word->second;
    } else if (text[0] == '\'' || text[0] == '"') {
      take_python_string(text, json);
    } else if (!encoding::take_digits(rest).empty()) {
      const std::string_view number = text.substr(0, text.size() - rest.size());
      json += rest.starts_with(':') ? encoding::json(number) : std::string(number);
      text = rest;
    } else {
      json += take_letter(text);
    }
  }
  return is_set && json.starts_with('{') && json.ends_with('}') ? '[' + json.substr(1, json.size() - 2) + ']' : json;
}

}  // namespace flotilla::detail::rows
