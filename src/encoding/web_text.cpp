#include "encoding/web_text.hpp"

#include <algorithm>

#include "encoding/json_view.hpp"
#include "encoding/text.hpp"

namespace flotilla::encoding {
namespace {

constexpr std::string_view opaque_prefix = "~b64~";

/// Accepts both alphabets of RFC 4648, with or without padding.
std::optional<Bytes> decode_any_base64(std::string_view text) {
  std::string standard(text);
  std::ranges::replace(standard, '-', '+');
  std::ranges::replace(standard, '_', '/');
  if (!standard.ends_with('=')) standard.append((4 - standard.size() % 4) % 4, '=');
  return base64_decode(standard);
}

/// A JavaScript Date always has milliseconds, so a type that counts seconds drops them.
Result<void> read_web_time(const Scalar& scalar, std::string_view text, ValueWriter& out) {
  const std::optional<Int128> nanoseconds = time_of_text(text);
  const std::int64_t tick = scalar.tick();
  if (!nanoseconds || scalar.is_floating() || tick == 0 || tick > second_nanoseconds) return scalar.read(text, out);
  return scalar.read_nanoseconds(*nanoseconds - (*nanoseconds % tick + tick) % tick, out);
}

}  // namespace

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

std::string web_expectation(const Scalar& scalar) {
  if (scalar.kind() != Scalar::Kind::enumeration) return scalar.expectation();
  constexpr std::size_t listed_max = 200;
  std::string names;
  for (const auto& enumerator : scalar.type().names) {
    if (names.size() > listed_max) return names + ", ...";
    names.append(names.empty() ? "must be one of " : ", ").append(enumerator.second);
  }
  return names;
}

Result<void> read_for_route(const Scalar& scalar, std::string_view text, detail::JsonStyle style, ValueWriter& out) {
  using Kind = Scalar::Kind;
  if (scalar.type().is_blob) {
    const std::optional<Bytes> bytes = decode_any_base64(text);
    if (!bytes) return fail(Errc::invalid_argument, "must be a string in base64");
    out.text(*bytes);
    return {};
  }
  if (style != detail::JsonStyle::web || scalar.kind() == Kind::text) return scalar.read(text, out);
  if (text.starts_with(stored_prefix)) return fail(Errc::invalid_argument, web_expectation(scalar));
  if (scalar.kind() == Kind::time) return read_web_time(scalar, text, out);
  if (scalar.kind() != Kind::enumeration) return scalar.read(text, out);
  // A number stands only for a value that has no known name, such as a combination of flags.
  const std::optional<Int128> number = integer_of_text(text);
  if (number && scalar.has_meaning(*number) && !scalar.type().names.contains(static_cast<std::int64_t>(*number)))
    return scalar.read_stored(text, out);
  if (scalar.read(text, out)) return {};
  return fail(Errc::invalid_argument, web_expectation(scalar));
}

}  // namespace flotilla::encoding
