#include "encoding/text.hpp"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>
#include <openssl/evp.h>

#include "base/printable.hpp"

namespace flotilla::encoding {
namespace {

bool is_control(char byte) {
  return static_cast<unsigned char>(byte) < ' ';
}

bool needs_backslash(char byte) {
  return byte == '"' || byte == '\\';
}

std::size_t escaped_size(std::string_view bytes) {
  std::size_t size = 0;
  for (const char byte : bytes) size += is_control(byte) ? 6 : needs_backslash(byte) ? 2 : 1;
  return size;
}

void append_escaped(std::string& text, std::string_view bytes) {
  const std::size_t begin = text.size();
  text.resize(begin + escaped_size(bytes));
  char* next = text.data() + begin;
  for (const char byte : bytes) {
    if (is_control(byte)) {
      next = std::copy_n(byte < 0x10 ? "\\u000" : "\\u001", 5, next);
      *next++ = "0123456789abcdef"[byte & 0xf];
    } else {
      if (needs_backslash(byte)) *next++ = '\\';
      *next++ = byte;
    }
  }
}

constexpr std::string_view base64_digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

}  // namespace

std::optional<std::string> end_of_prefix(std::string_view prefix) {
  std::string end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (end.empty()) return std::nullopt;
  ++end.back();
  return end;
}

std::string base64(std::string_view bytes) {
  constexpr std::size_t piece_bytes = std::size_t{3} << 20;  // OpenSSL counts in an int
  std::string text((bytes.size() + 2) / 3 * 4, '\0');
  for (std::size_t at = 0; at < bytes.size(); at += piece_bytes) {
    // OpenSSL appends a zero byte, for which a string always has room.
    EVP_EncodeBlock(reinterpret_cast<unsigned char*>(&text[at / 3 * 4]),
                    reinterpret_cast<const unsigned char*>(&bytes[at]),
                    static_cast<int>(std::min(piece_bytes, bytes.size() - at)));
  }
  return text;
}

std::optional<std::string> base64_decode(std::string_view text) {
  text = text.substr(0, text.find_last_not_of("=\r\n") + 1);
  std::string bytes;
  std::uint32_t group = 0;
  unsigned bits = 0;
  for (const char digit : text) {
    if (digit == '\n' || digit == '\r') continue;  // the program base64 wraps its lines
    const std::size_t value = base64_digits.find(digit);
    if (value == std::string_view::npos) return std::nullopt;
    group = group << 6 | static_cast<std::uint32_t>(value);
    bits += 6;
    if (bits < 8) continue;
    bits -= 8;
    bytes += static_cast<char>(group >> bits);
  }
  if (bits == 6) return std::nullopt;  // a single digit is less than a byte
  return bytes;
}

JsonPieces::JsonPieces(std::string_view bytes) : rest_(bytes), is_text_(is_utf8(bytes)) {}

std::size_t JsonPieces::size_max() const {
  return std::string_view(R"({"base64":""})").size() + (is_text_ ? escaped_size(rest_) : (rest_.size() + 2) / 3 * 4);
}

void JsonPieces::append_to(std::string& text, std::size_t count) {
  if (!begun_) text += is_text_ ? "\"" : "{\"base64\":\"";
  begun_ = true;
  const std::string_view piece = rest_.substr(0, count / 3 * 3);  // base64 pads other lengths
  rest_.remove_prefix(piece.size());
  if (is_text_) {
    append_escaped(text, piece);
  } else {
    text += base64(piece);
  }
  if (rest_.empty()) text += is_text_ ? "\"" : "\"}";
}

std::string json(std::string_view bytes) {
  std::string text;
  JsonPieces(bytes).append_to(text, SIZE_MAX);
  return text;
}

std::string json_text(std::string_view text) {
  std::string quoted = "\"";
  while (!text.empty()) {
    const std::size_t size = detail::character_bytes(text);
    const std::string_view character = text.substr(0, std::max<std::size_t>(size, 1));
    if (size == 0 || control_bytes(character) > 0) {
      quoted += fmt::format("\\u{:04x}", static_cast<unsigned char>(character.back()));
    } else {
      append_escaped(quoted, character);
    }
    text.remove_prefix(character.size());
  }
  return quoted += '"';
}

}  // namespace flotilla::encoding
