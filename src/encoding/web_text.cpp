#include "encoding/web_text.hpp"

#include <algorithm>

#include "encoding/json_view.hpp"
#include "encoding/text.hpp"

namespace flotilla::encoding {
namespace {

constexpr std::string_view opaque_prefix = "~b64~";

}  // namespace

std::optional<Bytes> decode_any_base64(std::string_view text) {
  std::string standard(text);
  std::ranges::replace(standard, '-', '+');
  std::ranges::replace(standard, '_', '/');
  if (!standard.ends_with('=')) standard.append((4 - standard.size() % 4) % 4, '=');
  return base64_decode(standard);
}

std::string opaque_text(std::string_view bytes) {
  std::string digits = base64(bytes);
  std::erase(digits, '=');
  std::ranges::replace(digits, '+', '-');
  std::ranges::replace(digits, '/', '_');
  return std::string(opaque_prefix) + digits;
}

bool looks_like_cursor_text(std::string_view text) {
  return text.starts_with(opaque_prefix) || text.starts_with(R"({"base64")");
}

std::optional<Bytes> bytes_of_cursor_text(std::string_view text) {
  if (!looks_like_cursor_text(text)) return std::nullopt;
  if (text.starts_with(opaque_prefix)) return decode_any_base64(text.substr(opaque_prefix.size()));
  const Result<JsonView> object = JsonView::parse(text);
  return object ? object->bytes() : std::nullopt;
}

}  // namespace flotilla::encoding
